// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package takeover

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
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
	var mu sync.Mutex
	var wanted []queueRange
	if err := state.AskEach(ctx, names, func(ctx context.Context, name string) error {
		ranges, err := c.missing(ctx, m, name)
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
	// Each queue needs a request, and there can be millions. The log is removed from its start, so if its first message
	// has expired, all removed messages have expired too. That is the usual case, and it needs no request.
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

// missing returns the ranges of a topic that the copy lacks now.
func (c Queues) missing(ctx context.Context, m state.Master, name string) (ranges []queueRange, err error) {
	stats, err := state.QueuesAt(ctx, m, name)
	cfg := c.Topics.Get(name)
	if err != nil || cfg == nil {
		return nil, err
	}
	for q, theirs := range stats.OffsetTable {
		if theirs.MinOffset >= theirs.MaxOffset {
			continue
		}
		queue := store.QueueName{Topic: name, QueueID: q.QueueID}
		low, end := c.Store.QueueRange(name, q.QueueID)
		if end < theirs.MaxOffset {
			ranges = append(ranges, queueRange{queue, max(end, theirs.MinOffset), theirs.MaxOffset, false})
		}
		if low <= theirs.MinOffset || cfg.CleanupPolicy == topic.Compaction { // each broker compacts by itself, and reports its gaps
			continue
		}
		// Brokers remove expired messages at different times. Those are no loss.
		expired := c.Store.Now().Add(-cmp.Or(cfg.Reserved, c.Retention())).UnixMilli()
		if theirs.LastUpdateTimestamp > 0 && theirs.LastUpdateTimestamp <= expired {
			continue
		}
		search := &remoting.Command{Code: protocol.SearchOffsetByTimestamp}
		search.Fields.Add("timestamp", strconv.FormatInt(expired, 10))
		first, err := state.OffsetAt(ctx, m, search, name, q.QueueID)
		if err != nil {
			return nil, err
		}
		// RocketMQ 4 returns the message that is nearest to the time, which can be the last expired one.
		if nearest := first > theirs.MinOffset && first == low-1; first < low && !nearest {
			ranges = append(ranges, queueRange{queue, max(first, theirs.MinOffset), low, true})
		}
	}
	return ranges, nil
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
