// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package delay

import (
	"context"
	"errors"
	"math"

	"github.com/goddard-mq/goddard/internal/broker/deferred/redelivery"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// Count returns the numbers of undelivered messages by topic, without those of deleted topics. It reads the properties of
// each message, so it blocks. unknown counts the messages that it could not read, or has not reached when ctx ended.
func (s *Scheduler) Count(ctx context.Context, st redelivery.Store) (byTopic map[string]int64, unknown int64) {
	byTopic = map[string]int64{}
	for _, n := range s.progress.levels(st) {
		unknown += s.countLevel(ctx, st, n, byTopic)
	}
	return byTopic, unknown
}

// countLevel is Count for one level. It adds to byTopic.
func (s *Scheduler) countLevel(ctx context.Context, st redelivery.Store, level int, byTopic map[string]int64) (unknown int64) {
	q := queueOf(level)
	_, end := st.QueueRange(q.Topic, q.QueueID) // Later messages do not count, so that a producer cannot prolong the search.
	var buffer []byte
	for next := s.Offset(level); next < end; {
		entries, first, err := entriesBefore(st, level, next, math.MaxInt64)
		next = first
		if err != nil || len(entries) == 0 {
			return unknown + max(end-next, 0)
		}
		for _, e := range entries {
			if ctx.Err() != nil {
				return unknown + max(end-next, 0)
			}
			next++
			if e.Filler() {
				continue
			}
			var r message.Record
			buffer, err = st.ReadProperties(buffer, e.PhysicalOffset, &r)
			if errors.Is(err, store.ErrNoMessage) { // It cannot be delivered either.
				continue
			}
			if err != nil {
				unknown++
				continue
			}
			topic, _ := message.FindProperty(r.Properties, message.PropRealTopic)
			if name := string(topic); s.cfg.TopicExists(name, e.PhysicalOffset) {
				byTopic[name]++
			}
		}
	}
	return unknown
}
