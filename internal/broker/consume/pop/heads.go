// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package pop

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Head is a delivered message that locks an ordered queue, a key or a lite topic.
type Head struct {
	Group, Topic string // Topic stores the message, so it can be a retry topic or the queue of a lite topic
	protocol.BlockingMessage
	Age     time.Duration // for how long it is unacknowledged, if it was taken over from the last master; otherwise 0
	popTime int64
}

const (
	maxHeads = 100 // of one queue
	// abandonedAfter is the time after the end of a lease from which on a message waits for a consumer, and not the consumer for the message, ms.
	abandonedAfter = 60_000
)

// Heads returns the heads that were delivered more than once, or at least minAge ago.
func (s *Service) Heads(minAge time.Duration) (heads []Head) {
	s.mu.Lock()
	active := slices.Clone(s.table.active)
	s.mu.Unlock()
	for _, q := range active {
		g := s.d.Groups.Get(q.base())
		_, end := s.d.Store.QueueRange(q.topic, q.id)
		s.mu.Lock()
		if s.leading && q.ordered && g != nil && g.ConsumeEnable && s.currentLocked(q.key) == q {
			heads = append(heads, s.headsLocked(q, g.OrdersByKey(), end, minAge)...)
		}
		s.unlock()
	}
	s.setInheritedAges(heads)
	return heads
}

func (s *Service) headsLocked(q *queue, byKey bool, end int64, minAge time.Duration) (heads []Head) {
	now, unread := s.d.Now(), max(end-q.cursor, 0)
	add := func(offset, waiting, beyond int64) {
		l, leased := q.leases.get(offset)
		if !leased || l.isPlaceholder() || now-l.visibleAt > abandonedAfter || l.redeliveries == 0 && now-l.popTime < minAge.Milliseconds() {
			return
		}
		heads = append(heads, Head{Group: q.base(), Topic: q.topic, popTime: l.popTime, BlockingMessage: protocol.BlockingMessage{
			QueueID: q.id, Offset: offset, Deliveries: min(l.redeliveries, math.MaxInt32-1) + 1, Client: q.holders[offset], Waiting: waiting, Beyond: beyond,
		}})
	}
	if !byKey || q.keys == nil {
		add(q.floor(), int64(q.leases.count)-1+unread, 0)
		return heads
	}
	if s.lookAheadLocked(q) > 0 {
		unread = 0 // the next pop reads them
	}
	for _, line := range q.keys.byHash {
		add(line.offsets[0], int64(len(line.offsets))-1, unread)
	}
	slices.SortFunc(heads, func(a, b Head) int { return cmp.Or(cmp.Compare(b.Waiting, a.Waiting), cmp.Compare(a.Offset, b.Offset)) })
	return heads[:min(len(heads), maxHeads)]
}
