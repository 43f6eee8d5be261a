// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package growth

import (
	"iter"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Pause is the time after which a reader that waits is tried again.
const Pause = 250 * time.Millisecond

// Mode is how a reader asks for messages.
type Mode uint8

// Values of Mode.
const (
	Pulls Mode = iota
	Pops
	PopsInOrder
	Broadcasts // its client keeps the offsets
)

// Reader is a consumer group, or a member of a group with deliver.to=all.
type Reader struct {
	Group *group.Config
	Name  string // is the name under which its offsets are kept
	Mode  Mode
}

// Span is the range [From, End) of an ancestor that a reader has not finished. End is -1 if it is not recorded yet.
type Span struct {
	Queue     int32
	From, End int64
}

// Waits reports whether a reader has to wait before it reads a queue, as far as its offsets show. It does not block.
func (s *Service) Waits(r Reader, q store.QueueName) bool {
	for range s.Unfinished(r, q) {
		return true
	}
	return false
}

// Unfinished yields what a reader must finish before it reads a queue, the parent first. It yields nothing for a reader
// that does not want order. It does not block. s may be nil.
func (s *Service) Unfinished(r Reader, q store.QueueName) iter.Seq[Span] {
	return func(yield func(Span) bool) {
		if s == nil || q.QueueID == 0 || r.Mode == Broadcasts {
			return
		}
		t := s.d.Topics.Get(q.Topic)
		if t == nil {
			return
		}
		for id, end := range t.Growth.Ancestors(q.QueueID) {
			from, committed := s.d.Offsets.Query(q.Topic, r.Name, id)
			if !committed {
				from = 0
				if start, started := s.d.Offsets.Started(q.Topic, r.Name, id); started {
					from = start
				}
			}
			if end >= 0 && from >= end {
				continue
			}
			first, _ := s.d.Store.QueueRange(q.Topic, id)
			from = max(from, first, 0)
			end = min(end, s.d.Store.NextOffset(q.Topic, id)) // A crash may have taken the last messages.
			if end >= 0 && from >= end {
				continue
			}
			if !s.wantsOrder(r, q.Topic, committed) || !yield(Span{Queue: id, From: from, End: end}) {
				return
			}
		}
	}
}

// wantsOrder reports whether a reader waits for the ancestors in a topic. committed is true if it has committed an
// offset in the ancestor.
func (s *Service) wantsOrder(r Reader, topic string, committed bool) bool {
	name := r.Group.GroupName
	if r.Mode != Pulls {
		return r.Mode == PopsInOrder || r.Group.ConsumeMessageOrderly
	}
	members := s.d.Members.Consumers(name)
	if members != nil && (members.Model == protocol.Broadcasting || members.Coordinated()) {
		return false
	}
	if r.Group.ConsumeMessageOrderly || s.d.InOrder.Reads(topic, name) {
		return true
	}
	mayLock := committed && (members == nil || members.Type == protocol.ConsumePassively)
	return mayLock && s.d.InOrder.Unknown(topic, name)
}

// HasPulled reports whether the pulls of a reader have passed the end of a span in a topic. Its client may then have got
// none of the messages, and so have nothing to commit.
func (s *Service) HasPulled(r Reader, topic string, span Span) bool {
	next, known := s.d.Offsets.Pulled(topic, r.Name, span.Queue)
	return r.Mode == Pulls && known && span.End >= 0 && next >= span.End
}
