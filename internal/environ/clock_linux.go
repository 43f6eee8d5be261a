// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package environ

import (
	"time"

	"golang.org/x/sys/unix"
)

// sinceBoot returns the time since the start of the machine. Unlike the time package it includes the time in which the machine was
// suspended, which matters for leases.
func sinceBoot() time.Duration {
	var t unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &t); err != nil {
		panic("read CLOCK_BOOTTIME: " + err.Error()) // every Linux that Go supports has it
	}
	return time.Duration(t.Nano())
}
