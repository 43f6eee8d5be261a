// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"errors"
	"fmt"
	"slices"
	"time"
	"unsafe"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/multisend"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
	"github.com/goddard-mq/goddard/internal/wire/trace"
)

// outgoing is an encoded message or batch. All attempts to send the message use the same outgoing, and only the
// queue in its header changes.
type outgoing struct {
	topic string
	// id is the unique id of the message. For a batch, it holds the ids of all messages, separated by commas.
	id     string
	code   int32
	header protocol.SendRequest
	body   []byte
	// memory holds the buffers in which a batch of messages is encoded. After the send, outgoing.release returns them
	// to a pool, so that later batches can reuse them.
	memory *batchMemory
	// firstAttempt is nil unless SendAsync has left its first attempt unfinished: the request has failed, or it was not
	// sent, for example because no connection was open. SendAsync must not block, so another goroutine continues that
	// attempt in Producer.sendOnce, which then clears this field.
	firstAttempt *firstAttempt
	half         bool // whether this is a half message: the uncommitted message of a transaction
	// events holds one trace event for each message. The events are completed and recorded after the send.
	events []trace.Event

	// The remaining fields are used only for topics with a deduplication window, a period in which brokers store a
	// repeated message only once.

	// keys holds the message keys, such as an order id. It is not set for a batch.
	keys []string
	// home is an optional broker name, such as "broker-a". SendAsync and batches may set it before the first attempt.
	// All attempts then go to that broker, because other brokers would not recognize a retry as a duplicate.
	//
	// If home is empty, Producer.sendDeduplicated determines the broker for all attempts.
	home string
	// places is empty unless the broker has found a duplicate in the request. In that case, it lists the queue id and
	// the offset of every message in the request. For a duplicate, it lists those of the original message.
	places []protocol.SentPlace
}

// command returns the request that sends the message to q.
func (o *outgoing) command(q Queue) *remoting.Command {
	req := o.request(q)
	return &req
}

// request returns the request that sends the message to q. It returns a value and not a pointer, to avoid an
// allocation.
//
// All requests for o share o.header. So a request is valid only until the next one is built.
func (o *outgoing) request(q Queue) remoting.Command {
	o.header.QueueID = int32(q.ID)
	o.header.BrokerName = readOnly(q.Broker)
	return remoting.Command{Code: o.code, Flag: multisend.FlagAsk, Header: &o.header, Body: o.body}
}

// nextQueue returns the queue for the next attempt to send o. Normally it calls choose to get one.
//
// The exception is the first attempt of SendAsync, for which a queue is already chosen and saved in o.firstAttempt.
// nextQueue then returns that queue.
func (o *outgoing) nextQueue(choose func() Queue) Queue {
	if o.firstAttempt != nil {
		return o.firstAttempt.queue
	}
	return choose()
}

// readOnly returns the bytes of s without copying them. The caller must not change the bytes.
func readOnly(s string) []byte { return unsafe.Slice(unsafe.StringData(s), len(s)) }

// checkMessage returns an error if m is invalid.
func (c *producerConfig) checkMessage(m *Message) error {
	if m == nil {
		return errors.New("no message")
	}
	if err := protocol.CheckTopic(m.Topic); err != nil {
		return err
	}
	if protocol.IsNotSendable(m.Topic) {
		return protocol.SendForbidden(m.Topic)
	}
	switch {
	case m.Tombstone && (len(m.Body) > 0 || len(m.Keys) == 0):
		return illegal(m, "a tombstone needs Keys and an empty Body")
	case len(m.Body) == 0 && !m.Tombstone:
		return illegal(m, "the body is empty: RocketMQ does not store empty messages")
	case len(m.Body) > c.maxBytes:
		return illegal(m, "the body has %d bytes: at most %d are allowed", len(m.Body), c.maxBytes)
	case m.Delivery.level < 0:
		return fmt.Errorf("delay level %d is below zero", m.Delivery.level)
	}
	if err := checkProperties(m); err != nil {
		return err
	}
	// propertyBytes only estimates the size. If the estimate exceeds the limit, the properties may still fit. So encode
	// the properties to get their exact size.
	if propertyBytes(m) > maxPropertiesBytes {
		if n := len(appendProperties(nil, m, message.NewUniqueID())); n > maxPropertiesBytes {
			return illegal(m, "%d bytes of properties: at most %d are allowed", n, maxPropertiesBytes)
		}
	}
	return nil
}

// maxPropertiesBytes is the maximum size of the encoded properties of a message. A stored message has a signed
// 16-bit field for this size.
const maxPropertiesBytes = 32767

// illegal returns an error for an invalid message. The error has the code that a broker would return,
// CodeMessageIllegal.
func illegal(m *Message, format string, a ...any) error {
	return &Error{Code: CodeMessageIllegal, Op: opSend(m), Err: fmt.Errorf(format, a...)}
}

// outgoing returns m in encoded form, ready to send. It validates m, and compresses a large body.
func (c *producerConfig) outgoing(m *Message, now time.Time) (*outgoing, error) {
	var buffer [usualPropertyBytes]byte
	e, properties, err := c.encode(m, now, buffer[:])
	if err != nil {
		return nil, err
	}
	o := &outgoing{keys: slices.Clone(m.Keys)}
	c.prepare(o, c.cluster.fullName(m.Topic), &e, properties, now)
	return o, nil
}

// usualPropertyBytes is the size of a buffer that has room for the properties of most messages.
const usualPropertyBytes = 512

// content is the part of an encoded message that does not depend on its topic. The encoded properties are passed
// separately, so that they can stay on the caller's stack.
type content struct {
	id      string
	body    []byte // may be the memory of Message.Body, which must not change while the content is in use
	sysFlag int32
	flag    int32
	events  []trace.Event
}

// encode validates m and returns its encoded form. It compresses a large body. The properties are in the memory of
// buffer if they fit.
func (c *producerConfig) encode(m *Message, now time.Time, buffer []byte) (e content, properties []byte, err error) {
	if err := c.checkMessage(m); err != nil {
		return e, nil, err
	}
	properties = slices.Grow(buffer[:0], propertyBytes(m))
	e.id = string(message.AppendUniqueIDAt(properties, now))
	e.body = m.Body
	e.flag = m.Flag
	if c.traceTopic != "" {
		e.events = []trace.Event{sendEvent(m, e.id)}
	}
	if len(m.Body) >= c.compressOver {
		packed, err := message.Compress(m.Body, int32(c.compression))
		if err != nil {
			return e, nil, fmt.Errorf("compress the body: %w", err)
		}
		if len(packed) < len(m.Body) {
			e.body = packed
			e.sysFlag = message.FlagCompressed | int32(c.compression)
		}
	}
	return e, appendProperties(properties, m, e.id), nil
}

// prepare makes o the request for one encoded message. topic includes the namespace. o must be empty, but may bring a
// buffer for the properties from an earlier message, into which prepare copies them.
func (c *producerConfig) prepare(o *outgoing, topic string, e *content, properties []byte, born time.Time) {
	own := append(o.header.Properties[:0], properties...)
	o.topic = topic
	o.id = e.id
	o.code = protocol.SendMessageV2
	o.body = e.body
	o.events = e.events
	o.header = c.header(topic, born)
	o.header.SysFlag = e.sysFlag
	o.header.Flag = e.flag
	o.header.Properties = own
}

func (c *producerConfig) header(topic string, now time.Time) protocol.SendRequest {
	return protocol.SendRequest{
		ProducerGroup:         readOnly(c.group),
		Topic:                 readOnly(topic),
		DefaultTopic:          readOnly(c.template),
		DefaultTopicQueueNums: int32(c.templateQueues),
		BornTimestamp:         now.UnixMilli(),
	}
}
