// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package change

import (
	"context"
	"fmt"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/safety"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Move changes where a group continues. Exactly one of To, SkipAll, Skip and Source says how.
type Move struct {
	Group string
	Topic string               // With Source, it is ignored.
	Queue *groupadmin.QueueRef // limits To or SkipAll to one queue, if it is set

	To      *groupadmin.Position
	SkipAll bool
	// Skip selects single messages. Its fields Group and Topic must match those above.
	Skip *groupadmin.Skip
	// Source is a group whose offsets are copied, in Topics or else in all its topics.
	Source string
	Topics []string

	// Offsets is set by Describe.
	Offsets *groupadmin.OffsetPlan
}

// Subject implements Change.
func (c *Move) Subject() string { return fmt.Sprintf("move group %s in %s", c.Group, c.Topic) }

// bind makes the token hold only for this way to move the group.
func (c *Move) bind(p *Plan) {
	p.Bind(c.Queue, c.SkipAll, c.Skip, c.Source, c.Topics)
	if to := c.To; to != nil {
		p.Bind(to.At.UnixMilli(), to.AsOf.UnixMilli(), to.Latest, to.Offset)
	}
}

// BoundGroup implements OfGroup.
func (c *Move) BoundGroup() string { return c.Group }

// BoundTopics implements OfTopics.
func (c *Move) BoundTopics() []string {
	if c.Source != "" {
		return c.Topics
	}
	return []string{c.Topic}
}

// Execute implements Change.
func (c *Move) Execute(ctx context.Context, p *Plan) ([]admin.Broker, error) {
	return groupadmin.SetOffsets(ctx, p.Admin, c.Offsets)
}

// Describe implements Change.
func (c *Move) Describe(ctx context.Context, p *Plan) (err error) {
	a, t := p.Admin, p.Target
	c.bind(p)
	switch {
	case c.Skip != nil && c.Offsets != nil && !p.Outdated: // The first plan has chosen the messages.
	case c.Skip != nil:
		c.Offsets, err = groupadmin.PlanSkip(ctx, a, t, *c.Skip)
	case c.SkipAll:
		c.Offsets, err = groupadmin.PlanSkipAll(ctx, a, t, c.Group, c.Topic, c.Queue)
	case c.To != nil:
		c.Offsets, err = groupadmin.PlanReset(ctx, a, t, c.Group, c.Topic, c.Queue, *c.To)
	default:
		c.Offsets, err = groupadmin.PlanClone(ctx, a, t, c.Source, c.Group, c.Topics...)
	}
	if err != nil {
		return err
	}
	if c.Skip == nil {
		if err := c.confine(ctx, p); err != nil {
			return err
		}
	}
	c.describeCounts(ctx, p)
	if c.ToEnd() {
		c.describeRetries(ctx, p)
	}
	return nil
}

// ToEnd reports whether the group continues after the newest message.
func (c *Move) ToEnd() bool { return c.SkipAll || (c.To != nil && c.To.Latest) }

// confine keeps the move from going beyond the answered plan, and marks its offsets.
func (c *Move) confine(ctx context.Context, p *Plan) error {
	if p.Repeats() {
		if err := c.Offsets.Confine(ctx, p.Admin, p.Earlier); err != nil {
			return err
		}
	}
	for name, value := range c.Offsets.Fix() {
		p.Mark(name, value)
	}
	return nil
}

// describeCounts adds the messages that are skipped or consumed again.
func (c *Move) describeCounts(ctx context.Context, p *Plan) {
	skipped, again := map[string]int64{}, map[string]int64{}
	var retries, letters, repeats int64
	for i := range c.Offsets.Changes {
		one := &c.Offsets.Changes[i]
		again[one.Topic] += one.Again()
		repeats += one.Again()
		switch {
		case one.DeadLetter():
			letters += one.Skipped()
		case protocol.IsRetryTopic(one.Topic):
			retries += one.Skipped()
		default:
			skipped[one.Topic] += one.Skipped()
		}
	}
	p.source("consumed", repeats) // The new offsets are fixed, so only the progress of the group changes this number.
	p.ifGrowing = protocol.Say("the group is still consuming, and what it consumes until the change is made comes again too")
	if c.Source != "" && len(c.Topics) == 0 {
		p.BindTopics(ctx, admin.SortedKeys(again)...)
	}
	filtered := map[string]bool{}
	if progress, _ := groupadmin.Backlog(ctx, p.Admin, p.Target.Around(c.Topic), c.Group, 1); progress != nil {
		for q, offsets := range progress.OffsetTable {
			filtered[q.Topic] = filtered[q.Topic] || offsets.Matching != nil
		}
	}
	for _, topic := range admin.SortedKeys(again) {
		item := Item{Kind: Unread, Count: skipped[topic], Group: c.Group, Topic: topic, IgnoresFilter: filtered[topic]}
		item.Text = protocol.Say("group %s skips %s of topic %s", c.Group, safety.UnreadMessages(item.Count), topic)
		p.Lose(item)

		item.Kind = Again
		item.Count = again[topic]
		item.Text = protocol.Say("messages of topic %s that group %s consumes again: %d", topic, c.Group, item.Count)
		p.Cause(item)
	}
	p.Lose(lostRetries(c.Group, retries))
	p.Cause(Item{Kind: DeadLetters, Count: letters, Text: protocol.Say("messages that become dead letters: %d", letters)})
}

// describeRetries adds the failed messages that still come again after a move to the end.
func (c *Move) describeRetries(ctx context.Context, p *Plan) {
	due, mayWait := groupadmin.RemainingRetries(ctx, p.Admin, p.Target, c.Offsets, c.Topic)
	total := int64(0)
	for _, n := range due {
		total += n
	}
	p.Keep(keptRetries(c.Group, total))
	if mayWait {
		p.Warn(safety.Retries, protocol.Say("messages that a pull consumer has failed still come again as retries, each after its delay"))
	}
}
