// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package readers

import (
	"slices"

	"github.com/goddard-mq/goddard/internal/broker/consume/canary/split"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Span is the range [From, End) of queue offsets that a group has not finished. It is never empty.
type Span struct {
	Queue     store.QueueName
	From, End int64
}

// Spans holds the unread messages of one group in one topic.
type Spans []Span

// Messages returns the number of messages in the spans. It includes those that the group's filter or lane passes over.
func (spans Spans) Messages() (n int64) {
	for _, s := range spans {
		n += s.End - s.From
	}
	return n
}

// Unread returns what the consumer groups of a topic have not finished, by group. The result follows from the stored
// progress alone, so it does not depend on which clients are connected:
//   - A group that has never read the topic is left out. So are deleted groups and the broker's own groups.
//   - A group with deliver.to=all is as far as its slowest member, even if that member has departed. Expired members
//     do not count.
//   - A lite group has spans in the lite topics of the topic.
//   - An active lane reads the topics of its base, and a group reads its retry topics, even without offsets there.
//
// Only the master has the complete result. Unread must not be called before the broker is assembled, and may read the
// disk.
func (l *List) Unread(t *topic.Config) map[string]Spans {
	if protocol.OnlyForDelivery(t.TopicName) {
		return nil
	}
	p := l.parts.Load()
	unread := map[string]Spans{}
	for group, names := range l.progressNames(t) {
		if !l.isUserGroup(group) {
			continue
		}
		for id := range min(t.ReadQueueNums, protocol.MaxQueues) {
			if s, ok := l.span(store.QueueName{Topic: t.TopicName, QueueID: id}, names...); ok {
				unread[group] = append(unread[group], s)
			}
		}
	}
	if t.MessageType != topic.Lite {
		return unread
	}
	for _, group := range p.LiteGroups(t.TopicName) {
		if !l.hasLiteOffsets(group) {
			continue
		}
		for _, queue := range p.LiteBehind(group, t.TopicName) {
			if s, ok := l.span(store.QueueName{Topic: queue}, group); ok {
				unread[group] = append(unread[group], s)
			}
		}
	}
	return unread
}

// HasProgress reports whether any group has stored progress in a topic. The broker's own groups do not count.
func (l *List) HasProgress(t *topic.Config) bool {
	if t.MessageType == topic.Lite && slices.ContainsFunc(l.parts.Load().LiteGroups(t.TopicName), l.hasLiteOffsets) {
		return true
	}
	return slices.ContainsFunc(l.Of(t.TopicName), func(r Reader) bool { return l.isUserGroup(r.Group) })
}

// isUserGroup reports whether a group or a lane exists, and is not one of the broker's own.
func (l *List) isUserGroup(group string) bool {
	return !protocol.IsPredefinedGroup(group) && (l.Groups.Exists(group) || l.parts.Load().Divider.IsLane(group))
}

// progressNames returns the values of Reader.Name under which each group of a topic keeps its progress.
func (l *List) progressNames(t *topic.Config) map[string][]string {
	p := l.parts.Load()
	names := map[string][]string{}
	var implied []string
	for _, r := range slices.DeleteFunc(l.Of(t.TopicName), Reader.Expired) {
		names[r.Group] = append(names[r.Group], r.Name)
		if f, lane := p.Divider.Of(r.Group); f != nil && lane == nil && split.Divides(t.TopicName) {
			implied = append(implied, activeLanes(f)...)
		}
	}
	if t.IsRetry() {
		for _, owner := range p.RetryOwners(t.TopicName) {
			if l.awaitsRetries(owner) {
				implied = append(implied, owner.Group)
			}
		}
	}
	for _, group := range implied {
		if names[group] == nil {
			names[group] = []string{group}
		}
	}
	return names
}

// awaitsRetries reports whether the owner of a retry topic still reads what the retries come from.
func (l *List) awaitsRetries(owner protocol.RetryOwner) bool {
	if owner.Topic == "" {
		return l.Offsets.HasGroup(owner.Group)
	}
	return slices.ContainsFunc(l.Of(owner.Topic), func(r Reader) bool { return r.Group == owner.Group && !r.Expired() })
}

func (l *List) hasLiteOffsets(group string) bool {
	for range l.Offsets.LightQueuesOf(group) {
		return true
	}
	return false
}

// span returns the part of a queue that at least one of the named readers has not finished, or false if there is none.
func (l *List) span(q store.QueueName, names ...string) (Span, bool) {
	p := l.parts.Load()
	first, end := p.Store.QueueRange(q.Topic, q.QueueID)
	if first >= end {
		return Span{}, false
	}
	from := end
	for _, name := range names {
		next, ok := l.Offsets.Query(q.Topic, name, q.QueueID)
		if !ok {
			next = first
			if start, isLane, err := p.Divider.StartOffset(name, q.Topic, q.QueueID); isLane && err == nil {
				next = start
			}
		}
		from = min(from, max(next, first))
	}
	return Span{Queue: q, From: from, End: end}, from < end
}
