// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build unix

package cputime

import (
	"syscall"
	"time"
)

// Process returns the processor time that this process has used.
func Process() (used time.Duration, ok bool) {
	var r syscall.Rusage
	err := syscall.Getrusage(syscall.RUSAGE_SELF, &r)
	return time.Duration(r.Utime.Nano() + r.Stime.Nano()), err == nil
}
