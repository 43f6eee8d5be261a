// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"fmt"

	"github.com/goddard-mq/goddard/internal/store/consumequeue"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// Local is the part of a store that is on this machine, for those who copy it to an archive or restore it from there. Unlike the methods of
// Store, those of Local never use Deps.Tier.
type Local struct{ s *Store }

// Local returns the part of the store that is on this machine.
func (s *Store) Local() Local { return Local{s} }

// Range is like Store.QueueRange.
func (l Local) Range(topic string, queueID int32) (low, end int64) {
	q := l.s.queues.get(topic, queueID)
	if q == nil {
		return 0, 0
	}
	return q.Range(l.s.start(q))
}

// PhysicalEnd returns the physical offset behind the last readable message of a queue, or 0 if it has never had one.
func (l Local) PhysicalEnd(topic string, queueID int32) int64 {
	if q := l.s.queues.get(topic, queueID); q != nil {
		return q.PhysicalEnd()
	}
	return 0
}

// Read is like Store.Read. It does not count in the statistics.
func (l Local) Read(dst []byte, r *ReadRequest) ([]byte, ReadResult) {
	var res ReadResult
	if q := l.s.queues.get(r.Topic, r.QueueID); q == nil {
		res.Status = NoMessageInQueue
	} else {
		res.Min, res.Max = q.Range(l.s.start(q))
		if checkOffset(&res, r.Offset) {
			dst = l.s.readQueue(dst, q, r, &res)
		}
	}
	return dst, res
}

// Records appends the readable records that begin between two physical offsets to dst, until dst has limit bytes or more. next is where
// to continue. It leaves out blanks, and damaged records that cannot be repaired now. The error is ErrPosition if the range is not in the
// readable part of the log.
func (l Local) Records(dst []byte, from, end int64, limit int) (records []byte, next int64, err error) {
	next = end
	if end <= l.s.Readable() {
		err = l.s.eachRecord(from, func(record []byte, r *message.Record) bool {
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
	if begin, readable := l.s.log.Min(), l.s.Readable(); from < begin || end > readable { // afterwards: the scan skips removed files
		return nil, 0, fmt.Errorf("%w: the log has the records from %d to %d, not those from %d to %d", ErrPosition, begin, readable, from, end)
	}
	return dst, next, err
}

// Continue makes a queue without messages in the log continue at an offset, because its earlier messages were in a part of the log that this
// store does not have. It does nothing for other queues, and never lowers an offset. Messages may be copied meanwhile, but not appended.
func (l Local) Continue(topic string, queueID int32, next int64) error {
	s := l.s
	s.copier.mu.Lock()
	defer s.copier.mu.Unlock()
	begin, have := s.log.Min(), s.NextOffset(topic, queueID)
	if next > maxQueueOffset || queueID < 0 || !ValidTopic(topic) {
		return fmt.Errorf("queue %d of topic %.64q cannot continue at offset %d", queueID, topic, next)
	}
	if begin == 0 || have >= next {
		return nil
	}
	if q := s.queues.get(topic, queueID); q != nil && have > 0 {
		if q.End() != have || q.PhysicalEnd() > begin {
			return nil
		}
		if err := s.removeQueues(q); err != nil { // its last files are lost or stale
			return err
		}
	}
	q, err := s.queueFor(topic, queueID)
	if err != nil {
		return err
	}
	s.checkpoints.mu.Lock()
	defer s.checkpoints.mu.Unlock()
	s.dispatched.mu.Lock()
	// Like a queue whose log files were removed, it has a unit that points before the log.
	if place, pending := q.put(&queueRecord{physicalOffset: begin - 1, size: 1, queueOffset: next - 1, messages: 1}); place == consumequeue.Appended {
		s.dispatched.addUnsavedLocked(q, pending)
	}
	s.dispatched.mu.Unlock()
	s.log.SetNextOffset(&q.counter, q.End())
	return nil
}
