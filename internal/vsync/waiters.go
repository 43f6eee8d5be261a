// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package vsync

import (
	"sync"
	"sync/atomic"
)

var virtualTime bool

// UseVirtualTime lets virtual time pass while a goroutine waits for a lock. It is for tests, and must be called from an
// init function.
//
// After the call, a goroutine that needs a lock waits on a sync.Cond, because that kind of wait does not stop the
// virtual clock. Waiting goroutines get the lock in the order of their calls.
//
// Tests must not share a lock of this package, for example through a package-level variable. Package testing/synctest
// lets one test wake another through a sync.Mutex, but not through a sync.Cond. So a shared lock could crash the tests:
//  1. Test A holds the lock. A goroutine of test B waits for it, on the lock's sync.Cond.
//  2. Test A unlocks, which wakes that goroutine.
//  3. Package testing/synctest stops the program.
func UseVirtualTime() { virtualTime = true }

// waiters are the goroutines that wait for one lock in virtual time.
type waiters struct {
	queue Pointer[queue] // nil until the first one waits
}

type queue struct {
	length atomic.Int32 // of turns

	mu    sync.Mutex
	turns []*sync.Cond // only the first one tries to take the lock
}

// acquire blocks until earlier callers have had the lock, and tryLock has succeeded.
func (w *waiters) acquire(tryLock func() bool) {
	if w.waiting() == nil && tryLock() {
		return
	}
	if w.queue.Load() == nil {
		w.queue.CompareAndSwap(nil, new(queue))
	}
	q := w.queue.Load()
	q.mu.Lock()
	defer q.mu.Unlock()
	q.signalLocked() // the failed RWMutex.TryLock above can have made that of the first waiter fail
	turn := sync.NewCond(&q.mu)
	q.turns = append(q.turns, turn)
	q.length.Add(1)
	for q.turns[0] != turn || !tryLock() {
		turn.Wait()
	}
	q.turns = q.turns[1:]
	q.length.Add(-1)
	q.signalLocked() // a reader shares the lock with the next reader
}

// wake is called after the lock is released.
func (w *waiters) wake() {
	if q := w.waiting(); q != nil {
		q.mu.Lock()
		defer q.mu.Unlock()
		q.signalLocked()
	}
}

// waiting returns the queue, or nil if it is empty.
func (w *waiters) waiting() *queue {
	if q := w.queue.Load(); q != nil && q.length.Load() > 0 {
		return q
	}
	return nil
}

func (q *queue) signalLocked() {
	if len(q.turns) > 0 {
		q.turns[0].Signal()
	}
}
