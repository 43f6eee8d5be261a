// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package takeover

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Queues compares both ends of each queue, including its tiered and compacted messages. System topics are left out: their tables decide
// which of their messages are still needed.
type Queues struct {
	Store     *store.Store
	Topics    *topic.Table
	Retention func() time.Duration // fileReservedTime
}

// Component returns the comparison as a part of the state. Pass the result to state.State.Add. State.Compare then runs the
// comparison, together with the other checks that must pass before a planned switch.
func (c Queues) Component() state.Component {
	return state.Component{Name: "ranges of queues", LackKind: protocol.LackQueues, Compare: c.compare}
}

const (
	copyTime    = 3 * time.Second // in which a copy has to get the messages that the master has just reported
	namedTopics = 3               // in the error
)

func (c Queues) compare(ctx context.Context, m state.Master) error {
	names := c.shortenedLightQueues()
	_, all := c.Topics.All()
	for _, t := range all {
		if !c.Topics.IsSystem(t.TopicName) {
			names = append(names, t.TopicName)
		}
	}
	queries := make([]state.RangeQuery, len(names))
	for i, name := range names {
		queries[i] = c.query(name)
	}
	var mu sync.Mutex
	var wanted []queueRange
	if err := state.RangesAt(ctx, m, queries, func(q state.RangeQuery, theirs []state.QueueRange, err error) error {
		ranges := c.missing(q, theirs)
		mu.Lock()
		defer mu.Unlock()
		wanted = append(wanted, ranges...)
		return err
	}); err != nil {
		return fmt.Errorf("the queues could not be compared: %w", err)
	}
	for began := time.Now(); ; {
		wanted = slices.DeleteFunc(wanted, c.arrived)
		growing := slices.ContainsFunc(wanted, func(r queueRange) bool { return !r.removed })
		if !growing || time.Since(began) > copyTime || !sleep.For(ctx, 20*time.Millisecond) {
			return describe(wanted)
		}
	}
}

// shortenedLightQueues returns the light queues that may have lost an unexpired message here. Most messages of light
// queues are compared in the topic that they were sent to, but a producer can also send to a light queue itself. Lite
// topics are left out, because they always have a parent topic.
func (c Queues) shortenedLightQueues() (names []string) {
	if begin, _ := c.Store.LogRange(); begin == 0 {
		return nil
	}
	// There can be millions of these queues. The log is removed from its start, so if its first message has expired,
	// all removed messages have expired too. That is the usual case, and it needs no request.
	expired := c.Store.Now().Add(-c.Retention()).UnixMilli()
	if earliest := c.Store.Info().EarliestTimestamp; earliest > 0 && earliest <= expired {
		return nil
	}
	for _, q := range c.Store.Queues() {
		if _, _, lite := protocol.SplitLiteQueue(q.Topic); lite || !protocol.IsLMQ(q.Topic) {
			continue
		}
		if low, _ := c.Store.QueueRange(q.Topic, q.QueueID); low > 0 {
			names = append(names, q.Topic)
		}
	}
	return names
}

// queueRange is a range of queue offsets that only the master has.
type queueRange struct {
	store.QueueName
	from, to int64
	removed  bool // it lies before the messages of the copy
}

func (c Queues) arrived(r queueRange) bool {
	_, end := c.Store.QueueRange(r.Topic, r.QueueID)
	return !r.removed && end >= r.to || !c.Topics.Exists(r.Topic)
}

// query returns the question to the master about a topic.
func (c Queues) query(name string) state.RangeQuery {
	q := state.RangeQuery{Topic: name}
	cfg := c.Topics.Get(name)
	if cfg == nil || cfg.CleanupPolicy == topic.Compaction { // Each broker compacts by itself, and reports its gaps.
		return q
	}
	begins := map[int32]int64{}
	for id := range min(cfg.Queues(), protocol.MaxQueues) {
		if low, _ := c.Store.QueueRange(name, id); low > 0 {
			begins[id] = low
		}
	}
	if len(begins) > 0 { // Brokers remove expired messages at different times. Those are no loss.
		q.Begins = begins
		q.Expired = c.Store.Now().Add(-cmp.Or(cfg.Reserved, c.Retention())).UnixMilli()
	}
	return q
}

// missing returns the parts of the master's queues that the copy lacks now.
func (c Queues) missing(q state.RangeQuery, theirs []state.QueueRange) (ranges []queueRange) {
	for _, r := range theirs {
		if r.Min >= r.Max {
			continue
		}
		queue := store.QueueName{Topic: q.Topic, QueueID: r.ID}
		if _, end := c.Store.QueueRange(q.Topic, r.ID); end < r.Max {
			ranges = append(ranges, queueRange{queue, max(end, r.Min), r.Max, false})
		}
		if begin := min(q.Begins[r.ID], r.Max); r.Unexpired < begin {
			ranges = append(ranges, queueRange{queue, r.Unexpired, begin, true})
		}
	}
	return ranges
}

// describe returns nil if there are no ranges.
func describe(ranges []queueRange) error {
	if len(ranges) == 0 {
		return nil
	}
	slices.SortFunc(ranges, func(a, b queueRange) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.QueueID, b.QueueID))
	})
	var total int64
	var examples []string
	for i, r := range ranges {
		if total += r.to - r.from; len(examples) == namedTopics || i > 0 && ranges[i-1].Topic == r.Topic {
			continue
		}
		why := "not copied yet"
		if r.removed {
			why = "removed here: see fileReservedBytes and the size of the disk"
		}
		examples = append(examples, fmt.Sprintf("offsets %d to %d of topic %s, queue %d (%s)", r.from, r.to-1, r.Topic, r.QueueID, why))
	}
	return fmt.Errorf("%d messages of the master are missing, among them %s", total, strings.Join(examples, "; "))
}
