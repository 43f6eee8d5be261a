// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"errors"
	"fmt"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// SimpleConsumerOption is an option of [NewSimpleConsumer].
type SimpleConsumerOption interface{ applySimple(*simpleConfig) }

type simpleOption func(*simpleConfig)

func (o simpleOption) applySimple(c *simpleConfig)  { o(c) }
func (o clusterOption) applySimple(c *simpleConfig) { o(&c.cluster) }
func (o pullOption) applySimple(c *simpleConfig)    { o(&c.pull) }
func (o bodyLimit) applySimple(c *simpleConfig)     { c.pull.maxBody = int(o) }

func (o combined) applySimple(c *simpleConfig) {
	for _, option := range o {
		option.applySimple(c)
	}
}

// ReceiveFilter makes a [SimpleConsumer] receive only the messages that match f. All members of a group must have
// the same filter. By default, the consumer receives all messages.
func ReceiveFilter(f Filter) SimpleConsumerOption {
	return simpleOption(func(c *simpleConfig) { c.filter = f })
}

// FIFO makes a [SimpleConsumer] receive the messages of each queue in order. Messages with the same
// [Message.ShardingKey] are in the same queue. Either all members of a group must have this option, or none.
//
// After the group has received messages from a queue, it gets no more from that queue until it has acknowledged them.
// Messages that are not acknowledged within their invisible time are delivered again, before any later message.
//
// Handle the messages in the order in which Receive returns them. If one fails, do not acknowledge it, and do not
// handle or acknowledge those after it. They are all delivered again.
func FIFO() SimpleConsumerOption {
	return simpleOption(func(c *simpleConfig) { c.fifo = true })
}

// simpleConfig holds the options of a SimpleConsumer.
type simpleConfig struct {
	cluster clusterConfig
	pull    pullConfig
	filter  Filter
	fifo    bool
}

func (c *simpleConfig) validate(group, topic string) error {
	_, err := c.filter.subscription(topic, 0)
	errs := []error{c.cluster.validate(), c.pull.validate(), protocol.CheckGroup(group), protocol.CheckTopic(topic), err}
	if kind := c.pull.start.kind; kind == startOffset || kind == startTime {
		errs = append(errs, fmt.Errorf("StartAt: a simple consumer cannot start at %s: use Beginning or Latest, or reset the offsets of the group", c.pull.start))
	}
	return errors.Join(errs...)
}
