// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupview

// This file has the broker's part of a replay: what a group has consumed, and whether it can get that again.

import (
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/table/offset"
	"github.com/goddard-mq/goddard/internal/broker/table/retry"
	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/multisend"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// GroupHistory returns what a group has consumed in some time. It is called at the master.
func (v *View) GroupHistory(h *protocol.HistoryHeader) (*protocol.GroupHistory, error) {
	g := v.Groups.Get(h.Group)
	members := v.Members.Consumers(h.Group)
	hasOnlyBroadcast := v.Offsets.HasGroup(offset.BroadcastGroup(h.Group)) && !v.Offsets.HasGroup(h.Group)
	switch {
	case g.DeliversToAll(), members != nil && members.Model == protocol.Broadcasting, members == nil && hasOnlyBroadcast:
		return &protocol.GroupHistory{Obstacle: protocol.ObstacleBroadcast}, nil
	case g != nil && g.LiteParent() != "":
		return &protocol.GroupHistory{Obstacle: protocol.ObstacleLite}, nil
	}
	queues, err := v.History.During(h.Group, time.UnixMilli(h.From), time.UnixMilli(h.Until))
	if err != nil {
		return nil, err
	}
	var history protocol.GroupHistory
	for _, q := range queues {
		origin, _ := protocol.SplitPopRetryTopic(h.Group, q.Topic)
		hasAllRetries := q.Topic == protocol.RetryTopic(h.Group)
		if h.Topic != "" && h.Topic != q.Topic && h.Topic != origin && !hasAllRetries {
			continue
		}
		if hasAllRetries && v.onlyPops(h.Group) { // The broker has moved these messages to the retry topics of POP.
			q.Consumed = nil
		}
		v.limitToStored(&q)
		if len(q.Consumed) > 0 {
			q.Obstacle = v.obstacle(h.Group, origin)
			family, _ := v.Divider.Of(h.Group)
			q.Filtered = family != nil || v.Backlog.Filter(h.Group, origin) != nil || (hasAllRetries && h.Topic != "")
		}
		history.Queues = append(history.Queues, q)
	}
	return &history, nil
}

// limitToStored removes the offsets without a stored message from the ranges of a queue, and counts the deleted ones.
func (v *View) limitToStored(q *protocol.QueueHistory) {
	first, end := v.Store.QueueRange(q.Topic, q.QueueID)
	var stored []protocol.OffsetRange
	for _, r := range q.Consumed {
		q.Deleted += max(min(r.End, first)-r.First, 0)
		r = protocol.OffsetRange{First: max(r.First, first), End: min(r.End, end)}
		if r.First < r.End {
			stored = append(stored, r)
		}
	}
	q.Consumed = stored
}

// onlyPops reports whether a group pops, and has no member that pulls its retry topic.
func (v *View) onlyPops(group string) bool {
	members := v.Members.Consumers(group)
	if members != nil && members.Subscriptions[protocol.RetryTopic(group)] != nil {
		return false
	}
	return slices.ContainsFunc(v.Offsets.TopicsOf(group), func(topic string) bool { return v.Pops(group, topic) })
}

// obstacle returns why a group cannot get messages of a topic through its retry topic, or "".
func (v *View) obstacle(group, topic string) protocol.Obstacle {
	retries := protocol.RetryTopic(group)
	members := v.Members.Consumers(group)
	switch {
	case topic != retries && (protocol.IsRetryTopic(topic) || protocol.IsDeadLetterTopic(topic)):
		return protocol.ObstacleForeign
	case v.ReadsInOrder(group, topic):
		return protocol.ObstacleOrderly
	case !v.Topics.Exists(retries), members != nil && members.Type == protocol.ConsumeActively:
		return protocol.ObstacleNoRetries
	case !v.clientsSubscribe(group, topic) && topic != retries:
		return protocol.ObstacleUnsubscribed
	case v.Pops(group, topic): // A pop applies its filter to retries too, so the broker need not know it now.
		return ""
	case members == nil || len(members.Subscriptions) == 0:
		return protocol.ObstacleNoMembers
	case members.Subscriptions[retries] == nil:
		return protocol.ObstacleNoRetries
	}
	return ""
}

// consumedAtATime is the most messages of one ReadConsumed. A replay sends their copies in one request, with one sync.
const consumedAtATime = multisend.MaxMessages

// ReadConsumed returns the next records of a queue that are for a group, and the offset at which to continue. It reads
// the disk.
func (v *View) ReadConsumed(h *protocol.ReadConsumedHeader, memory *budget.Reservation) (records []byte, next int64, err error) {
	origin, _ := protocol.SplitPopRetryTopic(h.Group, h.Topic)
	if t := v.Topics.Get(h.Topic); t == nil || !protocol.CanRead(t.Perm) {
		return nil, 0, protocol.Errorf(protocol.IllegalOperation, "topic %.255s does not exist, or is not readable", h.Topic)
	}
	if v.obstacle(h.Group, origin) != "" {
		return nil, 0, protocol.Errorf(protocol.IllegalOperation, "the members of group %.255s have left or changed", h.Group)
	}
	records, res := v.Store.Read(nil, &store.ReadRequest{
		Topic:      h.Topic,
		QueueID:    h.QueueID,
		Offset:     h.Offset,
		MaxCount:   consumedAtATime,
		Large:      true,
		Filter:     v.filterOf(h, origin),
		Inspection: true,
		Memory:     memory,
	})
	switch res.Status {
	case store.Unreadable:
		return nil, 0, res.Err
	case store.OffsetTooSmall:
		return nil, 0, protocol.Errorf(protocol.IllegalOperation, "the messages below offset %d have been deleted meanwhile", res.Min)
	}
	return records, res.Next, nil
}

// filterOf returns the filter that selects the messages of a group in a stored topic. The result may be nil.
func (v *View) filterOf(h *protocol.ReadConsumedHeader, origin string) (f store.Filter) {
	if origin == protocol.RetryTopic(h.Group) {
		if h.Origin != "" {
			f = &propertyFilter{name: message.PropRetryTopic, values: []string{h.Origin}}
		}
	} else if subscribed := v.Backlog.Filter(h.Group, origin); subscribed != nil {
		f = subscribed
		// The filter compares only hashes of tags. Clients compare the tags themselves, but not in their retry topic.
		if members := v.Members.Consumers(h.Group); members != nil && !subscribed.NeedsProperties() {
			if s := members.Subscriptions[origin]; s != nil && len(s.TagsSet) > 0 {
				f = &propertyFilter{name: message.PropTags, values: s.TagsSet}
			}
		}
	}
	if protocol.IsRetryTopic(h.Topic) {
		f = &retry.Filter{Topic: h.Topic, Group: h.Group, Next: f}
	}
	if family, lane := v.Divider.Of(h.Group); family != nil {
		f = family.Filter(lane, h.Topic, f)
	}
	return f
}

// propertyFilter selects the messages in which a property has one of some values. It implements store.Filter.
type propertyFilter struct {
	name   string
	values []string
}

func (f *propertyFilter) NeedsProperties() bool { return true }

func (f *propertyFilter) MatchTags(int64) bool { return true }

func (f *propertyFilter) MatchProperties(properties []byte) bool {
	value, _ := message.FindProperty(properties, f.name)
	return slices.Contains(f.values, string(value))
}
