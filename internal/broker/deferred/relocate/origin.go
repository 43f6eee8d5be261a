// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package relocate

import (
	"bytes"
	"strconv"

	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Origin says where a moved message comes from.
type Origin struct {
	Previous int64 // physical offset of the record that the copy replaces

	// The first record of the message, which its producer knows.
	PhysicalOffset int64
	QueueOffset    int64
	StoreTimestamp int64 // ms
	Level          int64 // its delay level; 0: it was a timed or half message
}

// originPrefix starts the property text of a copy. The fields of Origin follow, each with a comma, and then 0x02. The part has no 0x01, so it is
// no property: Java brokers ignore it, and clients cannot set it, because only well-formed properties of waiting messages are stored.
const originPrefix = "MOVED="

func (o *Origin) fields() [5]*int64 {
	return [...]*int64{&o.Previous, &o.PhysicalOffset, &o.QueueOffset, &o.StoreTimestamp, &o.Level}
}

func (o *Origin) encode() []byte {
	text := []byte(originPrefix)
	for _, field := range o.fields() {
		text = append(strconv.AppendInt(text, *field, 10), ',')
	}
	return append(text, 0x02)
}

// OriginOf returns the origin of a record, and whether the record is a copy. Any other record is its own first record.
func OriginOf(r *message.Record) (o Origin, moved bool) {
	own := Origin{PhysicalOffset: r.PhysicalOffset, QueueOffset: r.QueueOffset, StoreTimestamp: r.StoreTimestamp}
	rest, found := bytes.CutPrefix(r.Properties, []byte(originPrefix))
	if !found || string(r.Topic) != protocol.TopicWheelTimer && string(r.Topic) != protocol.TopicTransHalf {
		return own, false
	}
	for _, field := range o.fields() {
		digits, after, _ := bytes.Cut(rest, []byte{','})
		n, err := strconv.ParseInt(string(digits), 10, 64)
		if err != nil {
			return own, false
		}
		*field, rest = n, after
	}
	if len(rest) == 0 || rest[0] != 0x02 || o.Previous >= r.PhysicalOffset {
		return own, false
	}
	return o, true
}

// FirstRecord returns a record as it was before it was moved.
func FirstRecord(r *message.Record) *message.Record {
	o, moved := OriginOf(r)
	if !moved {
		return r
	}
	first := *r
	first.PhysicalOffset, first.QueueOffset, first.StoreTimestamp = o.PhysicalOffset, o.QueueOffset, o.StoreTimestamp
	_, first.Properties, _ = bytes.Cut(r.Properties, []byte{0x02})
	if o.Level > 0 {
		first.Topic, first.QueueID, first.PreparedOffset = []byte(protocol.TopicSchedule), int32(o.Level-1), 0
		first.Properties = message.NormalizeProperties(nil, first.Properties, message.PropTimerOutMs)
		first.Properties = message.AppendProperty(first.Properties, message.PropDelay, strconv.FormatInt(o.Level, 10))
	}
	return &first
}
