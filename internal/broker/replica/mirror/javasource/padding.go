// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package javasource

// DLedger writes a header before each record. A mirror has an ordinary log, yet records should keep their positions, and no record is small
// enough to fill the gaps. So each record grows up to the next one, by separators behind its properties, which all clients skip:
//
//	source   |header|record 1|header|record 2|header|record 3|blank        |
//	mirror   |record 1..............|record 2.......|record 3.......|blank |
//
// The first record of a file moves to the start of the file. A record whose properties are full cannot grow: then the next record moves up,
// and grows more. The result depends only on the file, so all replicas of a mirror write the same bytes.
//
// The checksum of the body stays valid. DLedger writes no checksum of the whole record (__CRC32#), and other logs are not padded.

import (
	"encoding/binary"

	"github.com/goddard-mq/goddard/internal/wire/message"
)

const (
	entryHeader = 48   // bytes that DLedger writes before a record
	separator   = 0x02 // ends a property
)

// paddedEnd returns where a record that ends at end in the source should end in the mirror. A file keeps room for its blank.
func paddedEnd(end, header, fileSize int64) int64 {
	if used := end % fileSize; used == 0 || used+header+message.BlankSize > fileSize {
		return end
	}
	return end + header
}

// appendPadded appends a record for position pos of the mirror, and extends it towards end. properties is their length in bytes.
func appendPadded(dst, record []byte, properties int, pos, end int64) []byte {
	padding := int(min(end-pos-int64(len(record)), int64(message.MaxProperties-properties)))
	dst = append(dst, record...)
	b := dst[len(dst)-len(record):]
	binary.BigEndian.PutUint32(b, uint32(len(record)+padding))
	binary.BigEndian.PutUint64(b[message.PosPhysicalOffset:], uint64(pos))
	binary.BigEndian.PutUint16(b[len(record)-properties-2:], uint16(properties+padding))
	for range padding {
		dst = append(dst, separator)
	}
	return dst
}

// appendBlank appends the blank that fills the last size bytes of a file.
func appendBlank(dst []byte, size int64) []byte {
	dst = binary.BigEndian.AppendUint32(dst, uint32(size))
	dst = binary.BigEndian.AppendUint32(dst, message.MagicBlank)
	return append(dst, make([]byte, size-message.BlankSize)...)
}
