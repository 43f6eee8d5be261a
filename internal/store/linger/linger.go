// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package linger makes groups of messages larger while many senders wait. To sync a group, or to send it to a slave and receive the
// confirmation, costs as much processor time as many messages. With a short pause between groups, fewer are needed.
package linger

import (
	"runtime"
	"time"
)

// Limits of the time between the beginnings of two groups. See docs/internals/decisions.md for measurements.
const (
	// freeRequests is how many requests for each processor may wait without causing a pause.
	freeRequests = 2
	// perRequest is the time for each further one, divided by the number of processors.
	perRequest = 240 * time.Microsecond
	// However many wait, it is at most syncFactor times as long as a sync takes, so that a fast disk is not slowed down. This limit is between
	// minLimit and maxLimit.
	syncFactor = 3
	minLimit   = 850 * time.Microsecond
	maxLimit   = 2500 * time.Microsecond
)

// Groups delays groups that follow each other quickly. The zero value is ready for use, by one goroutine at a time. It must be closed.
type Groups struct {
	next     time.Time     // when the next group may begin
	enough   int           // with this number of requests it begins earlier
	syncTime time.Duration // moving average
	timer    *time.Timer
	wakeup   wakeup
}

// Wait returns when the next group may begin. That is earlier if it has almost as many requests as were waiting before: most senders wait for
// a response before they send again, so it would hardly grow. pending returns the number of its requests, and arrived receives a value when
// that has increased.
func (g *Groups) Wait(pending func() int, arrived <-chan struct{}) {
	left := time.Until(g.next)
	if left <= 0 || pending() >= g.enough {
		return
	}
	if g.timer == nil {
		g.timer = time.NewTimer(left)
	} else {
		g.timer.Reset(left)
	}
	defer g.timer.Stop()
	g.wakeup.after(left)
	for pending() < g.enough {
		select {
		case <-arrived:
		case <-g.timer.C:
			return
		}
	}
}

// Done is called after a group that has begun at a time. took is how long it took to write and sync it, or 0 if groups are not synced. waiting
// is the number of requests whose senders wait.
func (g *Groups) Done(began time.Time, took time.Duration, waiting int) {
	g.syncTime += (min(took, maxLimit) - g.syncTime) / 16
	g.next = began.Add(interval(waiting, runtime.GOMAXPROCS(0), g.syncTime))
	g.enough = waiting - waiting/10
}

// Close releases a file descriptor.
func (g *Groups) Close() { g.wakeup.close() }

// interval returns the time between the beginnings of two groups if the second one remains small.
func interval(waiting, processors int, syncTime time.Duration) time.Duration {
	more := max(waiting-freeRequests*processors, 0)
	limit := min(max(syncFactor*syncTime, minLimit), maxLimit)
	return min(time.Duration(more)*perRequest/time.Duration(processors), limit)
}
