// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package change

import (
	"context"
	"errors"
	"fmt"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/admin/safety"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// DeleteTopic deletes a topic with its messages.
type DeleteTopic struct {
	Topic string
	// Unseen is true if nobody reads the plan. With the answer Yes, which accepts every loss, nothing is counted then.
	Unseen bool
}

// Subject implements Change.
func (c *DeleteTopic) Subject() string { return "delete topic " + c.Topic }

// BoundTopics implements OfTopics.
func (c *DeleteTopic) BoundTopics() []string { return []string{c.Topic} }

// Execute implements Change.
func (c *DeleteTopic) Execute(ctx context.Context, p *Plan) ([]admin.Broker, error) {
	return topicadmin.DeleteTopic(ctx, p.Admin, p.Target, c.Topic)
}

// Describe implements Change.
func (c *DeleteTopic) Describe(ctx context.Context, p *Plan) error {
	a, t := p.Admin, p.Target
	ctx = a.LookUp(ctx, c.Topic)
	if _, err := a.Masters(ctx, t); err != nil {
		return err
	}
	masters, routeErr := a.MastersOfTopic(ctx, t, c.Topic)
	if c.Unseen && p.answer.forces && routeErr == nil {
		return nil
	}
	awaitSpans := admin.Start(func() ([][]topicadmin.QueueSpan, error) {
		return admin.Each("ask for the queues of topic "+c.Topic, masters, func(b admin.Broker) ([]topicadmin.QueueSpan, error) {
			return topicadmin.RangesAt(ctx, a, b, c.Topic)
		})
	})
	awaitReaders := admin.Start(func() ([]reader, error) { return readersOf(ctx, a, t, c.Topic) })
	awaitWaiting := admin.Start(func() (messageadmin.Waiting, error) { return waitingFor(ctx, a, masters, c.Topic) })

	// A broker group without a master applies the deletion later, so its messages count, too.
	if absent := a.MayHaveTopic(ctx, a.Absent(t), c.Topic); len(absent) > 0 {
		p.doubt(&admin.AbsentError{Groups: absent})
	}
	if away, _ := a.TopicWithoutMaster(ctx, t, c.Topic); len(away) > 0 {
		p.doubt(fmt.Errorf("%s: %w", admin.FirstOf(admin.SortedKeys(away)), admin.ErrNoMaster))
	}
	if errors.Is(routeErr, admin.ErrNoTopic) && !p.NeedsAnswer() {
		if missing, ok := errors.AsType[*admin.MissingError](routeErr); ok && missing.Elsewhere != "" {
			return nil // A deletion at this broker can be repeated.
		}
		return routeErr
	}
	if routeErr != nil {
		p.doubt(routeErr)
		return nil
	}
	if !t.IsWhole() {
		p.Warnings = append(p.Warnings, safety.PartialDeletion(ctx, a, t, c.Topic, masters)...)
	}
	spans, err := awaitSpans()
	p.doubt(err)
	c.describeStored(ctx, p, spans, awaitReaders)

	waiting, err := awaitWaiting()
	p.doubtWaiting(c.Topic, waiting, err)
	p.Lose(LostTimed(waiting.Timed))
	p.Lose(Item{Kind: Delayed, Count: waiting.Delayed, Text: protocol.Say("delayed messages that will never be delivered: %d",
		waiting.Delayed)})
	p.Lose(LostTransactions(waiting.Transactions))
	p.source("timed", waiting.Timed)
	p.source("delayed", waiting.Delayed)
	p.source("transactions", waiting.Transactions)
	return nil
}

// describeStored adds the stored messages and their retries. byBroker has the queues of the topic.
func (c *DeleteTopic) describeStored(ctx context.Context, p *Plan, byBroker [][]topicadmin.QueueSpan, awaitReaders func() ([]reader, error)) {
	var spans []topicadmin.QueueSpan
	var stored, arrived int64
	for _, atBroker := range byBroker {
		for _, s := range atBroker {
			spans = append(spans, s)
			stored += s.Count()
			arrived += s.End
		}
	}
	p.Cause(Item{Kind: Stored, Count: stored, Text: protocol.Say("stored messages that are deleted: %d", stored)})

	if stored > 0 {
		p.loseKept(ctx, c.Topic, spans)
	}
	readers, err := awaitReaders()
	if stored > 0 { // A user without rights to the groups can still delete an empty topic.
		p.doubt(err)
	}
	for i := range readers {
		r := &readers[i]
		unread := int64(0)
		for _, q := range r.queues {
			unread += q.Lag()
		}
		p.Lose(r.unread(unread))
		p.Lose(lostRetries(r.group, r.retries))
		arrived += r.arrived
	}
	p.source("queues", arrived)

	switch {
	case len(readers) > 0 || err != nil:
	case protocol.IsDeadLetterTopic(c.Topic):
		resends, _ := messageadmin.ReadResends(ctx, p.Admin, spans) // After an error, more of them count as lost.
		open := stored - resends.Count(spans)
		p.Lose(Item{Kind: DeadLetters, Count: open, Text: protocol.Say("dead letters that were never resent, and are lost: %d", open)})
	default:
		text := protocol.Say("topic %s has no consumer group, and loses %s", c.Topic, safety.UnreadMessages(stored))
		p.Lose(Item{Kind: Unread, Count: stored, Text: text})
	}
}
