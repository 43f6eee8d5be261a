// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import "sync"

// callbackQueue runs the callbacks that the application has passed to SendAsync. A callback that blocks does not delay
// the other callbacks, yet the queue usually needs only a few goroutines.
//
// A goroutine runs one callback after another until the queue is empty. Before each callback, it makes sure that a
// second goroutine has been started for the callbacks that are still waiting:
//   - If the callbacks are fast, the first goroutine finishes them all. The second finds the queue empty, and ends.
//   - If a callback blocks, the second goroutine runs the waiting callbacks in the same way, and may start a third.
type callbackQueue struct {
	report func(*asyncCall)

	// mu guards the fields below.
	mu          sync.Mutex
	first, last *asyncCall
	// starting is true from the statement "go q.work()" until the new goroutine begins to run.
	starting bool
}

// add appends the callback of a finished send to the queue. It does not block.
func (q *callbackQueue) add(c *asyncCall) {
	q.mu.Lock()
	if q.first == nil {
		q.first = c
	} else {
		q.last.next = c
	}
	q.last = c
	q.unlockAndStartGoroutine()
}

// unlockAndStartGoroutine unlocks q.mu. If callbacks are waiting, it starts a new goroutine to run them, because all
// existing goroutines may be blocked in callbacks.
//
// If a goroutine is already starting (q.starting), no second one is needed. That goroutine will find the callbacks.
func (q *callbackQueue) unlockAndStartGoroutine() {
	start := q.first != nil && !q.starting
	q.starting = q.starting || start
	q.mu.Unlock()
	if start {
		go q.work()
	}
}

func (q *callbackQueue) work() {
	q.mu.Lock()
	q.starting = false
	for q.first != nil {
		c := q.first
		q.first = c.next
		q.unlockAndStartGoroutine()
		q.report(c)
		q.mu.Lock()
	}
	q.mu.Unlock()
}
