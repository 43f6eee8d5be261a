// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package commitlog

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"runtime"

	"github.com/goddard-mq/goddard/internal/disk/segment"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// Check selects what a scan verifies in addition to the layout of records.
type Check uint8

// These are the checks of a scan. They can be combined.
const (
	CheckLayout    Check = 0
	CheckBody      Check = 1 // verifies the checksum of the body
	CheckRecordCRC Check = 2 // verifies the record CRC; a record without one is invalid
	CheckFields    Check = 4 // verifies the field checksum, if Config.Checksums has it

	CheckAll = CheckBody | CheckFields
)

// BadRecord is the error for a part of the log that is not a valid record.
type BadRecord struct {
	Path   string // of the file
	Offset int64  // physical
	Empty  bool   // it begins with eight zero bytes: nothing was written here
	Reason string

	// FieldsChanged is true if the record looks valid, but differs from its field checksum.
	FieldsChanged bool
}

func (e *BadRecord) Error() string {
	return fmt.Sprintf("%s: no valid record at physical offset %d: %s", e.Path, e.Offset, e.Reason)
}

// scanBlock is the size of a scanner's reads.
const scanBlock = 1 << 20

// Scanner reads the records of the log in order. It must be used by one goroutine and closed.
type Scanner struct {
	log   *Log
	pos   int64
	limit int64
	check Check

	block []byte // bytes of a file from base on
	base  int64
	spare []byte // memory for block
	held  *chunk // or of the tail

	prefetched int64 // is the physical offset at which prefetch is called again
}

// Scan returns a scanner that starts at from, the start of a record or of a file. It stops at limit, before a record that
// extends past it.
func (l *Log) Scan(from, limit int64, check Check) *Scanner {
	return &Scanner{log: l, pos: from, limit: limit, check: check}
}

// Pos returns the position of the next record.
func (s *Scanner) Pos() int64 { return s.pos }

// Reset continues the scan at from, up to limit.
func (s *Scanner) Reset(from, limit int64) {
	s.pos, s.limit = from, limit
	s.release()
}

// Close releases the scanner's memory.
func (s *Scanner) Close() { s.release() }

func (s *Scanner) release() {
	if s.held != nil {
		s.held.release()
		s.held = nil
	}
	s.block = nil
	s.prefetched = 0
}

// Next decodes the next record into r and returns its bytes, which are valid until the next call. It skips blank records.
// The error is io.EOF at the limit or at the end of the last file, and a *BadRecord if there is no valid record at Pos.
func (s *Scanner) Next(r *message.Record) (record []byte, err error) {
	l := s.log
	for {
		end := l.files.Start(s.pos) + l.cfg.FileSize
		if s.limit-s.pos < message.BlankSize || s.pos < 0 {
			return nil, io.EOF
		}
		head, err := s.bytes(message.BlankSize)
		if err != nil {
			return nil, err
		}
		size, magic := int64(int32(binary.BigEndian.Uint32(head))), binary.BigEndian.Uint32(head[4:])
		switch {
		case magic == message.MagicBlank && size == end-s.pos:
			s.pos = end
			continue
		case magic == message.MagicBlank:
			return nil, s.bad("filler of %d bytes, %d are left in the file", size, end-s.pos)
		case magic != message.MagicV1 && magic != message.MagicV2:
			bad := s.bad("wrong magic %#08x", magic)
			bad.Empty = size == 0 && magic == 0
			return nil, bad
		case size < message.BlankSize || size > end-s.pos:
			return nil, s.bad("size of %d bytes, %d are left in the file", size, end-s.pos)
		case size > s.limit-s.pos:
			return nil, io.EOF
		}
		record, err = s.bytes(int(size))
		if err != nil {
			return nil, err
		}
		if s.held != nil && s.pos >= s.prefetched {
			s.prefetch(size)
		}
		if bad := s.verify(record, r); bad != nil {
			return nil, bad
		}
		s.pos += size
		return record, nil
	}
}

// prefetch reads the bytes around the ends of the next records into the processor's cache: the properties of one
// record, and the header of the next. A scan that skips the bodies would wait for each of these places in turn.
// prefetch guesses that the records have about the given size.
func (s *Scanner) prefetch(size int64) {
	const records, cacheLine = 8, 64
	s.prefetched = s.pos + records*size
	limit := min(s.prefetched-s.base, int64(len(s.block))-2*cacheLine)
	var sum byte
	for end := max(s.pos-s.base+size, 2*cacheLine); end <= limit; end += size {
		sum += s.block[end-2*cacheLine] + s.block[end-cacheLine] + s.block[end] + s.block[end+cacheLine]
	}
	runtime.KeepAlive(sum)
}

// NextComplete is like Next, for a scan whose limit is the end of a record. A record that extends over the limit then has
// a wrong size, so the error is a *BadRecord instead of io.EOF.
func (s *Scanner) NextComplete(r *message.Record) (record []byte, err error) {
	record, err = s.Next(r)
	if errors.Is(err, io.EOF) && s.limit-s.pos >= message.BlankSize && s.log.files.Has(s.pos) {
		return nil, s.bad("it extends over the end of the log")
	}
	return record, err
}

func (s *Scanner) bad(format string, args ...any) *BadRecord {
	return &BadRecord{Path: s.log.files.Path(s.pos), Offset: s.pos, Reason: fmt.Sprintf(format, args...)}
}

func (s *Scanner) verify(record []byte, r *message.Record) error {
	if _, err := message.DecodeRecord(record, r, s.check&CheckBody != 0); err != nil {
		return s.bad("%v", err)
	}
	if r.PhysicalOffset != s.pos {
		return s.bad("its physical offset field is %d", r.PhysicalOffset)
	}
	fromFile := s.held == nil
	if s.check&CheckFields != 0 && fromFile && s.log.FieldsChanged(s.pos, record) {
		return s.log.changedRecord(s.pos)
	}
	if s.check&CheckRecordCRC != 0 {
		if present, right := VerifyRecordCRC(record); !present {
			return s.bad("no checksum of the record")
		} else if !right {
			return s.bad("checksum of the record differs")
		}
	}
	return nil
}

// bytes returns n bytes from pos on. If the file is missing or ends before, the error is io.EOF or a *BadRecord.
func (s *Scanner) bytes(n int) ([]byte, error) {
	if at := s.pos - s.base; at >= 0 && at+int64(n) <= int64(len(s.block)) {
		return s.block[at : at+int64(n)], nil
	}
	s.release()
	if c, at := s.log.tail.acquire(s.pos); c != nil {
		if b := c.mem[:c.readable.Load()]; at+int64(n) <= int64(len(b)) {
			s.held, s.block, s.base = c, b, s.pos-at
			return b[at : at+int64(n)], nil
		}
		c.release()
	}
	return s.load(n)
}

// load reads a block of at least n bytes from pos on from the file.
func (s *Scanner) load(n int) ([]byte, error) {
	l := s.log
	rest := l.files.Start(s.pos) + l.cfg.FileSize - s.pos
	if rest < int64(n) {
		return nil, s.bad("%d bytes are left in the file", rest)
	}
	want := min(max(int64(n), scanBlock), rest, max(s.limit-s.pos, int64(n)))
	if int64(cap(s.spare)) < want {
		s.spare = make([]byte, want)
	}
	b := s.spare[:want]
	if _, err := l.files.ReadAt(b, s.pos); errors.Is(err, segment.ErrGone) {
		return nil, io.EOF
	} else if err != nil {
		return nil, fmt.Errorf("read %s: %w", l.files.Path(s.pos), err)
	}
	s.block, s.base = b, s.pos
	return b[:n], nil
}

// Resync searches for the first valid record in [from, limit), byte by byte. ok is false if there is none.
func (l *Log) Resync(from, limit int64, check Check) (pos int64, ok bool, err error) {
	s := l.Scan(from, limit, check)
	defer s.Close()
	for at := from; at < limit; {
		if !l.files.Has(at) {
			at = l.files.Start(at) + l.cfg.FileSize
			continue
		}
		end := min(l.files.Start(at)+l.cfg.FileSize, limit)
		pos, ok, err = l.resyncIn(s, at, end)
		if ok || err != nil {
			return pos, ok, err
		}
		at = end
	}
	return 0, false, nil
}

// resyncIn searches [from, end) of one file.
func (l *Log) resyncIn(s *Scanner, from, end int64) (pos int64, ok bool, err error) {
	pos, ok, err = FindRecord(l.files, from, end, func(pos int64) bool {
		var r message.Record
		s.Reset(pos, s.limit)
		_, err := s.Next(&r)
		return err == nil && r.PhysicalOffset == pos
	})
	if err != nil {
		err = fmt.Errorf("read %s: %w", l.files.Path(from), err)
	}
	return pos, ok, err
}

// DamageEnd returns the end of the damaged part of the log that begins at from: the next valid record, or the end of the file. It searches
// most bytes. It returns from if there is a valid record. The log has complete records up to limit.
func (l *Log) DamageEnd(from, limit, most int64) (int64, error) {
	limit = min(limit, l.files.Start(from)+l.cfg.FileSize)
	s := l.Scan(from, limit, CheckAll)
	defer s.Close()
	var r message.Record
	_, err := s.Next(&r)
	bad := (*BadRecord)(nil)
	switch {
	case s.Pos() > from || from >= limit:
		return from, nil
	case !errors.As(err, &bad) && !errors.Is(err, io.EOF): // io.EOF: its size is wrong, it would extend over the limit
		return from, err
	}
	end := min(from+most, limit)
	next, ok, err := l.resyncIn(s, from+1, min(end+minRecordHead, limit))
	if err != nil {
		return from, err
	}
	if ok {
		end = min(end, next)
	}
	return end, nil
}
