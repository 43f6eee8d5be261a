// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package canary

// What resets and clones of offsets need to know about a family.

import (
	"slices"

	"github.com/goddard-mq/goddard/internal/broker/consume/canary/split"
	"github.com/goddard-mq/goddard/internal/broker/consume/subgroup"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// PrepareReset is called before a group gets new offsets in a topic, by queue. Unless a base moves forward, it gets the
// messages from there on that no lane can read again: those of deleted lanes, and those from before a fallback.
// PrepareReset blocks until that change is durable.
//
// The family need not pause. All these messages are finished, so none is lost if the change or the reset is.
func (s *Service) PrepareReset(group, topic string, offsets map[int32]int64) error {
	if s.Families().ByBase[group] == nil || !split.Divides(topic) {
		return nil
	}
	s.changing.Lock()
	defer s.changing.Unlock()
	var rows []subgroup.Subgroup
	for _, e := range s.view().entries {
		if e.base() != group {
			continue
		}
		spans, err := s.replayed(e, topic, offsets)
		if err != nil {
			return err
		}
		if len(spans) > 0 {
			next := e.clone()
			next.Lane.Reassigned = next.Lane.Reassigned.With(topic, spans...)
			rows = append(rows, next.encode())
		}
	}
	if len(rows) == 0 {
		return nil
	}
	if s.divider.Paused(group) { // saveAgain would overwrite the change
		return protocol.Errorf(protocol.SystemBusy, "a lane of group %s is being changed: try again", group)
	}
	defer s.scans.forget(group)
	return s.d.Subgroups.Put(rows...)
}

// replayed returns the spans that a lane reassigns when its base gets new offsets in a topic.
func (s *Service) replayed(e *entry, topic string, offsets map[int32]int64) (spans []split.Span, err error) {
	belowFloor := func(p split.Period) bool { return p.From < e.Lane.Floor && p.AppliesTo(topic) }
	if !slices.ContainsFunc(e.Lane.Periods, belowFloor) {
		return nil, nil
	}
	for queueID, offset := range offsets {
		first, _ := s.d.Store.QueueRange(topic, queueID)
		old, known := s.d.Offsets.Query(topic, e.base(), queueID)
		if known && offset > max(first, old) {
			continue
		}
		end, err := s.StartOffset(&e.Lane, topic, queueID)
		if err != nil {
			return nil, err
		}
		if offset < end {
			spans = append(spans, split.Span{QueueID: queueID, From: offset, Before: e.Lane.Floor})
		}
	}
	return spans, nil
}

// OffsetsBehind is called before the offsets of source in a topic are cloned to target. It returns the lower offsets
// that other groups of the source's family have, by queue. A target outside the family must start there, because it
// takes the place of all groups.
func (s *Service) OffsetsBehind(source, target, topic string, offsets map[int32]int64) map[int32]int64 {
	f, _ := s.divider.Of(source)
	if f == nil || target == f.Base || f.Lanes[target] != nil {
		return nil
	}
	behind := map[int32]int64{}
	groups := s.groupsOf(f.Base)
	for queueID, lowest := range offsets {
		for _, groupName := range groups {
			if next, known := s.d.Offsets.Query(topic, groupName, queueID); known && next < lowest {
				lowest = next
				behind[queueID] = next
			}
		}
	}
	return behind
}
