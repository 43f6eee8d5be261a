// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package pop

import (
	"cmp"
	"errors"

	"github.com/goddard-mq/goddard/internal/broker/consume/canary/split"
	"github.com/goddard-mq/goddard/internal/broker/consume/permit"
	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// position returns where the next pop of a request would read a queue, less one for each free key. again reports whether it would
// deliver messages again instead, and locked whether it would have to wait.
func (s *Service) position(k key, r *request, c settings) (offset int64, again, locked bool) {
	first, _ := s.d.Store.QueueRange(k.topic, k.id)
	s.mu.Lock()
	defer s.unlock()
	q := s.currentLocked(k)
	if q == nil {
		offset, _ = s.d.Offsets.Query(k.topic, k.group, k.id)
		return max(offset, first), false, false
	}
	if r.ordersByKey(c) {
		_, incomplete := q.unindexed()
		free := len(s.table.freeKeys(q, r.attempt, c.group.RetryLimit(), s.d.Now()))
		return max(q.cursor, first) - int64(free), incomplete || free > 0, s.lookAheadLocked(q) <= 0
	}
	if r.ordered && q.leases.count > 0 {
		planned, _ := s.table.plan(q, &demand{ordered: true, attempt: r.attempt, retries: c.group.RetryLimit()}, 1, s.d.Now())
		return q.cursor, len(planned) > 0, len(planned) == 0
	}
	// After ordered pops, a message whose lease has ended returns only when a pop has switched the queue.
	return max(q.cursor, first), q.ordered && q.leases.count > 0, s.spareLocked(q) <= 0
}

// hasMessages reports whether a pop would find a message, before filtering.
func (s *Service) hasMessages(p *poll, c settings, grant *permit.Grant) bool {
	if grant.Verdict != permit.Allowed {
		p.pause = grant.RetryAfter
		return false
	}
	if grant.HasRate {
		return grant.Count > 0
	}
	for from := range s.sources(p.request, c) {
		if s.backlog(from, p.request, c) == 0 {
			continue
		}
		// In a queue that waits for other consumers, a pop may find nothing. The answer is delayed, so that the
		// client does not ask again and again without a pause.
		if !grant.MayWait(store.QueueName{Topic: from.topic, QueueID: from.id}) || (p.heldUntil != 0 && s.d.Now() >= p.heldUntil) {
			return true
		}
		p.heldUntil = cmp.Or(p.heldUntil, s.d.Now()+split.Pause.Milliseconds())
		p.pause = split.Pause
	}
	return false
}

// backlog returns about how many messages wait in a queue, or 0 if a request could take none of them.
func (s *Service) backlog(from source, r *request, c settings) int64 {
	offset, again, locked := s.position(from.key, r, c)
	_, end := s.d.Store.QueueRange(from.topic, from.id)
	switch {
	case again:
		return max(end-offset, 1)
	case locked:
		return 0
	}
	return max(end-offset, 0)
}

// Peek returns the records of messages that were not popped yet, and how many others there are. It may block while it reads the disk.
// It adds the records to memory, and fails with budget.ErrNoMemory if not even one fits.
func (s *Service) Peek(h *protocol.PeekHeader, from Peer, memory *budget.Reservation) (records []byte, rest int64, err error) {
	r := &request{name: name{h.ConsumerGroup, h.Topic}, peer: from, queueID: max(h.QueueID, protocol.AnyQueue), limit: int(h.MaxMessages)}
	c, err := s.check(r, s.findGroup(r))
	if err != nil {
		return nil, 0, err
	}
	for from := range s.sources(r, c) {
		offset, _, _ := s.position(from.key, r, c)
		if r.limit > 0 && len(records) < maxResponse {
			var res store.ReadResult
			had := len(records)
			records, res, _ = s.d.Divider.Read(s.d.Store, records, c.group, &store.ReadRequest{
				Topic: from.topic, QueueID: from.id, Offset: offset, MaxCount: r.limit, Filter: r.filterFor(from), Inspection: true, Memory: memory,
			})
			if res.Status == store.Unreadable && (len(records) == 0 || !errors.Is(res.Err, budget.ErrNoMemory)) {
				return nil, 0, unreadable(from.key, offset, res.Err)
			}
			if overflows(had, len(records)-had) {
				records, res = records[:had], store.ReadResult{}
			}
			offset, r.limit = max(offset, res.Next), r.limit-res.Count
		}
		_, end := s.d.Store.QueueRange(from.topic, from.id)
		rest += max(end-offset, 0)
	}
	return records, rest, nil
}
