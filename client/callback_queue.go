// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import "sync"

// callbackQueue runs the callbacks that the application has passed to SendAsync. It needs only a few goroutines, but a
// callback that blocks does not delay the other callbacks.
//
// Each goroutine runs one callback after another until the queue is empty. Whenever a callback waits in the queue,
// there is also a spare goroutine, which has been started but has not looked at the queue yet. If the callbacks return
// quickly, the spare goroutine finds the queue empty and ends. If a callback blocks, the spare goroutine takes the next
// callback. If more callbacks are waiting, it first starts a new spare goroutine.
type callbackQueue struct {
	report func(*asyncCall)

	// mu guards the fields below.
	mu          sync.Mutex
	first, last *asyncCall
	spare       bool // a goroutine was started and has not looked at the queue yet
}

// add queues the callback of a send that has finished. It does not block.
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

// unlock releases q.mu. If callbacks are waiting, it also starts a goroutine to run them, because the existing
// goroutines may be blocked in other callbacks. It starts none if q.spare shows that a new goroutine is already about
// to look at the queue.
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
