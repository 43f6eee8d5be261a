// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/store/commitlog"
	"github.com/goddard-mq/goddard/internal/store/retention"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// Tier is a second storage that keeps the oldest messages of some queues, even after their log files were removed. The
// store reads those messages from the tier, so readers see one continuous queue:
//
//	queue offsets   first                  next
//	tier              |======================|
//	log                             |=====================|
//	                               low                   end
//
// The methods may be called concurrently. Methods without a context wait at most for the local disk. Methods with a context return when
// the context ends. They may also fail at once, so that only a few goroutines wait for a slow tier.
//
// An error of a method is either temporary, or lasts until an operator has repaired the tier. Readers never skip a
// message because of such an error.
type Tier interface {
	// Range returns the queue offset of the first message in the tier, and the offset behind the last message. The two
	// are equal if the tier has no message of the queue. A message is included in the range before its log file is
	// removed.
	Range(topic string, queueID int32) (first, next int64)
	// Time returns the store time, in milliseconds, of the message at an offset within Range. It may return the time of
	// a somewhat earlier message.
	Time(topic string, queueID int32, offset int64) int64
	// Read returns one or more records of a queue, starting with the first record that has a message at or behind the
	// given offset. The caller must not modify the records. An empty result means that the tier has no message from
	// that offset on.
	Read(ctx context.Context, topic string, queueID int32, offset int64) (records []byte, err error)
	// Record returns the record that was at a physical offset, or ErrNoMessage.
	Record(ctx context.Context, physicalOffset int64) ([]byte, error)
	// Lacks returns an error if the tier has yet to receive the messages of a topic that lie between the end of the
	// tier and the start of the log. If it returns nil, such messages have expired.
	Lacks(topic string) error

	retention.Tier
}

// BeyondLog is a physical offset that no log reaches. A tier may assign offsets from BeyondLog upward to messages that
// it has imported.
const BeyondLog int64 = 1 << 62

// tierWait is how long a reader waits for the tier. It is less than the 3 s after which clients give up.
const tierWait = 2 * time.Second

// OffsetsOf returns the queue offset of the first message in a record, and the offset behind its last message. Only the
// record of an inner batch has more than one message.
func OffsetsOf(r *message.Record) (first, next int64) {
	first = r.QueueOffset
	count := int64(1)
	if r.SysFlag&message.FlagInnerBatch != 0 {
		if n, ok := numberOf(r.Properties, message.PropInnerNum); ok && n > 0 && n <= maxInner {
			count = n
		}
		if base, ok := numberOf(r.Properties, message.PropInnerBase); ok {
			first = base
		}
	}
	return first, first + count
}

// OffsetsIn is like OffsetsOf for a record in a queue of a topic, which may be one of the record's light message queues.
func OffsetsIn(topic string, r *message.Record) (first, next int64) {
	if string(r.Topic) != topic {
		names, offsets := storedLMQs(r)
		if i := slices.Index(names, topic); i >= 0 {
			return offsets[i], offsets[i] + 1
		}
	}
	return OffsetsOf(r)
}

// QueuesOf returns the queue of a record, and its light message queues.
func QueuesOf(r *message.Record) []QueueName {
	queues := []QueueName{{Topic: string(r.Topic), QueueID: r.QueueID}}
	names, _ := storedLMQs(r)
	for _, name := range names {
		queues = append(queues, QueueName{Topic: name})
	}
	return queues
}

// tieredReader reads messages from the local store and from Deps.Tier, so that callers see one queue. Each method looks
// at the log first and at the tier second. In this order it also finds a message whose log file is removed meanwhile.
type tieredReader struct {
	cfg          *vsync.Pointer[Config]
	log          *commitlog.Log
	queues       *queueTable
	units        *unitBuilder
	local        *Local
	entryReader  *entryReader
	recordReader *recordReader
	tier         Tier // nil if the store has no tier

	stats readStats
}

// archivedRange returns the range of a queue in a tier, which may be nil.
func archivedRange(tier Tier, topic string, queueID int32) (first, next int64) {
	if tier == nil {
		return 0, 0
	}
	return tier.Range(topic, queueID)
}

// join returns the whole range of a queue, from its range [low, end) in the log and its range [first, next) in the
// tier. end is 0 at a new replica if all messages of the queue are in the tier, because the replica then has no local
// queue.
func join(low, end, first, next int64) (int64, int64) {
	switch {
	case first == next:
		return low, end
	case end == 0:
		return first, next
	}
	return min(low, first), end
}

// QueueRange returns the lowest offset of a queue that can be read, and its end: the offset of the next message. It
// returns 0, 0 if the queue does not exist.
func (t *tieredReader) QueueRange(topic string, queueID int32) (low, end int64) {
	low, end = t.local.Range(topic, queueID)
	first, next := archivedRange(t.tier, topic, queueID)
	return join(low, end, first, next)
}

func (t *tieredReader) read(dst []byte, r *ReadRequest) ([]byte, ReadResult) {
	records, res := t.local.Read(dst, r)
	first, next := archivedRange(t.tier, r.Topic, r.QueueID)
	if res.Status == OffsetTooSmall && r.Offset >= next && t.tier != nil {
		res.Err = t.tier.Lacks(r.Topic)
		if res.Err != nil {
			res.Status, res.Next = Unreadable, r.Offset
		}
	}
	if first == next {
		return records, res
	}
	// Get the range again. If a log file was removed during the read, the read has skipped the messages of that file.
	low, end := t.local.Range(r.Topic, r.QueueID)
	inLog := r.Offset >= low && res.Max > 0
	if end > 0 && (inLog || r.Offset >= next) {
		res.Min = min(res.Min, first)
		return records, res
	}
	r.Memory.Shrink(res.Bytes)
	res = ReadResult{}
	r.InPlace.Reset()
	res.Min, res.Max = join(low, end, first, next)
	if !checkOffset(&res, r.Offset) {
		return records[:len(dst)], res
	}
	records = t.readArchived(records[:len(dst)], r, &res, next)
	return records, res
}

// readArchived reads messages from the tier. next is the queue offset at which the tier's part of the queue ends. The
// tier returns its records in memory, so the limits for reads from memory apply.
func (t *tieredReader) readArchived(dst []byte, r *ReadRequest, res *ReadResult, next int64) []byte {
	ctx, cancel := context.WithTimeout(context.Background(), tierWait)
	defer cancel()
	records, err := t.tier.Read(ctx, r.Topic, r.QueueID, r.Offset)
	res.Status, res.Next = NoMatchedMessage, r.Offset
	if err == nil && len(records) == 0 {
		// Compaction has removed the messages, or they were lost before the upload.
		res.Next = max(next, r.Offset)
	}
	limits := &t.cfg.Load().Limits
	maxCount, maxBytes := min(r.MaxCount, limits.memoryCount(r)), min(int(limits.MemoryBytes), maxReadBytes)
	if r.MaxBytes > 0 {
		maxBytes = min(maxBytes, r.MaxBytes)
	}
	var rec message.Record
	for began := time.Now(); len(records) > 0 && err == nil; {
		var size int
		if size, err = message.DecodeRecord(records, &rec, false); err != nil {
			break
		}
		from, to := OffsetsIn(r.Topic, &rec)
		if res.Count > 0 && (res.Count+int(to-from) > maxCount || res.Bytes+size > maxBytes) {
			break
		}
		selected, count := records[:size], int(to-from)
		switch f := r.Filter; {
		case f == nil:
		case isInner(&rec):
			if s := selectInner(f, &rec, maxReadBytes-res.Bytes); !s.whole {
				selected, count = s.records, s.count
			}
		case !f.MatchTags(t.units.tagsCodeOf(&rec)), f.NeedsProperties() && !matchRecord(f, &rec):
			selected = nil
		}
		if len(selected) > 0 {
			if !r.Memory.Grow(len(selected)) {
				err = budget.ErrNoMemory
				break
			}
			dst = append(dst, selected...)
			res.Status = Found
			res.Count += count
			res.Bytes += len(selected)
		}
		res.Next = to
		records = records[size:]
		if r.Filter != nil && r.FilterTime > 0 && time.Since(began) >= r.FilterTime {
			break
		}
	}
	if err != nil && res.Count == 0 {
		res.Status, res.Err = Unreadable, err
	}
	return dst
}

// TimeOf returns the store time, in ms, of the message at an offset, or -1.
func (t *tieredReader) TimeOf(topic string, queueID int32, offset int64) int64 {
	if q := t.queues.get(topic, queueID); q != nil {
		if ms := t.entryReader.timeOf(q, offset); ms >= 0 {
			return ms
		}
	}
	if first, next := archivedRange(t.tier, topic, queueID); first <= offset && offset < next {
		return t.tier.Time(topic, queueID, offset)
	}
	return -1
}

// View returns the record at a physical offset, or ErrNoMessage. The offset need not be valid, so it may come from a
// client.
func (t *tieredReader) View(physicalOffset int64) ([]byte, error) {
	var r message.Record
	record, err := t.recordReader.ViewRecord(nil, physicalOffset, &r)
	if err == nil || t.tier == nil || (physicalOffset >= t.log.Max() && physicalOffset < BeyondLog) {
		return record, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), tierWait)
	defer cancel()
	// Ask the tier even for an offset within the log, because the topic may have a shorter local retention time.
	kept, tierErr := t.tier.Record(ctx, physicalOffset)
	if errors.Is(tierErr, ErrNoMessage) {
		return nil, err
	}
	return kept, tierErr
}

// EarliestTime returns the store time, in ms, of the first message of a queue, or -1.
func (t *tieredReader) EarliestTime(topic string, queueID int32) int64 {
	low, _ := t.QueueRange(topic, queueID)
	return t.TimeOf(topic, queueID, low)
}
