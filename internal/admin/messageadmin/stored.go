// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messageadmin

import (
	"bytes"
	"cmp"
	"fmt"
	"time"

	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Stored is a message as stored by a broker. Its slices are not shared.
type Stored struct {
	message.Record
	Broker string // by name
}

// ReadRecord decodes a record of a commit log. An inner batch contains several messages.
func ReadRecord(record []byte) ([]*Stored, error) { return readStored(record, "") }

// readStored decodes the messages in the body of a response. It splits inner batches.
func readStored(body []byte, broker string) ([]*Stored, error) {
	records, err := message.DecodeAll(bytes.Clone(body))
	if err != nil {
		return nil, err
	}
	var all []*Stored
	for i := range records {
		m := &Stored{Record: records[i], Broker: broker}
		if m.SysFlag&message.FlagInnerBatch == 0 || m.SysFlag&message.FlagNeedUnwrap == 0 {
			all = append(all, m)
			continue
		}
		items, err := m.unwrap()
		if err != nil {
			return nil, fmt.Errorf("read the batch at %s: %w", m.Place(), err)
		}
		all = append(all, items...)
	}
	return all, nil
}

// unwrap splits an inner batch. Its messages have consecutive offsets, beginning with that of the record, and share its
// other fields.
func (m *Stored) unwrap() ([]*Stored, error) {
	body, err := m.Content()
	if err != nil {
		return nil, err
	}
	var items []*Stored
	err = message.EachBatchItem(body, func(it message.BatchItem) error {
		one := *m
		one.SysFlag &^= message.FlagInnerBatch | message.FlagNeedUnwrap | message.FlagCompressed | message.CompressionMask
		one.QueueOffset += int64(len(items))
		one.Flag, one.Body, one.Properties = it.Flag, it.Body, it.Properties
		items = append(items, &one)
		return nil
	})
	return items, err
}

// Place returns its position.
func (m *Stored) Place() topicadmin.Place {
	return topicadmin.Place{Broker: m.Broker, QueueID: m.QueueID, Offset: m.QueueOffset}
}

// StoredAt returns the store time by the broker's clock.
func (m *Stored) StoredAt() time.Time { return time.UnixMilli(m.StoreTimestamp) }

// Property returns the value of a property, "" if there is none.
func (m *Stored) Property(name string) string {
	value, _ := message.FindProperty(m.Properties, name)
	return string(value)
}

// ID returns the unique id created by the sender's client, which is the same for all copies of a message; the offset id
// if there is none.
func (m *Stored) ID() string { return cmp.Or(m.Property(message.PropUniqueKey), m.OffsetID()) }

// OffsetID returns the id that consists of the broker's address and the physical offset.
func (m *Stored) OffsetID() string { return message.OffsetID(m.StoreHost, m.PhysicalOffset) }

// OriginID returns the id before the first retry, "" if it is unknown.
func (m *Stored) OriginID() string { return m.Property(message.PropOriginID) }

// Tag returns the tag, "" if there is none.
func (m *Stored) Tag() string { return m.Property(message.PropTags) }

// Keys returns the message keys.
func (m *Stored) Keys() []string { return message.SplitKeys(m.Property(message.PropKeys), "") }

// OrderKey returns the key within which the message is ordered: its lite topic, message group or sharding key, or "".
func (m *Stored) OrderKey() string {
	return cmp.Or(m.Property(message.PropLiteTopic), m.Property(message.PropShardingKey), m.Property("SHARDING_KEY"))
}

// OriginalTopic returns the topic before the message was retried or became a dead letter, "" if it is unknown.
func (m *Stored) OriginalTopic() string {
	// The retry of a popped message has its topic only in the name of the retry topic.
	group := m.Property(message.PropOriginGroup)
	if topic, mark := protocol.SplitPopRetryTopic(group, string(m.Topic)); group != "" && mark != protocol.NotRetried {
		return topic
	}
	return m.Property(message.PropRetryTopic)
}

// Origin returns the topic that the message was sent to, "" if it is unknown. Retries, dead letters, messages that are delivered later,
// and those of transactions that were given up are stored in other topics.
func (m *Stored) Origin() string {
	if m.IsWaiting() || string(m.Topic) == protocol.TopicTransCheckMax {
		return m.Property(message.PropRealTopic)
	}
	if topic := string(m.Topic); !protocol.IsRetryTopic(topic) && !protocol.IsDeadLetterTopic(topic) {
		return topic
	}
	if parent, _, ok := protocol.SplitLiteQueue(m.OriginalTopic()); ok {
		return parent
	}
	return m.OriginalTopic()
}

// FailureReason returns why the last attempt failed, "" if the consumer did not report it.
func (m *Stored) FailureReason() string { return m.Property(message.PropFailureReason) }

// Content returns the decompressed body. More than message.DefaultMaxDecompressed bytes are an error.
func (m *Stored) Content() ([]byte, error) { return m.content(message.DefaultMaxDecompressed) }

func (m *Stored) content(limit int) ([]byte, error) {
	body, err := message.Decompress(m.Body, m.SysFlag, limit)
	if err != nil {
		return nil, fmt.Errorf("message %s: %w", m.OffsetID(), err)
	}
	return body, nil
}
