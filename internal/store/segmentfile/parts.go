// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package segmentfile

// A block of records that a broker compresses is stored as several parts, each of which is a block of package archive.
// The index lists only the whole block, so it does not grow, and neither does the memory of a broker. Small parts limit
// what damage costs, and what the read of a single record must decompress.

import (
	"encoding/binary"
	"fmt"

	"github.com/goddard-mq/goddard/internal/disk/archive"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// PartBytes is the size of the largest part before compression, unless it has only one record.
const PartBytes = 16 << 10

// AddCompressed appends a block of valid records as parts. A part that does not shrink is stored as it is.
func AddCompressed(out *archive.Builder, records []byte) archive.Span {
	begin := out.Len()
	out.Compress = true
	for len(records) > 0 {
		size := recordSize(records)
		for size < len(records) && size+recordSize(records[size:]) <= PartBytes {
			size += recordSize(records[size:])
		}
		out.Add(records[:size])
		records = records[size:]
	}
	out.Compress = false
	return archive.Span{Offset: int64(begin), Size: int64(out.Len() - begin)}
}

func recordSize(records []byte) int { return int(binary.BigEndian.Uint32(records)) }

// parts reads a block, and returns its parts as they are stored. A plain block is its only part.
func (r Reader) parts(at archive.Span) (parts [][]byte, err error) {
	data, err := r.Bytes(at)
	if err != nil {
		return nil, err
	}
	for len(data) > 0 || len(parts) == 0 {
		if len(data) < headBytes || archive.BlockSize(data) > int64(len(data)) {
			return nil, fmt.Errorf("%w: block at byte %d: it is incomplete", ErrDamaged, at.Offset)
		}
		size := archive.BlockSize(data)
		parts = append(parts, data[:size:size])
		data = data[size:]
	}
	return parts, nil
}

func decodePart(at archive.Span, part []byte) ([]byte, error) {
	content, err := archive.DecodeBlock(part)
	if err != nil {
		return nil, fmt.Errorf("%w: block at byte %d: %w", ErrDamaged, at.Offset, err)
	}
	return content, nil
}

// Block returns the content of a block of records or of a bucket, after it has verified the checksums.
func (r Reader) Block(at archive.Span) (content []byte, err error) {
	parts, err := r.parts(at)
	if err != nil {
		return nil, err
	}
	if len(parts) == 1 {
		return decodePart(at, parts[0])
	}
	content = make([]byte, 0, min(len(parts), usualParts)*PartBytes)
	for _, part := range parts {
		records, err := decodePart(at, part)
		if err != nil {
			return nil, err
		}
		if content = append(content, records...); len(content) > archive.MaxObject {
			return nil, fmt.Errorf("%w: block at byte %d: it is larger than an object", ErrDamaged, at.Offset)
		}
	}
	return content, nil
}

// usualParts is about the number of parts in a full block.
const usualParts = 17

// Near is like Block, but returns only the part that has the record at a physical offset, or a neighbor if there is no
// such record. in is the entry of the block in Index.Positions.
func (r Reader) Near(at archive.Span, in Positions, position int64) (records []byte, err error) {
	parts, err := r.parts(at)
	if err != nil {
		return nil, err
	}
	// The records of a queue are mostly spread evenly over the log, so the first guess is seldom far off.
	i := int(float64(position-in.First) / float64(max(in.Last-in.First, 1)) * float64(len(parts)))
	for low, high := 0, len(parts)-1; low <= high; {
		i = min(max(i, low), high)
		if records, err = decodePart(at, parts[i]); err != nil || len(parts) == 1 {
			return records, err
		}
		var before, behind bool
		err = EachRecord(records, func(_ []byte, record *message.Record) error {
			before = before || record.PhysicalOffset <= position
			behind = behind || record.PhysicalOffset >= position
			return nil
		})
		switch {
		case err != nil || before == behind:
			return records, err
		case before:
			low = i + 1
		default:
			high = i - 1
		}
	}
	return records, nil
}
