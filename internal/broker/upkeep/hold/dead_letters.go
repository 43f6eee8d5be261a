// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package hold

import (
	"maps"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/broker/consume/readers"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/observe/events"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// ownerOfLetters returns the group of a dead-letter topic, or false for another topic. Transactions that were given up
// count as the dead letters of the broker's own group.
func ownerOfLetters(topic string) (group string, ok bool) {
	if topic == protocol.TopicTransCheckMax {
		return protocol.GroupSysTrans, true
	}
	return strings.CutPrefix(topic, protocol.DeadLetterPrefix)
}

func keepsLetters(topic string) bool {
	_, ok := ownerOfLetters(topic)
	return ok
}

// openLetters returns the messages of a dead-letter topic that were not resent.
func (s *Service) openLetters(t *topic.Config) (spans readers.Spans) {
	p := s.parts.Load()
	resends := p.Resends(t.TopicName)
	for _, id := range p.Store.QueueIDs(t.TopicName) {
		all := readers.Span{Queue: store.QueueName{Topic: t.TopicName, QueueID: id}}
		all.From, all.End = p.Store.QueueRange(t.TopicName, id)
		spans = append(spans, withoutResent(all, resends)...)
	}
	return spans
}

// withoutResent returns the parts of a span that lie between the resent ranges, which are sorted.
func withoutResent(rest readers.Span, resends protocol.Resends) (spans readers.Spans) {
	for _, r := range resends.Ranges {
		if r.QueueID != rest.Queue.QueueID {
			continue
		}
		if end := min(r.First, rest.End); rest.From < end {
			spans = append(spans, readers.Span{Queue: rest.Queue, From: rest.From, End: end})
		}
		rest.From = max(rest.From, r.End)
	}
	if rest.From < rest.End {
		spans = append(spans, rest)
	}
	return spans
}

// countLostLetters counts the removed dead letters that were not resent. Package brokermetrics reports the other
// unread messages that retention removes.
func (s *Service) countLostLetters(removals []store.Removal, _ store.Cause) {
	p := s.parts.Load()
	if p == nil || !s.complete() || !s.enabled() {
		return
	}
	for _, r := range removals {
		group, ok := ownerOfLetters(r.Topic)
		if !ok {
			continue
		}
		removed := readers.Span{Queue: store.QueueName{Topic: r.Topic, QueueID: r.QueueID}, From: r.From, End: r.To}
		if n := withoutResent(removed, p.Resends(r.Topic)).Messages(); n > 0 {
			s.lostLetters[group] += n
		}
	}
}

// maxLoggedGroups is the number of groups whose lost dead letters are logged after a cleaning round.
const maxLoggedGroups = 50

func (s *Service) reportLostLetters() {
	groups := slices.Sorted(maps.Keys(s.lostLetters))
	for _, group := range groups[:min(len(groups), maxLoggedGroups)] {
		s.d.Logger.Warn("dead letters were removed before they were resent",
			"group", group, "messages", s.lostLetters[group], events.Deletion.Attr())
	}
	if more := len(groups) - maxLoggedGroups; more > 0 {
		s.d.Logger.Warn("more groups lost dead letters than are logged", "count", more)
	}
	clear(s.lostLetters)
}
