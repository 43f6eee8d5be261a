// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build cgo

package main

// This file does for a build with cgo what node.TuneTimerSlack does for a static one. A constructor runs before the Go runtime starts its
// threads, which then inherit the slack. The file is in the main package, because every program that contains it needs the slower C linker.

/*
#include <sys/prctl.h>

__attribute__((constructor)) static void tune_timer_slack(void) {
	if (prctl(PR_GET_TIMERSLACK, 0UL, 0UL, 0UL, 0UL) == 50000) {
		prctl(PR_SET_TIMERSLACK, 500000UL, 0UL, 0UL, 0UL);
	}
}
*/
import "C"
