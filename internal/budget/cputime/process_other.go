// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build !unix

package cputime

import "time"

// Process reports that the processor time is not measured on this system.
func Process() (used time.Duration, ok bool) { return 0, false }
