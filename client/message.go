// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"fmt"
	"maps"
	"slices"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Message is a message to send.
type Message struct {
	// Topic is the name of the topic to which the message is sent. It is required.
	Topic string
	// Body is the content of the message. It must not be empty, unless Tombstone is set. Its size must not exceed
	// [MaxMessageBytes], which is 4 MiB by default.
	Body []byte
	// Tag is an optional label by which consumers can filter messages.
	Tag string
	// Keys are optional business keys, such as an order number. Brokers index the message by these keys, so that it
	// can be found later. A key must not contain spaces.
	Keys []string
	// ShardingKey is an optional key that selects the queue. Messages with the same key go to the same queue and keep
	// their order there, as long as the number of queues does not change.
	//
	// A short outage of a broker does not move keys to other queues. If a broker disappears from the topic's route, the
	// producer keeps using that broker's queues for one [RouteRefresh] interval, 30 seconds by default. A send to one
	// of these queues fails within [SendTimeout] if the broker stays unreachable. After that interval, the keys are
	// divided among the remaining queues.
	ShardingKey string
	// Properties are the application's own key-value pairs. Names that RocketMQ reserves are refused. Names and
	// values must not be empty, and must not contain the bytes 0x01 or 0x02.
	Properties map[string]string
	// Delivery sets when the message is delivered to consumers. Create the value with [After], [At] or [Level]. The
	// zero value means immediate delivery.
	Delivery Delivery
	// Flag is a number for the application. Brokers store it and do not interpret it.
	Flag int32
	// NoWait asks the broker to respond before it has flushed the message to disk and replicated it. It sets RocketMQ's
	// message property WAIT to false.
	NoWait bool
	// Resend marks a message that is sent again on purpose, so that a topic with deduplication does not drop it as a
	// duplicate of an earlier message with the same keys. [Received.Message] sets this field.
	Resend bool
	// Tombstone marks a message that deletes its Keys from a compacted topic. Such a message has no body.
	//
	// A topic without compaction refuses a tombstone that is sent alone. If the tombstone is part of a batch, that
	// topic stores it as an empty message.
	Tombstone bool
}

// clone returns a copy of m that shares only the body with it.
func (m *Message) clone() *Message {
	own := *m
	own.Keys, own.Properties = slices.Clone(m.Keys), maps.Clone(m.Properties)
	return &own
}

// Queue identifies one queue of a topic at one broker. This type corresponds to RocketMQ's class MessageQueue.
type Queue struct {
	Topic  string // the name of the topic
	Broker string // the name of the broker, not its address
	ID     int    // the number of the queue at that broker, starting at 0
}

// String returns the queue as topic@broker:id.
func (q Queue) String() string { return fmt.Sprintf("%s@%s:%d", q.Topic, q.Broker, q.ID) }

func queueOf(q protocol.MessageQueue) Queue {
	return Queue{Topic: q.Topic, Broker: q.BrokerName, ID: int(q.QueueID)}
}

func (q Queue) wire() protocol.MessageQueue {
	return protocol.MessageQueue{Topic: q.Topic, BrokerName: q.Broker, QueueID: int32(q.ID)}
}

func queuesOf(wire []protocol.MessageQueue) []Queue {
	queues := make([]Queue, len(wire))
	for i, q := range wire {
		queues[i] = queueOf(q)
	}
	return queues
}
