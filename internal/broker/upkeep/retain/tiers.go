// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package retain

import (
	"context"
	"errors"
	"math"

	"github.com/goddard-mq/goddard/internal/broker/upkeep/compact"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/tier"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Tiers adds the messages in segments to those of tiered and compacted topics. It implements store.Tier.
//
// A queue is in both only if its topic has gained or lost tiered storage. The segments then come first.
type Tiers struct {
	compact.Tiers
	Segments *Segments
}

func (t Tiers) visible(topic string, queueID int32) Range {
	return t.Segments.visible(store.QueueName{Topic: topic, QueueID: queueID})
}

// Range implements store.Tier.
func (t Tiers) Range(topic string, queueID int32) (first, next int64) {
	first, next = t.Tiers.Range(topic, queueID)
	switch r := t.visible(topic, queueID); {
	case r.empty():
		return first, next
	case first == next:
		return r.First, r.Next
	default:
		return min(first, r.First), max(next, r.Next)
	}
}

// Time implements store.Tier. It may read the local disk.
func (t Tiers) Time(topic string, queueID int32, offset int64) int64 {
	if r := t.visible(topic, queueID); r.First <= offset && offset < r.Next {
		return t.Segments.timeOf(r, offset)
	}
	return t.Tiers.Time(topic, queueID, offset)
}

// Read implements store.Tier.
func (t Tiers) Read(ctx context.Context, topic string, queueID int32, offset int64) ([]byte, error) {
	r := t.visible(topic, queueID)
	if r.empty() || offset >= r.Next {
		return t.Tiers.Read(ctx, topic, queueID, offset)
	}
	if offset < r.First {
		records, err := t.Tiers.Read(ctx, topic, queueID, offset)
		older := 0
		_ = eachEntry(topic, records, func(e *entry) bool { // The store decodes them again, and reports an error.
			if e.first < r.First {
				older += len(e.bytes)
			}
			return e.first < r.First
		})
		if err != nil || older > 0 {
			return records[:older], err
		}
	}
	records, err := t.Segments.read(r, max(offset, r.First))
	if err == nil && len(records) == 0 {
		return t.Tiers.Read(ctx, topic, queueID, r.Next)
	}
	return records, err
}

// Record implements store.Tier.
func (t Tiers) Record(ctx context.Context, physicalOffset int64) ([]byte, error) {
	record, err := t.Segments.record(physicalOffset)
	if err == nil {
		return record, nil
	}
	if other, otherErr := t.Tiers.Record(ctx, physicalOffset); !errors.Is(otherErr, store.ErrNoMessage) {
		return other, otherErr
	}
	return nil, err
}

// Has reports whether Query may find messages of a topic.
func (t Tiers) Has(topic string) bool { return t.Tiers.Has(topic) || t.Segments.has(topic) }

// Query is like tier.Tier.Query.
func (t Tiers) Query(ctx context.Context, q tier.Query) (records []byte, more bool, err error) {
	if !t.Segments.has(q.Topic) {
		return t.Tiers.Query(ctx, q)
	}
	var count int
	records, count, q.Before, more, err = t.Segments.query(q)
	if more {
		return records, true, err
	}
	q.Count -= count
	q.Bytes -= len(records)
	older, more, err := t.Tiers.Query(ctx, q)
	return append(older, records...), more, err
}

// OffsetByTime is like tier.Tier.OffsetByTime.
func (t Tiers) OffsetByTime(ctx context.Context, topic string, queueID int32, ms int64, upper bool) (int64, error) {
	r, moved := Lookup{t.Segments}.onlyHere(topic, queueID)
	if moved.from == moved.to { // The log may begin before the range.
		return t.Tiers.OffsetByTime(ctx, topic, queueID, ms, upper)
	}
	// Find the first message that is stored at ms or later. For upper, the result is the message before the first one
	// that is later.
	from := ms
	if upper && ms < math.MaxInt64 {
		from++
	}
	offset, err := t.Segments.seek(r, moved, from, 0)
	if err != nil {
		return 0, err
	}
	first, next := t.Tiers.Range(topic, queueID)
	hasOlder := first < next && first < r.First
	if offset == moved.to || (offset == moved.from && hasOlder) {
		other, err := t.Tiers.OffsetByTime(ctx, topic, queueID, from, false)
		switch {
		case err != nil:
			return 0, err
		case offset == moved.to && other > offset, offset == moved.from && hasOlder && other < offset:
			return t.Tiers.OffsetByTime(ctx, topic, queueID, ms, upper)
		}
	}
	if upper {
		low, _ := t.Range(topic, queueID)
		return max(offset-1, low), nil
	}
	return offset, nil
}

// BytesOutsideLog returns the uncompressed size of the messages of a queue that have left the log, but not the disk.
func (t Tiers) BytesOutsideLog(topic string, queueID int32) int64 {
	bytes := t.CompactedBytes(topic, queueID)
	if r := t.visible(topic, queueID); !r.empty() {
		bytes += t.Segments.shelf.bytesIn(r.ID, t.Segments.outsideLog(r))
	}
	return bytes
}

// SizeOf is like tier.Tier.SizeOf.
func (t Tiers) SizeOf(topic string, queueIDs []int32) protocol.TopicSize {
	size := t.Tiers.SizeOf(topic, queueIDs)
	for _, id := range queueIDs {
		if r := t.visible(topic, id); !r.empty() {
			size.LocalBytes += t.Segments.shelf.bytesIn(r.ID, t.Segments.outsideLog(r))
		}
	}
	return size
}
