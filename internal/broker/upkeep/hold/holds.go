// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package hold

import (
	"cmp"
	"math"

	"github.com/goddard-mq/goddard/internal/broker/consume/readers"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// hold is a hold with its position. Only Group, Topic and Messages are set until describe is called.
type hold struct {
	protocol.LogHold
	oldest readers.Span // begins with the oldest message
	begin  int64        // is the physical offset of that message
}

// compare sorts older holds first.
func (h *hold) compare(other *hold) int {
	return cmp.Or(cmp.Compare(h.begin, other.begin), cmp.Compare(h.Group, other.Group), cmp.Compare(h.Topic, other.Topic))
}

// holdsIn returns the holds in a topic, whatever the settings and the ages of the messages are.
func (s *Service) holdsIn(t *topic.Config) (holds []*hold) {
	if keptOutsideLog(t) {
		return nil
	}
	for group, spans := range s.Unread(t) {
		if s.d.Groups.Get(group).HoldsLog() {
			holds = append(holds, s.newHold(group, t.TopicName, spans))
		}
	}
	return holds
}

// Unread is like readers.List.Unread, but a group also needs its dead letters that were not resent.
func (s *Service) Unread(t *topic.Config) map[string]readers.Spans {
	unread := s.d.Readers.Unread(t)
	if group, ok := ownerOfLetters(t.TopicName); ok {
		if spans := s.openLetters(t); len(spans) > 0 {
			unread[group] = spans
		}
	}
	return unread
}

// keptOutsideLog reports whether the messages of a topic outlive their log file. Retention removes no file before its
// messages of tiered and compacted topics are copied.
func keptOutsideLog(t *topic.Config) bool { return t.CleanupPolicy == topic.Compaction || t.IsTiered() }

func (s *Service) newHold(group, topic string, spans readers.Spans) *hold {
	h := &hold{LogHold: protocol.LogHold{Group: group, Topic: topic, Messages: spans.Messages()}, begin: math.MaxInt64}
	for _, span := range spans {
		if begin := s.physicalOffset(span); begin < h.begin {
			h.begin = begin
			h.oldest = span
		}
	}
	return h
}

// physicalOffset returns the position of the first message of a span. If the queue cannot be read there, the message may
// be anywhere, so the result is the start of the log.
func (s *Service) physicalOffset(span readers.Span) int64 {
	st := s.parts.Load().Store
	entries := st.Entries(span.Queue.Topic, span.Queue.QueueID, span.From, 1)
	if len(entries) > 0 && !entries[0].Filler() {
		return entries[0].PhysicalOffset
	}
	begin, _ := st.LogRange()
	return begin
}
