// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"sync/atomic"

	"github.com/goddard-mq/goddard/internal/store/retention"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// refusal holds the reasons to refuse messages although the log could accept them.
type refusal struct {
	current vsync.Pointer[error] // the reason to return to senders; nil: messages are accepted
	copies  atomic.Bool          // see AcceptCopies
	reserve atomic.Uint32        // the retention.Reserve that is exempt from the current reason

	mu            vsync.Mutex
	diskFull      error
	diskReserve   retention.Reserve
	unsavedQueues error // consume queues cannot be saved, and take too much memory
}

// Writable returns nil if messages are accepted, and otherwise the reason why they are refused.
func (a *appender) Writable() error {
	if err := a.log.Writable(); err != nil {
		return err
	}
	if reason := a.refusal.current.Load(); reason != nil {
		return *reason
	}
	return nil
}

// SendRefusal is like Writable, but also returns the reasons of the broker group, such as a lack of replicas.
func (s *Store) SendRefusal() error {
	if err := s.Writable(); err != nil {
		return err
	}
	return s.deps.Group.Refusal()
}

// AcceptCopies makes the store accept state records and messages with Copy although it refuses others, until end is called. The caller is
// moving messages out of a log file, which frees more space than it takes.
func (a *appender) AcceptCopies() (end func()) {
	a.refusal.copies.Store(true)
	return func() { a.refusal.copies.Store(false) }
}

// exempts reports whether a message is accepted in spite of a refusal.
func (r *refusal) exempts(m *Message) bool {
	if m.Copy && r.copies.Load() {
		return true
	}
	return (m.Copy || m.Retry) && r.hasReserve(retention.ReserveForRetries)
}

// exemptsState reports whether all state records are accepted in spite of a refusal.
func (r *refusal) exemptsState() bool {
	return r.copies.Load() || r.hasReserve(retention.ReserveForState)
}

func (r *refusal) hasReserve(least retention.Reserve) bool {
	return retention.Reserve(r.reserve.Load()) >= least
}

func (r *refusal) setDiskFull(err error, reserve retention.Reserve) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.diskFull = err
	r.diskReserve = reserve
	r.updateLocked()
}

func (r *refusal) setUnsavedQueues(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.unsavedQueues = err
	r.updateLocked()
}

func (r *refusal) updateLocked() {
	reserve := r.diskReserve
	if r.unsavedQueues != nil {
		reserve = retention.NoReserve
	}
	r.reserve.Store(uint32(reserve))
	reason := r.diskFull
	if reason == nil {
		reason = r.unsavedQueues
	}
	if reason == nil {
		r.current.Store(nil)
		return
	}
	r.current.Store(&reason)
}
