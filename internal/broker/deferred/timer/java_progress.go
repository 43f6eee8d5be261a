// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package timer

import (
	"errors"

	"github.com/goddard-mq/goddard/internal/broker/deferred/redelivery"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

const (
	firstBatch   = 1024 // queue entries that FindFirst reads at once
	firstBatches = 1024 // in one call; the next call continues
)

// FindFirst returns Progress.First for the progress of a Java master, which does not report it. Without it, a slave or mirror could never
// remove a log file. last is the progress before, or nil. Open need not have been called.
func (s *Scheduler) FindFirst(st Store, p, last *Progress) int64 {
	var first int64
	if last != nil && last.ReadTime <= p.ReadTime { // a new master may be behind the old one
		first = last.First
	}
	end := st.Released() // before the queue is read: all messages below are in the queue
	next := redelivery.QueueOffset(st, wheelQueue, first)
	var buffer []byte
	for range firstBatches {
		if _, queueEnd := st.QueueRange(wheelQueue.Topic, wheelQueue.QueueID); next >= queueEnd {
			return max(first, end)
		}
		for _, e := range st.Entries(wheelQueue.Topic, wheelQueue.QueueID, next, firstBatch) {
			if first, next = max(first, e.PhysicalOffset), next+1; first > p.Decided {
				return first
			}
			var r message.Record
			var err error
			if buffer, err = st.ReadProperties(buffer[:0], e.PhysicalOffset, &r); errors.Is(err, store.ErrNoMessage) {
				continue
			} else if err != nil {
				return first
			}
			if t, err := decodeTimed(&r, s.cfg.Precision); err == nil && SlotOf(t.due, s.cfg.Precision) >= p.ReadTime {
				return first
			}
		}
	}
	return first
}
