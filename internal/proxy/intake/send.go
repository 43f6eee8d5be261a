// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package intake

// This file has a fast decoder for the "usual send", which is a small SendMessage request with one message. The decoder
// that protobuf generates is slower for three reasons:
//   - It needs an extra pass over the request, to estimate how much memory decoding will take.
//   - It fills maps by reflection.
//   - It allocates each string and each nested message separately.
//
// The numbers in the switch statements are the field numbers of apache/rocketmq/v2/definition.proto.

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
	// maxUsualBytes is the size of the largest SendMessage request that decodeUsualSend accepts. Larger requests go to
	// protobuf's generated decoder. For a large request, the two decoders are almost equally fast, because both spend
	// most of their time on the message body.
	maxUsualBytes = 32 << 10
	// maxUsualEntries is the largest number of keys, and also of user properties, that decodeUsualSend accepts.
	//
	// With so few entries, decoding fits into the 4 KiB that a Reader reserves in addition to the size of every request
	// (usualOverhead). So decodeUsualSend does not have to estimate first how much memory it will need.
	maxUsualEntries = 24
)

// usualSend holds a decoded message together with the values that it points to, such as its topic and its system
// properties. Keeping them in one struct replaces several allocations with one.
type usualSend struct {
	list     [1]*pb.Message
	message  pb.Message
	topic    pb.Resource
	system   pb.SystemProperties
	born     timestamppb.Timestamp
	tag      string
	firstKey [1]string
}

// decodeUsualSend is the fast decoder for a small SendMessage request with one message. It fills req, which must be
// empty, with the same result as proto.Unmarshal. It returns false and leaves req unchanged in these cases:
//   - The request is too large, or does not have exactly one message.
//   - The number of keys, or of user properties, exceeds maxUsualEntries.
//   - The request is malformed.
//   - The request has a field that this decoder does not support.
//
// decodeUsualSend copies the input once, and the body and the strings of the message all point into that copy. So code
// that keeps one string, such as the tag, also keeps the whole body in memory. Only the topic gets a separate copy.
func decodeUsualSend(encoded []byte, req *pb.SendMessageRequest) bool {
	if len(encoded) > maxUsualBytes {
		return false
	}
	request := fields{rest: encoded}
	if request.next() != 1 {
		return false
	}
	message := request.bytes()
	if request.failed || len(request.rest) > 0 {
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
	return !f.failed
}

func decodeResource(encoded []byte, r *pb.Resource) bool {
	f := fields{rest: encoded}
	for f.more() {
		switch f.next() {
		case 1:
			r.ResourceNamespace = strings.Clone(f.text())
		case 2:
			// Caches keep the topic's name as a key. Copy the name, so that it does not keep the body in memory.
			r.Name = strings.Clone(f.text())
		default:
			return false
		}
	}
	return !f.failed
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
	return !f.failed && len(s.message.UserProperties) <= maxUsualEntries
}

// decodeSystemProperties decodes the system properties that producers set, and reports whether it has succeeded. It
// does not support the digest of the body or the recovery time of a transaction. For a message with either field, it
// returns false, and the generated decoder is used instead.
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
	return !f.failed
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
	return !f.failed
}

// fields is a reader for one encoded protobuf message. Read each field in two steps:
//  1. Call f.next to learn which field follows.
//  2. Get the value with f.number for an integer, f.text for a string, or f.bytes for bytes or a nested message.
//
// These methods return no errors. If the input is malformed or unsupported, they set f.failed, and their results have
// no meaning.
type fields struct {
	rest   []byte
	kind   protowire.Type // the wire type of the current field; the method next sets it
	failed bool           // the input is malformed or unsupported, so protobuf's own decoder must read it
}

// more returns true if another field can be read.
func (f *fields) more() bool { return len(f.rest) > 0 && !f.failed }

// require makes this file's fast decoder give up if ok is false. The proxy then decodes the request with the standard
// protobuf decoder instead.
func (f *fields) require(ok bool) { f.failed = f.failed || !ok }

// skip advances past the n bytes that a function of package protowire has parsed. A negative n is that package's way to
// report malformed input, and sets f.failed.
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

// bytes returns the value of a bytes field or nested message. The result points into the input. Its capacity equals its
// length, so appending to it cannot overwrite the fields that follow.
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
