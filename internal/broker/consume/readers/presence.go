// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package readers

// This file says whether anybody still reads what List.Unread returns. Only the master has the answers.

import (
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/offset"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Broadcasting reports whether a group has members, and all of them are in the mode BROADCASTING. Such clients keep their
// own offsets, so those at the broker are left from an earlier mode.
func (l *List) Broadcasting(name string) bool {
	c := l.Clients.Consumers(name)
	if c == nil || c.Model != protocol.Broadcasting || l.Groups.Get(name).DeliversToAll() {
		return false
	}
	return !slices.ContainsFunc(c.Members, func(m group.Client) bool {
		_, model, ok := l.Clients.Joined(name, m.ID)
		return !ok || model != protocol.Broadcasting
	})
}

// askedWithin is for how long a pull or a pop shows that a client without heartbeats reads a topic.
const askedWithin = time.Minute

// committedWithin replaces askedWithin for a client that shows itself only by its commits, such as Flink at a checkpoint.
const committedWithin = 15 * time.Minute

// Subscribes reports whether a member of a group subscribes to a topic, or has just asked for its messages. For a retry
// topic, a subscription to the original topic is enough.
func (l *List) Subscribes(group string, t *topic.Config) bool {
	name := t.TopicName
	original, _ := protocol.SplitPopRetryTopic(group, name)
	if c := l.Clients.Consumers(group); c != nil {
		implied := len(c.Subscriptions) == 0 || name == protocol.RetryTopic(group) || t.MessageType == topic.Lite
		if implied || c.Subscriptions[name] != nil || c.Subscriptions[original] != nil {
			return true
		}
	}
	return l.MemberReads(group, name) || l.HasAsked(group, t) || l.HasAsked(group, l.Topics.Get(original))
}

// HasAsked reports whether a group has just pulled or popped in a topic, which may be nil.
func (l *List) HasAsked(group string, t *topic.Config) bool {
	if t == nil {
		return false
	}
	now := l.parts.Load().Store.TimeOfDay()
	progress := l.Offsets.Progress(nil, t.TopicName, group, min(t.ReadQueueNums, protocol.MaxQueues))
	return slices.ContainsFunc(progress, func(p offset.Progress) bool {
		within := askedWithin
		if p.PulledBy == offset.NoMember {
			within = committedWithin
		}
		return p.PulledAt > now.Add(-within).UnixNano()
	})
}

// Overtaken reports whether a queue has lost the message that a group would have got next. s is a span of the group.
// Messages below the offset of its last pull do not count, because its filter may have passed over them. Nor do
// purged messages, which an operator has given up for all groups.
func (l *List) Overtaken(group string, s Span) bool {
	q := s.Queue
	st := l.parts.Load().Store
	first, _ := st.QueueRange(q.Topic, q.QueueID)
	if s.From > first || st.Purges()[q.Topic].KeptFrom[q.QueueID] == first {
		return false
	}
	behind := func(r Reader) bool {
		next, known := l.Offsets.Query(q.Topic, r.Name, q.QueueID)
		pulled, _ := l.Offsets.Pulled(q.Topic, r.Name, q.QueueID)
		return known && max(next, pulled) < first
	}
	if members := l.awaited(group, q.Topic); len(members) > 0 {
		return !slices.ContainsFunc(members, func(r Reader) bool { return !behind(r) })
	}
	return behind(Reader{Name: group})
}

// OnlyOfDeparted returns how many messages in the spans of a group are unread only by its departed members.
func (l *List) OnlyOfDeparted(group, topic string, spans Spans) (n int64) {
	members := l.Members(group, topic)
	var present []string
	for _, r := range members {
		if r.Counts() {
			present = append(present, r.Name)
		}
	}
	if len(present) == len(members) {
		return 0
	}
	for _, s := range spans {
		from := s.End
		if own, ok := l.span(s.Queue, present...); ok {
			from = min(own.From, s.End)
		}
		n += max(from-s.From, 0)
	}
	return n
}

// Departed returns what waits in each queue of a topic only for departed members. It may read the disk.
func (l *List) Departed(t *topic.Config) (list []protocol.DepartedBacklog) {
	for group, spans := range l.Unread(t) {
		for _, s := range spans {
			if n := l.OnlyOfDeparted(group, t.TopicName, Spans{s}); n > 0 {
				list = append(list, protocol.DepartedBacklog{Group: group, QueueID: s.Queue.QueueID, Messages: n})
			}
		}
	}
	return list
}
