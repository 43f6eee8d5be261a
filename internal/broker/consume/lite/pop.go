// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package lite

import (
	"context"
	"time"

	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// throttledPause is how long a pop waits before it asks again whether the rate of its group allows messages.
const throttledPause = 100 * time.Millisecond

// Pop takes messages from one lite topic of a client, or waits for them until the poll time has passed or ctx ends. A result
// without messages is no error. A group starts at the first message of a lite topic.
func (s *Service) Pop(ctx context.Context, h *protocol.PopLiteHeader) (*protocol.PopResult, error) {
	who := protocol.LiteSubscriber{ClientID: h.ClientID, Group: h.ConsumerGroup}
	if err := s.admitPoll(who, h.Topic); err != nil {
		return nil, err
	}
	if h.MaxMessages < 1 || h.MaxMessages > protocol.MaxPopMessages {
		return nil, protocol.Errorf(protocol.InvalidParameter, "maxMsgNum is %d, it must be from 1 to %d", h.MaxMessages, protocol.MaxPopMessages)
	}
	c, err := s.beginPoll(who, h.Topic)
	if err != nil {
		return nil, err
	}
	defer s.change(func() { c.polls-- })
	timeout := time.NewTimer(time.Duration(min(h.PollTime, maxPoll.Milliseconds())) * time.Millisecond)
	defer timeout.Stop()
	for s.awaitResume(ctx, who, h.ClientAddr, timeout.C) {
		s.mu.Lock()
		queue, in := c.nextReady(), c.inbox
		s.mu.Unlock()
		if queue == "" {
			if s.await(ctx, c, timeout.C) {
				continue
			}
			break
		}
		// The queue becomes ready again with its next message, or when the messages in flight no longer lock it.
		result, err := s.d.Pop(ctx, &protocol.PopHeader{
			ConsumerGroup: who.Group, Topic: queue, MaxMessages: h.MaxMessages, InvisibleTime: h.InvisibleTime,
			InitMode: protocol.PopFromMin, Order: true, AttemptID: h.AttemptID, ClientAddr: h.ClientAddr, MaxBytes: h.MaxBytes,
			MemberID: who.ClientID,
		})
		switch {
		case err == nil && len(result.Messages) > 0:
			s.change(func() { c.consumed = time.Now() })
			return result, nil
		case err == nil && result.Throttled:
			s.change(func() { s.markReadyLocked(in, queue) })
			if result.NeedBytes > 0 {
				return result, nil
			}
			sleep.For(ctx, throttledPause)
			select {
			case <-timeout.C:
				return result, nil
			default:
			}
		case err != nil || ctx.Err() != nil:
			s.change(func() { s.markReadyLocked(in, queue) })
			return result, err
		}
	}
	return &protocol.PopResult{}, nil
}

// Await is like Pop, but takes nothing. It reports whether a lite topic of the client may have messages.
func (s *Service) Await(ctx context.Context, h *protocol.NotificationHeader) (bool, error) {
	who := protocol.LiteSubscriber{ClientID: h.LiteClient, Group: h.ConsumerGroup}
	if err := s.admitPoll(who, h.Topic); err != nil {
		return false, err
	}
	c, err := s.beginPoll(who, h.Topic)
	if err != nil {
		return false, err
	}
	defer s.change(func() { c.polls-- })
	timeout := time.After(time.Duration(min(max(h.PollTime, 0), maxPoll.Milliseconds())) * time.Millisecond)
	return s.awaitResume(ctx, who, h.ClientAddr, timeout) && s.await(ctx, c, timeout), nil
}

// pausedRecheck is the interval at which the request of a paused client looks whether the client was resumed.
const pausedRecheck = time.Second

// awaitResume blocks while the group has paused a client. It returns false after the timeout, or when ctx ends.
func (s *Service) awaitResume(ctx context.Context, who protocol.LiteSubscriber, addr string, timeout <-chan time.Time) bool {
	for ctx.Err() == nil && s.d.Groups.Get(who.Group).Pauses(who.ClientID, addr) {
		select {
		case <-timeout:
			return false
		case <-ctx.Done():
		case <-time.After(pausedRecheck):
		}
	}
	return ctx.Err() == nil
}

// admitPoll is like admit, and subscribes a new client of a wildcard group. Such a client has nothing to choose, and may send its first
// subscription only after 30 s.
func (s *Service) admitPoll(who protocol.LiteSubscriber, parent string) error {
	g, err := s.admit(who, parent)
	if err != nil || !isSet(g, attrWildcard) {
		return err
	}
	s.mu.Lock()
	c := s.clients[who]
	subscribed := c != nil && c.has(parent)
	s.mu.Unlock()
	if subscribed {
		return nil
	}
	return s.Subscribe(&protocol.LiteSubscription{Action: protocol.LiteReplace, ClientID: who.ClientID, Group: who.Group, Topic: parent}, nil)
}

func (s *Service) beginPoll(who protocol.LiteSubscriber, parent string) (*client, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	c, err := s.clientLocked(who, parent)
	if err != nil {
		return nil, err
	}
	if c.polls >= maxPolls {
		return nil, protocol.Errorf(protocol.PollingFull, "the client has %d pops in progress", maxPolls)
	}
	c.polls++
	c.polled = time.Now()
	return c, nil
}

// change calls f with the lock held.
func (s *Service) change(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}
