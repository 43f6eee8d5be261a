// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package timer

// Topics take turns. While deliveries are behind, every second batch has due messages of the topics that are not next in the order of
// keys. These messages are delivered ahead of the progress, so the progress does not record them. The log does, see redelivery.Delivered:
// State.LogOffset stays in front of such a delivery until the progress has passed its slot, and the next start or the next master
// reads the log from there.

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/deferred/redelivery"
)

const (
	turnsAfter = 100 * time.Millisecond // how far deliveries must be behind before topics take turns
	// maxLaterEntries limits the memory of a backlog. No slot is loaded while so many entries of slots after the first one are.
	maxLaterEntries = 1 << 19
)

// slotState is what the scheduler keeps about a slot until the progress has passed it.
type slotState struct {
	loaded int                  // number of entries that were added to the queue
	ahead  redelivery.Delivered // messages that were delivered ahead of the progress
	from   int64                // physical offset from which on the log has those deliveries; 0: there are none
}

func (s *Scheduler) slotLocked(slot int64) *slotState {
	state := s.slots[slot]
	if state == nil {
		state = &slotState{}
		s.slots[slot] = state
	}
	return state
}

// enqueueLocked adds an entry of a loaded slot to the queue.
func (s *Scheduler) enqueueLocked(e Entry) {
	s.queue.push(e)
	s.slotLocked(e.Slot).loaded++
}

// isFullLocked reports whether the next slot must wait for deliveries before it is loaded.
func (s *Scheduler) isFullLocked() bool {
	first, later := s.queue.first(), 0
	for slot, state := range s.slots {
		if first != nil && slot > first.Slot {
			later += state.loaded
		}
	}
	return later >= maxLaterEntries
}

// forgetSlotsLocked forgets the slots before that of taken. It returns the new value of State.LogOffset.
func (s *Scheduler) forgetSlotsLocked() int64 {
	// A message that was unreadable when it was added to the index has its turn unreadableWait later.
	if s.taken.slot > s.startSlot+unreadableWait.Milliseconds() {
		s.beforeStart = slotState{}
	}
	from := firstOffset(s.batchFrom, s.beforeStart.from)
	for slot, state := range s.slots {
		if slot < s.taken.slot {
			delete(s.slots, slot)
		} else {
			from = firstOffset(from, state.from)
		}
	}
	return from
}

// firstOffset returns the lower of two physical offsets, of which 0 means none.
func firstOffset(a, b int64) int64 { return min(cmp.Or(a, b), cmp.Or(b, a)) }

// findAhead reads from the log which messages were delivered before the start without being covered by the progress.
func (s *Scheduler) findAhead(ctx context.Context) {
	from := s.index.State().LogOffset
	if from == 0 {
		return
	}
	found, err := redelivery.FindDelivered(ctx, s.store, from, s.store.LogEnd())
	if err != nil {
		s.cfg.Logger.Error("some timed messages may be delivered again, because the log cannot be read", "err", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.beforeStart = slotState{ahead: found, from: from}
}

// isAhead reports whether a message that the progress does not cover is delivered nevertheless.
func (s *Scheduler) isAhead(e *Entry) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	state := s.slots[e.Slot]
	return s.beforeStart.ahead.Has(e.Physical) || state != nil && state.ahead.Has(e.Physical)
}

// mayGoAhead reports whether the first message of a topic may be delivered ahead of the progress. A rolled record keeps its place, because
// it may cancel a later message. A delivery cannot name the physical offset 0.
func (t *topicQueue) mayGoAhead(nowMs int64) bool {
	e := t.entries.first()
	return e != nil && e.Due <= nowMs && !e.Roll && e.Physical > 0 && !t.failed
}

// waitingTopicsLocked returns the topics whose due messages wait behind another topic, those with the oldest turn first.
func (s *Scheduler) waitingTopicsLocked(nowMs int64) (topics []*topicQueue) {
	if len(s.queue.order) < 2 || s.queue.first().Due > nowMs-turnsAfter.Milliseconds() {
		return nil
	}
	hasLate := map[int32]bool{} // late messages are due before the others of their topic
	for i := range s.late {
		hasLate[s.late[i].TopicHash] = true
	}
	for _, t := range s.queue.order[1:] {
		if t.mayGoAhead(nowMs) && !hasLate[t.entries.first().TopicHash] {
			topics = append(topics, t)
		}
	}
	slices.SortFunc(topics, func(a, b *topicQueue) int { return cmp.Compare(a.lastTurn, b.lastTurn) })
	return topics
}

// takeAhead removes a batch with an equal share of each waiting topic. The deliveries will be in the log after the physical offset end.
func (s *Scheduler) takeAhead(end int64) (batch []Entry) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now, size := s.cfg.Now().UnixMilli(), 0
	topics := s.waitingTopicsLocked(now)
	s.aheadBatches++
	for _, t := range topics {
		until := min(len(batch)+max(batchCount/len(topics), 1), batchCount)
		for len(batch) < until && size < batchBytes && t.mayGoAhead(now) {
			e := s.queue.popFrom(t)
			batch, size, t.lastTurn = append(batch, e), size+int(e.Size), s.aheadBatches
			if state := s.slotLocked(e.Slot); state.from == 0 {
				state.from, state.ahead = end, redelivery.Delivered{}
			}
		}
	}
	if len(batch) > 0 {
		s.beginDeliveriesLocked(end)
	}
	return batch
}

// beginDeliveriesLocked saves that the log gets deliveries after a physical offset. It must be called before they are
// appended, so that the start after a kill looks for them.
func (s *Scheduler) beginDeliveriesLocked(end int64) {
	if s.state.LogOffset == 0 {
		s.state.LogOffset = end
		s.saveLocked()
	}
}

// deliverAhead delivers one batch of the waiting topics. A message that cannot be delivered now returns to its place in the queue.
func (s *Scheduler) deliverAhead(ctx context.Context) {
	batch := s.takeAhead(s.store.Released())
	if len(batch) == 0 {
		return
	}
	failed := s.deliverEntries(ctx, batch)
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range batch {
		s.slots[e.Slot].ahead[e.Physical] = struct{}{}
	}
	for _, e := range failed {
		delete(s.slots[e.Slot].ahead, e.Physical)
		s.queue.push(e).failed = true
	}
}
