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

// readRecords decodes the messages of a pull response. They share no memory with body. If some
// cannot be decoded it returns the others and an error.
//
// Bodies stay compressed until they are needed, see unpacked. Only inner batches, which are several
// messages in one record, are decompressed here, each to at most limit bytes.
func readRecords(body []byte, broker string, limit int) ([]*Received, error) {
	messages := make([]*Received, 0, 32)
	topic := "" // usually that of all messages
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
			messages = append(messages, readInnerBatch(&r, topic, broker, limit)...)
			continue
		}
		messages = append(messages, readRecord(&r, topic, broker))
	}
	return messages, nil
}

func readRecord(r *message.Record, topic, broker string) *Received {
	m := received(r, topic, broker, message.BatchItem{Flag: r.Flag, Body: r.Body, Properties: r.Properties}, r.QueueOffset)
	if r.SysFlag&message.FlagCompressed != 0 {
		m.Body, m.packed = nil, &packedBody{bytes: m.Body, sysFlag: r.SysFlag}
	}
	return m
}

// cloned returns copies of a body and its properties in one allocation.
func cloned(body, properties []byte) ([]byte, string) {
	both := append(append(make([]byte, 0, len(body)+len(properties)), body...), properties...)
	// The application may change the body and append to it. The bytes of the string are beyond its capacity, so they never change.
	return both[:len(body):len(body)], unsafe.String(unsafe.SliceData(both[len(body):]), len(properties))
}

// packedBody is a compressed message body.
type packedBody struct {
	bytes   []byte
	sysFlag int32
	err     error // set if the body is known to be damaged
}

// unpacked returns the message with its decompressed body, of at most limit bytes. It returns a
// copy if the body is compressed, because m may stay in memory for long.
func (m *Received) unpacked(limit int) (*Received, error) {
	if m.packed == nil {
		return m, nil
	}
	body, err := []byte(nil), m.packed.err
	if err == nil {
		body, err = message.Decompress(m.packed.bytes, m.packed.sysFlag, limit)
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

// readInnerBatch returns the messages of one record. Their offsets count up from that of the
// record. If the record is damaged, an unreadable message takes the place of the rest.
func readInnerBatch(r *message.Record, topic, broker string, limit int) []*Received {
	var messages []*Received
	body, err := message.Decompress(r.Body, r.SysFlag, limit)
	if err == nil {
		err = message.EachBatchItem(body, func(it message.BatchItem) error {
			messages = append(messages, received(r, topic, broker, it, r.QueueOffset+int64(len(messages))))
			return nil
		})
	}
	if err != nil {
		m := received(r, topic, broker, message.BatchItem{Flag: r.Flag, Body: r.Body, Properties: r.Properties}, r.QueueOffset+int64(len(messages)))
		m.Body, m.packed = nil, &packedBody{bytes: m.Body, sysFlag: r.SysFlag, err: fmt.Errorf("decode batch: %w", err)}
		messages = append(messages, m)
	}
	return messages
}

// received returns a message. Its body, properties and flag are those of the item, everything else is that of the record.
func received(r *message.Record, topic, broker string, it message.BatchItem, offset int64) *Received {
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
	m.setProperties(properties)
	if m.ID == "" {
		m.ID = m.OffsetID()
	}
	return m
}
