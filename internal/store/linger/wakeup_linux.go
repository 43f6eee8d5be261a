// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package linger

import (
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// wakeup is a timerfd that wakes the Go runtime when a short timer expires. Without it, an idle runtime waits for the network for at least 1 ms
// before it checks its timers again. The descriptor need not be read.
type wakeup struct {
	file *os.File // nil: not created yet
	fd   int
}

// after wakes the runtime after d, which must be positive. If that fails, timers are only less precise.
func (w *wakeup) after(d time.Duration) {
	if w.file == nil {
		fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
		if err != nil {
			return
		}
		w.file, w.fd = os.NewFile(uintptr(fd), "timerfd"), fd
	}
	_ = unix.TimerfdSettime(w.fd, 0, &unix.ItimerSpec{Value: unix.NsecToTimespec(int64(d))}, nil)
}

func (w *wakeup) close() {
	if w.file != nil {
		_ = w.file.Close()
		w.file = nil
	}
}
