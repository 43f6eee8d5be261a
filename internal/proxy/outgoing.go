// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package proxy

import (
	"bytes"
	"cmp"
	"io"
	"strconv"
	"strings"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zlib"

	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// propTraceContext is the property that stores the trace context of a message.
const propTraceContext = "TRACE_CONTEXT"

// outgoing is a message of a client on its way to a broker.
type outgoing struct {
	header   protocol.SendRequest
	body     []byte
	expanded int // size of a compressed body after decompression; 0: the body is stored as it is
	topic    string
	id       string
	kind     pb.MessageType
	key      string // messages with the same key go to the same queue
	keys     string // those of the application, as they are stored

	// These fields have the result of the latest attempt to store the message.
	broker string
	sent   protocol.SendResponse
	err    error
}

// read checks a message and converts it. The checks have the order and the texts of RocketMQ's proxy.
func (o *outgoing) read(m *pb.Message, from caller, limits MessageLimits, now time.Time) error {
	if len(m.Body) > int(limits.BodyBytes) {
		return refuse(pb.Code_MESSAGE_BODY_TOO_LARGE, "message body cannot exceed the max %d", limits.BodyBytes)
	}
	size, err := checkProperties(m)
	if err != nil {
		return err
	}
	p := m.SystemProperties
	*o = outgoing{body: m.Body, topic: m.Topic.Name, id: p.MessageId, kind: pb.MessageType_NORMAL}
	// One allocation holds the topic and the properties. The topic is also the producer group, and the template for a missing topic,
	// so that a deleted topic is not created again.
	text := append(make([]byte, 0, 2*len(o.topic)+size+256), o.topic...)
	h := &o.header
	h.Topic, h.ProducerGroup, h.DefaultTopic, h.Properties = text, text, text, text[len(text):]
	h.BornTimestamp = now.UnixMilli()
	if p.BornTimestamp.IsValid() {
		h.BornTimestamp = p.BornTimestamp.AsTime().UnixMilli()
	}
	if p.BodyEncoding == pb.Encoding_GZIP && len(m.Body) > 0 {
		h.SysFlag |= message.FlagCompressed
		if o.expanded, err = expandedSize(m.Body, limits.BodyBytes); err != nil {
			return refuse(pb.Code_MESSAGE_CORRUPTED, "the GZIP body is truncated or damaged, so no consumer could read it: compress it again (%v)", err)
		}
		if o.expanded > int(limits.BodyBytes) {
			return refuse(pb.Code_MESSAGE_BODY_TOO_LARGE, "message body cannot exceed the max %d, also after it is decompressed", limits.BodyBytes)
		}
	}
	for name, value := range m.UserProperties {
		o.put(name, value)
	}
	o.put(message.PropTags, p.GetTag())
	o.keys = strings.Join(p.Keys, message.KeySeparator)
	o.put(message.PropKeys, o.keys)
	o.put(message.PropKeyLengths, message.KeyLengths(p.Keys))
	o.put(message.PropUniqueKey, o.id)
	o.put(propTraceContext, p.GetTraceContext())
	o.put(message.PropProducerGroup, o.topic)
	o.put(message.PropBornTimestamp, strconv.FormatInt(h.BornTimestamp, 10))
	if isBlank(p.BornHost) {
		o.put(message.PropBornHost, from.addr.String())
	} else {
		o.put(message.PropBornHost, p.BornHost)
	}
	return o.readKind(p, limits.Delay, now)
}

// put adds a property. Stored properties cannot be empty.
func (o *outgoing) put(name, value string) {
	if name != "" && value != "" {
		o.header.Properties = message.AppendProperty(o.header.Properties, name, value)
	}
}

// readKind converts the fields that determine the type of the message. If there are several, the last one here counts.
func (o *outgoing) readKind(p *pb.SystemProperties, maxDelay time.Duration, now time.Time) error {
	if p.Priority != nil {
		if *p.Priority < 0 {
			return refuse(pb.Code_BAD_REQUEST, "the priority is %d: want 0 or more", *p.Priority)
		}
		o.kind = pb.MessageType_PRIORITY
		o.put(message.PropPriority, strconv.Itoa(int(*p.Priority)))
	}
	if lite := p.GetLiteTopic(); lite != "" {
		if err := checkLiteTopic(lite); err != nil {
			return err
		}
		o.kind, o.key = pb.MessageType_LITE, lite
		o.put(message.PropLiteTopic, lite)
	}
	if group := p.GetMessageGroup(); group != "" {
		if err := checkText(pb.Code_ILLEGAL_MESSAGE_GROUP, "message group", group); err != nil {
			return err
		}
		if len(group) >= maxMessageGroup {
			return refuse(pb.Code_ILLEGAL_MESSAGE_GROUP, "message group exceed the max size %d", maxMessageGroup)
		}
		o.kind, o.key = pb.MessageType_FIFO, cmp.Or(o.key, group)
		o.put(message.PropShardingKey, group)
	}
	if due := p.DeliveryTimestamp; due != nil {
		if !due.IsValid() || due.AsTime().Sub(now) > maxDelay {
			return refuse(pb.Code_ILLEGAL_DELIVERY_TIME, "the max delay time of message is too large, max is %d", maxDelay.Milliseconds())
		}
		o.kind = pb.MessageType_DELAY
		o.put(message.PropTimerDeliverMs, strconv.FormatInt(due.AsTime().UnixMilli(), 10))
	}
	if p.MessageType == pb.MessageType_TRANSACTION {
		o.kind = pb.MessageType_TRANSACTION
		o.header.SysFlag |= message.TransactionPrepared
		o.put(message.PropTransaction, "true")
		if d := p.OrphanedTransactionRecoveryDuration; d.AsDuration() > maxRecovery {
			return refuse(pb.Code_BAD_REQUEST, "the max transaction recovery time of message is too large, max is %d", maxRecovery/time.Second)
		} else if d.GetSeconds() > 0 {
			o.put(message.PropCheckImmunity, strconv.FormatInt(d.Seconds, 10))
		}
	}
	return nil
}

// expand returns a reader of a body with the label GZIP. Some clients give that label to zlib.
func expand(body []byte) (io.Reader, error) {
	if isGzip(body) {
		return gzip.NewReader(bytes.NewReader(body))
	}
	return zlib.NewReader(bytes.NewReader(body))
}

func isGzip(body []byte) bool { return bytes.HasPrefix(body, []byte{0x1F, 0x8B}) }

// expandedSize returns the size of a body with the label GZIP after decompression, up to limit+1. It returns 0 for a body that does not begin
// like compressed data, and an error for a body that begins so and cannot be decompressed.
func expandedSize(body []byte, limit int32) (int, error) {
	r, err := expand(body)
	if err != nil && isGzip(body) {
		return 0, err
	} else if err != nil {
		return 0, nil
	}
	size, err := io.Copy(io.Discard, io.LimitReader(r, int64(limit)+1))
	return int(size), err
}

// storedBody returns the body to store. Clients of the remoting protocol cannot read gzip, so such a body is decompressed. A body
// that is not what its label says is stored as it is.
func (o *outgoing) storedBody() []byte {
	if o.expanded == 0 {
		return o.body
	}
	plain := make([]byte, o.expanded)
	r, err := expand(o.body)
	if err == nil {
		_, err = io.ReadFull(r, plain)
	}
	if err != nil {
		return o.body
	}
	o.header.SysFlag &^= message.FlagCompressed
	return plain
}

// maxSystemText is the longest message id, born host or trace context, in bytes.
const maxSystemText = 1 << 10

// checkProperties checks the texts of a message, and returns about how many bytes they need when stored.
func checkProperties(m *pb.Message) (size int, err error) {
	if len(m.UserProperties) > maxUserProperties {
		return 0, refuse(pb.Code_MESSAGE_PROPERTIES_TOO_LARGE, "too many user properties, max is %d", maxUserProperties)
	}
	for name, value := range m.UserProperties {
		if isSystemProperty(name) {
			return 0, refuse(pb.Code_ILLEGAL_MESSAGE_PROPERTY_KEY, "property is used by system: %s", name)
		}
		if hasControl(name) || hasControl(value) {
			return 0, refuse(pb.Code_ILLEGAL_MESSAGE_PROPERTY_KEY, "the key or value of property %.64q cannot contain control character", name)
		}
		size += len(name) + len(value)
	}
	p := m.SystemProperties
	if tag := p.GetTag(); strings.Contains(tag, "|") {
		return 0, refuse(pb.Code_ILLEGAL_MESSAGE_TAG, "tag cannot contain '|'")
	} else if err := checkText(pb.Code_ILLEGAL_MESSAGE_TAG, "tag", tag); err != nil {
		return 0, err
	}
	size += len(p.GetTag())
	for _, key := range p.GetKeys() {
		if err := checkText(pb.Code_ILLEGAL_MESSAGE_KEY, "key", key); err != nil {
			return 0, err
		}
		size += max(len(key), 1)
	}
	switch id := p.GetMessageId(); {
	case size > maxPropertyBytes:
		return 0, refuse(pb.Code_MESSAGE_PROPERTIES_TOO_LARGE, "the total size of user property is too large, max is %d", maxPropertyBytes)
	case isBlank(id):
		return 0, refuse(pb.Code_ILLEGAL_MESSAGE_ID, "message id cannot be empty")
	case len(id) > maxSystemText || hasControl(id) || strings.Contains(id, " "):
		return 0, refuse(pb.Code_ILLEGAL_MESSAGE_ID, "message id must have at most %d bytes, without blanks and control characters", maxSystemText)
	}
	for _, text := range [...]string{p.BornHost, p.GetTraceContext()} {
		if len(text) > maxSystemText || hasControl(text) {
			return 0, refuse(pb.Code_BAD_REQUEST, "born host and trace context must have at most %d bytes, without control characters", maxSystemText)
		}
	}
	return size + 2*len(m.UserProperties), nil
}

// checkText checks a tag, a key or a message group. It may be empty.
func checkText(code pb.Code, what, text string) error {
	switch {
	case text != "" && isBlank(text):
		return refuse(code, "%s cannot be the char sequence of whitespace", what)
	case hasControl(text):
		return refuse(code, "%s cannot contain control character", what)
	}
	return nil
}

// isSystemProperty reports whether clients can neither set nor see a property.
func isSystemProperty(name string) bool {
	switch name {
	case message.PropCheckImmunity, message.PropFailureReason: // applications have no field for them
		return false
	case message.PropLiteTopic, message.PropPriority:
		return true
	}
	return message.IsReserved(name)
}

func checkLiteTopic(name string) error {
	if protocol.CheckLiteTopic(name) != nil {
		return refuse(pb.Code_ILLEGAL_LITE_TOPIC, "a lite topic has 1 to %d of the characters a-z, A-Z, 0-9, _ and -", protocol.MaxLiteTopicLength)
	}
	return nil
}
