// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package change

import (
	"context"
	"fmt"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/safety"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Purge removes messages of a topic.
type Purge struct {
	Topic string
	// Before selects the messages that were stored before a time. If it is nil, all are selected.
	Before *time.Time
	// Resume selects the rest of a failed purge instead.
	Resume []topicadmin.PurgeCutOff
	// Asks is Plan.Asks if any message is removed.
	Asks Asking

	// Parts has the planned parts. Execute replaces them with those that are done.
	Parts topicadmin.Purges
}

// Subject implements Change.
func (c *Purge) Subject() string {
	if c.Before != nil {
		return fmt.Sprintf("purge topic %s before %d", c.Topic, c.Before.UnixMilli())
	}
	return fmt.Sprintf("purge topic %s up to %v", c.Topic, c.Resume)
}

// BoundTopics implements OfTopics.
func (c *Purge) BoundTopics() []string { return []string{c.Topic} }

// Execute implements Change.
func (c *Purge) Execute(ctx context.Context, p *Plan) (done []admin.Broker, err error) {
	c.Parts, err = topicadmin.Purge(ctx, p.Admin, c.Topic, c.Parts)
	for _, part := range c.Parts {
		done = append(done, part.Broker)
	}
	return done, err
}

// Describe implements Change.
func (c *Purge) Describe(ctx context.Context, p *Plan) (err error) {
	if len(c.Resume) > 0 {
		c.Parts, err = topicadmin.PlanRestOfPurge(ctx, p.Admin, c.Topic, c.Resume)
	} else {
		c.Parts, err = topicadmin.PlanPurge(ctx, p.Admin, p.Target, c.Topic, c.Before)
	}
	if err != nil {
		return err
	}
	if err := c.confine(ctx, p); err != nil {
		return err
	}
	removed, kept := c.Parts.Count()
	p.Cause(Item{Kind: Stored, Count: removed, Text: protocol.Say("stored messages that are deleted: %d", removed)})
	p.Keep(Item{Kind: Stored, Count: kept, Text: protocol.Say("stored messages that stay: %d", kept)})
	if removed > 0 {
		p.Asks = c.Asks
		if err := c.describeUnread(ctx, p, removed); err != nil {
			return err
		}
		p.loseKept(ctx, c.Topic, c.removedSpans())
	}
	var masters []admin.Broker
	for _, part := range c.Parts {
		masters = append(masters, part.Broker)
	}
	waiting, _ := waitingFor(ctx, p.Admin, masters, c.Topic) // The purge does not depend on these numbers.
	timed, delayed, undecided := waiting.Timed, waiting.Delayed, waiting.Transactions
	p.Keep(Item{Kind: Timed, Count: timed, Text: protocol.Say("timed messages that stay, and arrive later: %d", timed)})
	p.Keep(Item{Kind: Delayed, Count: delayed, Text: protocol.Say("delayed messages that stay, and arrive later: %d", delayed)})
	p.Keep(Item{Kind: Transactions, Count: undecided, Text: protocol.Say("undecided transactions that stay: %d", undecided)})
	return nil
}

// removedSpans returns the messages that the purge removes.
func (c *Purge) removedSpans() (spans []topicadmin.QueueSpan) {
	for _, part := range c.Parts {
		for _, q := range part.Plan.Queues {
			spans = append(spans, topicadmin.QueueSpan{Broker: part.Broker, Topic: c.Topic, QueueID: q.ID, First: q.First, End: q.KeptFrom})
		}
	}
	return spans
}

// confine ends each part where the answered plan has ended it, and marks the ends.
func (c *Purge) confine(ctx context.Context, p *Plan) error {
	var parts topicadmin.Purges
	for _, part := range c.Parts {
		position, found := p.Earlier("position " + part.Name)
		if p.Repeats() && !found { // The topic is new at this broker group.
			continue
		}
		if found && position < part.Plan.Position {
			storeTime, _ := p.Earlier("time " + part.Name)
			cutOff := topicadmin.PurgeCutOff{Broker: part.Name, Position: position, StoreTime: storeTime}
			shorter, err := topicadmin.PlanRestOfPurge(ctx, p.Admin, c.Topic, []topicadmin.PurgeCutOff{cutOff})
			if err != nil {
				return err
			}
			part = shorter[0]
		}
		p.Mark("position "+part.Name, part.Plan.Position)
		p.Mark("time "+part.Name, part.Plan.StoreTime)
		parts = append(parts, part)
	}
	c.Parts = parts
	return nil
}

// describeUnread adds which of the removed messages are unread. It fails if another attempt could count them.
func (c *Purge) describeUnread(ctx context.Context, p *Plan, removed int64) error {
	readers, err := readersOf(ctx, p.Admin, p.Target, c.Topic)
	if safety.IsFailure(err) {
		return safety.Warnings{safety.CannotCheck(err)}.Incomplete()
	}
	p.doubt(err)
	if err == nil && len(readers) == 0 {
		text := protocol.Say("topic %s has no consumer group, and loses %s", c.Topic, safety.UnreadMessages(removed))
		p.Lose(Item{Kind: Unread, Count: removed, Text: text})
	}
	for i := range readers {
		r := &readers[i]
		lost := int64(0)
		for _, part := range c.Parts {
			for _, q := range part.Plan.Queues {
				progress, found := r.queues[protocol.MessageQueue{Topic: c.Topic, BrokerName: part.Name, QueueID: q.ID}]
				if found {
					firstUnread := max(progress.ConsumerOffset, q.First)
					lost += min(max(q.KeptFrom-firstUnread, 0), progress.Lag())
				}
			}
		}
		p.Lose(r.unread(lost))
		p.Keep(keptRetries(r.group, r.retries))
	}
	return nil
}
