// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package state

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Term returns the only way to write state records. It refuses them until Lead.
func (s *State) Term() *statelog.Term { return s.term }

// Recording reports whether changes are written to the log. A master starts to write them when a slave asks for the
// tables, or when StartRecording is called. A slave that becomes the master writes them from the beginning.
func (s *State) Recording() bool { return s.recorder.On() }

// StartRecording makes a master write its changes to the log also without slaves, until it stops. The next start applies them. A table
// whose changes must be durable before its Flush calls StartRecording first. It blocks unless Replayed reports true.
func (s *State) StartRecording() error {
	if s.Replayed() {
		return nil
	}
	if !s.Leads() {
		return statelog.ErrNotMaster
	}
	s.recorder.Start()
	return s.saveMode()
}

// Replayed reports whether changes are written to the log, and the next start applies them.
func (s *State) Replayed() bool { return s.replayed.Load() }

// WhenCommitted calls use when all changes that were recorded before are committed, or with the reason why they may not be. It may do so
// before it returns, or on a goroutine of the log: use must not block.
func (s *State) WhenCommitted(use func(error)) { s.recorder.Committed(use) }

// Barrier is like WhenCommitted for everything that is in the log now.
func (s *State) Barrier(use func(error)) { s.recorder.Barrier(use) }

// WaitCommitted blocks until all changes that were recorded before are committed, and on disk also with ASYNC_FLUSH. Otherwise a power cut
// could leave only the earlier records of a topic or group, and the next start would apply them to the newer settings in the file.
func (s *State) WaitCommitted() error {
	if err := s.recorder.Wait(); err != nil || !s.recorder.On() {
		return err
	}
	return s.store.Sync()
}

// gapInterval is the pause before each attempt of saveAfterGaps.
const gapInterval = 500 * time.Millisecond

// saveAfterGaps saves all tables whenever a state record was refused, until ctx ends. The change of such a
// record is only in the tables. A start must then not apply earlier records, because they would undo that change.
func (s *State) saveAfterGaps(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-s.recorder.Gaps():
		}
		end := s.store.LogEnd()
		for saved := false; !saved && sleep.For(ctx, gapInterval); {
			saved = s.d.Offsets.FlushUpTo(end)
		}
	}
}

// commits are the callers that wait until the slaves have the offsets.
type commits struct {
	appending vsync.Mutex // held while changes are taken and appended, so that their records keep their order

	mu      vsync.Mutex
	waiting []func(error)
	stopped bool          // no more records are written
	wake    chan struct{} // has an element if somebody waits
}

// offsetsInterval is the time between two records with the offsets that were committed.
const offsetsInterval = 200 * time.Millisecond

// recordOffsets writes the committed offsets to the log until ctx ends. Commits that wait for a response are written at once.
func (s *State) recordOffsets(ctx context.Context) error {
	committed := make(chan error, 1)
	if len(s.deleted) > 0 {
		s.recorder.Barrier(func(err error) { committed <- err })
	}
	for {
		select {
		case <-ctx.Done():
			for _, use := range s.commits.take(true) { // the slaves are disconnected
				use(errStopping)
			}
			return nil
		case err := <-committed:
			if err != nil { // the slaves are late
				background.Wait(ctx, offsetsInterval, s.commits.wake)
				s.recorder.Barrier(func(err error) { committed <- err })
			} else if err := s.store.Copier().RemoveOldQueues(s.deleted); err != nil {
				s.log.Error("cannot remove the queues of deleted topics", "topics", len(s.deleted), "err", err)
			} else {
				s.queuesRemoved(slices.Collect(maps.Keys(s.deleted)))
			}
		case <-s.commits.wake:
		case <-s.d.Offsets.Changed():
			background.Wait(ctx, offsetsInterval, s.commits.wake)
		}
		s.writeOffsets()
	}
}

// take removes and returns the callers that wait. With stop, later ones do not wait.
func (c *commits) take(stop bool) []func(error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	waiting := c.waiting
	c.waiting, c.stopped = nil, stop
	return waiting
}

// writeOffsets writes the offsets that have changed, and blocks until they are committed if somebody waits for them.
func (s *State) writeOffsets() {
	waiting := s.commits.take(false)
	s.appendOffsets()
	if len(waiting) == 0 {
		return
	}
	err := s.recorder.Wait()
	for _, use := range waiting {
		use(err)
	}
}

// appendOffsets appends the offsets that have changed to the log. It does not block.
func (s *State) appendOffsets() {
	s.commits.appending.Lock()
	defer s.commits.appending.Unlock()
	for change := s.d.Offsets.TakeChanges(); change != nil; change = s.d.Offsets.TakeChanges() {
		s.term.Write(statelog.Offsets, change)
	}
}

// TopicCreated sends the groups that have read a deleted topic of that name to the start. A master records that ahead of the topic. Otherwise
// the log could end with the removal of their old offsets, and applying that record after a crash would undo the reset.
func (s *State) TopicCreated(name string, queues int32) {
	s.d.Offsets.TopicCreated(name, queues)
	if s.Leads() && s.Recording() && len(s.d.Offsets.GroupsOf(name)) > 0 {
		s.appendOffsets()
	}
}

// errStopping is the response to changes that the slaves may not have.
var errStopping = protocol.Errorf(protocol.ServiceNotAvailable, "the broker is being stopped, and the slaves may not have this change")

// WhenOffsetsCommitted calls use when the slaves have all offsets that were committed before, or with the reason why they may not. It is
// called only while changes are recorded, and does not block.
func (s *State) WhenOffsetsCommitted(use func(error)) {
	c := &s.commits
	c.mu.Lock()
	stopped := c.stopped
	if !stopped {
		c.waiting = append(c.waiting, use)
	}
	c.mu.Unlock()
	if stopped {
		use(errStopping)
		return
	}
	background.Notify(c.wake)
}

// SaveOffsets blocks until the progress of all groups is on disk, and the slaves have it.
//
// The slaves get the offsets even if the offset file cannot be written. A master with a full or slow disk is about to
// be replaced, and the next master needs these offsets.
func (s *State) SaveOffsets() error {
	if !s.recorder.On() {
		return s.d.Offsets.Flush()
	}
	replicated := make(chan error, 1)
	s.WhenOffsetsCommitted(func(err error) { replicated <- err })
	fileErr := s.d.Offsets.Flush()
	replicationErr := <-replicated
	return cmp.Or(fileErr, replicationErr)
}

// FlushOffsets is like SaveOffsets, but does not wait for the slaves, whose disks may be full. A slave that has a later
// record of the log has the offsets too.
func (s *State) FlushOffsets() error {
	if s.recorder.On() {
		s.appendOffsets()
	}
	return s.d.Offsets.Flush()
}

// Leads reports whether the tables are changed here, and not by the records of a master.
func (s *State) Leads() bool { return s.term.Leads() }
