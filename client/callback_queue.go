// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import "sync"

// callbackQueue runs the callbacks that the application has passed to SendAsync. It needs only a few goroutines, but a
// callback that blocks does not delay the other callbacks.
//
// Whenever callbacks are waiting, the queue starts one spare goroutine for them, in case the running callbacks block.
// Each goroutine runs one callback after another until the queue is empty. For example:
//  1. Goroutine A takes a callback. More are waiting, so A starts the spare goroutine B, and then runs the callback.
//  2. The Go scheduler needs a moment to run B. If A has emptied the queue by then, B ends.
//  3. Otherwise B takes the next callback, and acts like A in step 1.
type callbackQueue struct {
	report func(*asyncCall)

	// mu guards the fields below.
	mu          sync.Mutex
	first, last *asyncCall
	spare       bool // a goroutine was started and has not looked at the queue yet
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
	q.unlock()
}

// unlock releases q.mu. If callbacks are waiting and there is no spare goroutine, it starts one, because the other
// goroutines may be blocked in callbacks. A spare goroutine is one that has not looked at the queue yet.
//
// One spare is enough: after taking a callback, it calls unlock too, which starts the next spare if needed.
func (q *callbackQueue) unlock() {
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
		q.unlock()
		q.report(c)
		q.mu.Lock()
	}
	q.mu.Unlock()
}
