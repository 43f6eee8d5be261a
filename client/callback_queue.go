// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import "sync"

// callbackQueue runs the callbacks that the application has passed to SendAsync. A callback that blocks does not delay
// the other callbacks, yet the queue usually needs only a few goroutines.
//
// A goroutine runs one callback after another until the queue is empty. Before each callback, it makes sure that a
// spare goroutine has been started for the callbacks that are still waiting:
//   - If the callbacks are fast, the first goroutine has finished them all by the time the spare runs. The spare then
//     ends.
//   - If a callback blocks, the spare takes over the waiting callbacks, and starts a spare of its own.
type callbackQueue struct {
	report func(*asyncCall)

	// mu guards the fields below.
	mu          sync.Mutex
	first, last *asyncCall
	spare       bool // whether a goroutine has been started for the waiting callbacks, but has not run yet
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

// unlockAndStartSpare unlocks q.mu. If callbacks are waiting, it starts one more goroutine (the spare) to run them,
// because all other goroutines may be blocked in callbacks.
//
// It starts none if an earlier spare has yet to run. That spare will start the next one if necessary.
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
