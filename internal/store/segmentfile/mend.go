// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package segmentfile

// This file gets what it can out of a damaged block of records.

import (
	"encoding/binary"
	"slices"

	"github.com/goddard-mq/goddard/internal/disk/archive"
	"github.com/goddard-mq/goddard/internal/disk/bitflip"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// pageBytes is the size of the parts in which a damaged block is read, because a disk fails to read single sectors.
const pageBytes = 4096

// Remains returns the bytes of a damaged block, with zeros in place of those that cannot be read.
func (r Reader) Remains(at archive.Span) ([]byte, error) {
	if at.Offset < 0 || at.Size < headBytes || at.Size > archive.MaxObject || at.Offset >= r.Size {
		return nil, nil
	}
	data := make([]byte, at.Size)
	for from, end := at.Offset, min(at.Offset+at.Size, r.Size); from < end; {
		size := min(pageBytes-from%pageBytes, end-from)
		page, err := r.Bytes(archive.Span{Offset: from, Size: size})
		if err != nil && !IsDamage(err) {
			return nil, err
		}
		copy(data[from-at.Offset:], page)
		from += size
	}
	return data, nil
}

// Mend returns the records of a block in which exactly one bit has flipped, wherever it is. It reports false after other damage.
func Mend(block []byte) (records []byte, ok bool) {
	const sizeBytes = 4
	if len(block) < headBytes {
		return nil, false
	}
	covered := slices.Concat(block[:sizeBytes], block[headBytes:])
	if !bitflip.Correct(covered, binary.BigEndian.Uint32(block[sizeBytes:])) {
		return nil, false
	}
	// Larger damage can look like one bit by chance. The checksums of the bodies then show it.
	records = covered[sizeBytes:]
	rightSize := int64(binary.BigEndian.Uint32(covered)) == int64(len(records))
	if !rightSize || EachRecord(records, func([]byte, *message.Record) error { return nil }) != nil {
		return nil, false
	}
	return records, true
}

// IntactRecords returns those records in a damaged block whose layout and body are right, and that fits accepts. It calls
// fits in the order of the block. follows is true for a record that directly follows one that was accepted.
//
// Only the checksum of the block covers the other fields of a record, so a copy from another broker is better.
func IntactRecords(block []byte, fits func(r *message.Record, follows bool) bool) (records []byte) {
	var r message.Record
	follows := false
	for at := headBytes; at < len(block); {
		size := intactAt(block[at:], &r)
		follows = size > 0 && fits(&r, follows)
		if follows {
			records = append(records, block[at:at+size]...)
		}
		if size == 0 { // A record with a damaged body is passed as a whole, because a body can look like records.
			if n, err := message.DecodeRecord(block[at:], &r, false); err == nil {
				size = n
			}
		}
		at += max(size, 1)
	}
	return records
}

// intactAt decodes the record at the start of data, and returns its size. It returns 0 if there is no intact one.
func intactAt(data []byte, r *message.Record) int {
	if size, err := message.DecodeRecord(data, r, true); err == nil {
		return size
	}
	return 0
}
