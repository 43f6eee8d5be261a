// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package canary

// A lane reassigns messages to its base by a change of the rules: the base then finds them at their places in the
// topic. That works for every client, keeps the order and needs no copy, but only where the base has not passed the
// messages.

import (
	"math"
	"slices"

	"github.com/goddard-mq/goddard/internal/broker/consume/canary/split"
	"github.com/goddard-mq/goddard/internal/store"
)

// maxSpans is the number of reassigned spans at which a lane gets no more. They are dropped with their periods.
const maxSpans = 8192

// reassignableFrom returns the offset of a queue from which a lane can reassign its messages. From there on,
// the base has passed over no message, and the lane has finished and leased none. The result stays valid only while the
// family is paused.
func (s *Service) reassignableFrom(e *entry, q store.QueueName) (int64, error) {
	// Nobody knows what the base has read at an earlier master.
	unseen := max(s.logEndAtLead.Load(), s.requests.skippedBelow(e.base(), q))
	from, err := s.d.Subgroups.StartOffset(q.Topic, q.QueueID, unseen)
	if err != nil {
		return 0, err
	}
	for _, groupName := range []string{e.base(), e.name()} {
		committed, _ := s.d.Offsets.Query(q.Topic, groupName, q.QueueID)
		popped, _ := s.pop.Progress(groupName, q.Topic, q.QueueID)
		from = max(from, committed, popped.Cursor)
	}
	pulled, _ := s.d.Offsets.Pulled(q.Topic, e.base(), q.QueueID) // a client can move ahead without reading
	return max(from, pulled), nil
}

// reassignable returns the spans of a topic that a lane can reassign, up to a physical offset. It has at most one for a
// queue.
func (s *Service) reassignable(e *entry, topic string, before int64) (spans []split.Span, err error) {
	if !s.baseReads(e, topic) || e.Lane.Reassigned.Len() >= maxSpans {
		return nil, nil
	}
	for _, q := range s.queuesOf([]string{topic}) {
		from, err := s.reassignableFrom(e, q)
		if err != nil {
			return nil, err
		}
		if from < s.d.Store.NextOffset(topic, q.QueueID) {
			spans = append(spans, split.Span{QueueID: q.QueueID, From: from, Before: before})
		}
	}
	return spans, nil
}

// hasPassed reports whether a lane has an unfinished message below a physical offset in a topic that it cannot
// reassign.
func (s *Service) hasPassed(e *entry, topic string, before int64) (bool, error) {
	spans, err := s.reassignable(e, topic, before)
	if err != nil {
		return false, err
	}
	for _, q := range s.queuesOf([]string{topic}) {
		end := int64(math.MaxInt64)
		if i := slices.IndexFunc(spans, func(s split.Span) bool { return s.QueueID == q.QueueID }); i >= 0 {
			end = spans[i].From
		}
		if unread, err := s.hasUnreadBelow(e.name(), q, before, end); unread || err != nil {
			return unread, err
		}
	}
	return false, nil
}

// reassign adds to next all spans that the lane e can reassign in some topics. It is called during a cut-over at the
// physical offset at.
func (s *Service) reassign(e, next *entry, topics []string, at int64) error {
	reassigned := false
	for _, topic := range topics {
		spans, err := s.reassignable(e, topic, at)
		if err != nil {
			return err
		}
		reassigned = reassigned || len(spans) > 0
		next.Lane.Reassigned = next.Lane.Reassigned.With(topic, spans...)
	}
	// Another lane may take the next message of a key, and must not overtake the base.
	if reassigned && e.Orderly && e.takes() && len(s.view().lanesOf(e.base())) > 1 {
		next.addHold(at)
	}
	s.scans.forget(e.base())
	return nil
}
