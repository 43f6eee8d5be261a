// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package commitlog

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/goddard-mq/goddard/internal/disk/segment"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// ErrPosition is returned if a position is not in the log, or not at its end where that is required.
var ErrPosition = errors.New("the position does not fit the log")

// ReadWritten appends up to limit bytes of the log from off on to dst, which may be fewer than there are, and end within a
// record. They come from memory or from one file, and may not be durable or visible to readers yet. At the end of the log it
// appends nothing. It takes no lock of the log. The error is ErrPosition if off is outside the log.
//
// A record that differs from its field checksum is returned in a form that every reader finds invalid: see markChanged.
func (l *Log) ReadWritten(dst []byte, off int64, limit int) ([]byte, error) {
	end := l.written.Load()
	if off < l.first.Load() || off > end {
		return dst, fmt.Errorf("%w: %d is not between %d and %d", ErrPosition, off, l.first.Load(), end)
	}
	size := int(min(int64(limit), end-off, l.files.Start(off)+l.cfg.FileSize-off))
	if size <= 0 {
		return dst, nil
	}
	n := len(dst)
	parts, release := l.ViewWritten(off, size)
	for _, part := range parts {
		dst = append(dst, part...)
	}
	release()
	if len(dst) > n {
		return dst, nil
	}
	// Read a few more bytes on both sides, for the headers of records that lie partly in the requested range.
	from := max(off-posBodyCRCLast, l.files.Start(off))
	to := min(off+int64(size)+minRecordHead, end, l.files.Start(off)+l.cfg.FileSize)
	dst = slices.Grow(dst, int(to-from))
	b := dst[n : n+int(to-from)]
	_, err := l.files.ReadAt(b, from)
	if err == nil {
		err = l.markChanged(b, from)
	}
	if errors.Is(err, segment.ErrGone) {
		return dst, fmt.Errorf("%w: %d was removed", ErrPosition, off)
	} else if err != nil {
		return dst, fmt.Errorf("read %s: %w", l.files.Path(off), err)
	}
	return append(dst, b[off-from:][:size]...), nil
}

// ViewWritten is like ReadWritten, but returns consecutive parts of the tail instead of a copy. There are none if off
// is not in the tail.
//
// The bytes do not change until release is called, which the caller must do once. The log does not wait for that call.
// It leaves the chunks that are still in use to the garbage collector, and takes new ones.
func (l *Log) ViewWritten(off int64, limit int) (parts [][]byte, release func()) {
	end := min(off+int64(limit), l.written.Load(), l.files.Start(off)+l.cfg.FileSize)
	var held []*chunk
	// Continue in the next chunk: a follower that gets a group in two parts syncs twice.
	for off < end {
		c, at := l.tail.acquire(off)
		if c == nil {
			break
		}
		held = append(held, c)
		to := min(c.readable.Load(), at+end-off)
		if to <= at { // The log was cut meanwhile.
			break
		}
		parts = append(parts, c.mem[at:to:to])
		off += to - at
	}
	return parts, func() {
		for _, c := range held {
			c.release()
		}
	}
}

// CopyBuffer returns the memory in the tail to which the next size bytes of the log belong, or nil if no chunk is large
// enough. A follower receives records there, so that AppendCopies need not copy them. The memory begins with a copy of
// received, which may be a part of the last result. It belongs to the caller until a later call returns other memory.
func (l *Log) CopyBuffer(received []byte, size int) []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	if size > l.tail.size {
		return nil
	}
	c := l.chunkWithRoomLocked(size)
	buffer := c.mem[c.used : c.used+size : c.used+size]
	copy(buffer, received) // Usually the bytes are in place, and this does nothing.
	// The reference keeps the tail from reusing the chunk while it holds bytes that are not appended yet.
	c.refs.Add(1)
	if l.lent != nil {
		l.lent.release()
	}
	l.lent = c
	return buffer
}

// AppendCopies appends records of another log, which must be at the same offsets there. data starts at offset, the end of this
// log, and consists of complete records, also blank ones. entries describe the others, in order; their Record is a part of
// data. AppendCopies returns when the records are written and as durable as configured. Afterwards they are released like
// all others.
func (l *Log) AppendCopies(offset int64, data []byte, entries []Entry) error {
	l.writing.Lock()
	defer l.writing.Unlock()
	g, err := l.copyGroup(offset, data, entries)
	if err != nil {
		return err
	}
	return l.storeCopies(g)
}

// AppendDamaged appends a damaged part of another log: bytes without a valid record, which begin at offset, the end of this log, and are in
// one file. entries describe messages that were there. The bytes are not kept in memory, because checksums are not verified there.
func (l *Log) AppendDamaged(offset int64, data []byte, entries []Entry) error {
	l.writing.Lock()
	defer l.writing.Unlock()
	g, err := l.damagedGroup(offset, data, entries)
	if err != nil {
		return err
	}
	return l.storeCopies(g)
}

// storeCopies writes a group of copied records. Log.writing is held.
func (l *Log) storeCopies(g *group) error {
	l.evictCopies()
	if !l.cfg.Sync {
		return l.writeAndFinish(g)
	}
	if err := l.syncGroup(g); err != nil {
		return err
	}
	l.finishSyncedBatch(g)
	return nil
}

const (
	evictStep = 2 << 20 // Linux does not remove a part of a large page
	maxEvict  = 8 << 20 // bytes at a time, so that the next group does not wait for long
)

// evictCopies tells the kernel to drop the synced part of a follower's log from the page cache, except for the newest
// Config.CopyCacheBytes. Usually nobody reads a follower's log, and masters on the same machine need the memory. The
// caller holds Log.writing.
func (l *Log) evictCopies() {
	from := max(l.evicted, l.first.Load()) / evictStep * evictStep
	to := min(l.flushed.Load()-l.cfg.CopyCacheBytes, from+maxEvict) / evictStep * evictStep
	if l.cfg.CopyCacheBytes > 0 && to > from {
		l.files.Evict(from, to)
		l.evicted = to
	}
}

// Skip sets the start of an empty log to off, the start of a file. It removes the files that were created in advance.
func (l *Log) Skip(off int64) error {
	l.writing.Lock()
	defer l.writing.Unlock()
	l.syncing.Lock()
	defer l.syncing.Unlock()
	l.reserving.Lock()
	defer l.reserving.Unlock()
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.refusal != nil:
		return l.refusal
	case l.pending != nil || l.pos != l.first.Load() || off != l.files.Start(off) || off < l.pos:
		return fmt.Errorf("%w: a log from %d to %d cannot begin at %d", ErrPosition, l.first.Load(), l.pos, off)
	}
	if _, err := l.files.RemoveFrom(0); err != nil {
		return fmt.Errorf("remove log files created in advance: %w", err)
	}
	if err := l.files.SyncDirs(); err != nil { // otherwise a power cut could bring them back, with a gap after them
		return fmt.Errorf("remove log files created in advance: %w", err)
	}
	l.pos, l.chunk = off, nil
	for _, p := range []*atomic.Int64{&l.first, &l.reserved, &l.written, &l.flushed, &l.confirmed, &l.delivered} {
		p.Store(off)
	}
	return nil
}

// copyGroup adds copied records to the end of the log in memory, and returns them as a group.
func (l *Log) copyGroup(offset int64, data []byte, entries []Entry) (*group, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.beginCopyLocked(offset); err != nil {
		return nil, err
	}
	for rest := data; len(rest) > 0; {
		size := int(binary.BigEndian.Uint32(rest))
		blank := binary.BigEndian.Uint32(rest[4:]) == message.MagicBlank
		kept := size
		if blank {
			kept = message.BlankSize // the rest of the file is empty
		}
		c := l.chunkLocked(kept)
		record := c.mem[c.used : c.used+kept]
		c.used += kept
		spans := l.pending.spans
		spans[len(spans)-1].to = c.used
		l.pos += int64(size)
		rest = rest[size:]
		if blank {
			l.chunk = nil
			continue
		}
		e := entries[0]
		entries = entries[1:]
		e.Record = record
		l.addCopyLocked(&e)
	}
	// One long copy into memory that is not in the processor's cache is faster than a copy for each record. It does
	// nothing if the records were received in place (see CopyBuffer).
	for _, s := range l.pending.spans {
		copy(s.chunk.mem[s.from:s.to], data[s.chunk.base.Load()+int64(s.from)-offset:])
	}
	l.pending.end = l.pos
	return l.takePendingLocked(), nil
}

// damagedGroup returns a group that consists of data.
func (l *Log) damagedGroup(offset int64, data []byte, entries []Entry) (*group, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.beginCopyLocked(offset); err != nil {
		return nil, err
	}
	c := &chunk{mem: data} // not in the tail
	c.base.Store(offset)
	l.pending.spans = append(l.pending.spans, span{c, 0, len(data)})
	for i := range entries {
		l.addCopyLocked(&entries[i])
	}
	l.pos += int64(len(data))
	l.chunk = nil
	l.pending.end = l.pos
	return l.takePendingLocked(), nil
}

// beginCopyLocked begins the pending group for copies that start at offset.
func (l *Log) beginCopyLocked(offset int64) error {
	switch {
	case l.refusal != nil:
		return l.refusal
	case l.pending != nil || l.pos != offset:
		return fmt.Errorf("%w: records for %d, but it ends at %d", ErrPosition, offset, l.pos)
	}
	l.pending = l.newGroupLocked()
	return nil
}

// addCopyLocked adds the entry of a copied record to the pending group.
func (l *Log) addCopyLocked(e *Entry) {
	if e.Queued {
		e.Counter.next = e.QueueOffset + int64(e.Messages)
	}
	if e.LMQs != nil {
		for _, light := range *e.LMQs {
			light.Counter.next = light.QueueOffset + 1
		}
	}
	l.pending.entries = append(l.pending.entries, *e)
}
