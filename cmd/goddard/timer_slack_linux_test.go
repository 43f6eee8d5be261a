// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build cgo

package main

import (
	"runtime"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/goddard-mq/goddard/internal/node"
)

// Threads that the Go runtime starts have the same timer slack as those of a static server.
func TestTimerSlackWithCgo(t *testing.T) {
	t.Parallel()
	var threads sync.WaitGroup
	for range 8 {
		threads.Go(func() {
			runtime.LockOSThread() // The thread ends with the goroutine, so the runtime has to start new ones.
			slack, err := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0)
			if time.Duration(slack) != node.TimerSlack {
				t.Errorf("the timer slack is %d ns, want %v: %v", slack, node.TimerSlack, err)
			}
		})
	}
	threads.Wait()
}
