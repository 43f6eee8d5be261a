// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package state

// How the record of skips begins. It is saved and copied as a part of the consumer offsets: see package skips.

import (
	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/store"
)

// leadSkips starts the recording of skipped messages on a new master.
func (s *State) leadSkips() {
	lacksChanges := s.applier.Failure() != nil || s.lostFile(s.component(statelog.Offsets.Name)) != nil
	s.d.Offsets.LeadSkips(s.store.LogEnd, lacksChanges)
}

// noteRemovals notes the unread messages that retention has removed.
func (s *State) noteRemovals(removals []store.Removal, _ store.Cause) {
	if !s.Leads() {
		return
	}
	for _, r := range removals {
		first, _ := s.store.QueueRange(r.Topic, r.QueueID) // The tiered store may still have the messages.
		s.d.Offsets.NoteRemoval(r.Topic, r.QueueID, min(first, r.To))
	}
}

// RecordSkips stores the skips that were noted so far ahead of all later changes. It does not wait for the slaves.
func (s *State) RecordSkips() {
	if s.Recording() {
		s.appendOffsets()
	} else {
		_ = s.d.Offsets.Flush() // The periodic flush logs the error.
	}
}
