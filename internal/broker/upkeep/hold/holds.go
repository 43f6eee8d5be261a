// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package hold

import (
	"cmp"
	"context"
	"maps"
	"math"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/consume/readers"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// hold is what one group has not read in one topic. The sizes and times are not set until describe is called.
type hold struct {
	protocol.LogHold
	spans readers.Spans
	// firm has the messages that can make a full disk refuse sends, as long as they have not expired.
	firm readers.Spans
	// undecided is true while a new master does not know whether the group is abandoned. Nothing is firm then.
	undecided bool

	begin int64 // is the physical offset of the oldest message, once locate is called
}

// compare sorts older holds first.
func (h *hold) compare(other *hold) int {
	return cmp.Or(cmp.Compare(h.begin, other.begin), cmp.Compare(h.Group, other.Group), cmp.Compare(h.Topic, other.Topic))
}

// topicHolds has the holds in one topic at one time.
type topicHolds struct {
	topic *topic.Config
	now   time.Time
	holds []*hold
	// unread has the spans of all groups. Unlike the holds, it follows from stored facts alone.
	unread readers.Spans
	// unexpired has the results of Service.firstUnexpired.
	unexpired map[store.QueueName]int64
}

// holdsIn returns the holds in a topic, whatever the settings and the ages of the messages are.
func (s *Service) holdsIn(ctx context.Context, t *topic.Config, now time.Time) *topicHolds {
	in := &topicHolds{topic: t, now: now, unread: s.d.Readers.Started(t)}
	for group, spans := range s.unfinished(t) {
		in.unread = append(in.unread, spans...)
		spans = s.held(group, t, spans)
		if len(spans) == 0 {
			continue
		}
		h := &hold{Group: group, Topic: t.TopicName, Messages: spans.Messages(), spans: spans}
		s.judge(ctx, in, h)
		in.holds = append(in.holds, h)
	}
	return in
}

// unfinished is like stored, without the groups that may lose messages of the topic.
func (s *Service) unfinished(t *topic.Config) map[string]readers.Spans {
	unread := s.stored(t)
	maps.DeleteFunc(unread, func(group string, _ readers.Spans) bool { return !s.d.Groups.Get(group).HoldsLog(t.TopicName) })
	return unread
}

// held returns the part of a group's unfinished messages that its clients still seem to want.
func (s *Service) held(group string, t *topic.Config, spans readers.Spans) readers.Spans {
	if s.keepsOwnOffsets(group, t) {
		return nil
	}
	return s.withoutFiltered(group, spans)
}

// keepsOwnOffsets reports whether a group broadcasts now, so that it needs nothing but its dead letters.
func (s *Service) keepsOwnOffsets(group string, t *topic.Config) bool {
	return t.TopicName != protocol.DeadLetterTopic(group) && s.d.Readers.Broadcasting(group)
}

// stored is like readers.List.Unread, but a group also needs its dead letters that were not resent.
func (s *Service) stored(t *topic.Config) map[string]readers.Spans {
	unread := s.d.Readers.Unread(t)
	if group, ok := ownerOfLetters(t.TopicName); ok {
		if spans := s.openLetters(t); len(spans) > 0 {
			unread[group] = spans
		}
	}
	return unread
}

// Unread is like stored, without the groups that broadcast now.
func (s *Service) Unread(t *topic.Config) map[string]readers.Spans {
	unread := s.stored(t)
	maps.DeleteFunc(unread, func(group string, _ readers.Spans) bool { return s.keepsOwnOffsets(group, t) })
	return unread
}

// mayRefuse reports whether the settings let a hold in a topic cause a refusal.
func (s *Service) mayRefuse(topic string) bool {
	return s.d.Config().HoldUnread && !keepsLetters(topic)
}

// keptOutsideLog reports whether the messages of a topic outlive their log file. Retention removes no file before its
// messages of tiered and compacted topics are copied.
func keptOutsideLog(t *topic.Config) bool { return t.CleanupPolicy == topic.Compaction || t.IsTiered() }

// locate sets h.begin, and returns the span that begins with the oldest message.
func (s *Service) locate(h *hold) (oldest readers.Span) {
	h.begin = math.MaxInt64
	for _, span := range h.spans {
		if begin := s.physicalOffset(span); begin < h.begin {
			h.begin = begin
			oldest = span
		}
	}
	return oldest
}
