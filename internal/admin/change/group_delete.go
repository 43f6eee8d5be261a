// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package change

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/safety"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// DeleteGroup deletes a consumer group with its retry topic.
type DeleteGroup struct {
	Group string
	// Offsets also deletes the offsets, so that a new group of the same name does not continue there.
	Offsets bool
}

// Subject implements Change.
func (c *DeleteGroup) Subject() string {
	return fmt.Sprintf("delete group %s, offsets %t", c.Group, c.Offsets)
}

// BoundGroup implements OfGroup.
func (c *DeleteGroup) BoundGroup() string { return c.Group }

// BoundTopics implements OfTopics. Where a group has no id, its retry topic identifies it.
func (c *DeleteGroup) BoundTopics() []string { return []string{protocol.RetryTopic(c.Group)} }

// Execute implements Change.
func (c *DeleteGroup) Execute(ctx context.Context, p *Plan) ([]admin.Broker, error) {
	return groupadmin.DeleteGroup(ctx, p.Admin, p.Target, c.Group, c.Offsets)
}

// Describe implements Change.
func (c *DeleteGroup) Describe(ctx context.Context, p *Plan) error {
	masters, err := p.Admin.Masters(ctx, p.Target)
	if err != nil {
		return err
	}
	configs, err := groupadmin.Group(ctx, p.Admin, p.Target, c.Group)
	if errors.Is(err, groupadmin.ErrNoGroup) {
		return err
	}
	if members, _ := groupadmin.ReadMembers(ctx, p.Admin, p.Target, c.Group); members != nil && len(members.Clients) > 0 {
		p.Warn(safety.InUse, protocol.Say("members of group %s that are still connected: %d", c.Group, len(members.Clients)))
	}
	if letters, _ := groupadmin.ReadDeadLetters(ctx, p.Admin, p.Target, c.Group); letters != nil {
		p.Keep(Item{Kind: DeadLetters, Count: letters.Count(), Text: protocol.Say("dead letters that stay: %d", letters.Count())})
	}
	progress, err := groupadmin.AtStake(ctx, p.Admin, p.Target, c.Group, 1)
	if base := configs.LaneOf(); base != "" { // Brokers refuse the deletion if the base cannot take the messages.
		if progress != nil && totalLag(progress) > 0 {
			p.Warn(safety.InUse, protocol.Say("the unfinished messages of lane %s go to its base group %s", c.Group, base))
		}
		return nil
	}
	p.doubt(err)
	if absent := p.Admin.Absent(p.Target); len(absent) > 0 {
		p.doubt(&admin.AbsentError{Groups: absent})
	}
	toAll := false // The offsets of such members always go with their group.
	for _, cfg := range configs {
		toAll = toAll || cfg.DeliversToAll()
	}
	waiting := c.waitingRetries(ctx, p, masters)
	c.describeProgress(p, cmp.Or(progress, new(protocol.ConsumeStats)), waiting, c.Offsets || toAll)
	return nil
}

// waitingRetries counts the retries that are not due yet. They are not in the retry topic, and go with it.
func (c *DeleteGroup) waitingRetries(ctx context.Context, p *Plan, masters []admin.Broker) int64 {
	topic := protocol.RetryTopic(c.Group)
	if _, err := p.Admin.TopicRoute(ctx, topic); errors.Is(err, admin.ErrNoTopic) {
		return 0
	}
	running := slices.DeleteFunc(masters, func(b admin.Broker) bool { return b.Addr == "" }) // The plan names the others already.
	waiting, err := waitingFor(ctx, p.Admin, running, topic)
	p.doubtWaiting(topic, waiting, err)
	return waiting.Timed + waiting.Delayed
}

func totalLag(progress *protocol.ConsumeStats) (lag int64) {
	for _, offsets := range progress.OffsetTable {
		lag += offsets.Lag()
	}
	return lag
}

// describeProgress adds the unread messages and the retries, of which waiting are not due yet.
func (c *DeleteGroup) describeProgress(p *Plan, progress *protocol.ConsumeStats, waiting int64, losesOffsets bool) {
	var popped int64 // counts retries, like pulled
	pulled, arrived := waiting, waiting
	unread := map[string]int64{}
	filtered := map[string]bool{}
	for q, offsets := range progress.OffsetTable {
		arrived += offsets.BrokerOffset
		switch _, mark := protocol.SplitPopRetryTopic(c.Group, q.Topic); {
		case q.Topic == protocol.RetryTopic(c.Group):
			pulled += offsets.Lag()
		case mark != protocol.NotRetried:
			popped += offsets.Lag()
		default:
			unread[q.Topic] += offsets.Lag()
			filtered[q.Topic] = filtered[q.Topic] || offsets.Matching != nil
		}
	}
	p.source("queues", arrived)
	for _, topic := range admin.SortedKeys(unread) {
		item := unreadIn(c.Group, topic, unread[topic])
		item.IgnoresFilter = filtered[topic]
		if losesOffsets {
			p.Lose(item)
			continue
		}
		item.Text = protocol.Say("a new group of this name continues with %s of topic %s", safety.UnreadMessages(item.Count), topic)
		p.Keep(item)
	}
	if losesOffsets {
		p.Lose(lostRetries(c.Group, pulled+popped))
		return
	}
	p.Lose(lostRetries(c.Group, pulled))
	p.Keep(keptRetries(c.Group, popped))
}

// DeleteOffsets deletes the offsets of a group in one topic.
type DeleteOffsets struct {
	Group, Topic string

	// Planned is set by Describe.
	Planned *groupadmin.OffsetDeletion
}

// Subject implements Change.
func (c *DeleteOffsets) Subject() string { return "delete offsets " + c.Group + " " + c.Topic }

// BoundGroup implements OfGroup.
func (c *DeleteOffsets) BoundGroup() string { return c.Group }

// BoundTopics implements OfTopics.
func (c *DeleteOffsets) BoundTopics() []string { return []string{c.Topic} }

// Describe implements Change.
func (c *DeleteOffsets) Describe(ctx context.Context, p *Plan) (err error) {
	if c.Planned, err = groupadmin.PlanOffsetDeletion(ctx, p.Admin, p.Target, c.Group, c.Topic); err != nil {
		return err
	}
	p.Lose(unreadIn(c.Group, c.Topic, c.Planned.Unread))
	p.source("unread", c.Planned.Unread) // No member reads the topic, so only new messages change this number.
	return nil
}

// Execute implements Change.
func (c *DeleteOffsets) Execute(ctx context.Context, p *Plan) ([]admin.Broker, error) {
	return groupadmin.DeleteOffsets(ctx, p.Admin, c.Planned)
}
