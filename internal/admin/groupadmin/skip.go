// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupadmin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Skip selects messages of one queue that a group is to skip.
type Skip struct {
	Group, Topic string
	Queue        QueueRef
	Offset       *int64 // of the first message; nil: the first one that the group has not finished
	Count        int64
	DeadLetter   bool // the message becomes a dead letter; Count must be 1
}

// ErrNotNext is wrapped by the error about a Skip.Offset that cannot be skipped.
var ErrNotNext = errors.New("the group has finished this message, or has not reached it: nothing was skipped")

// skipChange is the request that applies an OffsetChange. For a group that pulls, it only makes the dead letter.
type skipChange struct {
	request protocol.SkipHeader
	effect  protocol.SkipResult
}

// PlanSkip returns the change by which a group skips some messages. A group that pops keeps what it has acknowledged behind them, except at
// Java brokers, which can only reset the offset: see OffsetChange.Again.
func PlanSkip(ctx context.Context, a *admin.Conn, t admin.Target, s Skip) (*OffsetPlan, error) {
	if s.DeadLetter && s.Count != 1 {
		return nil, admin.Invalid("dead letters are made one by one")
	}
	brokers, err := a.MastersOfTopic(ctx, t, s.Topic)
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(brokers, func(b admin.Broker) bool { return b.Name == s.Queue.Broker })
	if i < 0 {
		return nil, admin.UnknownName("topic %s has no queue at broker %s", s.Topic, s.Queue.Broker)
	}
	skip := &skipChange{request: protocol.SkipHeader{
		Group: s.Group, Topic: s.Topic, QueueID: s.Queue.ID, Offset: protocol.NextUnfinished, Count: s.Count, DeadLetter: s.DeadLetter,
	}}
	if s.Offset != nil {
		skip.request.Offset = *s.Offset
	}
	err = skip.send(ctx, a, brokers[i], protocol.PreviewSkip)
	switch unknown := admin.IsCode(err, protocol.RequestCodeNotSupported); {
	case unknown && s.DeadLetter:
		return nil, admin.Invalid("broker %s is RocketMQ, and cannot make a dead letter on request: skip the message instead", s.Queue.Broker)
	case err != nil && !unknown:
		return nil, err
	case !skip.effect.Pops:
		return planPullSkip(ctx, a, t, &s, skip)
	}
	if err := s.check(skip.effect.Skipped); err != nil {
		return nil, err
	}
	noteFamily(ctx, a, []queueState{{broker: brokers[i]}}, s.Group)
	skip.request.Offset, skip.request.Count = skip.effect.First, skip.effect.End-skip.effect.First
	return &OffsetPlan{Group: s.Group, Changes: []OffsetChange{
		{Broker: brokers[i], Topic: s.Topic, QueueID: s.Queue.ID, From: skip.effect.Before, To: skip.effect.After, skip: skip},
	}}, nil
}

// check returns an error if fewer messages can be skipped than s asks for.
func (s *Skip) check(possible int64) error {
	switch {
	case possible <= 0 && s.Offset != nil:
		return fmt.Errorf("%s:%d@%d of topic %s: %w", s.Queue.Broker, s.Queue.ID, *s.Offset, s.Topic, ErrNotNext)
	case possible < s.Count:
		return admin.Invalid("group %s cannot skip %d messages: queue %s:%d has %d more", s.Group, s.Count, s.Queue.Broker, s.Queue.ID, possible)
	}
	return nil
}

// planPullSkip returns a change that moves the offset of the group.
func planPullSkip(ctx context.Context, a *admin.Conn, t admin.Target, s *Skip, skip *skipChange) (*OffsetPlan, error) {
	queues, err := queuesOf(ctx, a, t, s.Group, s.Topic, &s.Queue)
	if err != nil {
		return nil, err
	}
	noteFamily(ctx, a, queues, s.Group)
	q := queues[0]
	c := OffsetChange{Broker: q.broker, Topic: s.Topic, QueueID: q.id, From: q.committed, First: q.first, End: q.end, ahead: q.ahead}
	works := readWorks(ctx, a, t, s, true)
	next := max(q.committed, q.first)
	if s.Offset != nil {
		if next = works.next(next); next != *s.Offset {
			return nil, s.check(0)
		}
		c.From = next
	}
	if err := s.check(q.end - next); err != nil {
		return nil, err
	}
	if c.To = next + s.Count; s.DeadLetter {
		c.skip, skip.request.Offset, skip.request.CopyOnly = skip, next, true
	}
	for client, w := range works {
		switch skipped := w.Offset < c.To; {
		case w.State == WorkEarlier, w.State == WorkHolds && skipped:
			c.Busy = client
		case w.State == WorkConcurrent && skipped:
			c.ahead = finishedAhead{count: max(q.pulled-c.To, 0), end: q.pulled}
			a.Notice("member %q consumes concurrently, so it gets the later messages of the queue again, also those that it has handled", client)
		}
	}
	plan := &OffsetPlan{Group: s.Group, notify: true, Changes: []OffsetChange{c}}
	if s.Offset != nil {
		plan.verify = func(ctx context.Context) error { return s.verifyNext(ctx, a, t) }
	}
	return plan, nil
}

// verifyNext returns an error if s.Offset is no longer the next message of a group that pulls.
func (s *Skip) verifyNext(ctx context.Context, a *admin.Conn, t admin.Target) error {
	works := readWorks(ctx, a, t, s, false)
	queues, err := queuesOf(ctx, a, t, s.Group, s.Topic, &s.Queue)
	if err != nil {
		return err
	}
	if works.next(max(queues[0].committed, queues[0].first)) != *s.Offset {
		return s.check(0)
	}
	return nil
}

// works holds what the members of a group do in one queue, by client id.
type works map[string]Work

// readWorks asks the members about the queue of s. It leaves out broadcasting members, which have offsets of their own.
func readWorks(ctx context.Context, a *admin.Conn, t admin.Target, s *Skip, stacks bool) works {
	members, _ := ReadMembers(ctx, a, t, s.Group) // without members the committed offset counts
	if members == nil || members.Model == protocol.Broadcasting {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	all := works{}
	for _, m := range Consumers(ctx, a, members, s.Group, stacks) {
		all[m.ClientID] = m.WorkIn(protocol.MessageQueue{Topic: s.Topic, BrokerName: s.Queue.Broker, QueueID: s.Queue.ID})
	}
	return all
}

// next returns the offset of the group's first unfinished message. It can exceed the committed offset, because members
// commit only every few seconds.
func (all works) next(committed int64) int64 {
	next := committed
	for _, w := range all {
		next = max(next, w.Committed)
		if w.HasMessage() || w.State == WorkWaits {
			next = max(next, w.Offset)
		}
	}
	return next
}

// send sends the request with a code, and stores its effect.
func (c *skipChange) send(ctx context.Context, a *admin.Conn, b admin.Broker, code int32) error {
	resp, err := a.ChangeMaster(ctx, &b, &remoting.Command{Code: code, Header: header.Of(&c.request)})
	if err != nil {
		return err
	}
	effect, err := admin.Read[protocol.SkipResult](resp, "the effect of the skip")
	if err == nil {
		c.effect = *effect
	}
	return err
}

// pops reports whether the request finishes the messages, so that no offset has to be set. c may be nil.
func (c *skipChange) pops() bool { return c != nil && !c.request.CopyOnly }

// DeadLetter reports whether the skipped message becomes a dead letter.
func (c *OffsetChange) DeadLetter() bool { return c.skip != nil && c.skip.request.DeadLetter }

// Holder returns the id of a push consumer that has a skipped message in its memory, or "". That client goes on retrying the message, and
// the later messages that it has received wait, until its attempts are used up or it restarts.
func (c *OffsetChange) Holder() string {
	if !c.skip.pops() {
		return ""
	}
	return c.skip.effect.Holder
}
