// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package pop

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Waiter waits for a change of the POP state to be committed to the log. Its methods are called once each, and must not
// block.
//
// There are two methods so that the responses of many waiters can share one network write. The service first calls
// Committed on all waiters of a commit, and each should queue its response. The service then calls Flush on them, and
// each should send what it has queued.
type Waiter interface {
	Committed(err error)
	Flush()
}

// waiterFunc adapts a function to the Waiter interface. Its Flush method does nothing.
type waiterFunc func(error)

func (f waiterFunc) Committed(err error) { f(err) }
func (waiterFunc) Flush()                {}

// journal tracks which changes of the POP state have been saved in the commit log. Service.mu guards the journal.
//
// Unsaved changes collect in the buffer table.out, and stay there until a write succeeds. One goroutine (Service.write)
// writes them to the log, in internal records called state records. It waits for the result of each write before it
// starts the next one. Changes that are made during that wait go into the next write.
type journal struct {
	// waiters holds the callers that wait until all changes made so far are committed to the log.
	waiters []Waiter
	writing bool // whether a goroutine is running Service.write
	writer  sync.WaitGroup
	// failed is the error from the latest attempt to write POP changes to the log, or nil if that attempt succeeded.
	failed error
	closed bool
	// forceWrite makes the journal write to the log even if nothing has changed. Such a write tests whether the log
	// works, and whether this broker is still the master.
	forceWrite bool
}

const (
	// maxUncommitted limits the POP changes that wait to be committed to the log, in bytes. At this limit, the service
	// refuses requests that would make more changes (errBacklog).
	maxUncommitted = 1 << 20
	failurePause   = 100 * time.Millisecond
)

var (
	errBacklog = &protocol.Error{
		Code:   protocol.SystemBusy,
		Remark: "too many acknowledgements wait for the disk or for the slaves: try again",
	}
	errClosed    = &protocol.Error{Code: protocol.ServiceNotAvailable, Remark: "the broker is being stopped"}
	errNotMaster = &protocol.Error{Code: protocol.ServiceNotAvailable, Remark: "this broker is not the master of its group"}
)

// changeableLocked returns an error if the POP state must not be changed now: the service is closed, the broker is not
// the master, or too many earlier changes still wait to be committed to the log.
func (s *Service) changeableLocked() error {
	switch {
	case s.journal.closed:
		return errClosed
	case !s.leading:
		return errNotMaster
	case len(s.table.out.buffer) >= maxUncommitted:
		return errBacklog
	}
	return nil
}

// unlock unlocks s.mu. Call it instead of s.mu.Unlock if the POP state may have changed. It also starts the goroutine
// that writes the changes to the log, and wakes the background tasks that have new work.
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

// commitAndUnlock unlocks s.mu and starts writing the pending changes of the POP state to the log. It does not block.
// The waiter w is notified when these changes are committed.
func (s *Service) commitAndUnlock(w Waiter) {
	if s.journal.closed {
		s.mu.Unlock()
		answer([]Waiter{w}, errClosed)
		return
	}
	s.journal.waiters = append(s.journal.waiters, w)
	s.unlock()
}

// commit waits until all changes of the POP state that were made so far are committed in the log.
func (s *Service) commit() error {
	done := make(chan error, 1)
	s.mu.Lock()
	s.commitAndUnlock(waiterFunc(func(err error) { done <- err }))
	return <-done
}

// write saves the changes of the POP state in the commit log: how far each queue has been popped, and which messages
// are not acknowledged yet. It then reports the result to the requests that wait for these changes to be saved.
//
// write runs on its own goroutine, and returns when there is nothing left to write or to report.
func (s *Service) write() {
	j := &s.journal
	var waiters []Waiter
	s.mu.Lock()
	for len(j.waiters) > 0 || ((len(s.table.out.buffer) > 0 || j.forceWrite) && !j.closed) {
		waiters, j.waiters = j.waiters, waiters[:0]
		size := len(s.table.out.buffer)
		wait := s.recordLocked()
		j.forceWrite = false
		s.mu.Unlock()
		err := wait()
		s.mu.Lock()
		// Remove the changes from the buffer only if the write has succeeded. After a failure, the next write repeats
		// them. Dropping them could lose a message:
		//  1. A change says "message 5 is not acknowledged yet". Its write fails, and the change is dropped.
		//  2. A later change says "all messages before 7 have been popped". This change reaches the log.
		//  3. The broker restarts, and finds only the second change. It concludes that message 5 was popped and
		//     acknowledged, so it never retries that message.
		if err == nil {
			s.table.committed(size)
		} else {
			// Keep trying to write, even if nothing changes. After a failed write, the broker refuses pops until a
			// write succeeds. If only pops caused writes, it would refuse them forever.
			j.forceWrite = true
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

// recordLocked appends all unsaved changes of the POP state to the commit log. The returned function blocks until the
// log has committed them.
func (s *Service) recordLocked() (wait func() error) {
	out := &s.table.out
	if (len(out.buffer) == 0 && !s.journal.forceWrite) || !s.started.Load() {
		return func() error { return nil }
	}
	out.restart()
	if len(s.table.cuts) == 0 {
		return s.d.Term.Write(statelog.POP, out.buffer).Wait
	}
	var waits []func() error
	from := 0
	for _, to := range append(slices.Clip(s.table.cuts), len(out.buffer)) {
		waits = append(waits, s.d.Term.Write(statelog.POP, out.buffer[from:to]).Wait)
		from = to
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

// Close makes the service refuse further changes of the POP state.
//
// A goroutine may still be writing earlier changes to the log. The returned function waits until that goroutine has
// ended. It may be called before or after the store is closed. Once the store is closed, the wait is short.
func (s *Service) Close() (wait func()) {
	s.polls.close()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.journal.closed = true
	return s.journal.writer.Wait
}
