// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package compact

import (
	"context"
	"errors"
	"math"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/upkeep/tier"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/store/compactfile"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Tiers adds the compacted messages to those of the tiered store. It implements store.Tier.
//
// Only earlier releases have let a topic be both tiered and compacted. Such a topic is read from the tiered store where that has messages.
type Tiers struct {
	*tier.Tier
	Compactor *Compactor
}

// Range implements store.Tier. A compacted queue always begins at 0: an offset in a gap is no reason to reset a consumer.
func (t Tiers) Range(topic string, queueID int32) (first, next int64) {
	first, next = t.Tier.Range(topic, queueID)
	if end := t.Compactor.next(store.QueueName{Topic: topic, QueueID: queueID}); end > 0 {
		return 0, max(next, end)
	}
	return first, next
}

// Time implements store.Tier. For compacted messages it is exact at both ends of a segment.
func (t Tiers) Time(topic string, queueID int32, offset int64) int64 {
	q := t.Compactor.get(store.QueueName{Topic: topic, QueueID: queueID})
	if q == nil || len(q.Segments) == 0 {
		return t.Tier.Time(topic, queueID, offset)
	}
	s := &q.Segments[min(q.segmentAt(offset), len(q.Segments)-1)]
	if offset >= s.Last {
		return s.Newest
	}
	return s.Oldest
}

// Read implements store.Tier.
func (t Tiers) Read(ctx context.Context, topic string, queueID int32, offset int64) ([]byte, error) {
	first, next := t.Tier.Range(topic, queueID)
	if first <= offset && offset < next {
		return t.Tier.Read(ctx, topic, queueID, offset)
	}
	records, err := t.Compactor.read(ctx, store.QueueName{Topic: topic, QueueID: queueID}, offset)
	if err != nil || offset >= next {
		return records, err
	}
	size := 0
	for record, r := range compactfile.Records(records) {
		if r.QueueOffset < first {
			size += len(record)
		}
	}
	if size == 0 {
		return t.Tier.Read(ctx, topic, queueID, first)
	}
	return records[:size], nil
}

// Lacks implements store.Tier.
func (t Tiers) Lacks(topic string) error {
	if c := t.Compactor; !c.leads.Load() && c.compacted(topic) != nil {
		return errors.New("this replica has not fetched the old messages of the compacted topic yet")
	}
	return nil
}

// Record implements store.Tier.
func (t Tiers) Record(ctx context.Context, physicalOffset int64) ([]byte, error) {
	record, err := t.Compactor.record(ctx, physicalOffset)
	if s := t.Compactor.store.Load(); err != nil && s != nil && physicalOffset < logBegin(s) {
		if archived, err := t.Tier.Record(ctx, physicalOffset); !errors.Is(err, store.ErrNoMessage) {
			return archived, err
		}
	}
	return record, err
}

// Keeps implements retention.Tier.
func (t Tiers) Keeps(end int64) error {
	if err := t.Tier.Keeps(end); err != nil {
		return err
	}
	err := t.Compactor.keeps("", end)
	t.Compactor.keeping.Store(err != nil)
	return err
}

// MayHide implements retention.Tier.
func (t Tiers) MayHide(topic string, end int64) bool {
	c := t.Compactor
	if c.compacted(topic) == nil {
		return true
	}
	s := c.store.Load()
	return s != nil && end <= s.Readable() && c.keeps(topic, end) == nil
}

// searchTime limits a search by key. Clients give up after 3 s.
const searchTime = 2 * time.Second

// Has reports whether Query may find messages of a topic.
func (t Tiers) Has(topic string) bool {
	return t.Tier.Has(topic) || t.Compactor.compacted(topic) != nil
}

// Query is like tier.Tier.Query. It leaves out the messages that can be read from the log.
func (t Tiers) Query(ctx context.Context, q tier.Query) (records []byte, more bool, err error) {
	archived := q
	archived.Before = min(q.Before, logBegin(t.Compactor.store.Load()))
	if records, more, err = t.Tier.Query(ctx, archived); len(records) > 0 || err != nil || t.Compactor.compacted(q.Topic) == nil {
		return records, more, err
	}
	ctx, cancel := context.WithTimeout(ctx, searchTime)
	defer cancel()
	return t.Compactor.query(ctx, q)
}

// OffsetByTime is like tier.Tier.OffsetByTime.
func (t Tiers) OffsetByTime(ctx context.Context, topic string, queueID int32, ms int64, upper bool) (int64, error) {
	c, name := t.Compactor, store.QueueName{Topic: topic, QueueID: queueID}
	offset, err := t.Tier.OffsetByTime(ctx, topic, queueID, ms, upper)
	low, end := c.local(name)
	if err != nil || c.get(name) == nil || offset > low {
		return offset, err
	}
	if upper && ms < math.MaxInt64 { // the result is the offset before the first message that is later
		ms++
	}
	first, err := c.firstAt(ctx, name, ms)
	if first < 0 || first > offset {
		if offset < low || low < end && c.store.Load().TimeOf(topic, queueID, low) < ms {
			return offset, err
		}
		first = low
	}
	if upper {
		first = max(first-1, 0)
	}
	return first, err
}

// CompactedBytes returns the size of the messages of a queue that compaction keeps outside the log.
func (t Tiers) CompactedBytes(topic string, queueID int32) (bytes int64) {
	if q := t.Compactor.get(store.QueueName{Topic: topic, QueueID: queueID}); q != nil {
		_, bytes = q.size()
	}
	return bytes
}

// SizeOf is like tier.Tier.SizeOf.
func (t Tiers) SizeOf(topic string, queueIDs []int32) protocol.TopicSize {
	size := t.Tier.SizeOf(topic, queueIDs)
	for _, id := range queueIDs {
		if q := t.Compactor.get(store.QueueName{Topic: topic, QueueID: id}); q != nil {
			messages, bytes := q.size()
			size.CompactedMessages += messages
			size.CompactedBytes += bytes
			size.RemovedMessages += q.Next - messages
			size.LocalBytes += bytes
		}
	}
	return size
}
