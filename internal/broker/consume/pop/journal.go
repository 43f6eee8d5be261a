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
// Unsaved changes collect in the buffer table.out, and stay there until a write succeeds. Service.write appends them to
// the log, in internal records called state records. If the replicas are far away, several writes are in flight.
//
// Each write has all changes that are not committed yet, also those of the writes in flight. Otherwise a message could
// be lost:
//  1. A change says "message 5 is not acknowledged yet". Its write fails, for example on a full disk.
//  2. A later change says "all messages before 7 have been popped". Its write reaches the log.
//  3. The broker restarts, and finds only the second change. It concludes that message 5 was popped and
//     acknowledged, so it never retries that message.
//
// Applying a change twice is harmless (see snapshot). So each record leads to the state that the master had when it
// wrote that record, whichever of the uncommitted records before it are missing.
type journal struct {
	// waiters holds the callers that wait for the next write.
	waiters   []Waiter
	starting  bool           // whether a goroutine is about to begin the next write
	inFlight  []journalWrite // the writes whose waiters are not answered yet, oldest first
	committed int64          // the number of bytes that have left table.out
	writer    sync.WaitGroup
	// failed is the error from the latest attempt to write POP changes to the log, or nil if that attempt succeeded.
	failed error
	closed bool
	// forceWrite makes the journal write to the log even if nothing has changed. Such a write tests whether the log
	// works, and whether this broker is still the master.
	forceWrite bool
}

// journalWrite is a write of all uncommitted changes.
type journalWrite struct {
	began time.Time
	end   int64         // the value of journal.committed if the write succeeds
	done  chan struct{} // is closed when the waiters are answered
}

const (
	// maxUncommitted limits the POP changes that wait to be committed to the log, in bytes. At this limit, the service
	// refuses requests that would make more changes (errBacklog).
	maxUncommitted = 1 << 20
	failurePause   = 100 * time.Millisecond

	// minWriteGap is the least time between two writes that overlap. A write costs each replica a sync, so with quick
	// commits it is better to wait for the previous write, and to collect changes meanwhile.
	minWriteGap = 2 * time.Millisecond
	// overlappingWrites is about the number of writes in flight when commits are slow.
	overlappingWrites = 8
	// maxRepeated is the size in bytes of the uncommitted changes above which writes do not overlap.
	maxRepeated = 256 << 10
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
	if !j.starting && !j.closed && s.started.Load() && s.needsWriteLocked() {
		j.starting = true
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

// needsWriteLocked reports whether a change or a caller waits for a write that has not begun.
func (s *Service) needsWriteLocked() bool {
	j := &s.journal
	written := j.committed
	if n := len(j.inFlight); n > 0 {
		written = j.inFlight[n-1].end
	}
	return len(j.waiters) > 0 || j.forceWrite || j.committed+int64(len(s.table.out.buffer)) > written
}

// write saves the changes of the POP state in the commit log: how far each queue has been popped, and which messages
// are not acknowledged yet. It then reports the result to the requests that wait for these changes to be saved.
//
// Each write runs on its own goroutine. The writes report their results in the order in which they have begun.
func (s *Service) write() {
	j := &s.journal
	s.mu.Lock()
	s.awaitTurnLocked()
	j.starting = false
	if j.closed && len(j.waiters) == 0 {
		s.mu.Unlock()
		return
	}
	var previous chan struct{}
	if n := len(j.inFlight); n > 0 {
		previous = j.inFlight[n-1].done
		j.forceWrite = true // The previous write may fail, and only a record shows that the log works again.
	}
	w := journalWrite{began: time.Now(), end: j.committed + int64(len(s.table.out.buffer)), done: make(chan struct{})}
	j.inFlight = append(j.inFlight, w)
	waiters := j.waiters
	j.waiters = make([]Waiter, 0, len(waiters))
	wait := s.recordLocked()
	j.forceWrite = false
	s.mu.Unlock()

	err := wait()
	if previous != nil {
		<-previous
	}
	s.mu.Lock()
	if err == nil {
		s.table.committed(int(w.end - j.committed))
		j.committed = w.end
	} else {
		// Keep trying to write, even if nothing changes. After a failed write, the broker refuses pops until a
		// write succeeds. If only pops caused writes, it would refuse them forever.
		j.forceWrite = true
	}
	j.failed = err
	s.mu.Unlock()
	answer(waiters, err)

	s.mu.Lock()
	j.inFlight = slices.Delete(j.inFlight, 0, 1)
	close(w.done)
	s.unlock()
}

// awaitTurnLocked returns when the next write may begin. It unlocks s.mu while it waits.
func (s *Service) awaitTurnLocked() {
	j := &s.journal
	for len(j.inFlight) > 0 {
		first, last := j.inFlight[0], j.inFlight[len(j.inFlight)-1]
		var overlap <-chan time.Time
		if j.failed == nil && len(s.table.out.buffer) <= maxRepeated {
			gap := max(minWriteGap, last.began.Sub(first.began)/overlappingWrites)
			left := gap - time.Since(last.began)
			if left <= 0 {
				return
			}
			overlap = time.After(left)
		}
		s.mu.Unlock()
		select {
		case <-last.done:
		case <-overlap:
		}
		s.mu.Lock()
	}
	if j.failed != nil {
		s.mu.Unlock()
		time.Sleep(failurePause)
		s.mu.Lock()
	}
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
// Goroutines may still be writing earlier changes to the log. The returned function waits until they have
// ended. It may be called before or after the store is closed. Once the store is closed, the wait is short.
func (s *Service) Close() (wait func()) {
	s.EndPolls()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.journal.closed = true
	return s.journal.writer.Wait
}
