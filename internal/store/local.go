// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"fmt"
	"sync/atomic"

	"github.com/goddard-mq/goddard/internal/store/commitlog"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// Local is the part of a store that is on this machine, for those who copy it to an archive or restore it from there. Unlike the methods of
// Store, those of Local never use Deps.Tier.
type Local struct {
	cfg          *atomic.Pointer[Config]
	log          *commitlog.Log
	queues       *queueTable
	units        *unitBuilder
	recordReader *recordReader
	repairer     *Repairer
	unitRepairer *unitRepairer
	damage       *damageLog
}

// Range is like Store.QueueRange.
func (l *Local) Range(topic string, queueID int32) (low, end int64) {
	q := l.queues.get(topic, queueID)
	if q == nil {
		return 0, 0
	}
	return q.Range(l.queues.start(q))
}

// PhysicalEnd returns the physical offset behind the last readable message of a queue, or 0 if it has never had one.
func (l *Local) PhysicalEnd(topic string, queueID int32) int64 {
	if q := l.queues.get(topic, queueID); q != nil {
		return q.PhysicalEnd()
	}
	return 0
}

// Read is like Store.Read. It does not count in the statistics.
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

// Records appends the readable records that begin between two physical offsets to dst, until dst has limit bytes or more. next is where
// to continue. It leaves out blanks, and damaged records that cannot be repaired now. The error is ErrPosition if the range is not in the
// readable part of the log.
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
	if begin, readable := l.log.Min(), l.log.Confirmed(); from < begin || end > readable { // afterwards: the scan skips removed files
		return nil, 0, fmt.Errorf("%w: the log has the records from %d to %d, not those from %d to %d", ErrPosition, begin, readable, from, end)
	}
	return dst, next, err
}
