// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package timer

import (
	"context"
	"time"
)

// Behind returns for how long the first message that is due has waited for its delivery; 0 if no message is due.
func (s *Scheduler) Behind() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.index == nil {
		return 0
	}
	now := s.cfg.Now().UnixMilli()
	first := now
	if s.current > 0 {
		first = min(first, s.current)
	}
	for _, e := range []*Entry{s.queue.first(), s.late.first()} {
		if e != nil {
			first = min(first, e.Due)
		}
	}
	if s.loading { // all messages of the slot are due at its end
		first = min(first, s.loadedTo)
	} else if slot, ok := s.index.Next(s.loadedTo); ok {
		first = min(first, slot+s.cfg.Precision)
	}
	return time.Duration(now-first) * time.Millisecond
}

// Due returns how many messages are due within each of the given times from now, without those that are due within the time before.
// The times must be in ascending order.
func (s *Scheduler) Due(within []time.Duration) []int64 {
	counts := make([]int64, len(within))
	index := s.opened()
	if index == nil {
		return counts
	}
	now := s.cfg.Now().UnixMilli()
	now -= now % s.cfg.Precision
	from := now
	for i, d := range within {
		to := now + d.Milliseconds()
		counts[i] = max(index.countBetween(from, to), 0) // a rolled cancellation may be in another slot than its message
		from = to
	}
	return counts
}

// rolling is the state that the scheduler must reach after the last batch with rolled records. Until then, the index may have both
// copies of such a record, or neither.
type rolling struct{ readTime, queueOffset int64 }

// rollWait is how long a query waits for records that are being rolled.
const rollWait = time.Second

// waitRolledLocked blocks until the index has one copy of each record that was rolled, for rollWait at most.
func (s *Scheduler) waitRolledLocked(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, rollWait)
	defer cancel()
	s.waitLocked(ctx, func() bool {
		return s.state.ReadTime >= s.rolling.readTime && s.state.QueueOffset >= s.rolling.queueOffset
	})
}

// Counts returns the number of messages that are not delivered yet, by the hash of their topic (message.HashString): the messages in
// the index minus the cancellations. The number is too low while the index has a cancellation without its message, which a Java broker
// or an older version may have left. It includes the messages of a deleted topic of that name until they are due. List is exact.
func (s *Scheduler) Counts() map[int32]int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.index == nil {
		return nil
	}
	s.waitRolledLocked(context.Background())
	return s.index.Counts()
}

// opened returns the index, or nil before Open.
func (s *Scheduler) opened() *Index {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.index
}

// countBetween returns the number of messages in the slots from one time until before another.
func (x *Index) countBetween(from, to int64) (n int64) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for {
		slot, ok := x.wheel.next(from)
		if !ok || slot >= to {
			return n
		}
		s, _ := x.wheel.get(slot)
		n += int64(s.Count) // without cancelled messages
		from = slot + x.cfg.Precision
	}
}
