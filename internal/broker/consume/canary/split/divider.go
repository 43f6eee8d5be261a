// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package split

import (
	"maps"
	"time"

	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Pause is the time after which a request that had to wait for a cut-over is tried again.
const Pause = 100 * time.Millisecond

// Source provides the state of the consumer lanes. Package canary implements it.
type Source interface {
	// Families returns the current families. It does not block.
	Families() *Families
	// Asked records that a member of a group has asked for the messages of a topic. It does not block.
	Asked(owned, topic string)
	// Skipped records that a base has passed over messages of its lanes in a queue, all of which are below a physical
	// offset. It does not block.
	Skipped(base string, q store.QueueName, before int64)
	// StartOffset returns the first offset of a lane in a queue. It may read the disk.
	StartOffset(lane *Lane, topic string, queueID int32) (int64, error)
}

// Divider gives each reader the messages of its group. Its methods may be called concurrently. The methods for readers
// also work on a nil *Divider, which has no lanes.
type Divider struct {
	source Source

	mu   vsync.Mutex // is held while gate is replaced
	gate vsync.Pointer[gate]
}

// gate says which families may be read now. It is never modified.
type gate struct {
	// open is true at a master whose rules are committed. Other brokers may have messages without their rules.
	open bool
	// paused has the bases whose rules are changing.
	paused map[string]bool
	// passed has, by base, the queues in which all groups have reached the Hold of the family.
	passed map[string]Passed
}

// Passed is a set of queues in which all groups have finished the messages below Hold.
type Passed struct {
	Hold   int64
	Queues map[store.QueueName]bool
}

// NewDivider returns a Divider that gives no messages to a family with lanes until SetOpen is called.
func NewDivider(source Source) *Divider {
	s := &Divider{source: source}
	s.gate.Store(&gate{paused: map[string]bool{}, passed: map[string]Passed{}})
	return s
}

func (s *Divider) change(edit func(*gate)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	old := s.gate.Load()
	next := &gate{open: old.open, paused: maps.Clone(old.paused), passed: maps.Clone(old.passed)}
	edit(next)
	s.gate.Store(next)
}

// SetOpen says whether the broker is a master whose rules are committed.
func (s *Divider) SetOpen(open bool) { s.change(func(g *gate) { g.open = open }) }

// Pause stops the reads of a base and its lanes. Reads that are in progress return no messages either.
func (s *Divider) Pause(base string) { s.change(func(g *gate) { g.paused[base] = true }) }

// Resume ends the effect of Pause.
func (s *Divider) Resume(base string) { s.change(func(g *gate) { delete(g.paused, base) }) }

// DiscardReads makes the reads that are in progress return no messages, because they may have the rules from before a change.
func (s *Divider) DiscardReads() { s.change(func(*gate) {}) }

// Paused reports whether Pause is in effect for a base.
func (s *Divider) Paused(base string) bool { return s.gate.Load().paused[base] }

// SetPassed lets a family read some queues beyond its Hold. The caller must not modify p afterwards.
func (s *Divider) SetPassed(base string, p Passed) {
	s.change(func(g *gate) {
		g.passed[base] = p
		if len(p.Queues) == 0 {
			delete(g.passed, base)
		}
	})
}

// Passed returns the last argument of SetPassed for a base. The caller must not modify it.
func (s *Divider) Passed(base string) Passed { return s.gate.Load().passed[base] }

// Of returns the family of a group, or nil. lane is nil if the group is the base.
func (s *Divider) Of(group string) (f *Family, lane *Lane) {
	if s == nil {
		return nil, nil
	}
	return s.source.Families().Of(group)
}

// IsLane reports whether a group is a lane. That includes a deleted lane whose progress is still needed.
func (s *Divider) IsLane(group string) bool {
	_, lane := s.Of(group)
	return lane != nil
}

// IsActive reports whether a group is a lane that takes messages.
func (s *Divider) IsActive(group string) bool {
	_, lane := s.Of(group)
	return lane != nil && lane.Active()
}

// Asked records that a member of a group has asked for the messages of a topic. Some members send no heartbeats.
func (s *Divider) Asked(g *protocol.SubscriptionGroupConfig, topic string) {
	if s == nil || g == nil {
		return
	}
	if f, _ := s.Of(g.GroupName); f != nil || g.LaneOf() != "" {
		s.source.Asked(g.GroupName, topic)
	}
}

// StartOffset returns where a lane without an offset starts in a queue. ok is false if the group is no lane. It may
// read the disk.
func (s *Divider) StartOffset(group, topic string, queueID int32) (offset int64, ok bool, err error) {
	_, lane := s.Of(group)
	if lane == nil {
		return 0, false, nil
	}
	offset, err = s.source.StartOffset(lane, topic, queueID)
	return offset, true, err
}

// Waits reports whether a group gets no messages at all for now.
func (s *Divider) Waits(g *protocol.SubscriptionGroupConfig) bool {
	if s == nil || g == nil {
		return false
	}
	f, lane := s.Of(g.GroupName)
	return s.gate.Load().stops(g, f, lane)
}

// Holds reports whether a group may have to wait for another group of its family in a queue.
func (s *Divider) Holds(group, topic string, queueID int32) bool {
	f, _ := s.Of(group)
	return f != nil && s.gate.Load().holdIn(f, topic, queueID) != 0
}

// stops reports whether a group gets no messages at all for now.
func (g *gate) stops(c *protocol.SubscriptionGroupConfig, f *Family, lane *Lane) bool {
	if lane != nil {
		// A member makes an inactive lane active again, but that takes a moment. Until then, the lane must not say
		// that it has no message if it keeps some.
		hasMessages := lane.Active() || lane.Keeps
		return !g.open || g.paused[f.Base] || !hasMessages || c.LaneOf() != f.Base
	}
	if c.LaneOf() != "" { // the lane has not started, and must not get all messages as an ordinary group would
		return true
	}
	return g.paused[c.GroupName] || (f != nil && len(f.Lanes) > 0 && !g.open)
}

// holdIn returns the physical offset at which the reads of a family end in a queue, or 0 if there is no such limit.
func (g *gate) holdIn(f *Family, topic string, queueID int32) int64 {
	if f.Hold == 0 || !Divides(topic) {
		return 0
	}
	if p := g.passed[f.Base]; p.Hold == f.Hold && p.Queues[store.QueueName{Topic: topic, QueueID: queueID}] {
		return f.nextHold
	}
	return f.Hold
}

// Read is store.Store.Read for a consumer group. It passes over the messages that belong to the rest of the group's
// family.
//
// If waits is true, the result says that there is no new message, although there may be one. No arrival announces the
// end of that wait, so the caller must try again after Pause.
//
// A read must not judge a message by rules that were replaced before the message was stored. That could happen so:
//  1. The read gets the rules.
//  2. The rules change.
//  3. A message is stored, and the read finds it.
//
// Each change of rules therefore replaces the gate first, and Read discards its result if the gate is not the same as
// before.
func (s *Divider) Read(
	st *store.Store, dst []byte, g *protocol.SubscriptionGroupConfig, r *store.ReadRequest,
) (records []byte, res store.ReadResult, waits bool) {
	if s == nil {
		records, res = st.Read(dst, r)
		return records, res, false
	}
	before := s.gate.Load()
	f, lane := s.Of(g.GroupName)
	if before.stops(g, f, lane) || (lane != nil && lane.Leaves(r.Topic)) {
		return dst, noMessage(st, r), true
	}
	var owned *ownerFilter
	if subscription := r.Filter; f == nil {
		records, res = st.Read(dst, r)
	} else {
		owned = &ownerFilter{next: subscription, family: f, lane: lane, topic: r.Topic, heldAt: -1}
		owned.hold = before.holdIn(f, r.Topic, r.QueueID)
		r.Filter = owned
		records, res = st.Read(dst, r)
		r.Filter = subscription
		// This precedes the second look at the gate. So whoever pauses the family knows of each read that counts.
		if lane == nil && owned.skipped > 0 && !r.Inspection {
			s.source.Skipped(f.Base, store.QueueName{Topic: r.Topic, QueueID: r.QueueID}, owned.skipped)
		}
	}
	if s.gate.Load() != before && (f != nil || s.concerns(g.GroupName)) {
		r.Memory.Shrink(res.Bytes)
		r.InPlace.Reset()
		return records[:len(dst)], noMessage(st, r), true
	}
	if owned != nil && owned.heldAt >= 0 {
		if owned.heldAt <= r.Offset {
			return records, noMessage(st, r), true
		}
		res.Next = owned.heldAt
	}
	return records, res, false
}

// concerns reports whether a group has lanes or is a lane, or is about to.
func (s *Divider) concerns(group string) bool {
	paused := s.Paused(group) // before the families, which change while the group is paused
	f, _ := s.Of(group)
	return paused || f != nil
}

func noMessage(st *store.Store, r *store.ReadRequest) store.ReadResult {
	first, end := st.QueueRange(r.Topic, r.QueueID)
	return store.ReadResult{Status: store.OffsetOverflowOne, Next: r.Offset, Min: first, Max: end}
}

// Filter returns the filter that selects the messages of a group in a topic. lane is nil for the base. next is a
// further filter, and may be nil.
func (f *Family) Filter(lane *Lane, topic string, next store.Filter) store.RecordFilter {
	return &ownerFilter{next: next, family: f, lane: lane, topic: topic}
}

// ownerFilter selects the messages of one group for one read. It implements store.RecordFilter.
type ownerFilter struct {
	next   store.Filter // the subscription of the reader; may be nil
	family *Family
	lane   *Lane
	topic  string
	// hold is the physical offset from which the filter selects no message, or 0.
	hold int64
	// heldAt is the queue offset of the first message that the filter has seen at or above hold. It begins as -1.
	heldAt int64
	// skipped is a physical offset just above the last message of another group that the filter has seen, or 0.
	skipped int64
}

func (f *ownerFilter) NeedsProperties() bool { return true }

func (f *ownerFilter) MatchTags(code int64) bool { return f.next == nil || f.next.MatchTags(code) }

func (f *ownerFilter) MatchProperties(properties []byte) bool {
	return f.next == nil || !f.next.NeedsProperties() || f.next.MatchProperties(properties)
}

func (f *ownerFilter) MatchRecord(r *message.Record) bool {
	if f.hold != 0 && Position(r) >= f.hold {
		if f.heldAt < 0 {
			f.heldAt, _ = store.OffsetsOf(r)
		}
		return false
	}
	if !f.family.Gets(f.lane, f.topic, r) {
		f.skipped = max(f.skipped, Position(r)+1)
		return false
	}
	if next, ok := f.next.(store.RecordFilter); ok {
		return next.MatchRecord(r)
	}
	return f.MatchProperties(r.Properties)
}

// PropReturnedBy is the property of a message that a lane has returned to its base. It holds the name of the lane.
const PropReturnedBy = protocol.PropReturnedByLane
