// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"errors"
	"fmt"
	"slices"
	"time"
	"unsafe"

	"github.com/goddard-mq/goddard/internal/wire/message"
)

// ErrUnreadable is wrapped by the error for a message whose compressed body is damaged, or exceeds
// [MaxMessageBytes] when it is decompressed. [Reader.Poll] returns one error for each such message, and then
// continues with the next message. A [Consumer] moves the message to the group's dead-letter queue.
var ErrUnreadable = errors.New("message body cannot be decompressed")

// readRecords decodes the messages in the body of a response, as readBlocks does. The messages are copies, so the
// caller may reuse the buffer.
func readRecords(body []byte, broker string, maxBatchBytes int) ([]*Received, error) {
	return readBlocks(copyBlocks(body), broker, maxBatchBytes)
}

// readBlocks decodes the messages in some blocks, which must not be changed afterwards. At the first record that cannot
// be decoded, it stops, and returns the earlier messages and an error.
//
// Compressed bodies stay compressed until the method Received.unpacked is called, except in a record that holds a whole
// batch. maxBatchBytes limits the decompressed size of such a record.
func readBlocks(blocks []recordBlock, broker string, maxBatchBytes int) ([]*Received, error) {
	records := 0
	for _, block := range blocks {
		records += block.records
	}
	messages := make([]*Received, 0, records)
	topic := "" // reused from record to record, because all messages usually have the same topic
	pos := 0
	var r message.Record
	for _, block := range blocks {
		shared := make([]Received, block.records)
		rest := block.bytes
		for i := range shared {
			n, err := message.DecodeRecord(rest, &r, false)
			if err != nil {
				return messages, fmt.Errorf("message %d, from byte %d: %w", len(messages), pos, err)
			}
			rest = rest[n:]
			pos += n
			if string(r.Topic) != topic {
				topic = string(r.Topic)
			}
			if r.SysFlag&message.FlagInnerBatch != 0 && r.SysFlag&message.FlagNeedUnwrap != 0 {
				// This record holds a whole batch. It must be decompressed now, to separate its messages.
				messages = append(messages, readInnerBatch(&r, topic, broker, maxBatchBytes)...)
				continue
			}
			shared[i].setRecord(&r, topic, broker)
			messages = append(messages, &shared[i])
		}
	}
	return messages, nil
}

// copyMessage returns the message in r, which shares no memory with r.
func copyMessage(r message.Record, topic, broker string) *Received {
	both := slices.Concat(r.Body, r.Properties)
	r.Body, r.Properties = both[:len(r.Body)], both[len(r.Body):]
	m := new(Received)
	m.setRecord(&r, topic, broker)
	return m
}

// setRecord fills an empty message from r. The message points into r.Body and r.Properties afterwards.
func (m *Received) setRecord(r *message.Record, topic, broker string) {
	m.Topic = topic
	m.Flag = r.Flag
	m.Queue = Queue{Topic: topic, Broker: broker, ID: int(r.QueueID)}
	m.Offset = r.QueueOffset
	m.Attempt = int(r.ReconsumeTimes) + 1
	m.BornAt = time.UnixMilli(r.BornTimestamp)
	m.BornHost = r.BornHost
	m.StoredAt = time.UnixMilli(r.StoreTimestamp)
	m.StoreHost = r.StoreHost
	m.physicalOffset = r.PhysicalOffset
	if r.SysFlag&message.FlagCompressed != 0 {
		m.packed = &packedBody{bytes: r.Body, sysFlag: r.SysFlag}
	} else {
		// Without the clipping, an application that appends to the body would overwrite the properties and the next
		// messages, which follow in the same memory.
		m.Body = slices.Clip(r.Body)
	}
	m.setProperties(unsafe.String(unsafe.SliceData(r.Properties), len(r.Properties)))
	if m.ID == "" {
		m.ID = m.OffsetID()
	}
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
//
// The batch may be large, so each message gets its own memory.
func readInnerBatch(r *message.Record, topic, broker string, limit int) []*Received {
	var messages []*Received
	body, err := message.Decompress(r.Body, r.SysFlag, limit)
	if err == nil {
		err = message.EachBatchItem(body, func(it message.BatchItem) error {
			item := *r
			item.SysFlag &^= message.FlagCompressed
			item.QueueOffset += int64(len(messages))
			item.Flag = it.Flag
			item.Body = it.Body
			item.Properties = it.Properties
			messages = append(messages, copyMessage(item, topic, broker))
			return nil
		})
	}
	if err != nil {
		whole := *r
		whole.SysFlag |= message.FlagCompressed // The body goes into m.packed.
		whole.QueueOffset += int64(len(messages))
		m := copyMessage(whole, topic, broker)
		m.packed.sysFlag = r.SysFlag
		m.packed.err = fmt.Errorf("decode batch: %w", err)
		messages = append(messages, m)
	}
	return messages
}
