// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package commitlog

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/goddard-mq/goddard/internal/disk/segment"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// ErrNoRecord is returned if there is no record at an offset, or none that readers may see yet.
var ErrNoRecord = errors.New("no record at this offset")

// headerSize is enough for the fixed fields of every record up to its store time.
const headerSize = 76

// InTail reports whether the byte at off is in memory.
func (l *Log) InTail(off int64) bool { return l.tail.contains(off) }

// readable reports whether readers may see the bytes [off, off+size) of the log.
func (l *Log) readable(off int64, size int) bool {
	return off >= l.first.Load() && size >= 0 && off <= l.confirmed.Load()-int64(size)
}

// ReadTail is like Read, but reads only from memory, so the caller need not verify checksums. If the bytes are not
// readable or not in memory, ok is false and dst is unchanged.
func (l *Log) ReadTail(dst []byte, off int64, size int) (_ []byte, ok bool) {
	ok = l.readable(off, size) && l.tail.view(off, size, func(b []byte) { dst = append(dst, b[:size]...) })
	return dst, ok
}

// Read appends the bytes [off, off+size) of the log to dst. They must be in one file. It returns segment.ErrGone if the file
// was removed. After an error, dst is unchanged.
func (l *Log) Read(dst []byte, off int64, size int) ([]byte, error) {
	if b, ok := l.ReadTail(dst, off, size); ok {
		return b, nil
	}
	if !l.readable(off, size) {
		return dst, ErrNoRecord
	}
	n := len(dst)
	dst = slices.Grow(dst, size)[:n+size]
	if _, err := l.files.ReadAt(dst[n:], off); err != nil {
		return dst[:n], err
	}
	return dst, nil
}

// ReadRecord appends the complete record at off to dst and decodes it into r, whose slices alias dst. It returns ErrNoRecord
// if there is no record with this physical offset. If the record is damaged, the error is also a *BadRecord.
func (l *Log) ReadRecord(dst []byte, off int64, r *message.Record) ([]byte, error) {
	n := len(dst)
	dst, err := l.Read(dst, off, message.BlankSize)
	if err != nil {
		return dst, noRecord(err)
	}
	size := int(int32(binary.BigEndian.Uint32(dst[n:])))
	magic := binary.BigEndian.Uint32(dst[n+4:])
	dst = dst[:n]
	if magic != message.MagicV1 && magic != message.MagicV2 || size < message.BlankSize || int64(size) > l.cfg.FileSize-off%l.cfg.FileSize {
		return dst, ErrNoRecord
	}
	if dst, err = l.Read(dst, off, size); err != nil {
		return dst, noRecord(err)
	}
	fromFile := !l.InTail(off)
	_, err = message.DecodeRecord(dst[n:], r, fromFile)
	switch {
	case err == nil && r.PhysicalOffset == off && fromFile && l.FieldsChanged(off, dst[n:]):
		return dst[:n], fmt.Errorf("%w: %w", ErrNoRecord, l.changedRecord(off))
	case err == nil && r.PhysicalOffset == off:
		return dst, nil
	case err == nil || size < headerSize || int64(binary.BigEndian.Uint64(dst[n+message.PosPhysicalOffset:])) != off:
		return dst[:n], ErrNoRecord
	}
	return dst[:n], fmt.Errorf("%w: %w", ErrNoRecord, &BadRecord{Path: l.files.Path(off), Offset: off, Reason: err.Error()})
}

// smallRecord is the size up to which ReadWithoutBody reads complete records. maxTail is the maximum size of topic and
// properties, which follow the body.
const (
	smallRecord = 16 << 10
	maxTail     = 2 + math.MaxInt16 + 2 + message.MaxProperties
)

// ReadWithoutBody is like ReadRecord, but r.Body is empty, and the body of a large record is not read. Checksums are not
// verified. The bytes appended to dst, which r aliases, are not a valid record.
func (l *Log) ReadWithoutBody(dst []byte, off int64, r *message.Record) ([]byte, error) {
	return l.readWithoutBody(dst, off, r, false)
}

// ReadFields is like ReadWithoutBody, but verifies the field checksum. If that differs, the error is also a *BadRecord.
func (l *Log) ReadFields(dst []byte, off int64, r *message.Record) ([]byte, error) {
	return l.readWithoutBody(dst, off, r, !l.InTail(off))
}

func (l *Log) readWithoutBody(dst []byte, off int64, r *message.Record, verify bool) ([]byte, error) {
	n, be := len(dst), binary.BigEndian
	dst, err := l.Read(dst, off, headerSize)
	if err != nil {
		return dst, noRecord(err)
	}
	size, magic, body := int(int32(be.Uint32(dst[n:]))), be.Uint32(dst[n+4:]), message.BodyPos(int32(be.Uint32(dst[n+message.PosSysFlag:])))
	dst = dst[:n]
	if magic != message.MagicV1 && magic != message.MagicV2 || size <= body || int64(size) > l.cfg.FileSize-off%l.cfg.FileSize {
		return dst, ErrNoRecord
	}
	var sum uint32
	if size <= smallRecord {
		dst, err = l.Read(dst, off, size)
		sum = FieldChecksum(dst[n:])
	} else if dst, err = l.Read(dst, off, body); err == nil {
		tail := size - body - int(int32(be.Uint32(dst[n+body-4:])))
		if tail < 0 || tail > maxTail {
			return dst[:n], ErrNoRecord
		}
		dst, err = l.Read(dst, off+int64(size-tail), tail)
		sum = checksumAround(dst[n:n+body], dst[n+body:])
		be.PutUint32(dst[n:], uint32(body+tail))
		be.PutUint32(dst[n+body-4:], 0)
	}
	if err != nil {
		return dst[:n], noRecord(err)
	}
	if _, err := message.DecodeRecord(dst[n:], r, false); err != nil || r.PhysicalOffset != off || r.EndMissing() {
		return dst[:n], ErrNoRecord
	}
	if verify && l.differs(off, sum) {
		return dst[:n], fmt.Errorf("%w: %w", ErrNoRecord, l.changedRecord(off))
	}
	r.Size, r.Body = int32(size), nil
	return dst, nil
}

func noRecord(err error) error {
	if errors.Is(err, segment.ErrGone) {
		return ErrNoRecord
	}
	return err
}

// StoreTime returns the store time of the record at off, in ms. It verifies the field checksum like ReadFields.
func (l *Log) StoreTime(off int64) (int64, error) {
	if off < l.confirmed.Load() && !l.InTail(off) && l.HasChecksum(off) {
		var r message.Record
		if _, err := l.ReadFields(nil, off, &r); err != nil {
			return 0, err
		}
		return r.StoreTimestamp, nil
	}
	var scratch [headerSize]byte
	b, err := l.Read(scratch[:0], off, headerSize)
	if err != nil {
		return 0, noRecord(err)
	}
	be := binary.BigEndian
	if magic := be.Uint32(b[4:]); magic != message.MagicV1 && magic != message.MagicV2 {
		return 0, ErrNoRecord
	}
	at := message.StoreTimestampPos(int32(be.Uint32(b[message.PosSysFlag:])))
	return int64(be.Uint64(b[at:])), nil
}

// Rewrite writes the content of [from, to) again, so that the next sync covers it. If an earlier sync has failed, the page cache has data that is
// not on disk, but that later syncs ignore. It is called before Start.
func (l *Log) Rewrite(from, to int64) error {
	block := make([]byte, min(scanBlock, max(to-from, 0)))
	for at := from; at < to; {
		b := block[:min(int64(len(block)), to-at, l.files.Start(at)+l.cfg.FileSize-at)]
		if _, err := l.files.ReadAt(b, at); err != nil {
			return fmt.Errorf("read %s: %w", l.files.Path(at), err)
		}
		if err := l.files.WriteAt(b, at); err != nil {
			return fmt.Errorf("write %s: %w", l.files.Path(at), err)
		}
		at += int64(len(b))
	}
	return nil
}

// SyncFiles syncs [from, to). It is called before Start.
func (l *Log) SyncFiles(from, to int64) error {
	for at := l.files.Start(from); at < to; at += l.cfg.FileSize {
		if !l.files.Has(at) {
			continue
		}
		if err := l.files.Datasync(at); err != nil {
			return fmt.Errorf("sync %s: %w", l.files.Path(at), err)
		}
	}
	return nil
}

// Truncate ends the log at end. It is called before Start.
//
// It fills the rest of the last file with zeros, and syncs them. Otherwise a later recovery could find the removed
// records there, and take them for part of the log.
func (l *Log) Truncate(end int64) error {
	removed, err := l.files.RemoveFrom(end)
	if err == nil && (removed > 0 || l.files.Len() > 0) { // now, because a power cut could bring files back, with a gap before them
		err = l.files.SyncDirs()
	}
	if err != nil {
		return fmt.Errorf("truncate the commit log at %d: %w", end, err)
	}
	if l.files.Has(end) {
		if err := l.files.Zero(end, l.files.Start(end)+l.cfg.FileSize-end); err != nil {
			return fmt.Errorf("truncate the commit log at %d: %w", end, err)
		}
		if err := l.files.Datasync(end); err != nil {
			return fmt.Errorf("truncate the commit log at %d: %w", end, err)
		}
	}
	return nil
}
