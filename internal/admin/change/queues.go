// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package change

import (
	"context"
	"fmt"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/admin/safety"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Expand adds queues to a topic, see clusteradmin.PlanExpand.
type Expand struct {
	Topic  string
	Queues int32
	Settle time.Duration // see topicadmin.QueueChange

	// Steps is set by Describe.
	Steps []topicadmin.QueueChange
}

// Subject implements Change.
func (c *Expand) Subject() string {
	return fmt.Sprintf("expand topic %s, settle %s", c.Topic, c.Settle)
}

// BoundTopics implements OfTopics.
func (c *Expand) BoundTopics() []string { return []string{c.Topic} }

// Describe implements Change.
func (c *Expand) Describe(ctx context.Context, p *Plan) (err error) {
	c.Steps, p.Warnings, err = clusteradmin.PlanExpand(ctx, p.Admin, p.Target, c.Topic, c.Queues)
	for i := range c.Steps {
		c.Steps[i].Settle = c.Settle
	}
	p.bindQueues(c.Steps)
	return err
}

// Execute implements Change.
func (c *Expand) Execute(ctx context.Context, p *Plan) ([]admin.Broker, error) {
	return clusteradmin.Expand(ctx, p.Admin, c.Topic, c.Steps)
}

// Shrink stops the writes to the last queues of a topic. The caller then removes them with clusteradmin.RemoveQueues.
type Shrink struct {
	Topic  string
	Queues int32

	// Steps is set by Describe.
	Steps []topicadmin.QueueChange
}

// Subject implements Change.
func (c *Shrink) Subject() string { return "shrink topic " + c.Topic }

// BoundTopics implements OfTopics.
func (c *Shrink) BoundTopics() []string { return []string{c.Topic} }

// Describe implements Change.
func (c *Shrink) Describe(ctx context.Context, p *Plan) (err error) {
	c.Steps, p.Warnings, err = clusteradmin.PlanShrink(ctx, p.Admin, p.Target, c.Topic, c.Queues)
	if p.Warnings.First(safety.History) != nil {
		p.Warn(safety.Queues, protocol.Say("that includes what producers send to these queues until they know of the change"))
	}
	p.bindQueues(c.Steps)
	return err
}

// Execute implements Change. It returns no brokers, because the change is not complete yet.
func (c *Shrink) Execute(ctx context.Context, p *Plan) ([]admin.Broker, error) {
	return nil, clusteradmin.StopWrites(ctx, p.Admin, c.Topic, c.Steps)
}

func (p *Plan) bindQueues(steps []topicadmin.QueueChange) {
	numbers := map[string][2]int32{}
	for _, s := range steps {
		numbers[s.Broker.Name] = [2]int32{s.From, s.To}
	}
	p.Bind(numbers)
}
