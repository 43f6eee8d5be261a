// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package inspect

import (
	"context"
	"encoding/binary"
	"fmt"
	"math"

	"github.com/goddard-mq/goddard/internal/disk/segment"
	"github.com/goddard-mq/goddard/internal/store/commitlog"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// PieceKind is the kind of a Piece.
type PieceKind uint8

// Kinds of pieces.
const (
	RecordPiece  PieceKind = iota // a record that can be decoded; it can have faults
	BlankPiece                    // blank record up to the end of the file
	UnusedPiece                   // zeros up to the end of the file: never written
	DamagedPiece                  // no record, up to the next valid record or the end of the file
	MissingPiece                  // a missing file, or the missing end of a file
)

// Piece is a part of the commit log.
type Piece struct {
	Kind   PieceKind
	File   *RunFile // nil: the file is missing
	Offset int64    // physical
	Size   int64    // bytes
	Reason string   // why there is no record, for DamagedPiece and MissingPiece

	Faults  []string // of a record: wrong checksums or a wrong physical offset
	Invalid bool     // recovery treats the record as invalid, because of a checksum or its physical offset

	fieldsChanged bool // is true if the record differs from its field checksum; only Verify sets it

	Record *message.Record // valid only during the call, like Bytes
	Bytes  []byte
}

// InFile returns the position of the piece in its file, bytes.
func (p *Piece) InFile() int64 {
	if p.File == nil {
		return 0
	}
	return p.Offset - p.File.Start
}

// Path returns the path of the file, "" if the file is missing.
func (p *Piece) Path() string {
	if p.File == nil {
		return ""
	}
	return p.File.Path
}

// Walk calls f for each piece of the log that begins in [from, to), in order, until f returns an error. If a valid record
// begins at from, the part of the file before it is not read.
func (l *Log) Walk(ctx context.Context, from, to int64, f func(*Piece) error) error {
	for i := range l.Files {
		file := &l.Files[i]
		if file.Start >= to {
			return nil
		}
		next := int64(math.MaxInt64)
		if i+1 < len(l.Files) {
			next = l.Files[i+1].Start
		}
		if next <= from {
			continue
		}
		if file.end() > from {
			if err := l.walkFile(ctx, file, next, from, to, f); err != nil {
				return err
			}
		}
		if gap := l.gap(file, next); gap != nil && gap.Offset < to {
			if err := f(gap); err != nil {
				return err
			}
		}
	}
	return nil
}

// gap returns a piece if a file does not end where the next one begins, otherwise nil. next is math.MaxInt64 for the last
// file.
func (l *Log) gap(file *RunFile, next int64) *Piece {
	end := file.end()
	short := fmt.Sprintf("the file has %d bytes, others have %d", file.Size, l.FileSize)
	switch {
	case next == math.MaxInt64 && file.Size < l.FileSize:
		return &Piece{Kind: MissingPiece, File: file, Offset: end, Size: l.FileSize - file.Size, Reason: short}
	case next == math.MaxInt64 || end == next:
		return nil
	case end > next:
		return &Piece{Kind: DamagedPiece, File: file, Offset: next, Size: end - next,
			Reason: fmt.Sprintf("the file has %d bytes, but the next file begins after %d", file.Size, next-file.Start)}
	case file.Size < l.FileSize:
		return &Piece{Kind: MissingPiece, File: file, Offset: end, Size: next - end, Reason: short}
	}
	return &Piece{Kind: MissingPiece, Offset: end, Size: next - end, Reason: "the file " + segment.Missing(segment.Name(end))}
}

// walker reads a file of the log.
type walker struct {
	log   *Log
	file  *RunFile
	src   *source
	pos   int64  // in the file
	end   int64  // end of the file, or start of the next one
	block []byte // bytes of the file from base on
	base  int64
	buf   []byte // memory for block
}

// walkBlock is the number of bytes to read at a time.
const walkBlock = 1 << 20

func (l *Log) walkFile(ctx context.Context, file *RunFile, next, from, to int64, f func(*Piece) error) error {
	src, err := openLogSource(file.Path)
	if err != nil {
		return err
	}
	defer src.close()
	w := &walker{log: l, file: file, src: src, end: min(src.size, next-file.Start)}
	if from > file.Start {
		var r message.Record
		if _, err := l.Record(from, &r, nil); err == nil {
			w.pos = from - file.Start
		}
	}
	var p Piece
	var r message.Record
	for w.pos < w.end {
		if err := ctx.Err(); err != nil {
			return err
		}
		p = Piece{File: file, Offset: file.Start + w.pos, Faults: p.Faults[:0], Record: &r}
		if p.Offset >= to {
			return nil
		}
		if err := w.next(&p); err != nil {
			return fmt.Errorf("read %s: %w", file.Path, err)
		}
		w.pos += p.Size
		if p.Kind != RecordPiece {
			p.Record, p.Bytes = nil, nil
		}
		if p.Offset < from {
			continue
		}
		if err := f(&p); err != nil {
			return err
		}
	}
	return nil
}

// next sets p to the piece at pos.
func (w *walker) next(p *Piece) error {
	left := w.end - w.pos
	head, err := w.bytes(message.BlankSize)
	switch {
	case err != nil:
		return err
	case allZero(head):
		return w.zeros(p)
	case len(head) < message.BlankSize:
		return w.damaged(p, fmt.Sprintf("%d bytes are too few for a record", left))
	}
	if binary.BigEndian.Uint32(head[4:]) == message.MagicBlank {
		// If the file was truncated, the blank record is longer than the rest of the file.
		size := int64(int32(binary.BigEndian.Uint32(head)))
		if whole := max(w.end, w.log.FileSize) - w.pos; size != left && size != whole {
			return w.damaged(p, fmt.Sprintf("blank record of %d bytes, but %d are left in the file", size, left))
		}
		p.Kind, p.Size = BlankPiece, left
		return nil
	}
	size, reason := recordSize(head, left)
	if reason != "" {
		return w.damaged(p, reason)
	}
	if p.Bytes, err = w.bytes(size); err != nil {
		return err
	}
	if _, err := message.DecodeRecord(p.Bytes, p.Record, false); err != nil {
		return w.damaged(p, err.Error())
	}
	p.Kind, p.Size = RecordPiece, int64(size)
	p.findFaults()
	return nil
}

// findFaults verifies the physical offset and the checksums of a record.
func (p *Piece) findFaults() {
	r := p.Record
	if r.PhysicalOffset != p.Offset {
		p.Faults = append(p.Faults, fmt.Sprintf("wrong physical offset %d", r.PhysicalOffset))
	}
	if len(r.Body) > 0 && message.BodyCRC(r.Body) != r.BodyCRC {
		p.Faults = append(p.Faults, "wrong checksum of the body")
	}
	p.Invalid = len(p.Faults) > 0
	if present, right := commitlog.VerifyRecordCRC(p.Bytes); present && !right {
		p.Faults = append(p.Faults, "wrong checksum of the record")
	}
}

// zeros handles zeros at pos. If only zeros follow, the rest of the file was never written; otherwise data was lost.
func (w *walker) zeros(p *Piece) error {
	at, err := w.src.used(w.pos, w.end)
	if err != nil {
		return err
	}
	if at >= w.end {
		p.Kind, p.Size = UnusedPiece, w.end-w.pos
		return nil
	}
	return w.damaged(p, fmt.Sprintf("%d zero bytes before other data", at-w.pos))
}

// damaged sets p to the part from pos to the next valid record in the file.
func (w *walker) damaged(p *Piece, reason string) error {
	var r message.Record
	var buf []byte
	start, end := w.file.Start, w.file.Start+w.end
	next, ok, err := commitlog.FindRecord(physicalReader{w.src, start}, p.Offset+1, end, func(physical int64) bool {
		var err error
		buf, err = w.log.Record(physical, &r, buf)
		return err == nil
	})
	if !ok {
		next = end
	}
	p.Kind, p.Size, p.Reason = DamagedPiece, next-p.Offset, reason
	return err
}

// physicalReader reads a file of the log by physical offset.
type physicalReader struct {
	src   *source
	start int64 // physical offset of the file
}

func (r physicalReader) ReadAt(b []byte, physical int64) (int, error) {
	return r.src.content.ReadAt(b, physical-r.start)
}

// bytes returns n bytes from pos on, or fewer at the end of the file.
func (w *walker) bytes(n int) ([]byte, error) {
	if at := w.pos - w.base; at >= 0 && at+int64(n) <= int64(len(w.block)) {
		return w.block[at : at+int64(n)], nil
	}
	want := int(min(max(int64(n), walkBlock), w.end-w.pos))
	if cap(w.buf) < want {
		w.buf = make([]byte, want)
	}
	got, err := w.src.read(w.buf[:want], w.pos)
	if err != nil {
		return nil, err
	}
	w.block, w.base = w.buf[:got], w.pos
	return w.block[:min(n, got)], nil
}
