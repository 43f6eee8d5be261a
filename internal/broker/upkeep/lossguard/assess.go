// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package lossguard

import (
	"context"
	"slices"
	"sort"
	"strconv"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/consume/readers"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/retain"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Assess returns what a change would cost at this broker. It changes nothing, and may read the disk.
func (g *Guard) Assess(change *protocol.ProposedChange) (*protocol.Assessment, error) {
	p, err := g.plan(change, g.d.Broker, g.localTopic)
	if err != nil {
		return nil, err
	}
	a := &protocol.Assessment{Guarded: g.d.Refuses(), Lowered: p.lowered}
	if change.UseOf != "" {
		a.Use = g.use(change.UseOf)
	}
	if len(p.lowered) == 0 {
		return a, nil
	}
	c := counter{plan: p, d: &g.d, result: a, now: g.d.Store.Now()}
	c.count()
	return a, nil
}

func (g *Guard) localTopic(name string) *protocol.TopicConfig {
	if t := g.d.Topics.Get(name); t != nil {
		return &t.TopicConfig
	}
	return nil
}

// plan holds the limits of one broker group before and after a change.
type plan struct {
	before, after Limits
	// topics has the new limits of the existing topics in which they change.
	topics map[string]topicLimits
	// expiries has the new value of ownExpiry for the groups in which it changes.
	expiries map[string]time.Duration
	lowered  []protocol.LoweredLimit
	// lessRoom is true if the backlogs that move to segments get less of the disk.
	lessRoom bool
}

// plan compares the limits of a broker group with those after a change. It assumes that the group has the settings of
// this broker. current returns the settings of a topic there, or nil.
func (g *Guard) plan(
	change *protocol.ProposedChange, broker string, current func(topic string) *protocol.TopicConfig,
) (*plan, error) {
	after, err := g.d.Preview(change.Settings, change.Unset)
	if err != nil {
		return nil, err
	}
	p := g.planLimits(g.d.Limits(), after)
	for i := range change.Topics {
		t := &change.Topics[i]
		if len(t.Brokers) == 0 || slices.Contains(t.Brokers, broker) {
			p.addTopic(current(t.Name), t)
		}
	}
	for _, c := range g.expiryChanges(change, broker) {
		p.addGroup(c)
	}
	return p, nil
}

// planLimits returns the plan for a change of the broker's settings alone.
func (g *Guard) planLimits(before, after Limits) *plan {
	p := &plan{before: before, after: after, topics: map[string]topicLimits{}, expiries: map[string]time.Duration{}}
	used := g.d.Store.UsedPercent()
	// Without a chosen time, expired messages stay only while there is room, which a full disk lacks.
	if after.Expiry < before.Expiry && !after.holdsLess(before) {
		p.after = after.at(used)
	}
	p.lowered = p.after.below(p.before)
	p.applyUsage(g.d.Segments, used)
	return p
}

func (p *plan) addTopic(before *protocol.TopicConfig, change *protocol.ProposedTopic) {
	old, next := limitsOf(before), limitsOf(changed(before, change))
	add := func(limit protocol.Limit, to string) {
		floor := Limits{Time: next.time(p.after)}.floorAbove(limit)
		p.lowered = append(p.lowered, protocol.LoweredLimit{Limit: limit, Topic: change.Name, To: to, Floor: floor})
	}
	if next.idle < old.idle {
		add(protocol.LimitLite, strconv.Itoa(int(next.idle/time.Minute))+"m")
	}
	if before == nil || next == old {
		return
	}
	p.topics[change.Name] = next
	if to := next.time(p.after); to < old.time(p.before) {
		add(protocol.LimitTime, hoursText(to))
	}
	if next.readable < old.readable {
		add(protocol.LimitQueues, strconv.Itoa(int(next.readable)))
	}
}

// counter counts the unread messages that are beyond the new limits of a plan.
type counter struct {
	*plan
	d      *Deps
	result *protocol.Assessment
	now    time.Time
	// logStart is the physical offset below which the log exceeds the new limits of space.
	logStart int64
	// forecast says which messages outlive the log within the new limits. It is nil if none do, or if that is not known.
	forecast *retain.Forecast
}

func (c *counter) count() {
	c.countMembers()
	if c.after.Undecided < c.before.Undecided {
		c.result.Transactions = c.d.Undecided(c.now.Add(-c.after.Undecided).UnixMilli())
	}
	if c.after.Bytes < c.before.Bytes || c.after.DiskPercent < c.before.DiskPercent {
		c.logStart = c.d.Store.BeyondSpace(c.after.Bytes, c.after.DiskPercent)
	}
	if c.d.Segments != nil && (c.logStart > 0 || c.lessRoom) {
		c.forecast = c.d.Segments.Forecast(context.Background(), c.now, c.after.Bytes, c.after.Disk)
	}
	if c.logStart > 0 || c.forecast != nil || c.after.Time < c.before.Time {
		_, all := c.d.Topics.All()
		for _, t := range all {
			c.countTopic(t)
		}
		c.countLightQueues()
		return
	}
	for name := range c.topics {
		if t := c.d.Topics.Get(name); t != nil {
			c.countTopic(t)
		}
	}
}

func (c *counter) countTopic(t *topic.Config) {
	old := limitsOf(&t.TopicConfig)
	next, changes := c.topics[t.TopicName]
	if !changes {
		next = old
	}
	for group, spans := range c.d.Unread(t) {
		for _, s := range spans {
			if kept := c.firstKept(span{s, c.d.Store}, old, next); kept > s.From {
				others := c.d.OtherGroups(group, s.Queue.Topic, s.Queue.QueueID, s.From, kept)
				c.result.AddUnread(group, kept-s.From-others)
			}
		}
	}
}

// countLightQueues counts the messages in the light message queues that belong to no topic.
func (c *counter) countLightQueues() {
	none := limitsOf(nil)
	for o := range c.d.Offsets.LightOffsets("") {
		first, end := c.d.Store.QueueRange(o.Queue, 0)
		s := readers.Span{Queue: store.QueueName{Topic: o.Queue}, From: max(first, o.Committed), End: end}
		if s.From < s.End {
			c.result.AddUnread(o.Group, c.firstKept(span{s, c.d.Store}, none, none)-s.From)
		}
	}
}

// firstKept returns the first offset of a span that is within the lowered limits.
func (c *counter) firstKept(s span, old, next topicLimits) int64 {
	if protocol.IsLMQ(s.Queue.Topic) {
		if next.idle < old.idle && s.isOlder(s.End-1, c.now.Add(-next.idle)) {
			return s.End
		}
	} else if s.Queue.QueueID >= next.readable {
		return s.End
	}
	kept := s.From
	if limit := next.time(c.after); limit < old.time(c.before) {
		kept = s.search(func(offset int64) bool { return s.isOlder(offset, c.now.Add(-limit)) })
	}
	// The log keeps the messages of tiered and compacted topics until they are stored elsewhere.
	inLog := s.From
	if c.logStart > 0 && !next.tiered && !next.compacted {
		inLog = s.search(func(offset int64) bool { return s.isBelow(offset, c.logStart) })
	}
	return max(kept, min(c.forecast.FirstKept(s.Queue, inLog), s.End))
}

// span is a readers.Span whose messages can be looked at.
type span struct {
	readers.Span
	store *store.Store
}

// search returns the first offset for which goes is false.
func (s span) search(goes func(offset int64) bool) int64 {
	if !goes(s.From) {
		return s.From
	}
	return s.From + int64(sort.Search(int(s.End-s.From), func(i int) bool { return !goes(s.From + int64(i)) }))
}

// isOlder reports whether a message was stored at a time or earlier. A message that cannot be read counts as older.
func (s span) isOlder(offset int64, t time.Time) bool {
	return s.store.TimeOf(s.Queue.Topic, s.Queue.QueueID, offset) <= t.UnixMilli()
}

// isBelow reports whether a message lies below a physical offset. A message that cannot be read counts as below.
func (s span) isBelow(offset, physicalOffset int64) bool {
	entries := s.store.Entries(s.Queue.Topic, s.Queue.QueueID, offset, 1)
	return len(entries) == 0 || entries[0].PhysicalOffset < physicalOffset
}
