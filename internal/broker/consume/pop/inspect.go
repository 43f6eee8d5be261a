// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package pop

import (
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// observed is what this process has seen of the pops from a queue. It serves tools only, and is not stored.
type observed struct {
	popped  bool
	from    int64        // earlier messages were finished before the first pop, or skipped
	filter  store.Filter // of the last pop
	ordered bool
}

// observe records a pop. Service.mu is held.
func (q *queue) observe(r *request) {
	if !q.seen.popped {
		q.seen.popped, q.seen.from = true, q.floor()
	}
	q.seen.filter, q.seen.ordered = r.filter, r.ordered
}

// Status returns the protocol.MessageState.Status of an offset, or "" if the group does not pop from the queue. A message also counts as
// acknowledged if it was copied to another topic, or if the returned filter, which may be nil, does not match it.
func (s *Service) Status(group, topic string, queueID int32, offset int64) (string, store.Filter) {
	s.mu.Lock()
	defer s.unlock()
	q := s.currentLocked(key{name{group, topic}, queueID})
	if q == nil {
		return "", nil
	}
	switch l, leased := q.leases.get(offset); {
	case leased && !l.isPlaceholder() && l.visibleAt > s.d.Now():
		return protocol.StatusInFlight, nil
	case leased || offset >= q.cursor:
		return protocol.StatusWaiting, nil
	case q.seen.popped && offset >= q.seen.from:
		return protocol.StatusAcknowledged, q.seen.filter
	}
	return protocol.StatusPassed, q.seen.filter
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
