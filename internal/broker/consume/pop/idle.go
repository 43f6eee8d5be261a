// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package pop

// This file frees the in-memory POP state of idle lite topics. A lite topic is a lightweight topic inside an ordinary
// topic. It is idle if none of its messages has a lease.
//
// The group's offset fully describes an idle lite topic. So the master can drop the topic's POP state, and the next pop
// creates it again. The offset is committed to the log first, so a later master that sees the drop also has the offset.

import (
	"context"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	maxIdle      = 1024        // idle lite topics that keep their state, because their next message often follows soon
	maxIdleTime  = time.Minute // since the last pop
	releaseBatch = 2 * maxIdle
)

// releaseIdle drops the state of idle lite topics, and the ready sets that nobody uses, until ctx ends.
func (s *Service) releaseIdle(ctx context.Context) error {
	for {
		if background.Wait(ctx, maxIdleTime/4, s.crowded); ctx.Err() != nil {
			return nil
		}
		before := s.d.Now() - maxIdleTime.Milliseconds()
		s.ready.expire(before)
		pause := expiryPause
		if s.release(ctx, s.idleQueues(before)) != nil { // requests get the same error, and report it
			pause = retryPause
		}
		background.Wait(ctx, pause, nil)
	}
}

// idleQueues returns the cursors of idle lite topics: of any if there are too many, otherwise of those whose last pop was before a time in ms.
func (s *Service) idleQueues(before int64) map[*queue]int64 {
	s.mu.Lock()
	defer s.unlock()
	cursors := map[*queue]int64{}
	for q := range s.table.idle {
		if len(s.table.idle) > maxIdle || q.usedAt < before {
			if cursors[q] = q.cursor; len(cursors) == releaseBatch {
				break
			}
		}
	}
	return cursors
}

// release drops the state of the queues that are still idle at their cursors. It blocks.
func (s *Service) release(ctx context.Context, cursors map[*queue]int64) error {
	if len(cursors) == 0 {
		return nil
	}
	if err := s.admit(); err != nil {
		return err
	}
	recorded := make(chanWaiter, 1)
	s.d.State.WhenOffsetsCommitted(recorded.Committed)
	if err := recorded.wait(ctx); err != nil {
		return err
	}
	if err := s.lockForChange(); err != nil {
		return err
	}
	defer s.unlock()
	for q, cursor := range cursors {
		if s.currentLocked(q.key) == q && q.leases.count == 0 && q.cursor == cursor && q.users.Load() == 0 {
			s.table.do(q, change{op: opDrop})
		}
	}
	return nil
}

// wasReleased reports whether a message of a lite topic is done with, which the table cannot tell after release.
func (s *Service) wasReleased(k key, offset int64) bool {
	_, _, lite := protocol.SplitLiteQueue(k.topic)
	next, _ := s.d.Offsets.Query(k.topic, k.group, k.id)
	return lite && offset < next
}
