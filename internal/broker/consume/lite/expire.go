// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package lite

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
)

// MinExpiration is the shortest life of a lite topic without messages (RocketMQ: minLiteTTl). None is deleted for as long after a
// start, so that clients can catch up.
const MinExpiration = 15 * time.Minute

// Run removes the clients that have stopped, and at a master the expired lite topics, until ctx ends.
func (s *Service) Run(ctx context.Context) error {
	for began := time.Now(); ; {
		if background.Wait(ctx, clientExpiry/3, nil); ctx.Err() != nil {
			return nil
		}
		s.expireClients(time.Now())
		s.recordChanges()
		if time.Since(began) > MinExpiration && s.d.Enabled && s.d.Leads() {
			s.ExpireTopics(ctx, s.d.Store.Now())
		}
	}
}

func (s *Service) expireClients(now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range s.clients {
		if c.polls == 0 && now.Sub(c.subscribed) > clientExpiry && now.Sub(c.polled) > clientExpiry {
			s.removeLocked(c)
		}
	}
}

// expiryBatch is the number of lite topics in one deletion. It is small, because sends to them are refused meanwhile.
const expiryBatch = 64

// ExpireTopics deletes the lite topics whose last message is older than the attribute lite.topic.expiration allows, whether or not it
// was consumed. Calls must not overlap.
func (s *Service) ExpireTopics(ctx context.Context, now time.Time) {
	_, topics := s.d.Topics.All()
	for _, parent := range topics {
		if parent.MessageType != topic.Lite || expiration(parent) <= 0 {
			continue
		}
		limit := now.UnixMilli() - max(int64(expiration(parent))*time.Minute.Milliseconds(), MinExpiration.Milliseconds())
		if err := s.expire(ctx, parent.TopicName, limit); err != nil {
			s.d.Logger.Warn("cannot delete expired lite topics, retrying", "topic", parent.TopicName, "err", err)
			return
		}
	}
}

// expire deletes the lite topics of a parent topic whose last message was stored before a time in ms.
func (s *Service) expire(ctx context.Context, parent string, limit int64) error {
	for some := range slices.Chunk(s.mayHaveExpired(parent, limit), expiryBatch) {
		if ctx.Err() != nil {
			break
		}
		some = slices.DeleteFunc(some, func(at slot) bool { return !s.hasExpired(at, limit) })
		if err := s.removeUnchanged(some); err != nil {
			return err
		}
	}
	return nil
}

// removeUnchanged deletes the lite topics that still have the same end. The store refuses their messages from before that check, because
// those would be deleted, too.
func (s *Service) removeUnchanged(expired []slot) error {
	const owner = "expiry"
	fenced := make([]string, len(expired))
	for i, at := range expired {
		fenced[i] = at.queue
	}
	s.d.Store.FenceLMQs(owner, fenced...)
	defer s.d.Store.FenceLMQs(owner)
	var queues []string
	for _, at := range expired {
		if s.d.Store.NextOffset(at.queue, 0) == at.end { // otherwise a message has come, or is being stored
			queues = append(queues, at.queue)
		}
	}
	if len(queues) == 0 {
		return nil
	}
	return s.d.Remove(queues...)
}

// mayHaveExpired returns the lite topics whose last store time is unknown or before a limit.
func (s *Service) mayHaveExpired(parent string, limit int64) (found []slot) {
	limit = max(limit, 1)
	s.read(parent, func(_ *catalog, f *family) {
		for _, b := range f.blocks {
			if b.oldest >= limit {
				continue
			}
			b.oldest = math.MaxInt64
			for i := range eachBit(b.used) {
				if b.oldest = min(b.oldest, b.slots[i].stored); b.slots[i].stored < limit {
					found = append(found, b.slots[i])
				}
			}
		}
	})
	return found
}

// hasExpired asks the store whether a lite topic has no message from a time on, and keeps the store time in the catalog.
func (s *Service) hasExpired(at slot, limit int64) bool {
	first, end := s.d.Store.QueueRange(at.queue, 0)
	if first >= end { // retention has removed all messages
		return true
	}
	last := s.d.Store.TimeOf(at.queue, 0, end-1)
	s.catalog.with(at.queue, func(_ string, f *family, n int32) {
		if known := f.slot(n); known.end == end {
			known.stored = max(last, 0)
		}
	})
	return 0 < last && last < limit
}
