// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package timer

import (
	"context"
	"errors"
	"fmt"
	"maps"

	"github.com/goddard-mq/goddard/internal/broker/deferred/redelivery"
	"github.com/goddard-mq/goddard/internal/store"
)

// cancelSearch finds cancellations in the queue rmq_sys_wheel_timer, for messages that the key index lacks.
//
// Normally a cancellation is in the slot of its message. But a record that is unreadable when it is added gets a slot
// ten seconds ahead, whatever its due time is, and the Index does not know whether it is a cancellation.
//
// The search reads each record only once. Only the goroutine that delivers messages uses it.
type cancelSearch struct {
	next  int64        // is the queue offset of the next record to read
	found map[id]int64 // holds the queue offset of each cancellation
}

// searchCancellation returns ErrCancelled if the queue has a cancellation of a message. Other errors are temporary.
func (s *Scheduler) searchCancellation(ctx context.Context, of id) error {
	c := &s.search
	_, end := s.store.QueueRange(wheelQueue.Topic, wheelQueue.QueueID)
	if c.next < end {
		first := redelivery.QueueOffset(s.store, wheelQueue, s.FirstUndelivered())
		maps.DeleteFunc(c.found, func(_ id, offset int64) bool { return offset < first })
		c.next = max(c.next, first)
	}
	for c.next < end {
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := s.searchBatch(); err != nil {
			return err
		}
	}
	if _, ok := c.found[of]; ok {
		return ErrCancelled
	}
	return nil
}

// searchBatch reads the next records of the queue, and notes the cancellations and rolled records among them.
func (s *Scheduler) searchBatch() error {
	c := &s.search
	entries := s.store.Entries(wheelQueue.Topic, wheelQueue.QueueID, c.next, batchCount)
	if len(entries) == 0 {
		return fmt.Errorf("cannot read the queue %s at offset %d", wheelQueue.Topic, c.next)
	}
	var buffer []byte
	for _, e := range entries {
		if !e.Filler() {
			t, err := s.read(&buffer, e.PhysicalOffset)
			if err != nil && !errors.Is(err, errNotTimed) && !errors.Is(err, store.ErrNoMessage) {
				return fmt.Errorf("search for cancellations at physical offset %d: %w", e.PhysicalOffset, err)
			}
			s.noteCopy(&t, e.PhysicalOffset)
			if t.delete {
				c.found[t.id()] = c.next
			}
		}
		c.next++
	}
	return nil
}

// isUnread reports whether the record of an entry was unreadable when it was added, so that its topic is unknown.
func isUnread(e *Entry) bool { return e.Roll && e.TopicHash == 0 }

// hasUnread reports whether the Index may still hold a record that was unreadable when it was added.
func (s *Scheduler) hasUnread() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.state.ReadTime < s.unreadEnd
}
