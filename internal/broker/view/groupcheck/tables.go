// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupcheck

import (
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/consume/growth"
	"github.com/goddard-mq/goddard/internal/broker/consume/readers"
	"github.com/goddard-mq/goddard/internal/broker/consume/rollout"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/offset"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Tables reads the state of consumer groups from the broker's tables and its store.
type Tables struct {
	state.Core
	Broker  string      // name, for queue locks
	Master  func() bool // reports whether the groups consume from this broker; a slave does not know what they pull
	Locks   *group.Locks
	Readers *readers.List
	Pops    func(group, topic string) bool // reports whether a group pops a topic; nil: none does
	// Unordered reports whether a group pops a topic without asking for order; nil: none does.
	Unordered func(group, topic string) bool
	// TookFIFO is pop.Service.TookFIFO. It is needed with Unordered.
	TookFIFO    func(group, topic string) bool
	RateLimited func(group string) bool // see Group.RateLimited; nil: no group is
	// OtherGroups is Group.OtherGroups. It may be nil.
	OtherGroups func(group, topic string, queue int32, from, end int64) int64
	// CheckFilter returns why the broker refuses the filter of a subscription, or nil.
	CheckFilter func(*protocol.SubscriptionData) error
	Rollouts    *rollout.Service // may be nil
	Growth      *growth.Service  // may be nil
	// Reserved reports whether the name of a missing group belongs to a lane.
	Reserved func(group string) bool
	// Assignee returns the member of a coordinated group to which a queue is assigned, or "". It may be nil.
	Assignee func(group, topic string, queue int32) string
}

// Source returns a Source that reads from t. It reuses memory: it must not be called concurrently.
func (t *Tables) Source() Source {
	r := &reader{Tables: t}
	r.group.LockOwner, r.group.Undelivered = r.lockOwner, r.undelivered
	return r.each
}

// reader is a Source. Its fields are reused, so that a check does not allocate for each group.
type reader struct {
	*Tables
	group    Group
	queues   []Queue
	progress []offset.Progress
}

func (r *reader) each(f func(*Group)) {
	r.Members.EachConsumers(func(c *group.Consumers) {
		if protocol.IsPredefinedGroup(c.Group) || protocol.IsSystemGroup(c.Group) {
			return
		}
		r.read(c)
		f(&r.group)
	})
}

// read fills r.group.
func (r *reader) read(c *group.Consumers) {
	g := &r.group
	consumes := g.Consumes[:0]
	assigned := g.Assigned[:0]
	retries := g.Retries[:0]
	last := g.Attendance
	*g = Group{
		Name: c.Group, Members: g.Members[:0], Topics: g.Topics[:0], PullMode: c.Type == protocol.ConsumeActively,
		LockOwner: g.LockOwner, Undelivered: g.Undelivered, Popped: g.Popped[:0], RateLimited: r.RateLimited != nil && r.RateLimited(c.Group),
		NoOwners: c.Type == protocol.ConsumePop || c.Model == protocol.Broadcasting, Broadcasts: c.Model == protocol.Broadcasting,
	}
	g.Assigned = assigned
	g.Retries = retries
	g.Attendance = Attendance{Connected: last.Connected[:0], Away: last.Away[:0], Topics: last.Topics[:0]}
	r.readAttendance(c)
	g.OtherGroups = r.OtherGroups
	g.Coordinated = c.Coordinated()
	settings := r.Groups.Get(c.Group)
	g.Broadcasts = g.Broadcasts || settings.DeliversToAll()
	g.NoOwners = g.NoOwners || g.Broadcasts
	for _, m := range c.Members {
		if c.Paused(settings, m.ID) {
			g.Paused = append(g.Paused, m.ID)
			continue
		}
		g.Members = append(g.Members, Member{Client: m.ID, Conn: m.Conn.ID()})
	}
	g.Consumes = r.appendConsumed(consumes, c, settings)
	if len(c.Members) > 1 {
		g.setMismatch(r.Members.SubscriptionMismatch(c.Group))
		r.readRollouts(settings)
	}
	for name, subscription := range c.Subscriptions {
		t := r.Topics.Get(name)
		if t == nil {
			continue
		}
		if err := r.CheckFilter(subscription); err != nil {
			g.RefusedFilters = append(g.RefusedFilters, RefusedFilter{Topic: name, Reason: err})
		}
		if r.Unordered != nil && r.Unordered(c.Group, name) && (t.MessageType == topic.FIFO || r.TookFIFO(c.Group, name)) {
			g.OutOfOrder = append(g.OutOfOrder, name)
		}
	}
	if len(g.Members) == 0 || settings.DeliversToAll() { // nobody may consume, or each member has its own progress
		return
	}
	// Broadcasting clients store their progress themselves.
	g.CheckProgress = r.Master() && settings != nil && settings.ConsumeEnable && c.Model == protocol.Clustering && settings.LiteParent() == ""
	if !g.CheckProgress {
		return
	}
	r.queues = r.queues[:0]
	for name := range c.Subscriptions {
		t := r.Topics.Get(name)
		if t == nil || !protocol.CanRead(t.Perm) || !r.Groups.Readable([]byte(c.Group), []byte(name)) {
			continue
		}
		if r.Pops != nil && r.Pops(c.Group, name) {
			g.Popped = append(g.Popped, name)
			r.readPopRetries(name)
		}
		g.Topics = append(g.Topics, Topic{Name: name, Queues: r.readQueues(c.Group, t)})
		if t.Growth != nil {
			r.markParents(settings, &g.Topics[len(g.Topics)-1], slices.Contains(g.Popped, name))
		}
	}
	if g.PullMode {
		r.readFormerRetries(c)
	}
	if g.PullMode && !g.Coordinated {
		r.readAssigned(c, settings)
	}
}

// readPopRetries adds the retry topics of a popped topic to r.group.Retries.
func (r *reader) readPopRetries(origin string) {
	g := &r.group
	for _, mark := range [...]protocol.RetryMark{protocol.RetriedV1, protocol.RetriedV2} {
		if t := r.Topics.Get(mark.Topic(g.Name, origin)); t != nil {
			g.Retries = append(g.Retries, Topic{Name: origin, Queues: r.readQueues(g.Name, t)})
		}
	}
}

// readFormerRetries adds the retry topics that a group has from earlier members. Pull consumers that choose their queues
// read no retries, so those that were left are reported as unconsumed.
func (r *reader) readFormerRetries(c *group.Consumers) {
	for _, name := range r.Offsets.TopicsOf(c.Group) {
		origin, mark := protocol.SplitPopRetryTopic(c.Group, name)
		ofPop := mark != protocol.NotRetried && c.Subscriptions[origin] != nil
		if c.Subscriptions[name] != nil || (!ofPop && name != protocol.RetryTopic(c.Group)) {
			continue
		}
		if t := r.Topics.Get(name); t != nil && protocol.CanRead(t.Perm) {
			r.group.Topics = append(r.group.Topics, Topic{Name: name, Queues: r.readQueues(c.Group, t)})
		}
	}
}

// appendConsumed appends the value of Group.Consumes to an empty list. A slave appends nothing, so the observation of
// a lag begins anew after a failover.
func (r *reader) appendConsumed(topics []string, c *group.Consumers, settings *group.Config) []string {
	if !r.Master() || settings == nil || !settings.ConsumeEnable || c.Model == protocol.Broadcasting {
		return topics
	}
	if parent := settings.LiteParent(); parent != "" {
		return append(topics, parent)
	}
	for name := range c.Subscriptions {
		if !protocol.IsRetryTopic(name) && r.Topics.Exists(name) {
			topics = append(topics, name)
		}
	}
	slices.Sort(topics)
	return topics
}

func (r *reader) undelivered(group, topic string, queue int32) bool {
	delivered, _ := r.Offsets.Pulled(topic, group, queue)
	_, end := r.Store.QueueRange(topic, queue)
	return delivered < end
}

func (r *reader) lockOwner(group, topic string, queue int32) string {
	if r.Assignee != nil && r.Members.Consumers(group).Coordinated() {
		return r.Assignee(group, topic, queue)
	}
	q := protocol.MessageQueue{BrokerName: r.Broker, QueueID: queue, Topic: topic}
	return r.Locks.Holder(group, q, time.Now())
}

// readQueues returns the queues of a topic. A topic of a Java broker may have more than protocol.MaxQueues; the others are
// not checked.
func (r *reader) readQueues(group string, t *topic.Config) []Queue {
	r.progress = r.Offsets.Progress(r.progress[:0], t.TopicName, group, min(t.ReadQueueNums, protocol.MaxQueues))
	from := len(r.queues)
	for q, p := range r.progress {
		first, end := r.Store.QueueRange(t.TopicName, int32(q))
		r.queues = append(r.queues, Queue{
			First: first, End: end, Committed: p.Committed, HasCommitted: p.Known, PulledAt: p.PulledAt, PulledBy: p.PulledBy,
			Pulled: p.Pulled,
		})
	}
	return r.queues[from:len(r.queues):len(r.queues)]
}

// setMismatch sets the differences between members, sorted by client id.
func (g *Group) setMismatch(d group.SubscriptionMismatch) {
	for topic, subscriptions := range d.Topics {
		m := Mismatch{Topic: topic}
		for expression, clients := range subscriptions {
			clients = slices.DeleteFunc(clients, func(id string) bool { return slices.Contains(g.Paused, id) })
			if len(clients) > 0 {
				m.Subscriptions = append(m.Subscriptions, Subscription{Expression: expression, Clients: clients})
			}
		}
		if len(m.Subscriptions) < 2 { // only paused members differ, and they take no messages
			continue
		}
		slices.SortFunc(m.Subscriptions, func(a, b Subscription) int { return slices.Compare(a.Clients, b.Clients) })
		g.Mismatches = append(g.Mismatches, m)
	}
	for client, addrs := range d.Shared {
		g.SharedIDs = append(g.SharedIDs, SharedID{Client: client, Addrs: addrs})
	}
}
