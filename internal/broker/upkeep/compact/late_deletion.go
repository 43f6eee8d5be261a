// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package compact

import (
	"context"
	"math"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// RemoveBefore implements state.Component.RemoveBefore. Readers skip the messages at once, and the next round removes them from the segments.
func (c *Compactor) RemoveBefore(topic string, physicalOffset int64) {
	c.starts.Store(topic, physicalOffset)
	background.Notify(c.wake)
}

// start returns the logOrder below which the messages of a topic are deleted.
func (c *Compactor) start(topic string) int64 {
	if start, ok := c.starts.Load(topic); ok {
		return start.(int64)
	}
	return math.MinInt64
}

// undeleted limits a search to the messages that RemoveBefore has left.
func (c *Compactor) undeleted(topic string, by search) search {
	if start, selects := c.start(topic), by.record; start != math.MinInt64 {
		by.record = func(r *message.Record) bool { return logOrder(r.PhysicalOffset) >= start && selects(r) }
	}
	return by
}

// removeDeleted applies RemoveBefore to the segments of a queue. c.working is held.
func (c *Compactor) removeDeleted(ctx context.Context, name store.QueueName) error {
	start := c.start(name.Topic)
	if start == math.MinInt64 {
		return nil
	}
	w, end := c.newWriter(name, start), int64(0)
	for _, s := range w.q.Segments {
		if min(logOrder(s.MinPhysical), logOrder(s.MaxPhysical)) < start {
			end = s.Last + 1
		}
	}
	next := w.q.Next
	if low, _ := c.local(name); logBegin(c.store.Load()) <= start { // the deleted messages of the log are no gap
		next = max(next, low)
	}
	if end == 0 && next == w.q.Next {
		return nil
	}
	if err := w.rewrite(ctx, 0, end, func(r *message.Record) bool { return logOrder(r.PhysicalOffset) >= start }); err != nil {
		return err
	}
	return w.commit(next)
}
