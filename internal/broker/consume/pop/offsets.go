// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package pop

import (
	"time"

	"github.com/goddard-mq/goddard/internal/broker/table/offset"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// The offset table has the lowest unacknowledged offset of each queue. So retention, lag, drain and a Java broker that takes over the
// store see what is left to consume. If something else changes that offset (a reset, a clone, a pull consumer, a deletion), the state of
// the queue is dropped, and the next pop starts at the new offset.

// currentLocked returns the state of a group in a queue, or nil if there is none, or if the offset table has overruled it.
func (s *Service) currentLocked(k key) *queue {
	q := s.table.get(k)
	if q == nil || !s.leading {
		return q
	}
	topic, group := q.of.topicBytes, q.of.groupBytes
	if at, ok := s.d.Offsets.QueryBytes(topic, group, q.id); ok && at == q.published && !s.d.Offsets.PendingReset(topic, group, q.id) {
		return q
	}
	s.table.do(q, change{op: opDrop})
	s.moved.Store(true)
	return nil
}

// saveMoved saves the offset table if a queue has started anew at an offset from there. Otherwise Lead could find the older offset, or the
// reset still pending, and drop the leases that are made now. It blocks.
func (s *Service) saveMoved() {
	if s.moved.Load() && s.moved.Swap(false) {
		_ = s.d.State.SaveOffsets() // the table logs the error, and is saved again at intervals
	}
}

// publishLocked writes the lowest unacknowledged offset to the offset table. The caller has got q from currentLocked.
func (s *Service) publishLocked(q *queue) {
	if floor := q.floor(); floor != q.published {
		q.published = floor
		s.d.Offsets.Publish(q.of.topicBytes, q.of.groupBytes, q.id, floor)
	}
}

// pulledLocked writes the cursor to the offset table, where it counts as the offset up to which the group has pulled.
func (s *Service) pulledLocked(q *queue, now int64) {
	s.d.Offsets.SetPulled(q.of.topicBytes, q.of.groupBytes, q.id, offset.Pull{Next: q.cursor - int64(q.leases.placeholders), At: time.UnixMilli(now)})
}

// openLocked returns the state of a group in a queue. It starts one at the offset of the group if there is none, or without an
// offset at initial.
func (s *Service) openLocked(k key, initial int64) *queue {
	if q := s.currentLocked(k); q != nil {
		return q
	}
	topic, group := []byte(k.topic), []byte(k.group)
	if s.d.Offsets.PendingReset(topic, group, k.id) { // also that of a topic that was created again
		s.moved.Store(true)
	}
	at, ok := s.d.Offsets.TakeReset(topic, group, k.id)
	if !ok {
		at, ok = s.d.Offsets.Query(k.topic, k.group, k.id)
	}
	if !ok {
		at = initial
	}
	q := s.table.start(k, min(at, s.d.Store.NextOffset(k.topic, k.id)))
	q.published = -1
	s.publishLocked(q)
	return q
}

// initial returns where a group without an offset starts. For choseEnd, see protocol.PopHeader. It may block.
func (s *Service) initial(k key, mode int32, choseEnd bool) int64 {
	first, end := s.d.Store.QueueRange(k.topic, k.id)
	if protocol.IsMemberGroup(k.group) { // the queue was added after startMember
		return first
	}
	if start, isLane, err := s.d.Divider.StartOffset(k.group, k.topic, k.id); isLane {
		if err != nil {
			return first // the lane passes over the messages before its cut-over
		}
		return start
	}
	s.d.First.NoteAsking(k.topic, k.group)
	if mode == protocol.PopFromMin || protocol.IsRetryTopic(k.topic) || end == 0 ||
		first == 0 && s.d.Config().StartInMemory && s.d.Store.Recent(k.topic, k.id, 0) {
		return first
	}
	if start, ok := s.d.NewQueues.StartOffset(k.topic, k.group, k.id); ok {
		return start
	}
	if !choseEnd && s.d.Config().StartInMemory { // Without that setting, even a young queue is skipped.
		if start, ok := s.d.First.Start(k.topic, k.group, k.id); ok {
			return start
		}
	}
	return max(end-1, first)
}

// Progress is the progress of a group in a queue from which it pops.
type Progress struct {
	Cursor   int64 // offset of the first message that was never popped, less the earlier messages that wait for their keys
	InFlight int   // messages that are popped and not acknowledged
}

// Progress returns the progress of a group in a queue, or false if the group does not pop from it. The other messages between the
// offset of the group and the cursor are done with. Retry topics have their own progress.
func (s *Service) Progress(group, topic string, queueID int32) (Progress, bool) {
	s.mu.Lock()
	defer s.unlock()
	q := s.currentLocked(key{name{group, topic}, queueID})
	if q == nil {
		return Progress{}, false
	}
	return Progress{Cursor: q.cursor - int64(q.leases.placeholders), InFlight: q.leases.count - q.leases.placeholders}, true
}

// Pops reports whether a group pops from a topic.
func (s *Service) Pops(group, topic string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.table.subscriptions[name{group, topic}] != nil
}

// Lead is called when the broker becomes the master, also at its start. The offset table and the state are saved at different times, and
// the end of the log may be lost, so Lead makes them agree with each other and with the queues.
func (s *Service) Lead() error {
	s.mu.Lock()
	defer s.unlock()
	s.leading, s.leadsSince, s.pulledBefore = true, s.d.Now(), s.findPulledLocked()
	for _, q := range s.table.queues() {
		topic, group := q.of.topicBytes, q.of.groupBytes
		if s.d.Topics.Get(q.topic) == nil || !s.groupExists(q.name) || s.d.Offsets.PendingReset(topic, group, q.id) {
			s.table.do(q, change{op: opDrop})
			continue
		}
		low, _ := s.d.Offsets.QueryBytes(topic, group, q.id)
		s.table.confine(q, max(low, 0), s.d.Store.NextOffset(q.topic, q.id))
		q.published = -1
		s.publishLocked(q)
		s.pulledLocked(q, s.leadsSince)
	}
	return nil
}

// RemoveTopic drops the state of a topic that was deleted. A slave gets the same change from its master.
func (s *Service) RemoveTopic(topic string) {
	s.ready.forget(topic)
	s.mu.Lock()
	defer s.unlock()
	if !s.leading {
		return
	}
	for group := range s.table.groups {
		if sub := s.table.subscriptions[name{group, topic}]; sub != nil {
			for _, q := range sub.queues {
				s.table.do(q, change{op: opDrop})
			}
		}
	}
}
