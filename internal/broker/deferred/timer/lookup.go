// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package timer

import (
	"context"
	"errors"
	"slices"

	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Lookup returns the message with a recall handle if it is not delivered yet, without reading its slot. ok is false if only
// List can tell, for example because the message was postponed.
func (s *Scheduler) Lookup(ctx context.Context, h protocol.RecallHandle) (found []Pending, ok bool) {
	copies, err := s.find(ctx, h, false)
	if err != nil {
		return nil, errors.Is(err, ErrCancelled) || errors.Is(err, ErrDelivered)
	}
	last := &copies[len(copies)-1]
	if !s.waitAdded(ctx, last.queueOffset+1) {
		return nil, false
	}
	if s.isCancelled(last.id()) || !s.cfg.TopicExists(h.Topic, last.physical) {
		return nil, true
	}
	if !s.waits(last) {
		return nil, s.index.firstLate() > last.physical
	}
	var r message.Record
	if _, err := s.store.ReadProperties(nil, last.physical, &r); err != nil {
		return nil, false
	}
	return []Pending{pendingOf(&last.timed, &r)}, true
}

// waits reports whether the turn of a record is still to come.
func (s *Scheduler) waits(c *storedCopy) bool {
	e := Entry{Slot: SlotOf(c.due, s.cfg.Precision), Due: c.due, Physical: c.physical}
	if s.isAhead(&e) || s.index.wasDelivered(c.physical, c.due) {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	same := func(other Entry) bool { return other.Physical == c.physical }
	return !s.passedLocked(&e) || s.isLoadingLocked(e.Slot) || s.queue.contains(same) || slices.ContainsFunc(s.late, same)
}
