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
type DeleteTopic struct{ Topic string }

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
	if _, err := p.Admin.Masters(ctx, p.Target); err != nil {
		return err
	}
	// A broker group without a master applies the deletion later, so its messages count, too.
	if absent := p.Admin.MayHaveTopic(ctx, p.Admin.Absent(p.Target), c.Topic); len(absent) > 0 {
		p.doubt(&admin.AbsentError{Groups: absent})
	}
	if away, _ := p.Admin.TopicWithoutMaster(ctx, p.Target, c.Topic); len(away) > 0 {
		p.doubt(fmt.Errorf("%s: %w", admin.FirstOf(admin.SortedKeys(away)), admin.ErrNoMaster))
	}
	masters, err := p.Admin.MastersOfTopic(ctx, p.Target, c.Topic)
	if errors.Is(err, admin.ErrNoTopic) && !p.NeedsAnswer() {
		if missing, ok := errors.AsType[*admin.MissingError](err); ok && missing.Elsewhere != "" {
			return nil // A deletion at this broker can be repeated.
		}
		return err
	}
	if err != nil {
		p.doubt(err)
		return nil
	}
	if !p.Target.IsWhole() {
		p.Warnings = append(p.Warnings, safety.PartialDeletion(ctx, p.Admin, p.Target, c.Topic, masters)...)
	}
	spans, err := admin.Each("ask for the queues of topic "+c.Topic, masters, func(b admin.Broker) ([]topicadmin.QueueSpan, error) {
		return topicadmin.RangesAt(ctx, p.Admin, b, c.Topic)
	})
	p.doubt(err)
	c.describeStored(ctx, p, spans)

	waiting := p.countWaiting(ctx, masters, c.Topic)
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
func (c *DeleteTopic) describeStored(ctx context.Context, p *Plan, byBroker [][]topicadmin.QueueSpan) {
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

	readers, err := readersOf(ctx, p, c.Topic)
	if stored > 0 { // A user without rights to the groups can still delete an empty topic.
		p.doubt(err)
		p.loseKept(ctx, c.Topic, spans)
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
