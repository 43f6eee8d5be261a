// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupview

import (
	"cmp"
	"context"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/consume/canary/split"
	"github.com/goddard-mq/goddard/internal/broker/consume/inorder"
	"github.com/goddard-mq/goddard/internal/broker/consume/lite"
	"github.com/goddard-mq/goddard/internal/broker/consume/pop"
	"github.com/goddard-mq/goddard/internal/broker/consume/readers"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/state/history"
	"github.com/goddard-mq/goddard/internal/broker/state/learnt"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/offset"
	"github.com/goddard-mq/goddard/internal/broker/table/retry"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/hold"
	"github.com/goddard-mq/goddard/internal/broker/view/groupview/backlog"
	"github.com/goddard-mq/goddard/internal/broker/view/groupview/lightlag"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Store is the part of store.Store that a View reads.
type Store interface {
	LogRange() (begin, end int64)
	WholeFrom() int64
	HiddenInQueue(topic string, queueID int32) int64
	QueueRange(topic string, queueID int32) (first, end int64)
	TimeOf(topic string, queueID int32, offset int64) int64
	OffsetByTime(topic string, queueID int32, ms int64, upper bool) int64
	Read(dst []byte, r *store.ReadRequest) ([]byte, store.ReadResult)
	Query(ctx context.Context, topic, key string, most int, begin, end int64) (store.QueryResult, error)
}

// View reads the state of the groups of a broker. It is safe for concurrent use.
type View struct {
	Topics  *topic.Table
	Groups  *group.Table
	Members *group.Members
	Offsets *offset.Table
	Store   Store
	Pop     *pop.Service
	Lite    *lite.Service
	Light   *lightlag.Tracker
	Backlog backlog.Estimator
	Locks   *group.Locks
	InOrder *inorder.Table
	Learnt  *learnt.Table
	Divider *split.Divider
	Readers *readers.List
	State   *state.State
	History *history.History
	// SkipRemoved returns the first offset, from the given one on, that compaction is not known to have emptied.
	SkipRemoved func(topic string, queueID int32, offset int64) int64
	// MemberLabel returns the name that a member of a group with deliver.to=all has in its retries.
	MemberLabel func(name string) string

	stored bool // See Stored.
}

// Stored returns a view of the progress that does not depend on which clients are connected, like readers.List.Unread.
// It shows what a change can lose, which is more than the lag.
func (v *View) Stored() *View {
	stored := *v
	stored.stored = true
	return &stored
}

// IsLite reports whether a group consumes the lite topics of a topic.
func (v *View) IsLite(group, topic string) bool {
	g := v.Groups.Get(group)
	return g != nil && topic != "" && g.LiteParent() == topic
}

// Pops reports whether a group acknowledges the messages of a topic one by one.
func (v *View) Pops(group, topic string) bool {
	if v.Groups.Get(group).DeliversToAll() {
		return true
	}
	c := v.Members.Consumers(group)
	return c != nil && c.Type == protocol.ConsumePop || v.IsLite(group, topic) || v.Pop.Pops(group, topic)
}

// ReadsInOrder reports whether a group is declared as orderly, or has members that lock queues or pop a topic in order.
func (v *View) ReadsInOrder(group, topic string) bool {
	g := v.Groups.Get(group)
	return g != nil && g.ConsumeMessageOrderly || v.Locks.Ordered(group, nil, time.Now()) || v.Pop.Ordered(group, topic)
}

// HasOrderlyGroup reports whether a group of a topic is declared as orderly, or is known to read it in order. A deleted or abandoned
// group does not count. The broker need not have the topic: a heartbeat names all subscriptions of a member.
func (v *View) HasOrderlyGroup(topic string) bool {
	return slices.ContainsFunc(v.GroupsOf(topic), func(name string) bool {
		g := v.Groups.Get(name)
		if g == nil || !(g.ConsumeMessageOrderly || v.InOrder.Reads(topic, name)) {
			return false
		}
		// The return of an abandoned group is recorded only at the next survey of the holds.
		return !hold.Abandoned(v.Learnt, name, topic) || slices.Contains(v.Members.GroupsOf(topic), name)
	})
}

// Subscribes returns false if the group has members and none reads the topic. Old progress in the topic is not shown then.
//
// A lane also has the topics of its base, whose messages it may keep although its members do not read them.
func (v *View) Subscribes(group, topic string) bool {
	if v.stored || v.clientsSubscribe(group, topic) || v.Readers.MemberReads(group, topic) {
		return true
	}
	family, lane := v.Divider.Of(group)
	return lane != nil && v.clientsSubscribe(family.Base, topic)
}

func (v *View) clientsSubscribe(group, topic string) bool {
	c := v.Members.Consumers(group)
	if c == nil || len(c.Subscriptions) == 0 || c.Subscriptions[topic] != nil || topic == protocol.AllLightQueues {
		return true
	}
	original, _ := protocol.SplitPopRetryTopic(group, topic)
	parent, _, _ := protocol.SplitLiteQueue(topic)
	return c.Subscriptions[original] != nil || v.IsLite(group, cmp.Or(parent, topic)) || c.Type == protocol.ConsumePop && topic == protocol.RetryTopic(group)
}

// TopicsOf returns the topics in which a group has progress, sorted. A parent topic stands for its lite topics. With unstarted, the
// result also has topics in which messages wait although the group has no offset; RocketMQ leaves these out.
func (v *View) TopicsOf(group string, unstarted bool) []string {
	var names []string
	if g := v.Groups.Get(group); g != nil && g.LiteParent() != "" {
		names = append(v.Offsets.TopicsWithout(group, g.LiteParent()), g.LiteParent())
	} else {
		names = append(v.Offsets.TopicsOf(group), v.Readers.ImpliedTopics(group, v.stored)...)
	}
	if unstarted {
		names = append(names, v.awaited(group)...)
	}
	return v.current(group, names)
}

// current sorts topics, and removes duplicates, deleted topics, and topics that the group no longer subscribes to.
func (v *View) current(group string, names []string) []string {
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return v.Topics.Get(name) == nil || !v.Subscribes(group, name) })
}

// awaited returns the topics with messages in which a group is expected to commit offsets.
func (v *View) awaited(group string) (names []string) {
	if c := v.Members.Consumers(group); c != nil {
		if c.Model == protocol.Broadcasting || c.Type == protocol.ConsumeActively { // the progress may be stored elsewhere
			return nil
		}
		names = slices.Collect(maps.Keys(c.Subscriptions))
	}
	if t := v.Topics.Get(protocol.RetryTopic(group)); t != nil && !retry.IsRecorded(t) { // otherwise it may hold the retries of others
		names = append(names, t.TopicName)
	}
	return slices.DeleteFunc(names, func(name string) bool {
		if v.IsLite(group, name) { // TopicsOf has the parent anyway
			return true
		}
		for q := range v.Queues(group, name) {
			if q.First < q.End {
				return false
			}
		}
		return true
	})
}

// GroupsOf returns the groups that consume a topic, sorted.
func (v *View) GroupsOf(name string) []string { return v.Readers.GroupsOf(name) }

// Queue is the progress of a group in a queue. First <= Next <= Delivered <= End.
type Queue struct {
	Topic      string
	ID         int32
	First, End int64 // offsets of the first stored message, and after the last one
	Committed  int64 // the offset of the group, at most End; 0 if it has none
	Next       int64 // offset of the first stored message that the group has not finished
	Delivered  int64 // offset of the first message that no member has received
	InFlight   int64 // messages before Delivered that are not finished
	Popped     bool  // the other messages before Delivered are finished
	// OtherGroups is the number of messages from Delivered on that belong to another consumer lane or to the base, and
	// OtherGroupsPulled is the number of such messages in InFlight. Only View.OwnProgress sets them.
	OtherGroups, OtherGroupsPulled int64
}

// Unread returns the number of messages that the group has not finished, including those in flight.
func (q Queue) Unread() int64 { return q.Ready() + q.InFlight - q.OtherGroupsPulled }

// Ready returns the number of messages that no member of the group has received yet.
func (q Queue) Ready() int64 { return q.End - q.Delivered - q.OtherGroups }

// Wire returns the progress as tools get it. Its Lag is Unread.
func (q Queue) Wire() protocol.OffsetWrapper {
	w := protocol.OffsetWrapper{BrokerOffset: q.End, ConsumerOffset: q.Committed, PullOffset: q.Delivered}
	w.OtherSides = q.OtherGroups + q.OtherGroupsPulled
	w.OtherSidesPulled = q.OtherGroupsPulled
	if q.Next > q.Committed {
		w.MinOffset = &q.Next
	}
	if q.Popped {
		w.PopInFlight = &q.InFlight
	}
	return w
}

// Queue returns the progress of a group in a queue. It does not read the disk. With deliver.to=all, the result is the
// progress of the slowest member.
func (v *View) Queue(group, topic string, id int32) Queue {
	if v.stored {
		group = v.Readers.SlowestAwaited(group, topic, id)
	} else {
		group = v.Readers.Slowest(group, topic, id)
	}
	committed, _ := v.Offsets.Query(topic, group, id)
	pulled, _ := v.Offsets.Pulled(topic, group, id)
	popped, pops := v.Pop.Progress(group, topic, id)
	first, end := v.Store.QueueRange(topic, id)
	q := Queue{Topic: topic, ID: id, First: max(first, 0), End: max(end, 0), Popped: pops}
	q.Committed = min(max(committed, 0), q.End)
	if q.Next = max(q.Committed, q.First); q.Next < q.End {
		q.Next = min(v.SkipRemoved(topic, id, q.Next), q.End)
	}
	if pops {
		pulled = popped.Cursor
	}
	q.Delivered = max(min(pulled, q.End), q.Next)
	if q.InFlight = q.Delivered - q.Next; pops {
		q.InFlight = min(q.InFlight, int64(popped.InFlight))
	}
	return q
}

// Queues returns the progress of a group in the readable queues of a topic.
//
// For a lite group and its parent topic, Queues returns the progress in all lite topics of the parent instead. That
// includes the lite topics without a subscriber.
func (v *View) Queues(group, topic string) iter.Seq[Queue] {
	return func(yield func(Queue) bool) {
		if v.IsLite(group, topic) {
			for _, name := range v.Lite.Queues(topic) {
				if !yield(v.Queue(group, name, 0)) {
					return
				}
			}
		} else if t := v.Topics.Get(topic); t != nil {
			for id := range min(t.ReadQueueNums, protocol.MaxQueues) {
				if !yield(v.Queue(group, topic, id)) {
					return
				}
			}
		}
	}
}
