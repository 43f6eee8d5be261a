// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package commitlog

import (
	"bytes"

	"github.com/goddard-mq/goddard/internal/wire/message"
)

// OnlyBlankDamaged reports whether the damage at a physical offset has hit only the blank record that ends a file, and so no
// message. The field checksums show that: the previous record has one, and the offset has none. So the offset must lie below
// a checkpoint, which syncs them. In case of doubt, the result is false. It may read the whole file.
func (l *Log) OnlyBlankDamaged(off int64) bool {
	start := l.files.Start(off)
	end := start + l.cfg.FileSize
	// If no record fits, the checksum at the offset is that of the next file's first record.
	head := make([]byte, min(end-off, int64(message.BodyPos(0))))
	fits := end-off > int64(len(head))
	if off == start || len(head) < message.BlankSize || !l.files.Has(end) || fits && l.HasChecksum(off) {
		return false
	}
	if _, err := l.files.ReadAt(head, off); err != nil || len(bytes.TrimRight(head, "\x00")) > message.BlankSize {
		return false
	}
	s := l.Scan(start, off, CheckLayout)
	defer s.Close()
	var last message.Record
	for s.Pos() < off {
		if _, err := s.Next(&last); err != nil {
			return false
		}
	}
	_, follows, err := l.Resync(off+1, end, CheckLayout)
	return err == nil && !follows && l.HasChecksum(last.PhysicalOffset)
}
