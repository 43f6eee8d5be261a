// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"cmp"
	"iter"
	"maps"
	"net/netip"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Received is a message that was read from a broker.
//
// Keys, properties and ids are decoded when the methods are called.
type Received struct {
	Topic  string
	Body   []byte
	Tag    string
	ID     string // unique id, set by the sending client (RocketMQ: msgId, property UNIQ_KEY)
	Queue  Queue
	Offset int64 // in the queue
	Flag   int32 // set by the sender, not interpreted by brokers
	// Attempt is 1 when the consumer group receives the message for the first time, and one more after
	// each failure (RocketMQ: reconsumeTimes + 1).
	Attempt   int
	BornAt    time.Time // when the message was sent, by the sender's clock
	BornHost  netip.AddrPort
	StoredAt  time.Time // when the message was stored, by the broker's clock
	StoreHost netip.AddrPort

	// Deprecated: use Attempt, which is one more.
	Attempts int
	// System has the properties whose names are reserved by RocketMQ.
	//
	// Deprecated: use [Received.Property].
	System map[string]string
	// Deprecated: use [Received.Property] with DELAY.
	DelayLevel int
	// Deprecated: use [Received.Property] with TIMER_DELIVER_MS.
	DeliverAt time.Time
	// Deprecated: use [Received.Property] with WAIT.
	NoWait bool

	properties     string      // as encoded by package message
	physicalOffset int64       // in the broker's commit log
	namespace      string      // that was removed from Topic
	packed         *packedBody // compressed body, nil if Body is set
	lease          *lease      // nil unless the message is from a SimpleConsumer
}

// NewReceived returns m as a consumer would receive it, for tests of handlers.
func NewReceived(m *Message) *Received {
	r := &Received{Topic: m.Topic, Body: m.Body, Flag: m.Flag, Queue: Queue{Topic: m.Topic}, Attempt: 1, BornAt: time.Now(), StoredAt: time.Now()}
	r.setProperties(string(appendProperties(nil, m, message.NewUniqueID())))
	return r
}

// setProperties sets the encoded properties and the fields that are read from them. Attempt must be set.
func (r *Received) setProperties(text string) {
	r.properties, r.Attempts = text, r.Attempt-1
	for name, value := range properties(text) {
		r.setDeprecated(name, value)
		switch name {
		case message.PropTags:
			r.Tag = value
		case message.PropUniqueKey:
			r.ID = value
		}
	}
}

// properties returns the names and values in encoded properties. Malformed ones are left out. If a
// name occurs twice, the last value counts.
func properties(text string) iter.Seq2[string, string] {
	return func(yield func(name, value string) bool) {
		for rest := text; rest != ""; {
			var property string
			property, rest, _ = strings.Cut(rest, "\x02")
			if name, value, ok := strings.Cut(property, "\x01"); ok && name != "" && value != "" && !yield(name, value) {
				return
			}
		}
	}
}

// Property returns the value of a property, or "" if the message does not have it. It also returns
// properties whose names are reserved by RocketMQ, such as MSG_REGION.
func (r *Received) Property(name string) string {
	found := ""
	for n, value := range properties(r.properties) {
		if n == name {
			found = value
		}
	}
	return found
}

// Properties returns the application's own properties, as in [Message].
func (r *Received) Properties() map[string]string {
	own := map[string]string{}
	for name, value := range properties(r.properties) {
		if !message.IsReserved(name) {
			own[name] = value
		}
	}
	return own
}

// allProperties returns all properties, including those with reserved names.
func (r *Received) allProperties() map[string]string { return maps.Collect(properties(r.properties)) }

// Keys returns the business keys.
func (r *Received) Keys() []string { return message.SplitKeys(r.Property(message.PropKeys), "") }

// ShardingKey returns the key that selected the queue, or "".
func (r *Received) ShardingKey() string { return r.Property(message.PropShardingKey) }

// OffsetID returns an id that consists of the broker's address and the position in its commit log
// (RocketMQ: offsetMsgId).
func (r *Received) OffsetID() string { return message.OffsetID(r.StoreHost, r.physicalOffset) }

// FailureReason returns the error of the last failed attempt of the consumer group, or "" if it is
// unknown. Only Goddard brokers store it.
func (r *Received) FailureReason() string { return r.Property(message.PropFailureReason) }

// Message returns a message with the same content, which can be sent to the same or another topic.
// It has the application's properties, and is delivered immediately. That of a dead letter has the topic where the message was before.
// [Message.Resend] is set. Clear it to forward messages to a topic whose deduplication window should drop repeated keys.
func (r *Received) Message() *Message {
	topic := r.Topic
	if protocol.IsDeadLetterTopic(topic) {
		topic = cmp.Or(protocol.WithoutGivenNamespace(r.namespace, r.Property(message.PropRetryTopic)), topic)
	}
	return &Message{
		Topic: topic, Body: r.Body, Tag: r.Tag, Keys: r.Keys(), ShardingKey: r.ShardingKey(), Properties: r.Properties(), Flag: r.Flag,
		Resend: true, Tombstone: len(r.Body) == 0 && len(r.Keys()) > 0,
	}
}
