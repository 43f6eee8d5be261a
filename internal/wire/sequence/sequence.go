// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package sequence defines sequenced batches, whose messages a broker stores only once in any topic. RocketMQ has no such
// feature.
//
// A producer has a random id, and numbers its messages for each queue. A sequenced batch has message.FlagSequenced and
// consecutive numbers, and the UNIQ_KEY of each message is the text of its ID.
package sequence

import (
	"encoding/binary"
	"encoding/hex"
	"math"

	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// FieldMayOvertake is a field in the header of a sequenced batch. It says that an earlier batch of the producer may be
// neither stored nor given up. The broker then stores the batch only if it continues the stored numbers.
const FieldMayOvertake = "mayOvertake"

// These are the reasons for which a broker refuses a sequenced batch.
const (
	ErrOvertakes protocol.Cause = "the batch may overtake an earlier one of its producer"
	ErrOutdated  protocol.Cause = "the batch is older than all that the broker remembers of its producer"
)

// ID identifies a message of a sequenced batch.
type ID struct {
	Producer  int64
	Epoch     int16 // rises when the producer begins its numbers again
	Partition uint16
	Number    int32
}

const idBytes = 16

// Append appends the id as 32 hexadecimal digits in upper case.
func (id ID) Append(dst []byte) []byte {
	const digits = "0123456789ABCDEF"
	var raw [idBytes]byte
	binary.BigEndian.PutUint64(raw[:], uint64(id.Producer))
	binary.BigEndian.PutUint16(raw[8:], uint16(id.Epoch))
	binary.BigEndian.PutUint16(raw[10:], id.Partition)
	binary.BigEndian.PutUint32(raw[12:], uint32(id.Number))
	var text [2 * idBytes]byte
	for i, b := range raw {
		text[2*i], text[2*i+1] = digits[b>>4], digits[b&15]
	}
	return append(dst, text[:]...)
}

// Of returns the id in the properties of a message. ok is false if they have none.
func Of(properties []byte) (id ID, ok bool) {
	var raw [idBytes]byte
	text, _ := message.FindProperty(properties, message.PropUniqueKey)
	if len(text) != 2*idBytes {
		return ID{}, false
	}
	if _, err := hex.Decode(raw[:], text); err != nil {
		return ID{}, false
	}
	id = ID{
		Producer:  int64(binary.BigEndian.Uint64(raw[:])),
		Epoch:     int16(binary.BigEndian.Uint16(raw[8:])),
		Partition: binary.BigEndian.Uint16(raw[10:]),
		Number:    int32(binary.BigEndian.Uint32(raw[12:])),
	}
	return id, id.Number >= 0
}

// Add returns the number that comes n places after another. The numbers begin again at 0 after math.MaxInt32.
func Add(number, n int32) int32 { return (number + n) & math.MaxInt32 }

// Distance returns how many places the number to comes after the number from. It is negative if to comes before.
func Distance(from, to int32) int32 { return (to - from) << 1 >> 1 }
