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
// The keys, the properties and the offset id (RocketMQ's offsetMsgId) are not fields. Get them from [Received.Keys],
// [Received.Properties] and [Received.OffsetID]. These methods compute their result again on each call.
//
// Up to 16 messages that are read together share their memory, as long as they take at most 32 KiB in the broker's log.
// Keeping a message, its body or one of its strings keeps that memory in use. To keep a few of many messages for long,
// copy the parts that you need with [bytes.Clone] and [strings.Clone]. Changing a body, or appending to it, does not
// affect the other messages.
type Received struct {
	// Topic is the topic of the message. When a [Consumer] receives a retried message, this is the topic to which the
	// message was first sent, not the retry topic.
	Topic string
	// Body is the content of the message, after decompression.
	Body []byte
	// Tag is the tag of the message, or "" if it has none.
	Tag string
	// ID is the unique id that the sending client has generated. RocketMQ calls it msgId, and stores it in the property
	// UNIQ_KEY.
	ID string
	// Queue is the queue from which the message was read.
	Queue Queue
	// Offset is the position of the message in the queue from which it was read.
	Offset int64
	// Flag is the number that the sender has set in [Message.Flag].
	Flag int32
	// Attempt is 1 when the consumer group receives the message for the first time, and increases by one after each
	// failure. It equals RocketMQ's reconsumeTimes plus 1.
	Attempt int
	// BornAt is the time when the message was sent, by the sender's clock.
	BornAt time.Time
	// BornHost is the address of the sender.
	BornHost netip.AddrPort
	// StoredAt is the time when the message was stored, by the broker's clock.
	StoredAt time.Time
	// StoreHost is the address of the broker that stored the message.
	StoreHost netip.AddrPort

	properties     string      // all properties in their wire format, see package message
	physicalOffset int64       // the position of the message in the broker's commit log
	namespace      string      // the namespace that was removed from Topic, or ""
	packed         *packedBody // compressed body, nil if Body is set
	lease          *lease      // nil unless the message is from a SimpleConsumer
}

// NewReceived returns m in the form in which a consumer would receive it. Use it to test handlers without a broker.
func NewReceived(m *Message) *Received {
	r := &Received{Topic: m.Topic, Body: m.Body, Flag: m.Flag, Queue: Queue{Topic: m.Topic}, Attempt: 1, BornAt: time.Now(), StoredAt: time.Now()}
	r.setProperties(string(appendProperties(nil, m, message.NewUniqueID())))
	return r
}

// setProperties stores the encoded properties of the message, and fills Tag and ID.
func (r *Received) setProperties(text string) {
	r.properties = text
	for name, value := range properties(text) {
		switch name {
		case message.PropTags:
			r.Tag = value
		case message.PropUniqueKey:
			r.ID = value
		}
	}
}

// properties returns an iterator over the names and values in the encoded properties of a message. It skips malformed
// entries. A name that occurs twice is yielded twice, and the caller should keep the last value.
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

// Properties returns the application's own properties, which the sender has set in [Message.Properties].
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

// Keys returns the business keys of the message, see [Message.Keys].
func (r *Received) Keys() []string { return message.SplitKeys(r.Property(message.PropKeys), "") }

// ShardingKey returns the key that selected the queue of the message, or "" if the message has no sharding key.
func (r *Received) ShardingKey() string { return r.Property(message.PropShardingKey) }

// OffsetID returns an id that encodes the address of the broker and the position of the message in the broker's commit
// log. RocketMQ calls it offsetMsgId.
func (r *Received) OffsetID() string { return message.OffsetID(r.StoreHost, r.physicalOffset) }

// FailureReason returns the error text of the consumer group's last failed attempt to handle the message. It
// returns "" if the reason is unknown. Only Goddard brokers store the reason.
func (r *Received) FailureReason() string { return r.Property(message.PropFailureReason) }

// Message returns a new message with the same content, which can be sent to the same topic or to another topic. The new
// message has the application's properties, and no delay. If r is a dead letter, the new message has the original topic
// instead of the dead-letter topic.
//
// The new message has [Message.Resend] set. So a topic with a deduplication window stores it, even if the topic already
// has a message with the same keys. Clear Resend if the topic should drop it as a duplicate.
func (r *Received) Message() *Message {
	topic := r.Topic
	if protocol.IsDeadLetterTopic(topic) {
		topic = cmp.Or(protocol.WithoutGivenNamespace(r.namespace, r.Property(message.PropRetryTopic)), topic)
	}
	return &Message{
		Topic: topic, Body: r.Body, Tag: r.Tag, Keys: r.Keys(), ShardingKey: r.ShardingKey(), Properties: r.Properties(), Flag: r.Flag,
		Resend: true, Tombstone: len(r.Body) == 0 && len(r.Keys()) > 0 && r.Property(message.PropNoBody) != message.BodyEmpty,
	}
}
