// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package intake

// This file decodes the usual send: a small request with one message. The generated decoder needs a census first, fills
// maps by reflection, and allocates each text and each nested message separately. The numbers in the switch statements
// are the field numbers of apache/rocketmq/v2/definition.proto.

import (
	"bytes"
	"strings"
	"unicode/utf8"
	"unsafe"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/types/known/timestamppb"
)

const (
	// maxUsualBytes is the size of the largest usual send. The cost of a larger request is mostly that of its body.
	maxUsualBytes = 32 << 10
	// maxUsualEntries is the most keys, and the most user properties, of a usual send. With this limit, the decoded
	// request fits into usualOverhead, so it needs no census.
	maxUsualEntries = 24
)

// usualSend holds the parts of a decoded message in one allocation.
type usualSend struct {
	list     [1]*pb.Message
	message  pb.Message
	topic    pb.Resource
	system   pb.SystemProperties
	born     timestamppb.Timestamp
	tag      string
	firstKey [1]string
}

// decodeUsualSend decodes a usual send into the empty request req, with the same result as proto.Unmarshal. It returns
// false, and leaves req unchanged, for any other request. That includes malformed requests, and those with a field that
// this file does not know.
//
// The body and the texts of the message share one copy of encoded, so code that keeps a text also keeps the body. Only
// the topic has its own memory, because caches use its name as a key.
func decodeUsualSend(encoded []byte, req *pb.SendMessageRequest) bool {
	if len(encoded) > maxUsualBytes {
		return false
	}
	request := fields{rest: encoded}
	if request.next() != 1 {
		return false
	}
	message := request.bytes()
	if request.unusual || len(request.rest) > 0 {
		return false
	}
	s := new(usualSend)
	if !s.decodeMessage(bytes.Clone(message)) {
		return false
	}
	s.list[0] = &s.message
	req.Messages = s.list[:]
	return true
}

func (s *usualSend) decodeMessage(encoded []byte) bool {
	f := fields{rest: encoded}
	for f.more() {
		switch f.next() {
		case 1:
			s.message.Topic = &s.topic
			f.require(decodeResource(f.bytes(), &s.topic))
		case 2:
			f.require(s.decodeUserProperty(f.bytes()))
		case 3:
			s.message.SystemProperties = &s.system
			f.require(s.decodeSystemProperties(f.bytes()))
		case 4:
			s.message.Body = f.bytes()
		default:
			return false
		}
	}
	return !f.unusual
}

func decodeResource(encoded []byte, r *pb.Resource) bool {
	f := fields{rest: encoded}
	for f.more() {
		switch f.next() {
		case 1:
			r.ResourceNamespace = strings.Clone(f.text())
		case 2:
			r.Name = strings.Clone(f.text())
		default:
			return false
		}
	}
	return !f.unusual
}

func (s *usualSend) decodeUserProperty(encoded []byte) bool {
	var name, value string
	f := fields{rest: encoded}
	for f.more() {
		switch f.next() {
		case 1:
			name = f.text()
		case 2:
			value = f.text()
		default:
			return false
		}
	}
	if s.message.UserProperties == nil {
		s.message.UserProperties = map[string]string{}
	}
	s.message.UserProperties[name] = value
	return !f.unusual && len(s.message.UserProperties) <= maxUsualEntries
}

// decodeSystemProperties decodes the fields that producers set, except the digest and a transaction's recovery time.
func (s *usualSend) decodeSystemProperties(encoded []byte) bool {
	p := &s.system
	f := fields{rest: encoded}
	for f.more() {
		switch f.next() {
		case 1:
			s.tag = f.text()
			p.Tag = &s.tag
		case 2:
			if p.Keys == nil {
				p.Keys = s.firstKey[:0]
			}
			p.Keys = append(p.Keys, f.text())
			f.require(len(p.Keys) <= maxUsualEntries)
		case 3:
			p.MessageId = f.text()
		case 5:
			p.BodyEncoding = pb.Encoding(f.number())
		case 6:
			p.MessageType = pb.MessageType(f.number())
		case 7:
			p.BornTimestamp = &s.born
			f.require(decodeTimestamp(f.bytes(), p.BornTimestamp))
		case 8:
			p.BornHost = f.text()
		case 11:
			if p.DeliveryTimestamp == nil {
				p.DeliveryTimestamp = new(timestamppb.Timestamp)
			}
			f.require(decodeTimestamp(f.bytes(), p.DeliveryTimestamp))
		case 13:
			p.QueueId = int32(f.number())
		case 17:
			p.MessageGroup = new(f.text())
		case 18:
			p.TraceContext = new(f.text())
		case 21:
			p.LiteTopic = new(f.text())
		case 22:
			p.Priority = new(int32(f.number()))
		default:
			return false
		}
	}
	return !f.unusual
}

func decodeTimestamp(encoded []byte, t *timestamppb.Timestamp) bool {
	f := fields{rest: encoded}
	for f.more() {
		switch f.next() {
		case 1:
			t.Seconds = int64(f.number())
		case 2:
			t.Nanos = int32(f.number())
		default:
			return false
		}
	}
	return !f.unusual
}

// fields reads the fields of one encoded protobuf message. After next, the caller reads the value of the field with
// number, bytes or text. If the input is malformed, these methods set unusual, and their results have no meaning.
type fields struct {
	rest    []byte
	kind    protowire.Type // the wire type of the field that next has found
	unusual bool           // whether the message must be left to the generated decoder
}

// more reports whether another field can be read.
func (f *fields) more() bool { return len(f.rest) > 0 && !f.unusual }

// require marks the message as unusual unless ok is true.
func (f *fields) require(ok bool) { f.unusual = f.unusual || !ok }

// skip consumes n bytes. A negative n is an error code of package protowire.
func (f *fields) skip(n int) {
	f.require(n >= 0)
	f.rest = f.rest[max(n, 0):]
}

// next reads the tag of the next field, and returns the field's number.
func (f *fields) next() protowire.Number {
	number, kind, n := protowire.ConsumeTag(f.rest)
	f.kind = kind
	f.skip(n)
	return number
}

// number returns the value of an integer or enum field.
func (f *fields) number() uint64 {
	f.require(f.kind == protowire.VarintType)
	value, n := protowire.ConsumeVarint(f.rest)
	f.skip(n)
	return value
}

// bytes returns the value of a bytes field or nested message. The result aliases the input, without spare capacity.
func (f *fields) bytes() []byte {
	f.require(f.kind == protowire.BytesType)
	value, n := protowire.ConsumeBytes(f.rest)
	f.skip(n)
	return value[:len(value):len(value)]
}

// text returns the value of a string field. The result aliases the input, so those bytes must never change.
func (f *fields) text() string {
	value := f.bytes()
	f.require(utf8.Valid(value))
	return unsafe.String(unsafe.SliceData(value), len(value))
}
