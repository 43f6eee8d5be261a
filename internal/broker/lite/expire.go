// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package lite

import (
	"context"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/topic"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// minExpiration is the shortest life of a lite topic without messages (RocketMQ: minLiteTTl). None is deleted for as long after a
// start, so that clients can catch up.
const minExpiration = 15 * time.Minute

// Run removes the clients that have stopped, and at a master the expired lite topics, until ctx ends.
func (s *Service) Run(ctx context.Context) error {
	for began := time.Now(); ; {
		if background.Wait(ctx, clientExpiry/3, nil); ctx.Err() != nil {
			return nil
		}
		s.expireClients(time.Now())
		if time.Since(began) > minExpiration && s.d.Enabled && s.d.Leads() {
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

// ExpireTopics deletes the lite topics whose last message is older than the attribute lite.topic.expiration allows, whether or not it
// was consumed. They are deleted one by one, so that little time passes between the check and the deletion.
func (s *Service) ExpireTopics(ctx context.Context, now time.Time) {
	for _, q := range s.d.Store.Queues() {
		name, _, ok := protocol.SplitLiteQueue(q.Topic)
		if !ok || ctx.Err() != nil {
			continue
		}
		parent := s.d.Topics.Get(name)
		if parent == nil || parent.MessageType != topic.Lite || expiration(parent) <= 0 {
			continue
		}
		first, end := s.d.Store.QueueRange(q.Topic, 0)
		if end != s.d.Store.NextOffset(q.Topic, 0) { // a message is being stored
			continue
		}
		if first < end { // otherwise retention has removed all messages
			last := s.d.Store.TimeOf(q.Topic, 0, end-1)
			if last <= 0 || now.Sub(time.UnixMilli(last)).Minutes() <= max(float64(expiration(parent)), minExpiration.Minutes()) {
				continue
			}
		}
		if err := s.d.Remove(q.Topic); err != nil {
			s.d.Logger.Warn("cannot delete an expired lite topic, retrying", "queue", q.Topic, "err", err)
			return
		}
	}
}
