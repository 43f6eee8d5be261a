// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"fmt"

	"github.com/goddard-mq/goddard/internal/disk/segment"
	"github.com/goddard-mq/goddard/internal/store/consumequeue"
)

// InPlace holds records that a read has left in the files of the log, so that the kernel can copy them to a socket. Only their headers are checked.
// The zero value is empty.
type InPlace struct {
	files   *segment.Files
	parts   []filePart
	size    int
	records int
}

// filePart is a run of records in one file.
type filePart struct {
	offset int64
	size   int
}

// appendPart adds a part to a list, or extends the last one if the part follows it in the same file.
func appendPart(parts []filePart, part filePart, files *segment.Files) []filePart {
	last := len(parts) - 1
	if last < 0 || parts[last].offset+int64(parts[last].size) != part.offset || part.offset == files.Start(part.offset) {
		return append(parts, part)
	}
	parts[last].size += part.size
	return parts
}

// minInPlace is the size from which records stay in their files. For smaller ones, the read of the header costs more than is saved.
const minInPlace = 16 << 10

// Reset makes p empty, and keeps its memory. p may be nil.
func (p *InPlace) Reset() {
	if p != nil {
		*p = InPlace{parts: p.parts[:0]}
	}
}

// Len returns the size of the records. p may be nil.
func (p *InPlace) Len() int {
	if p == nil {
		return 0
	}
	return p.size
}

// Records returns the number of records.
func (p *InPlace) Records() int { return p.records }

// SendTo writes the records to a non-blocking socket, as far as that works without waiting for the peer, and returns the number of bytes.
func (p *InPlace) SendTo(socket uintptr) (sent int) {
	for _, part := range p.parts {
		n := p.files.SendTo(socket, part.offset, part.size)
		if sent += n; n < part.size {
			break
		}
	}
	return sent
}

// ReadEnd fills b with the last bytes of the records.
func (p *InPlace) ReadEnd(b []byte) error {
	for i := len(p.parts) - 1; len(b) > 0; i-- {
		part := p.parts[i]
		n := min(part.size, len(b))
		at := part.offset + int64(part.size-n)
		if _, err := p.files.ReadAt(b[len(b)-n:], at); err != nil {
			return fmt.Errorf("read the log at physical offset %d: %w", at, err)
		}
		b = b[:len(b)-n]
	}
	return nil
}

// leaveInPlace adds the record of u, which has number n, to ReadRequest.InPlace, and reports whether it has. Records that are small, in memory,
// compressed or suspicious, and those that a filter has to see, must be read. So must all that follow them.
func (x *reading) leaveInPlace(u consumequeue.Unit, n int64, checkTags bool) bool {
	p, log := x.r.InPlace, x.local.log
	if p == nil || p.size < x.res.Bytes || u.Size < minInPlace || checkTags || x.filtersRecords() || log.InTail(u.PhysicalOffset) {
		return false
	}
	files := log.Files()
	start, end := files.Start(u.PhysicalOffset), u.PhysicalOffset+int64(u.Size)
	if end > min(log.Confirmed(), start+files.FileSize()) || files.Compressed(start) {
		return false
	}
	head, err := log.Read(x.head[:0], u.PhysicalOffset, len(x.head))
	if err != nil || checkRecord(head, u, false) != nil || !x.q.isAt(head, n) && x.q.recordsHavePosition() {
		return false
	}
	p.parts = appendPart(p.parts, filePart{u.PhysicalOffset, int(u.Size)}, files)
	p.files, p.size = files, p.size+int(u.Size)
	p.records++
	x.lastRecordMissing, x.res.Count, x.res.Bytes = false, x.res.Count+u.Messages(), x.res.Bytes+int(u.Size)
	return true
}
