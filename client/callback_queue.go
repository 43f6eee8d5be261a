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
// second goroutine is on its way to the callbacks that are still waiting:
//   - If the callbacks are fast, the first goroutine finishes them all, and the second finds the queue empty.
//   - If a callback blocks, the second goroutine runs the waiting callbacks in the same way, and may start a third.
//
// A new goroutine has to grow its stack, which costs more than many callbacks. So some sleep while the queue is empty.
type callbackQueue struct {
	report func(finishedCall)

	// mu guards the fields below.
	mu    sync.Mutex
	calls []finishedCall
	next  int // the index of the first call whose callback has not started
	// starting is true from starting or waking a goroutine until that goroutine begins to run.
	starting bool
	sleeping int       // the number of goroutines that wait for a signal on wake
	wake     sync.Cond // on mu
	closed   bool      // whether goroutines must end instead of sleeping
}

const (
	// maxIdleCallbacks limits the capacity that an empty callbackQueue keeps.
	maxIdleCallbacks = 2048
	// maxSleeping is the number of goroutines that an empty callbackQueue keeps. Fast callbacks need no more.
	maxSleeping = 2
)

func newCallbackQueue(report func(finishedCall)) *callbackQueue {
	q := &callbackQueue{report: report}
	q.wake.L = &q.mu
	return q
}

// add appends the callbacks of finished sends to the queue. It does not block.
func (q *callbackQueue) add(calls ...finishedCall) {
	q.mu.Lock()
	if q.next > len(q.calls)/2 { // Reuse the front, so that a queue that is never empty does not grow forever.
		q.calls = slices.Delete(q.calls, 0, q.next)
		q.next = 0
	}
	q.calls = append(q.calls, calls...)
	q.wakeLocked()
	q.mu.Unlock()
}

// wakeLocked wakes or starts a goroutine if callbacks are waiting, because all running ones may be blocked in callbacks.
//
// If a goroutine is already starting (q.starting), no second one is needed. That goroutine will find the callbacks.
func (q *callbackQueue) wakeLocked() {
	if q.next == len(q.calls) || q.starting {
		return
	}
	q.starting = true
	if q.sleeping == 0 {
		go q.work()
		return
	}
	q.sleeping--
	q.wake.Signal()
}

func (q *callbackQueue) work() {
	q.mu.Lock()
	for {
		q.starting = false
		for q.next < len(q.calls) {
			c := q.calls[q.next]
			q.next++
			q.wakeLocked()
			q.mu.Unlock()
			q.report(c)
			q.mu.Lock()
		}
		q.calls = emptied(q.calls)
		q.next = 0
		if cap(q.calls) > maxIdleCallbacks {
			q.calls = nil
		}
		if q.closed || q.sleeping == maxSleeping {
			break
		}
		q.sleeping++
		q.wake.Wait()
	}
	q.mu.Unlock()
}

// close ends the sleeping goroutines. Later callbacks still run, on new goroutines.
func (q *callbackQueue) close() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.closed = true
	q.sleeping = 0
	q.wake.Broadcast()
}
