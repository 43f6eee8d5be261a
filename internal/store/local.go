// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"fmt"

	"github.com/goddard-mq/goddard/internal/store/commitlog"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// Local reads the messages that are in the log, for example to copy them to an archive. Unlike the methods of Store, the
// methods of Local never use Deps.Tier or Deps.Moved.
type Local struct {
	cfg          *vsync.Pointer[Config]
	log          *commitlog.Log
	queues       *queueTable
	units        *unitBuilder
	entryReader  *entryReader
	recordReader *recordReader
	repairer     *Repairer
	unitRepairer *unitRepairer
	damage       *damageLog
}

// Range is like QueueRange of the Store, but covers only the messages in the local log.
func (l *Local) Range(topic string, queueID int32) (low, end int64) {
	q := l.queues.get(topic, queueID)
	if q == nil {
		return 0, 0
	}
	return q.Range(l.queues.start(q))
}

// Entries is like Entries of the Store, but covers only the messages in the local log.
func (l *Local) Entries(topic string, queueID int32, from int64, count int) []QueueEntry {
	return l.entryReader.entries(topic, queueID, from, count, true)
}

// UncheckedEntries is like Entries, but reads no record to check or repair an entry.
func (l *Local) UncheckedEntries(topic string, queueID int32, from int64, count int) []QueueEntry {
	return l.entryReader.entries(topic, queueID, from, count, false)
}

// OffsetByTime is like OffsetByTime of the Store, but searches only the local log.
func (l *Local) OffsetByTime(topic string, queueID int32, ms int64, upper bool) int64 {
	q := l.queues.get(topic, queueID)
	if q == nil {
		return 0
	}
	return q.OffsetByTime(ms, upper, l.queues.start(q), l.entryReader.storeTime)
}

// OffsetAt returns the offset at which a queue would begin if the log began at a physical offset. It may read the disk.
func (l *Local) OffsetAt(topic string, queueID int32, physicalOffset int64) (int64, error) {
	q := l.queues.get(topic, queueID)
	if q == nil {
		return 0, nil
	}
	offset, err := q.OffsetAt(l.queues.start(q), physicalOffset)
	if err != nil {
		return 0, fmt.Errorf("search queue %d of topic %s: %w", queueID, topic, err)
	}
	return offset, nil
}

// PhysicalEnd returns the physical offset at which the last readable message of a queue ends. It returns 0 if the queue
// has never had a message.
func (l *Local) PhysicalEnd(topic string, queueID int32) int64 {
	if q := l.queues.get(topic, queueID); q != nil {
		return q.PhysicalEnd()
	}
	return 0
}

// Read is like Read of the Store, but reads only the local log. It is not counted in the statistics of reads.
func (l *Local) Read(dst []byte, r *ReadRequest) ([]byte, ReadResult) {
	var res ReadResult
	if q := l.queues.get(r.Topic, r.QueueID); q == nil {
		res.Status = NoMessageInQueue
	} else {
		res.Min, res.Max = q.Range(l.queues.start(q))
		if checkOffset(&res, r.Offset) {
			dst = l.readQueue(dst, q, r, &res)
		}
	}
	return dst, res
}

// Records appends the readable records that begin between the physical offsets from and end to dst. It stops when dst
// has limit bytes or more, and next is the offset at which to continue. It leaves out the unused ends of files, and
// damaged records that cannot be repaired now. The error is ErrPosition if the range is not in the readable part of the
// log.
func (l *Local) Records(dst []byte, from, end int64, limit int) (records []byte, next int64, err error) {
	next = end
	if end <= l.log.Confirmed() {
		err = l.recordReader.eachRecord(from, func(record []byte, r *message.Record) bool {
			if r.PhysicalOffset >= end {
				return false
			}
			dst = append(dst, record...)
			if after := r.PhysicalOffset + int64(len(record)); len(dst) >= limit || after >= end {
				next = after
				return false
			}
			return true
		})
	}
	// Check the range after the scan, because the scan silently skips files that were removed meanwhile.
	begin, readable := l.log.Min(), l.log.Confirmed()
	if from < begin || end > readable {
		return nil, 0,
			fmt.Errorf("%w: the log has the records from %d to %d, not those from %d to %d", ErrPosition, begin,
				readable, from, end)
	}
	return dst, next, err
}
