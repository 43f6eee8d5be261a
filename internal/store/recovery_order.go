// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"bytes"

	"github.com/goddard-mq/goddard/internal/store/consumequeue"
)

// If the field checksum of a record is unknown, nothing protects its topic, queue id and queue offset. If one of them is
// damaged, the record does not follow the last record of its queue. It must not remove other messages from the queue.

// maxQueueOffset is far above any real queue offset. The position of a unit in the files of its queue would overflow at some higher ones.
const maxQueueOffset = 1 << 56

// put adds a record to a queue.
func (r *recovery) put(q *queue, record *queueRecord, fillingGaps bool) error {
	if fillingGaps && !r.rebuild {
		if _, gap := r.gaps[q]; !gap {
			return nil
		}
	}
	if err := r.decideHeld(q, record, fillingGaps); err != nil {
		return err
	}
	if record.queueOffset < 0 || record.queueOffset > maxQueueOffset {
		r.skip(q, record)
		return nil
	}
	result, pending := q.put(record)
	switch {
	case result == consumequeue.Appended, result == consumequeue.Duplicate:
	case result == consumequeue.Gap && !fillingGaps:
		r.gaps[q] = struct{}{}
	case result == consumequeue.Gap &&
		(q.Layout() == consumequeue.Batch || q.isPlausibleGap(record.physicalOffset, record.queueOffset)):
		q.fillGap(r.logger, record.queueOffset)
		_, pending = q.put(record)
	default:
		held := &heldRecord{*record, result}
		held.filterBits = bytes.Clone(record.filterBits)
		r.held[q] = held
	}
	return r.added(q, pending)
}

// added is called after units were added to a queue.
func (r *recovery) added(q *queue, pending int) error {
	if pending > 0 {
		r.dispatched.addUnsaved(q, pending)
	}
	if r.sets.unsavedBytes() >= refuseUnsavedBytes/2 {
		return r.checkpoints.saveAll()
	}
	return nil
}

// heldRecord is a record that can be added to its queue only if units are removed, or after more fillers than the log has space for messages.
// The next record of the queue shows whether it is damaged.
type heldRecord struct {
	queueRecord
	result consumequeue.PutResult
}

// damaged reports whether a held record is not of the queue, or has a wrong offset. next is the next record of the queue, or nil.
func (r *recovery) damaged(q *queue, h *heldRecord, next *queueRecord) bool {
	switch {
	case next == nil:
		return h.queueOffset > 0 // otherwise the topic was created again
	case next.queueOffset == h.queueOffset+int64(h.messages):
		return false
	case r.lastBad > h.physicalOffset && (h.result == consumequeue.BeforeStart || h.queueOffset == 0):
		return false // the record that followed it may be lost
	case h.result == consumequeue.BeforeStart:
		return next.queueOffset >= q.Start()
	case h.result == consumequeue.Conflict:
		return next.queueOffset >= q.End()
	}
	return true
}

// decideHeld adds or skips the held record of a queue, if there is one. next is the next record of the queue, or nil at the end of the log.
func (r *recovery) decideHeld(q *queue, next *queueRecord, fillingGaps bool) error {
	held := r.held[q]
	if held == nil {
		return nil
	}
	delete(r.held, q)
	switch {
	case r.damaged(q, held, next):
		r.skip(q, &held.queueRecord)
		return nil
	case held.result == consumequeue.Gap:
		q.fillGap(r.logger, held.queueOffset)
	case held.result == consumequeue.BeforeStart:
		// The first files of the queue are lost, or older files of the log were restored.
		r.gaps[q] = struct{}{}
		if err := q.Reset(); err != nil || !fillingGaps {
			return err
		}
	default:
		// The topic was deleted and created again, a power cut took back a record but not its unit, or the offset of the last record was too high.
		if err := q.Truncate(held.queueOffset); err != nil {
			return err
		}
	}
	_, pending := q.put(&held.queueRecord)
	return r.added(q, pending)
}

// decideAllHeld is called at the end of the log.
func (r *recovery) decideAllHeld(fillingGaps bool) error {
	for q := range r.held {
		if err := r.decideHeld(q, nil, fillingGaps); err != nil {
			return err
		}
	}
	return nil
}

// skip leaves out a record that cannot be of its queue.
func (r *recovery) skip(q *queue, record *queueRecord) {
	r.logger.Error("commit log is damaged: the queue offset or queue of a message is wrong; it is lost unless another broker has it",
		"file", r.log.Files().Path(record.physicalOffset), "offset", record.physicalOffset,
		"topic", q.name().Topic, "queue", q.name().QueueID, "queue_offset", record.queueOffset, "expected_queue_offset", q.End())
}
