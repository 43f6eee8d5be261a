// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package segmentfile

// This file gets what it can out of a damaged block of records.

import (
	"github.com/goddard-mq/goddard/internal/disk/archive"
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

// Mend returns the records of a block in whose parts at most one bit each has flipped. It reports false after other damage.
func Mend(block []byte) (records []byte, ok bool) {
	for !ok || len(block) > 0 {
		var content []byte
		var size int
		if content, size, ok = archive.MendBlock(block); !ok || len(records) > archive.MaxObject {
			return nil, false
		}
		records = append(records, content...)
		block = block[size:]
	}
	// Larger damage can look like one bit by chance. The checksums of the bodies then show it.
	if EachRecord(records, func([]byte, *message.Record) error { return nil }) != nil {
		return nil, false
	}
	return records, true
}

// IntactRecords returns those records in a damaged block whose layout and body are right, and that fits accepts. It calls
// fits in the order of the block. follows is true for a record that directly follows one that was accepted. A damaged
// compressed part loses all its records.
//
// Only the checksum of the block covers the other fields of a record, so a copy from another broker is better.
func IntactRecords(block []byte, fits func(r *message.Record, follows bool) bool) (records []byte) {
	var r message.Record
	follows := false
	offer := func(encoded []byte, r *message.Record) error {
		if follows = fits(r, follows); follows {
			records = append(records, encoded...)
		}
		return nil
	}
	frameEnd := 0 // is where a damaged compressed part claims to end; what looks like a record in it is none
	for at := 0; at < len(block) && len(records) <= archive.MaxObject; {
		rest := block[at:]
		if archive.LooksCompressed(rest) {
			if content, size, ok := archive.MendBlock(rest); ok && EachRecord(content, offer) == nil {
				at += size
				frameEnd = 0
				continue
			}
			if size := archive.BlockSize(rest); size <= int64(len(rest)) {
				frameEnd = at + int(size)
			}
		}
		size := 0
		if at >= frameEnd {
			size = intactAt(rest, &r)
		}
		if size > 0 {
			_ = offer(rest[:size], &r)
		} else {
			follows = false
			// A record with a damaged body is passed as a whole, because a body can look like records.
			if n, err := message.DecodeRecord(rest, &r, false); err == nil && at >= frameEnd {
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
