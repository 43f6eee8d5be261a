// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Message is a message to send.
type Message struct {
	Topic string
	// Body is the content: at least one byte, at most the limit set by MaxMessageBytes (default 4 MiB).
	Body []byte
	// Tag is a label that consumers can filter by. Optional.
	Tag string
	// Keys are business keys, such as an order number. Brokers index the message by them. A key
	// must not contain spaces. Optional.
	Keys []string
	// ShardingKey selects the queue: messages with the same key go to the same queue and keep their
	// order there, as long as the number of queues does not change. They get another queue when its
	// broker has been away for [RouteRefresh]. Optional.
	ShardingKey string
	// Properties are the application's own key-value pairs. Names reserved by RocketMQ are refused.
	// Names and values must not be empty or contain the bytes 0x01 and 0x02.
	Properties map[string]string
	// Delivery is the time of delivery: [After], [At] or [Level]. The zero value delivers immediately.
	Delivery Delivery
	// Flag is a number for the application. Brokers store it and do not interpret it.
	Flag int32
	// NoWait requests a response before the message is flushed to disk and replicated
	// (RocketMQ: property WAIT=false).
	NoWait bool
	// Resend is true if the message is sent again on purpose: a deduplication window stores it although it has a message with the same
	// keys. [Received.Message] sets it.
	Resend bool
	// Tombstone is true for a message without a body that deletes its Keys from a compacted topic. Other topics refuse it,
	// but in a batch they store it as an empty message.
	Tombstone bool

	// Deprecated: set Delivery to [Level].
	DelayLevel int
	// Deprecated: set Delivery to [At].
	DeliverAt time.Time
}

// clone returns a copy of m that shares only the body with it.
func (m *Message) clone() *Message {
	own := *m
	own.Keys, own.Properties = slices.Clone(m.Keys), maps.Clone(m.Properties)
	return &own
}

// Queue is one queue of a topic at one broker.
type Queue struct {
	Topic  string
	Broker string // broker name, not an address
	ID     int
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
