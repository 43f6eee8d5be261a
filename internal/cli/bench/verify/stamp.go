// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package verify

import (
	"encoding/binary"
	"hash/crc32"
	"time"
)

// purpose is the reason why a message is sent.
type purpose uint8

const (
	numbered   purpose = iota // it must arrive once it is acknowledged
	rolledBack                // its transaction is rolled back, so it must not arrive
	probe                     // it shows that its queue works, and its number is the round of probes
)

// stamp is the content of a message.
type stamp struct {
	purpose purpose
	stream  uint32
	number  int64
	sent    time.Duration // is the time since the ledger was created, so that no clock needs to be right
}

// stampBytes is the size of an encoded stamp without its checksum.
const stampBytes = 1 + 4 + 8 + 8

func (s stamp) encode() []byte {
	body := append(make([]byte, 0, stampBytes+crc32.Size), byte(s.purpose))
	body = binary.BigEndian.AppendUint32(body, s.stream)
	body = binary.BigEndian.AppendUint64(body, uint64(s.number))
	body = binary.BigEndian.AppendUint64(body, uint64(s.sent))
	return binary.BigEndian.AppendUint32(body, crc32.ChecksumIEEE(body))
}

// decodeStamp reports false for a body that is damaged or is no stamp.
func decodeStamp(body []byte) (stamp, bool) {
	if len(body) != stampBytes+crc32.Size {
		return stamp{}, false
	}
	s := stamp{
		purpose: purpose(body[0]),
		stream:  binary.BigEndian.Uint32(body[1:]),
		number:  int64(binary.BigEndian.Uint64(body[5:])),
		sent:    time.Duration(binary.BigEndian.Uint64(body[13:])),
	}
	return s, binary.BigEndian.Uint32(body[stampBytes:]) == crc32.ChecksumIEEE(body[:stampBytes])
}
