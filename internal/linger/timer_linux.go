// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package linger

import (
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// timer is more precise than time.Sleep, which takes at least 1 ms if no other goroutine runs. Unlike nanosleep, it leaves the processor of the Go
// runtime to other goroutines.
type timer struct {
	file *os.File // a timerfd; nil: not created yet
	fd   int
}

func (t *timer) sleepUntil(end time.Time) {
	if t.set(end) == nil {
		var expirations [8]byte
		_, _ = t.file.Read(expirations[:]) // fails if the deadline is noticed first
	}
	time.Sleep(time.Until(end)) // if the timer has failed
}

func (t *timer) set(end time.Time) error {
	if t.file == nil {
		fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
		if err != nil {
			return err
		}
		t.file, t.fd = os.NewFile(uintptr(fd), "timerfd"), fd
	}
	// While all processors are busy, the runtime notices a deadline sooner than a descriptor that is ready.
	if err := t.file.SetReadDeadline(end); err != nil {
		return err
	}
	left := max(time.Until(end), 1) // 0 would stop the timer
	return unix.TimerfdSettime(t.fd, 0, &unix.ItimerSpec{Value: unix.NsecToTimespec(int64(left))}, nil)
}

func (t *timer) close() {
	if t.file != nil {
		_ = t.file.Close()
	}
}
