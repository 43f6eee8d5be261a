// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package budget

import (
	"slices"
	"time"
)

// waiter is a reservation that waits.
type waiter struct {
	account *Account
	bytes   int64
	ready   func()

	queued, granted bool // guarded by Budget.mu
}

// fairQueue orders waiters so that their owners get equal numbers of bytes (fair queuing).
//
// For example, if owner A waits for 10 MiB and only 2 MiB are free, a new request of owner B normally has to join the
// queue too. The queue may serve B first if B's request is small, but A still gets its turn.
//
// clock counts the bytes that each waiting owner would have got if all were served at once. The first waiter of an
// owner is due at owner.start plus its size.
type fairQueue struct {
	owners  []*owner // those with waiters
	clock   int64
	count   int
	bytes   int64
	blocked bool // the next waiter does not fit into the capacity

	moved   time.Time // when a waiter last got memory
	overdue int       // callers of ReservePatiently that have left the queue
}

func (o *owner) due() int64 { return o.start + o.waiters[0].bytes }

func (q *fairQueue) push(w *waiter) {
	o := w.account.owner
	if len(o.waiters) == 0 {
		o.start, q.owners = max(o.start, q.clock), append(q.owners, o)
	}
	o.waiters, w.queued = append(o.waiters, w), true
	q.count++
	q.bytes += w.bytes
}

func (q *fairQueue) remove(w *waiter) {
	o := w.account.owner
	if o.waiters, w.queued = without(o.waiters, w), false; len(o.waiters) == 0 {
		o.waiters, q.owners = nil, without(q.owners, o)
	}
	q.count--
	q.bytes -= w.bytes
}

// without removes an element that list contains. For the first element, which is the usual case, it moves nothing.
func without[T any](list []*T, element *T) []*T {
	if i := slices.Index(list, element); i > 0 {
		return slices.Delete(list, i, i+1)
	}
	list[0] = nil
	return list[1:]
}

// removeAll removes the waiters of an account and returns them.
func (q *fairQueue) removeAll(a *Account) (removed []*waiter) {
	for _, w := range a.owner.waiters {
		if w.account == a {
			removed = append(removed, w)
		}
	}
	for _, w := range removed {
		q.remove(w)
	}
	return removed
}

// grantLocked gives memory to waiters, until the next one does not fit.
func (b *Budget) grantLocked() {
	for q := &b.queue; ; {
		var next *owner
		competing := int64(0)
		for _, o := range q.owners {
			if b.saturatedLocked(o) {
				o.start = max(o.start, q.clock) // it saves up no turns
			} else if competing++; next == nil || o.due() < next.due() {
				next = o
			}
		}
		if q.blocked = next != nil && !b.fitsLocked(next.waiters[0].bytes); next == nil || q.blocked {
			return
		}
		w := next.waiters[0]
		q.clock += w.bytes/competing + 1
		next.start += w.bytes
		q.remove(w)
		w.granted, q.moved = true, time.Now()
		w.account.addLocked(w.bytes)
		go w.ready()
	}
}

// enqueue adds a waiter for n bytes. ready is called on a new goroutine when they are granted or the account is closed.
func (a *Account) enqueue(n int, ready func()) *waiter {
	b, w := a.budget, &waiter{account: a, bytes: int64(n), ready: ready}
	b.mu.Lock()
	defer b.mu.Unlock()
	if a.closed {
		go ready()
		return w
	}
	b.queue.push(w)
	b.noteShortageLocked(a.owner)
	b.grantLocked()
	return w
}

// waits reports whether the bytes are not granted yet. For a closed account they never are.
func (w *waiter) waits() bool {
	w.account.budget.mu.Lock()
	defer w.account.budget.mu.Unlock()
	return !w.granted
}

// cancel ends the wait. It reports whether the bytes were granted before; then the caller has to release them.
func (w *waiter) cancel() (granted bool) {
	b := w.account.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	if w.queued {
		b.queue.remove(w)
		b.grantLocked()
	}
	return w.granted
}
