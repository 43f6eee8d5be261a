// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"slices"
	"sync"
)

// callbackQueue runs the callbacks that the application has passed to SendAsync. A callback that blocks does not delay
// the other callbacks, yet the queue usually needs only a few goroutines.
//
// A goroutine runs one callback after another until the queue is empty. Before each callback, it makes sure that a
// second goroutine has been started for the callbacks that are still waiting:
//   - If the callbacks are fast, the first goroutine finishes them all. The second finds the queue empty, and ends.
//   - If a callback blocks, the second goroutine runs the waiting callbacks in the same way, and may start a third.
type callbackQueue struct {
	report func(finishedCall)

	// mu guards the fields below.
	mu    sync.Mutex
	calls []finishedCall
	next  int // the index of the first call whose callback has not started
	// starting is true from the statement "go q.work()" until the new goroutine begins to run.
	starting bool
}

// maxIdleCallbacks limits the capacity that an empty callbackQueue keeps.
const maxIdleCallbacks = 2048

// add appends the callbacks of finished sends to the queue. It does not block.
func (q *callbackQueue) add(calls ...finishedCall) {
	q.mu.Lock()
	if q.next > len(q.calls)/2 { // Reuse the front, so that a queue that is never empty does not grow forever.
		q.calls = slices.Delete(q.calls, 0, q.next)
		q.next = 0
	}
	q.calls = append(q.calls, calls...)
	q.unlockAndStartGoroutine()
}

// unlockAndStartGoroutine unlocks q.mu. If callbacks are waiting, it starts a new goroutine to run them, because all
// existing goroutines may be blocked in callbacks.
//
// If a goroutine is already starting (q.starting), no second one is needed. That goroutine will find the callbacks.
func (q *callbackQueue) unlockAndStartGoroutine() {
	start := q.next < len(q.calls) && !q.starting
	q.starting = q.starting || start
	q.mu.Unlock()
	if start {
		go q.work()
	}
}

func (q *callbackQueue) work() {
	q.mu.Lock()
	q.starting = false
	for q.next < len(q.calls) {
		c := q.calls[q.next]
		q.next++
		q.unlockAndStartGoroutine()
		q.report(c)
		q.mu.Lock()
	}
	q.calls = emptied(q.calls)
	q.next = 0
	if cap(q.calls) > maxIdleCallbacks {
		q.calls = nil
	}
	q.mu.Unlock()
}
