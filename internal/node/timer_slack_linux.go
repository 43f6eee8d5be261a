// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

import (
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const (
	defaultTimerSlack = 50 * time.Microsecond // of Linux

	// TimerSlack is how late Linux may wake a thread of a server.
	TimerSlack = 500 * time.Microsecond
)

// TuneTimerSlack allows Linux to wake the threads of this process somewhat later after a timeout. The monitor thread of the Go runtime sleeps for
// only 20 us at a time while a broker is busy, and causes a third of all context switches. Threads that wait for the network or the disk are
// woken at once, as before.
//
// It does nothing if the process was started with a timer slack other than the default. It cannot reach all threads of a binary
// that was built with cgo, so such a build of cmd/goddard sets the slack before the Go runtime starts.
func TuneTimerSlack() error {
	current, err := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0)
	if err != nil || time.Duration(current) != defaultTimerSlack {
		return err
	}
	if _, _, errno := syscall.AllThreadsSyscall(unix.SYS_PRCTL, unix.PR_SET_TIMERSLACK, uintptr(TimerSlack), 0); errno != 0 {
		return errno
	}
	return nil
}
