// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package records

import (
	"bytes"
	"encoding/base64"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/goddard-mq/goddard/internal/wire/message"
)

// Record is one of Kafka's records. A nil key, value or value of a header is null, which differs from an empty one.
type Record struct {
	Timestamp  int64 // is in Unix milliseconds
	Key, Value []byte
	Headers    []kmsg.Header
}

// binaryKey begins a value of KEYS that holds a key in Base64.
const binaryKey = "base64:"

var encoding = base64.RawURLEncoding.Strict()

// isText reports whether b can be the name or the value of a property in all clients.
func isText(b []byte) bool {
	return len(b) > 0 && utf8.Valid(b) && !slices.ContainsFunc(b, func(c byte) bool { return c < ' ' })
}

// isSystem reports whether a property has a meaning for brokers or RocketMQ's clients.
func isSystem(name string) bool {
	switch name {
	case message.PropOriginGroup, message.PropOriginMember, message.PropTimerEarlyMs, message.PropPriority, "SHARDING_KEY":
		return true
	}
	// Connect and Debezium begin their headers with two underscores too, but continue in lower case.
	isInternal := len(name) > 2 && strings.HasPrefix(name, "__") && name[2] >= 'A' && name[2] <= 'Z'
	return isInternal || message.IsReserved(name)
}

func appendProperty(dst []byte, name string, value []byte) []byte {
	dst = append(append(dst, name...), 0x01)
	return append(append(dst, value...), 0x02)
}

// AppendProperties appends the properties of the message for a record to dst. id is the message's UNIQ_KEY.
func (r *Record) AppendProperties(dst, id []byte) []byte {
	dst = appendProperty(dst, message.PropUniqueKey, id)
	switch {
	case r.Key == nil:
	case isText(r.Key) && len(bytes.TrimSpace(r.Key)) == len(r.Key) && !bytes.HasPrefix(r.Key, []byte(binaryKey)):
		dst = appendProperty(dst, message.PropKeys, r.Key)
	default:
		dst = appendProperty(dst, message.PropKeys, encoding.AppendEncode([]byte(binaryKey), r.Key))
	}
	switch {
	case r.Value == nil:
		dst = appendProperty(dst, message.PropNoBody, []byte(message.BodyNull))
	case len(r.Value) == 0:
		dst = appendProperty(dst, message.PropNoBody, []byte(message.BodyEmpty))
	}
	var buffer [64]byte
	rest := strconv.AppendInt(buffer[:0], r.Timestamp, 10)
	for i, h := range r.Headers {
		rest = append(append(rest, ','), url.QueryEscape(h.Key)...)
		switch {
		case h.Value == nil:
			rest = append(rest, '!')
		case r.isProperty(i):
			dst = appendProperty(dst, h.Key, h.Value)
		default:
			rest = encoding.AppendEncode(append(rest, '='), h.Value)
		}
	}
	return appendProperty(dst, message.PropKafka, rest)
}

// isProperty reports whether the header with an index becomes a property. Of headers with the same name, only the last can.
func (r *Record) isProperty(i int) bool {
	h := r.Headers[i]
	if !isText([]byte(h.Key)) || !isText(h.Value) || isSystem(h.Key) && h.Key != message.PropTags {
		return false
	}
	return !slices.ContainsFunc(r.Headers[i+1:], func(later kmsg.Header) bool { return later.Key == h.Key })
}

var mapped = []string{message.PropKeys, message.PropNoBody, message.PropKafka}

// FromMessage sets r to the record for a stored message. body is the message's body after decompression. r points into m.
func (r *Record) FromMessage(m *message.Record, body []byte) {
	var found [3][]byte
	message.FindProperties(m.Properties, mapped, found[:])
	*r = Record{Timestamp: m.BornTimestamp, Key: keyOf(found[0]), Value: body, Headers: r.Headers[:0]}
	if len(body) == 0 {
		r.Value = nil
		if string(found[1]) == message.BodyEmpty {
			r.Value = []byte{}
		}
	}
	if r.restore(found[2], m.Properties) {
		return
	}
	r.Timestamp, r.Headers = m.BornTimestamp, r.Headers[:0]
	message.EachProperty(m.Properties, func(name, value []byte) bool {
		if key := string(name); !isSystem(key) || key == message.PropTags || key == message.PropUniqueKey {
			r.Headers = append(r.Headers, kmsg.Header{Key: key, Value: value})
		}
		return true
	})
}

// TimestampOf returns the timestamp of the record for a stored message.
func TimestampOf(m *message.Record) int64 {
	var r Record
	r.FromMessage(m, nil)
	return r.Timestamp
}

func keyOf(keys []byte) []byte {
	if text, isBinary := bytes.CutPrefix(keys, []byte(binaryKey)); isBinary {
		if key, err := encoding.AppendDecode([]byte{}, text); err == nil {
			return key
		}
	}
	return keys
}

// restore sets the time and the headers from the value of message.PropKafka. It reports whether that value is valid.
func (r *Record) restore(rest, properties []byte) bool {
	if rest == nil {
		return false
	}
	item, rest, more := bytes.Cut(rest, []byte{','})
	var err error
	if r.Timestamp, err = strconv.ParseInt(string(item), 10, 64); err != nil {
		return false
	}
	for referenced := 0; more; {
		if len(r.Headers) == MaxHeaders {
			return false
		}
		item, rest, more = bytes.Cut(rest, []byte{','})
		item, isNull := bytes.CutSuffix(item, []byte{'!'})
		name, value, isInline := bytes.Cut(item, []byte{'='})
		var h kmsg.Header
		if h.Key, err = url.QueryUnescape(string(name)); err != nil {
			return false
		}
		switch {
		case isNull:
		case isInline:
			if h.Value, err = encoding.AppendDecode([]byte{}, value); err != nil {
				return false
			}
		default:
			if h.Value, _ = message.FindProperty(properties, h.Key); h.Value == nil {
				continue // A script may have removed the property from an export.
			}
			// A forged list could name one large property many times.
			if referenced += len(h.Value); referenced > len(properties) {
				return false
			}
		}
		r.Headers = append(r.Headers, h)
	}
	return true
}
