// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"errors"
	"fmt"
	"time"
	"unsafe"

	"github.com/goddard-mq/goddard/internal/wire/message"
)

// ErrUnreadable is wrapped by the error for a message whose compressed body is damaged, or exceeds
// [MaxMessageBytes] when it is decompressed. [Reader.Poll] returns one error for each such message, and then
// continues with the next message. A [Consumer] moves the message to the group's dead-letter queue.
var ErrUnreadable = errors.New("message body cannot be decompressed")

// readRecords decodes the messages in the body of a pull response. The messages are copies, so the caller may reuse the
// buffer. At the first record that cannot be decoded, readRecords stops, and returns the earlier messages and an error.
//
// Compressed bodies stay compressed until the method Received.unpacked is called, except in a record that holds a whole
// batch. maxBatchBytes limits the decompressed size of such a record.
func readRecords(body []byte, broker string, maxBatchBytes int) ([]*Received, error) {
	messages := make([]*Received, 0, 32)
	topic := "" // reused from record to record, because all messages usually have the same topic
	var pattern *propertyPattern
	for pos := 0; pos < len(body); {
		var r message.Record
		n, err := message.DecodeRecord(body[pos:], &r, false)
		if err != nil {
			return messages, fmt.Errorf("message %d, from byte %d: %w", len(messages), pos, err)
		}
		pos += n
		if string(r.Topic) != topic {
			topic = string(r.Topic)
		}
		if r.SysFlag&message.FlagInnerBatch != 0 && r.SysFlag&message.FlagNeedUnwrap != 0 {
			// This record holds a whole batch. It must be decompressed now, to separate its messages.
			messages = append(messages, readInnerBatch(&r, topic, broker, maxBatchBytes)...)
			continue
		}
		if len(messages) == patternFrom {
			pattern = newPropertyPattern(messages[patternFrom-1].properties)
		}
		messages = append(messages, readRecordLike(pattern, &r, topic, broker))
	}
	return messages, nil
}

func readRecord(r *message.Record, topic, broker string) *Received {
	return readRecordLike(nil, r, topic, broker)
}

// readRecordLike is like readRecord, but is faster if the properties match the pattern.
func readRecordLike(pattern *propertyPattern, r *message.Record, topic, broker string) *Received {
	item := message.BatchItem{Flag: r.Flag, Body: r.Body, Properties: r.Properties}
	m := received(pattern, r, topic, broker, item, r.QueueOffset)
	if r.SysFlag&message.FlagCompressed != 0 {
		m.Body, m.packed = nil, &packedBody{bytes: m.Body, sysFlag: r.SysFlag}
	}
	return m
}

// cloned returns copies of a body and its properties in one allocation.
func cloned(body, properties []byte) ([]byte, string) {
	both := append(append(make([]byte, 0, len(body)+len(properties)), body...), properties...)
	// Limit the capacity of the body, so that it ends where the properties begin. Otherwise an application that appends
	// to the body would overwrite the properties string, which is in the same buffer.
	return both[:len(body):len(body)], unsafe.String(unsafe.SliceData(both[len(body):]), len(properties))
}

// packedBody is a compressed message body.
type packedBody struct {
	bytes   []byte
	sysFlag int32
	err     error // set if the body is known to be damaged
}

// unpacked returns the message with its body decompressed. The error wraps ErrUnreadable if the body is damaged, or
// would be larger than maxBytes.
//
// unpacked does not change m, but returns a copy if necessary. This saves memory: the client may keep m for a long
// time, for example until a retry, and m holds only the compressed body.
func (m *Received) unpacked(maxBytes int) (*Received, error) {
	if m.packed == nil {
		return m, nil
	}
	body, err := []byte(nil), m.packed.err
	if err == nil {
		body, err = message.Decompress(m.packed.bytes, m.packed.sysFlag, maxBytes)
	}
	if errors.Is(err, message.ErrTooLarge) {
		err = fmt.Errorf("%w (MaxMessageBytes)", err)
	}
	if err != nil {
		return nil, fmt.Errorf("message %s, queue %s, offset %d: %w: %w", m.ID, m.Queue, m.Offset, ErrUnreadable, err)
	}
	c := *m
	c.Body, c.packed = body, nil
	return &c, nil
}

// readInnerBatch returns the messages of an inner batch: several messages that are stored as the single record r. The
// first message has the offset of the record, and the others have the following offsets.
//
// If the record is damaged, one placeholder replaces the damaged message and all messages after it. For example, a
// record has the offsets 10 to 14, and 12 is damaged. The result has the messages 10 and 11, and a placeholder at
// offset 12. Messages 13 and 14 are not returned. The placeholder has no body, and Received.unpacked returns
// ErrUnreadable for it.
func readInnerBatch(r *message.Record, topic, broker string, limit int) []*Received {
	var messages []*Received
	body, err := message.Decompress(r.Body, r.SysFlag, limit)
	if err == nil {
		err = message.EachBatchItem(body, func(it message.BatchItem) error {
			messages = append(messages, received(nil, r, topic, broker, it, r.QueueOffset+int64(len(messages))))
			return nil
		})
	}
	if err != nil {
		whole := message.BatchItem{Flag: r.Flag, Body: r.Body, Properties: r.Properties}
		m := received(nil, r, topic, broker, whole, r.QueueOffset+int64(len(messages)))
		m.Body, m.packed = nil, &packedBody{bytes: m.Body, sysFlag: r.SysFlag, err: fmt.Errorf("decode batch: %w", err)}
		messages = append(messages, m)
	}
	return messages
}

// received builds a Received for one message of the stored record r. A record can hold several messages, so the body,
// properties and flag of this message are passed separately, in the BatchItem. The values that the messages share, such
// as the timestamps and hosts, come from r. pattern may be nil.
func received(
	pattern *propertyPattern, r *message.Record, topic, broker string, it message.BatchItem, offset int64,
) *Received {
	body, properties := cloned(it.Body, it.Properties)
	m := &Received{
		Topic: topic, Body: body, Flag: it.Flag,
		Queue:     Queue{Topic: topic, Broker: broker, ID: int(r.QueueID)},
		Offset:    offset,
		Attempt:   int(r.ReconsumeTimes) + 1,
		BornAt:    time.UnixMilli(r.BornTimestamp),
		BornHost:  r.BornHost,
		StoredAt:  time.UnixMilli(r.StoreTimestamp),
		StoreHost: r.StoreHost,

		physicalOffset: r.PhysicalOffset,
	}
	pattern.apply(m, properties)
	if m.ID == "" {
		m.ID = m.OffsetID()
	}
	return m
}
