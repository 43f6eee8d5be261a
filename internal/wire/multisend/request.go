// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package multisend

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// FlagAsk is the bit in the flags of a single send with which the client asks whether it may merge its sends.
	FlagAsk = 1 << 24
	// FieldOffer is the header field in the response to a single send with which the broker allows merged requests.
	FieldOffer = "goddardMerge"
	// Declined is the response code for messages that the client must send again, each in a request of its own. Servers
	// that do not know SEND_MESSAGES answer with the same code.
	Declined = protocol.RequestCodeNotSupported
)

const (
	// MaxMessages is the largest number of messages in a request.
	MaxMessages = 512
	// BaseBytes is the total Message.Size that every offer allows in a request. With its header, such a request fits
	// into the usual read buffer of a connection, which has 64 KiB.
	BaseBytes = 60 << 10
	// MaxBytes is the largest total Message.Size that a broker can offer. With its header, such a request fits into the
	// largest read buffer, which has 256 KiB.
	MaxBytes = 240 << 10
)

// Offer returns the header fields with which a broker offers merged requests of up to limit bytes.
func Offer(limit int) header.Fields {
	return header.Fields{{Key: []byte(FieldOffer), Value: []byte(strconv.Itoa(limit))}}
}

// Offered returns how many bytes of messages the fields of a response allow in a merged request. The result is 0 if
// there is no valid offer, and otherwise between BaseBytes and MaxBytes.
func Offered(f header.Fields) int {
	value, ok := f.Get(FieldOffer)
	if !ok {
		return 0
	}
	limit, err := strconv.Atoi(string(value))
	if err != nil || limit < BaseBytes {
		return 0
	}
	return min(limit, MaxBytes)
}

// These are the names of the header fields.
const (
	FieldTopic  = "topic"
	fieldGroup  = "producerGroup"
	fieldBroker = "bname"
)

// Header is the header of a merged request. After Decode, its slices point into the decoded fields.
type Header struct {
	ProducerGroup []byte
	Topic         []byte
	BrokerName    []byte // the broker group to which a listener relays the request
}

// EncodeFields implements header.Encoder.
func (h *Header) EncodeFields(w header.Writer) {
	w.Bytes(fieldGroup, h.ProducerGroup)
	w.Bytes(FieldTopic, h.Topic)
	w.Bytes(fieldBroker, h.BrokerName)
}

// Decode reads the header. It returns an error if the topic is missing.
func (h *Header) Decode(f header.Fields) error {
	h.ProducerGroup, _ = f.Get(fieldGroup)
	h.Topic, _ = f.Get(FieldTopic)
	h.BrokerName, _ = f.Get(fieldBroker)
	if len(h.Topic) == 0 {
		return errors.New("the header field topic is missing")
	}
	return nil
}

// Message is one message of a merged request. Its fields mean the same as those of protocol.SendRequest.
type Message struct {
	QueueID       int32
	SysFlag       int32
	Flag          int32
	BornTimestamp int64 // Unix milliseconds
	Properties    []byte
	Body          []byte
}

const (
	// version is the first byte of a request's body. No topic name contains this byte. A signature covers the topic
	// and the body without a separator, so this keeps anybody from moving bytes between the two.
	version = 1
	// seriesVersion takes the place of version in a series. A broker that does not know series refuses the request.
	seriesVersion = 2
	// messageHead is the size of an encoded message without its properties and its body, in bytes.
	messageHead = 28
)

// Size returns the number of bytes that the message takes in a request.
func (m *Message) Size() int { return messageHead + len(m.Properties) + len(m.Body) }

var multiDispatch = []byte(message.PropMultiDispatch)

// Mergeable reports whether the message may be part of a merged request. A message that names light message queues may
// not, because its sender needs the rights to those queues, and access control sees only the header.
func (m *Message) Mergeable() bool { return !bytes.Contains(m.Properties, multiDispatch) }

// MergeableTopic reports whether messages for a topic may be merged. Those for a retry topic or a dead-letter topic may
// not, because their properties name an original topic, to which the sender needs a right as well. Access control reads
// the properties only of a series, which may therefore go to any topic.
func MergeableTopic(topic string) bool {
	return !strings.HasPrefix(topic, protocol.RetryPrefix) && !strings.HasPrefix(topic, protocol.DeadLetterPrefix)
}

// AppendMessage appends a message to the body of a request, which is empty for the first message. The body is the
// version byte, followed by the messages. Numbers are big-endian:
//
//	+---------+---------+------+---------------+---------------+---------+------------+------+
//	| queueId | sysFlag | flag | bornTimestamp | propertiesLen | bodyLen | properties | body |
//	+---------+---------+------+---------------+---------------+---------+------------+------+
//	     4         4       4           8               4            4
func AppendMessage(body []byte, m *Message) []byte {
	if len(body) == 0 {
		body = append(body, version)
	}
	body = binary.BigEndian.AppendUint32(body, uint32(m.QueueID))
	body = binary.BigEndian.AppendUint32(body, uint32(m.SysFlag))
	body = binary.BigEndian.AppendUint32(body, uint32(m.Flag))
	body = binary.BigEndian.AppendUint64(body, uint64(m.BornTimestamp))
	body = binary.BigEndian.AppendUint32(body, uint32(len(m.Properties)))
	body = binary.BigEndian.AppendUint32(body, uint32(len(m.Body)))
	body = append(body, m.Properties...)
	return append(body, m.Body...)
}

// NewSeries returns the beginning of the body of a series, to which AppendMessage adds the messages.
func NewSeries() []byte { return []byte{seriesVersion} }

// IsSeries reports whether the body of a request is a series.
func IsSeries(body []byte) bool { return len(body) > 0 && body[0] == seriesVersion }

// DecodeMessages appends the messages in the body of a request to dst. Their slices point into body. It returns an
// error if the body is malformed, has no message, or exceeds MaxMessages or MaxBytes.
func DecodeMessages(dst []Message, body []byte) ([]Message, error) {
	if len(body) < 2 || (body[0] != version && !IsSeries(body)) {
		return dst, fmt.Errorf("the body must be the byte %d or %d, followed by at least one message", version, seriesVersion)
	}
	rest := body[1:]
	if len(rest) > MaxBytes {
		return dst, fmt.Errorf("the messages have %d bytes: send at most %d in one request", len(rest), MaxBytes)
	}
	for n := 0; len(rest) > 0; n++ {
		if n == MaxMessages {
			return dst, fmt.Errorf("too many messages: send at most %d in one request", MaxMessages)
		}
		if len(rest) < messageHead {
			return dst, fmt.Errorf("message %d is incomplete", n)
		}
		bodyStart := messageHead + int64(binary.BigEndian.Uint32(rest[20:]))
		end := bodyStart + int64(binary.BigEndian.Uint32(rest[24:]))
		if end > int64(len(rest)) {
			return dst, fmt.Errorf("message %d is longer than the rest of the request", n)
		}
		dst = append(dst, Message{
			QueueID:       int32(binary.BigEndian.Uint32(rest)),
			SysFlag:       int32(binary.BigEndian.Uint32(rest[4:])),
			Flag:          int32(binary.BigEndian.Uint32(rest[8:])),
			BornTimestamp: int64(binary.BigEndian.Uint64(rest[12:])),
			Properties:    rest[messageHead:bodyStart:bodyStart],
			Body:          rest[bodyStart:end:end],
		})
		rest = rest[end:]
	}
	return dst, nil
}
