// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package consume

import (
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/consume/longpoll"
	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// memoryWait is how long a pull without long polling waits for memory: until stalled peers are closed, but less than the clients' timeout of 3 s.
const memoryWait = budget.StallTime + 500*time.Millisecond

var errNoMemory = &protocol.Error{Code: protocol.SystemBusy, Remark: budget.Refusal}

// awaitMemory holds a pull until there is memory for its first message. If its time is over, it returns errNoMemory: an answer without
// messages would look like the end of the queue.
func (h *Reader) awaitMemory(p *attempt) error {
	held := p.held
	if held == nil {
		held = h.newHeld(p)
	}
	if held.memory == nil {
		held.memory = &memoryWaiter{until: longpoll.Now() + int64(memoryWait)}
		if held.maySuspend {
			held.memory.until = max(held.memory.until, held.timeoutAt)
		}
	}
	w := held.memory
	if longpoll.Now() >= w.until {
		return errNoMemory
	}
	w.granted.Store(false)
	p.memory.Notify(func() {
		w.granted.Store(true)
		h.d.PendingPulls.Wake(&held.Pull)
	})
	w.reservation, p.memory = p.memory, budget.Reservation{}
	w.deadline, w.deadlineOnly = held.Deadline, held.DeadlineOnly
	held.Deadline, held.DeadlineOnly = w.until, true
	if h.addPending(held) != nil {
		w.reservation.Release()
		return errNoMemory
	}
	if w.granted.Load() { // perhaps before the pull was added
		h.d.PendingPulls.Wake(&held.Pull)
	}
	return nil
}

// memoryWaiter is the state of a held pull that has had to wait for memory.
type memoryWaiter struct {
	reservation budget.Reservation // zero unless the pull is held for memory now
	granted     atomic.Bool
	until       int64 // ns, see longpoll.Now

	deadline     int64 // of the pull before the wait
	deadlineOnly bool
}

// takeMemory returns the reservation for the next attempt, with the bytes for which the pull has waited.
func (held *heldPull) takeMemory() (r budget.Reservation) {
	w := held.memory
	if w == nil || w.reservation.Account() == nil {
		return held.account.Reservation()
	}
	held.Deadline, held.DeadlineOnly = w.deadline, w.deadlineOnly
	r, w.reservation = w.reservation, r
	return r
}
