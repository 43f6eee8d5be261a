// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package change

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/safety"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// EditTopic changes the settings that each broker group has for a topic, because they may differ. That includes the
// broker groups without a master, if the cluster has shared metadata.
type EditTopic struct {
	Topic string
	// Edit gets a copy of the settings at one broker group. It returns the new settings, whose attributes are changes
	// such as "+name", or nil to leave that broker group alone. It may be called again with the same settings.
	Edit func(cfg *protocol.TopicConfig) (*protocol.TopicConfig, error)
	// Queues is the number of queues to which each broker group grows first, in the steps of clusteradmin.Expand.
	Queues int32

	// Before and Updates are set by Describe. They hold the arguments and the results of Edit, by broker group.
	Before, Updates safety.Configs
	unreached       error // names the broker groups whose settings could not be read
}

// Subject implements Change.
func (c *EditTopic) Subject() string { return "edit topic " + c.Topic }

// BoundTopics implements OfTopics.
func (c *EditTopic) BoundTopics() []string { return []string{c.Topic} }

// read sets Before and Updates.
func (c *EditTopic) read(ctx context.Context, p *Plan) (err error) {
	c.Before, c.unreached = topicadmin.TopicConfigsToChange(ctx, p.Admin, p.Target, c.Topic)
	if len(c.Before) == 0 {
		return c.unreached
	}
	c.Updates, err = editAll(c.Before, (*protocol.TopicConfig).Clone, c.Edit, topicAttributes)
	return err
}

// Grows reports whether a broker group has fewer queues than Queues.
func (c *EditTopic) Grows() bool {
	for _, cfg := range c.Before {
		if cfg.WriteQueueNums < c.Queues {
			return true
		}
	}
	return false
}

// Describe implements Change.
func (c *EditTopic) Describe(ctx context.Context, p *Plan) error {
	if err := c.read(ctx, p); err != nil {
		return err
	}
	p.Bind(c.Updates, c.Queues)
	final := safety.Configs{}
	for broker, old := range c.Before {
		if c.Updates[broker] == nil && old.WriteQueueNums >= c.Queues {
			continue
		}
		next := cmp.Or(c.Updates[broker], old).Clone()
		if c.Updates[broker] == nil {
			next.Attributes = nil
		}
		next.ReadQueueNums = max(next.ReadQueueNums, c.Queues)
		next.WriteQueueNums = max(next.WriteQueueNums, c.Queues)
		final[broker] = next
	}
	p.addCosts(safety.TopicUpdate(ctx, p.Admin, p.Target, c.Topic, final))
	return nil
}

// Execute implements Change.
func (c *EditTopic) Execute(ctx context.Context, p *Plan) ([]admin.Broker, error) {
	if c.Grows() {
		if err := c.expand(ctx, p); err != nil {
			return nil, err
		}
	}
	done, err := topicadmin.UpdateTopic(ctx, p.Admin, p.Target, c.Updates)
	return done, errors.Join(c.unreached, err)
}

// expand adds the queues, and applies Edit to the settings that have them.
func (c *EditTopic) expand(ctx context.Context, p *Plan) error {
	steps, _, err := clusteradmin.PlanExpand(ctx, p.Admin, p.Target, c.Topic, c.Queues)
	if err != nil {
		return err
	}
	steps = slices.DeleteFunc(steps, func(q topicadmin.QueueChange) bool { return c.Before[q.Broker.Name] == nil })
	if _, err := clusteradmin.Expand(ctx, p.Admin, c.Topic, steps); err != nil {
		return err
	}
	return c.read(ctx, p)
}

// SetTopic creates a topic at all masters of the target, or replaces its settings there.
type SetTopic struct{ Config *protocol.TopicConfig }

// Subject implements Change.
func (c *SetTopic) Subject() string { return "set topic " + c.Config.TopicName }

// BoundTopics implements OfTopics.
func (c *SetTopic) BoundTopics() []string { return []string{c.Config.TopicName} }

// Describe implements Change.
func (c *SetTopic) Describe(ctx context.Context, p *Plan) error {
	p.Bind(c.Config)
	p.addCosts(safety.TopicSet(ctx, p.Admin, p.Target, c.Config))
	return nil
}

// Execute implements Change.
func (c *SetTopic) Execute(ctx context.Context, p *Plan) ([]admin.Broker, error) {
	return topicadmin.SetTopic(ctx, p.Admin, p.Target, c.Config)
}

// EditGroup is like EditTopic, for a consumer group.
type EditGroup struct {
	Group string
	Edit  func(cfg *protocol.SubscriptionGroupConfig) (*protocol.SubscriptionGroupConfig, error)

	Before, Updates groupadmin.GroupConfigs
	unreached       error
}

// Subject implements Change.
func (c *EditGroup) Subject() string { return "edit group " + c.Group }

// BoundGroup implements OfGroup.
func (c *EditGroup) BoundGroup() string { return c.Group }

// Describe implements Change.
func (c *EditGroup) Describe(ctx context.Context, p *Plan) (err error) {
	c.Before, c.unreached = groupadmin.Group(ctx, p.Admin, p.Target, c.Group)
	if len(c.Before) == 0 {
		return c.unreached
	}
	c.Updates, err = editAll(c.Before, (*protocol.SubscriptionGroupConfig).Clone, c.Edit, groupAttributes)
	if err != nil {
		return err
	}
	p.Bind(c.Updates)
	p.addCosts(safety.GroupCosts(ctx, p.Admin, p.Target, c.Updates), nil)
	return nil
}

// Execute implements Change.
func (c *EditGroup) Execute(ctx context.Context, p *Plan) ([]admin.Broker, error) {
	done, err := groupadmin.UpdateGroup(ctx, p.Admin, p.Target, c.Updates)
	return done, errors.Join(c.unreached, err)
}

func topicAttributes(c *protocol.TopicConfig) map[string]string { return c.Attributes }

func groupAttributes(c *protocol.SubscriptionGroupConfig) map[string]string { return c.Attributes }

// editAll calls edit with a copy of the settings at each broker group, and returns the results that are not nil.
func editAll[C any](
	before map[string]*C, clone func(*C) *C, edit func(*C) (*C, error), attributesOf func(*C) map[string]string,
) (map[string]*C, error) {
	updates := map[string]*C{}
	changes, attributes := map[string]map[string]string{}, map[string]map[string]string{}
	for _, broker := range admin.SortedKeys(before) {
		attributes[broker] = attributesOf(before[broker])
		next, err := edit(clone(before[broker]))
		if err != nil {
			return nil, err
		}
		if next != nil {
			updates[broker] = next
			changes[broker] = attributesOf(next)
		}
	}
	topicadmin.DropFinishedRemovals(changes, attributes)
	return updates, nil
}
