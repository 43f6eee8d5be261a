// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package pop

import (
	"math"

	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// observed is what this process has seen of the pops from a queue. It serves tools only, and is not stored.
type observed struct {
	popped bool
	from   int64        // earlier messages may have been skipped, also by an earlier master
	filter store.Filter // of the last pop
	// expression is the text of filter.
	expression string
	ordered    bool
	// tookFIFO is when a pop without order last took a FIFO message, in ms.
	tookFIFO int64
}

// observe records a pop. Service.mu is held.
func (q *queue) observe(r *request) {
	if !q.seen.popped {
		q.seen.popped, q.seen.from = true, q.cursor
	}
	q.seen.filter, q.seen.ordered = r.filter, r.ordered
	q.seen.expression = r.expression
}

// Inspection is what a group that pops has done with one message.
type Inspection struct {
	// Status is as in protocol.MessageState, or "" if the group does not pop from the queue. A message also counts as
	// acknowledged if it was copied to another topic, or if Filter does not match it.
	Status string
	// Filter is that of the last pop, and Expression is its text. They are set only for a finished message.
	Filter     store.Filter
	Expression string
	// Deliveries, VisibleAt and Holder describe the lease of an unacknowledged message. Holder may be unknown.
	Deliveries int32
	VisibleAt  int64
	Holder     string
}

// Inspect returns what a group has done with the message at an offset.
func (s *Service) Inspect(group, topic string, queueID int32, offset int64) Inspection {
	s.mu.Lock()
	defer s.unlock()
	q := s.currentLocked(key{name{group, topic}, queueID})
	if q == nil {
		return Inspection{}
	}
	found := Inspection{Status: protocol.StatusWaiting}
	switch l, leased := q.leases.get(offset); {
	case leased && !l.isPlaceholder():
		found.Deliveries = min(l.redeliveries, math.MaxInt32-1) + 1
		found.VisibleAt = l.visibleAt
		found.Holder = q.holders[offset]
		if l.visibleAt > s.d.Now() {
			found.Status = protocol.StatusInFlight
		}
	case !leased && offset < q.cursor:
		found = Inspection{Status: protocol.StatusPassed, Filter: q.seen.filter, Expression: q.seen.expression}
		if q.seen.popped && offset >= q.seen.from {
			found.Status = protocol.StatusAcknowledged
		}
	}
	return found
}

// Unordered reports whether the last pop of a group from some queue of a topic did not ask for order.
func (s *Service) Unordered(group, topic string) bool { return s.popped(group, topic, false) }

// Ordered reports whether the last pop of a group from some queue of a topic asked for order.
func (s *Service) Ordered(group, topic string) bool { return s.popped(group, topic, true) }

func (s *Service) popped(group, topic string, ordered bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if sub := s.table.subscriptions[name{group, topic}]; sub != nil {
		for _, q := range sub.queues {
			if q.seen.popped && q.seen.ordered == ordered {
				return true
			}
		}
	}
	return false
}
