// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import "github.com/goddard-mq/goddard/internal/wire/protocol"

// Namespace sets a namespace, which separates the topics and groups of several tenants or environments in one cluster.
// By default, the client has no namespace. RocketMQ's Java client has a setting of the same name.
//
// At the brokers, the namespace is a prefix of the name: the topic "orders" in the namespace "test" is named
// "test%orders". The client adds and removes this prefix, so the application uses names without it. System topics have
// no namespace.
func Namespace(name string) Option {
	return clusterOption(func(c *clusterConfig) { c.namespace = name })
}

// fullName adds the client's namespace to the name of a topic or group. For example, "orders" becomes "test%orders",
// the name that brokers use. Predefined groups, which exist on every broker, get no namespace.
func (c *clusterConfig) fullName(name string) string {
	if c.namespace == "" || protocol.IsPredefinedGroup(name) {
		return name
	}
	return protocol.WrapNamespace(c.namespace, name)
}

// shortName removes the client's namespace from the name of a topic or group. For example, "test%orders" becomes
// "orders", the name that the application uses.
func (c *clusterConfig) shortName(name string) string {
	return protocol.WithoutGivenNamespace(c.namespace, name)
}

func (c *clusterConfig) fullQueue(q Queue) Queue {
	q.Topic = c.fullName(q.Topic)
	return q
}

func (c *clusterConfig) shortQueue(q Queue) Queue {
	q.Topic = c.shortName(q.Topic)
	return q
}

// fullQueues returns the queues with the client's namespace added to their topic names. It does not change the given
// slice.
func (c *clusterConfig) fullQueues(queues []Queue) []Queue {
	if c.namespace == "" {
		return queues
	}
	full := make([]Queue, len(queues))
	for i, q := range queues {
		full[i] = c.fullQueue(q)
	}
	return full
}

// shortQueues removes the client's namespace from the topic name of each queue. It changes the slice in place, and
// returns it.
func (c *clusterConfig) shortQueues(queues []Queue) []Queue {
	if c.namespace != "" {
		for i := range queues {
			queues[i] = c.shortQueue(queues[i])
		}
	}
	return queues
}

// shortNames returns m with the client's namespace removed from its topic names, for the application. If the client has
// a namespace, the result is a copy. The original keeps the namespace, because later requests to the broker about this
// message need the full names.
func (c *clusterConfig) shortNames(m *Received) *Received {
	if c.namespace == "" {
		return m
	}
	own := *m
	own.Topic, own.Queue, own.namespace = c.shortName(m.Topic), c.shortQueue(m.Queue), c.namespace
	return &own
}
