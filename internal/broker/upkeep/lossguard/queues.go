// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package lossguard

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/consume/readers"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/observe/events"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/attr"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// closingInterval is the time between two looks at the queues that wait for their removal.
	closingInterval = 5 * time.Second
	// routeRefresh is how long a producer may still send to a closed queue, with a margin.
	routeRefresh = 35 * time.Second
)

// QueuesDeps holds the dependencies of Queues.
type QueuesDeps struct {
	state.Core
	Readers *readers.List
	// Refuses returns Config.Refuse.
	Refuses func() bool
}

// Queues keeps the queues that a change removes readable until they are consumed. Such a queue is called closed, and
// its topic is closing. All methods may be called concurrently.
type Queues struct {
	d     QueuesDeps
	wake  chan struct{}
	fault faultlog.Fault

	// mu guards closing, which has the names of the topics with attr.ReadQueuesTarget.
	mu      vsync.Mutex
	closing map[string]bool
}

// NewQueues returns a Queues.
func NewQueues(d QueuesDeps) *Queues {
	return &Queues{d: d, wake: make(chan struct{}, 1), closing: map[string]bool{}}
}

// Complete corrects the settings in a request for a topic, where they follow from a client's defaults and nobody means
// them. Each queue for writing becomes readable. RocketMQ's tools and clients send order=false unless they are told
// otherwise, so only Goddard's own tools, and forced requests, are deliberate and can end the order. Nor can the others
// undo a growth, because an application may create its topic with the first number of queues at each start.
func (q *Queues) Complete(c *protocol.TopicConfig, deliberate bool) {
	before := q.d.Topics.Get(c.TopicName)
	if before != nil && before.Growth != nil && c.WriteQueueNums < before.WriteQueueNums && !deliberate {
		c.ReadQueueNums, c.WriteQueueNums = before.ReadQueueNums, before.WriteQueueNums
		q.d.Logger.Info("topic keeps the queues to which it has grown; to remove some, run 'goddard topic shrink'", "topic", c.TopicName)
	}
	if !q.d.Refuses() {
		return
	}
	c.ReadQueueNums = max(c.ReadQueueNums, c.WriteQueueNums)
	if before != nil && before.Order && !c.Order && !deliberate {
		c.Order = true
		q.d.Logger.Info("topic stays ordered; to end that, run 'goddard topic update "+c.TopicName+" --order=false'", "topic", c.TopicName)
	}
}

// mayKeepQueues reports whether a change removes readable queues that can run empty, because nobody will write to them.
func mayKeepQueues(before, next *protocol.TopicConfig) bool {
	return next.ReadQueueNums < before.ReadQueueNums && next.ReadQueueNums >= max(next.WriteQueueNums, 0)
}

// Keep returns the settings and the changes of attributes to apply instead of those in a request. before is nil for a
// new topic. It does not modify its arguments.
func (q *Queues) Keep(
	before, next *protocol.TopicConfig, changes topic.Changes, consent protocol.Consent,
) (*protocol.TopicConfig, topic.Changes) {
	if before == nil {
		return next, changes
	}
	const set, remove = "+" + attr.ReadQueuesTarget, "-" + attr.ReadQueuesTarget
	_, closing := before.Attributes[attr.ReadQueuesTarget]
	keep := !consent.Covers(protocol.ConsentHiddenQueues) && q.d.Refuses() && mayKeepQueues(before, next)
	resized := next.ReadQueueNums != before.ReadQueueNums || next.WriteQueueNums != before.WriteQueueNums
	if !keep && !(closing && resized) {
		return next, changes
	}
	own := topic.Changes{}
	maps.Copy(own, changes)
	delete(own, set)
	delete(own, remove)
	if !keep { // a later choice of the numbers replaces the earlier one
		own[remove] = ""
		return next, own
	}
	own[set] = strconv.Itoa(int(next.ReadQueueNums))
	kept := *next
	kept.ReadQueueNums = before.ReadQueueNums
	return &kept, own
}

// Changed must be called after topics were created, changed or deleted. It does not block.
func (q *Queues) Changed(names ...string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, name := range names {
		if _, closing := target(q.d.Topics.Get(name)); closing {
			q.closing[name] = true
			background.Notify(q.wake)
		} else {
			delete(q.closing, name)
		}
	}
}

// target returns the number of readable queues that a closing topic will have. t may be nil.
func target(t *topic.Config) (queues int32, closing bool) {
	if t == nil || t.Attributes[attr.ReadQueuesTarget] == "" {
		return 0, false
	}
	n, err := strconv.ParseInt(t.Attributes[attr.ReadQueuesTarget], 10, 32)
	return min(max(int32(n), t.WriteQueueNums), t.ReadQueueNums), err == nil
}

// Closing returns the names of the closing topics.
func (q *Queues) Closing() []string {
	q.mu.Lock()
	defer q.mu.Unlock()
	return slices.Sorted(maps.Keys(q.closing))
}

// Settle is called at the master after a request has changed topics. It removes their closed queues at once if these are
// consumed, and otherwise logs why they stay. It blocks, and reports whether it has changed a topic.
func (q *Queues) Settle(names ...string) (changed bool) {
	for _, name := range names {
		t := q.d.Topics.Get(name)
		switch queues, closing := target(t); {
		case !closing:
		case q.removeIfConsumed(name, 0):
			changed = true
		default:
			q.d.Logger.Warn("topic has fewer queues for writing; the others stay readable until they are consumed",
				"topic", name, "queues", queues, "readable", t.ReadQueueNums, events.Topic.Attr())
		}
	}
	return changed
}

// Run removes closed queues when they are consumed, until ctx ends. It must run while the broker is the master.
func (q *Queues) Run(ctx context.Context) error {
	q.d.Topics.Each(func(name string, _ *topic.Config) bool {
		q.Changed(name)
		return true
	})
	for ctx.Err() == nil {
		if len(q.Closing()) == 0 {
			select {
			case <-ctx.Done():
			case <-q.wake:
			}
			continue
		}
		background.Wait(ctx, closingInterval, nil)
		for _, name := range q.Closing() {
			if ctx.Err() == nil {
				q.removeIfConsumed(name, routeRefresh)
			}
		}
	}
	return nil
}

// removeIfConsumed removes the closed queues of a topic if every group has read them, and if they have had no message for
// the time quiet. It returns false if the topic still has closed queues.
func (q *Queues) removeIfConsumed(name string, quiet time.Duration) bool {
	t := q.d.Topics.Get(name)
	queues, closing := target(t)
	if !closing {
		return true
	}
	if q.d.Term.Refusal() != nil || !q.consumed(t, queues, quiet) {
		return false
	}
	next := t.Clone()
	next.ReadQueueNums = queues
	delete(next.Attributes, attr.ReadQueuesTarget)
	q.swap(t, next)
	now := q.d.Topics.Get(name)
	if now == nil || !now.Equal(next) { // another change came first
		return false
	}
	if !q.consumed(t, queues, 0) { // a producer with an old route was faster
		q.swap(now, t.Clone())
		return false
	}
	q.d.Logger.Info("consumed queues removed", "topic", name, "queues", queues, "before", t.ReadQueueNums)
	return true
}

func (q *Queues) swap(old *topic.Config, next *protocol.TopicConfig) {
	if err := q.d.Topics.Swap([]topic.Replacement{{Old: old, New: next}}); err != nil {
		q.fault.FailedBecause(q.d.Logger, slog.LevelWarn, "cannot save the number of queues of a topic", err)
	}
}

// consumed reports whether nobody needs the readable queues of a topic from an id on. The messages of a topic without
// groups are needed until they expire, and so are those within attr.History. The values of a compacted topic are needed
// for ever.
func (q *Queues) consumed(t *topic.Config, from int32, quiet time.Duration) bool {
	name, s := t.TopicName, q.d.Store
	needed := len(q.d.Readers.Of(name)) == 0 || t.CleanupPolicy == topic.Compaction
	quiet = max(quiet, attr.History(t.Attributes))
	for _, id := range s.QueueIDs(name) {
		if id < from || id >= t.ReadQueueNums {
			continue
		}
		first, end := s.QueueRange(name, id)
		if s.NextOffset(name, id) > end { // a message is not readable yet
			return false
		}
		if first < end && (needed || s.TimeOfDay().Sub(time.UnixMilli(s.TimeOf(name, id, end-1))).Abs() < quiet) {
			return false
		}
	}
	// The groups come last, so that they show a message that has become readable meanwhile.
	for _, spans := range q.d.Readers.Unread(t) {
		if slices.ContainsFunc(spans, func(s readers.Span) bool { return s.Queue.QueueID >= from }) {
			return false
		}
	}
	return true
}
