// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import "sync"

// callbackQueue runs the callbacks that the application has passed to SendAsync. A callback that blocks does not delay
// the other callbacks, yet the queue usually needs only a few goroutines.
//
// Each goroutine runs one callback after another until the queue is empty. Any callback may block, so whenever
// callbacks are waiting, one spare goroutine is started for them. For example:
//  1. Goroutine A takes a callback. More are waiting, so A starts the spare goroutine B, and then runs the callback.
//  2. The Go scheduler needs a moment to run B. If A has emptied the queue by then, B ends.
//  3. If callbacks are still waiting, B takes the next one, and acts like A in step 1.
type callbackQueue struct {
	report func(*asyncCall)

	// mu guards the fields below.
	mu          sync.Mutex
	first, last *asyncCall
	spare       bool // whether a newly started goroutine is about to look for waiting callbacks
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
	q.unlockAndStartSpare()
}

// unlockAndStartSpare unlocks q.mu, and makes sure that a spare goroutine is on its way to run any waiting callbacks.
// The spare is needed because all other goroutines may be blocked in callbacks.
//
// One spare is enough: when it takes a callback, it starts the next spare.
func (q *callbackQueue) unlockAndStartSpare() {
	start := q.first != nil && !q.spare
	q.spare = q.spare || start
	q.mu.Unlock()
	if start {
		go q.work()
	}
}

func (q *callbackQueue) work() {
	q.mu.Lock()
	q.spare = false
	for q.first != nil {
		c := q.first
		q.first = c.next
		q.unlockAndStartSpare()
		q.report(c)
		q.mu.Lock()
	}
	q.mu.Unlock()
}
