// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package pop

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Waiter receives the outcome of a change, once. Its methods must not block. Of the waiters of one state record, all get Committed
// before the first gets Flush, so that many responses need one write.
type Waiter interface {
	Committed(err error)
	Flush()
}

// waiterFunc is a Waiter with nothing to flush.
type waiterFunc func(error)

func (f waiterFunc) Committed(err error) { f(err) }
func (waiterFunc) Flush()                {}

// journal writes the changes in table.out to the log. It is guarded by Service.mu.
//
// One record is on its way at a time, and the changes that are made meanwhile form the next one. Changes stay in table.out until they are
// committed, so the next record repeats those of a record that has failed. Otherwise the log could have a cursor without the leases
// before it.
type journal struct {
	waiters []Waiter // for the changes so far
	writing bool     // a goroutine runs Service.write
	writer  sync.WaitGroup
	failed  error // outcome of the last record
	closed  bool
	// unconfirmed asks for a record even without changes. It is set by an ack that ends no lease: another broker may have become the master,
	// and have given that lease. Only a committed record shows that this broker is still the master.
	unconfirmed bool
}

const (
	maxUncommitted = 1 << 20 // bytes of changes from which on requests are refused
	failurePause   = 100 * time.Millisecond
)

var (
	errBacklog = &protocol.Error{Code: protocol.SystemBusy, Remark: "too many acknowledgements wait for the disk or for the slaves: try again"}
	errClosed  = &protocol.Error{Code: protocol.ServiceNotAvailable, Remark: "the broker is being stopped"}
)

// changeableLocked returns an error if no further change may be made.
func (s *Service) changeableLocked() error {
	switch {
	case s.journal.closed:
		return errClosed
	case !s.leading:
		return protocol.Errorf(protocol.ServiceNotAvailable, "this broker is not the master of its group")
	case len(s.table.out.buffer) >= maxUncommitted:
		return errBacklog
	}
	return nil
}

// unlock unlocks s.mu after changes, and has them written.
func (s *Service) unlock() {
	j := &s.journal
	if !j.writing && !j.closed && s.started.Load() && (len(s.table.out.buffer) > 0 || len(j.waiters) > 0) {
		j.writing = true
		j.writer.Go(s.write)
	}
	if len(s.table.idle) > maxIdle {
		background.Notify(s.crowded)
	}
	if s.table.checkAt < s.sleepsUntil {
		s.sleepsUntil = s.table.checkAt
		background.Notify(s.rescan)
	}
	s.mu.Unlock()
}

// commitAndUnlock is like unlock, and notifies w when all changes so far are committed.
func (s *Service) commitAndUnlock(w Waiter) {
	if s.journal.closed {
		s.mu.Unlock()
		answer([]Waiter{w}, errClosed)
		return
	}
	s.journal.waiters = append(s.journal.waiters, w)
	s.unlock()
}

// commit blocks until all changes so far are committed.
func (s *Service) commit() error {
	done := make(chan error, 1)
	s.mu.Lock()
	s.commitAndUnlock(waiterFunc(func(err error) { done <- err }))
	return <-done
}

// write writes records until there are no more changes.
func (s *Service) write() {
	j := &s.journal
	var waiters []Waiter
	s.mu.Lock()
	for len(j.waiters) > 0 || (len(s.table.out.buffer) > 0 || j.unconfirmed) && !j.closed {
		waiters, j.waiters = j.waiters, waiters[:0]
		size, wait := len(s.table.out.buffer), s.recordLocked()
		j.unconfirmed = false
		s.mu.Unlock()
		err := wait()
		s.mu.Lock()
		if err == nil {
			s.table.committed(size)
		} else {
			j.unconfirmed = true // pops are refused until a record succeeds
		}
		j.failed = err
		s.mu.Unlock()
		answer(waiters, err)
		clear(waiters)
		if err != nil {
			time.Sleep(failurePause)
		}
		s.mu.Lock()
	}
	j.writing = false
	s.mu.Unlock()
}

// recordLocked appends all changes that are not committed to the log.
func (s *Service) recordLocked() (wait func() error) {
	out := &s.table.out
	if len(out.buffer) == 0 && !s.journal.unconfirmed || !s.started.Load() {
		return func() error { return nil }
	}
	out.restart()
	if len(s.table.cuts) == 0 {
		return s.d.Log.Record(out.buffer)
	}
	var waits []func() error
	from := 0
	for _, to := range append(slices.Clip(s.table.cuts), len(out.buffer)) {
		waits, from = append(waits, s.d.Log.Record(out.buffer[from:to])), to
	}
	return func() (err error) {
		for _, wait := range waits {
			err = cmp.Or(err, wait())
		}
		return err
	}
}

func answer(waiters []Waiter, err error) {
	for _, w := range waiters {
		w.Committed(err)
	}
	for _, w := range waiters {
		w.Flush()
	}
}

// Close refuses further changes. wait blocks until no record is written any more, which is so soon after the store is closed.
func (s *Service) Close() (wait func()) {
	s.polls.close()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.journal.closed = true
	return s.journal.writer.Wait
}
