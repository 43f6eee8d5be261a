// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package summary

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
)

// Summary is an encoded summary whose layout is valid. It has a header, and an item for each record:
//
//	 0        4                 12       16       20
//	+--------+-----------------+--------+--------+---------
//	| crc    | physical offset | log    | size   | items
//	+--------+-----------------+--------+--------+---------
//
//	 0        4                 12       16       20   22
//	+--------+-----------------+--------+--------+----+---------------
//	| size   | store time      | fields | tags   | n  | n hashes of 4
//	+--------+-----------------+--------+--------+----+---------------
//
// In the header, "log" is the size of all records, and "size" that of the summary. The crc is the CRC-32C of the
// records, followed by the rest of the summary. The highest bit of a hash is set if it is the hash of the tags.
type Summary []byte

const (
	headerSize = 20
	itemSize   = 22 // without the hashes
	hashSize   = 4
)

// Item is what a summary holds about one record.
type Item struct {
	PhysicalOffset int64 // is not encoded, because it follows from the sizes
	Size           int32
	StoreTimestamp int64
	FieldChecksum  uint32
	TagsCode       int32
	// Hashes are those of the record's keys, in the order of the index. None is negative.
	Hashes []int32
	// HasTags is true if the last of Hashes is that of the tags.
	HasTags bool
}

// checksum returns the crc of the summary, given the records that it describes.
func (s Summary) checksum(records []byte) uint32 {
	table := crc32.MakeTable(crc32.Castagnoli)
	return crc32.Update(crc32.Checksum(records, table), table, s[4:])
}

// Begin returns the physical offset of the first record.
func (s Summary) Begin() int64 { return int64(binary.BigEndian.Uint64(s[4:])) }

// End returns the physical offset after the last record.
func (s Summary) End() int64 { return s.Begin() + int64(binary.BigEndian.Uint32(s[12:])) }

// Matches reports whether neither the summary nor its records have changed since it was built.
func (s Summary) Matches(records []byte) bool {
	return binary.BigEndian.Uint32(s) == s.checksum(records)
}

// Each decodes the items into it, one after the other, and calls f for each. It reuses the memory of it.Hashes.
func (s Summary) Each(it *Item, f func()) {
	be := binary.BigEndian
	it.PhysicalOffset = s.Begin()
	for b := s[headerSize:]; len(b) > 0; it.PhysicalOffset += int64(it.Size) {
		it.Size = int32(be.Uint32(b))
		it.StoreTimestamp = int64(be.Uint64(b[4:]))
		it.FieldChecksum = be.Uint32(b[12:])
		it.TagsCode = int32(be.Uint32(b[16:]))
		it.Hashes = it.Hashes[:0]
		it.HasTags = false
		n := be.Uint16(b[20:])
		for b = b[itemSize:]; n > 0; n-- {
			hash := int32(be.Uint32(b))
			it.Hashes = append(it.Hashes, hash&math.MaxInt32)
			it.HasTags = hash < 0
			b = b[hashSize:]
		}
		f()
	}
}

// ErrInvalid is wrapped by the errors of Parse.
var ErrInvalid = errors.New("invalid summary")

// Parse returns the summary at the start of b, without a copy. It checks the layout, but not the checksum.
func Parse(b []byte) (Summary, error) {
	be := binary.BigEndian
	if len(b) < headerSize {
		return nil, fmt.Errorf("%w: it is cut off after %d bytes", ErrInvalid, len(b))
	}
	size := int64(be.Uint32(b[16:]))
	if size <= headerSize || size > int64(len(b)) {
		return nil, fmt.Errorf("%w: its size is %d, and %d bytes are left", ErrInvalid, size, len(b))
	}
	s := Summary(b[:size:size])
	total := int64(0)
	for items := s[headerSize:]; len(items) > 0; {
		n := itemSize
		if len(items) >= n {
			n += hashSize * int(be.Uint16(items[20:]))
		}
		if n > len(items) || int32(be.Uint32(items)) <= 0 {
			return nil, fmt.Errorf("%w: the item at byte %d is cut off or has no size", ErrInvalid, len(s)-len(items))
		}
		total += int64(be.Uint32(items))
		items = items[n:]
	}
	if s.Begin() < 0 || s.End() < 0 || s.End()-s.Begin() != total {
		return nil, fmt.Errorf("%w: records of %d bytes cannot lie from %d to %d", ErrInvalid, total, s.Begin(), s.End())
	}
	return s, nil
}

// Builder builds summaries. The zero value is ready for use.
type Builder struct{ items []byte }

// Add adds the item of the next record. It must have fewer than 65,536 hashes.
func (b *Builder) Add(it *Item) {
	be := binary.BigEndian
	dst := be.AppendUint32(b.items, uint32(it.Size))
	dst = be.AppendUint64(dst, uint64(it.StoreTimestamp))
	dst = be.AppendUint32(dst, it.FieldChecksum)
	dst = be.AppendUint32(dst, uint32(it.TagsCode))
	dst = be.AppendUint16(dst, uint16(len(it.Hashes)))
	for _, hash := range it.Hashes {
		dst = be.AppendUint32(dst, uint32(hash))
	}
	if it.HasTags {
		dst[len(dst)-hashSize] |= 0x80
	}
	b.items = dst
}

// Finish returns the summary of the added records, which begin at a physical offset, and empties the Builder.
func (b *Builder) Finish(offset int64, records []byte) Summary {
	be := binary.BigEndian
	s := make(Summary, headerSize+len(b.items))
	be.PutUint64(s[4:], uint64(offset))
	be.PutUint32(s[12:], uint32(len(records)))
	be.PutUint32(s[16:], uint32(len(s)))
	copy(s[headerSize:], b.items)
	be.PutUint32(s, s.checksum(records))
	b.items = b.items[:0]
	return s
}
