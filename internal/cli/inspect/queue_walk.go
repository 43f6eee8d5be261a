// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package inspect

import (
	"context"
	"fmt"

	"github.com/goddard-mq/goddard/internal/store/consumequeue"
)

// UnitsKind is the kind of Units.
type UnitsKind uint8

// Kinds of units.
const (
	OneUnit      UnitsKind = iota
	Fillers                // filler units, which have no message
	UnusedUnits            // zeros up to the end of the last file: never written
	DamagedUnits           // invalid units before the end of the queue
	MissingUnits           // a missing file, or the missing end of a file
)

// Units is a single unit, or a sequence of equal units that are not valid.
type Units struct {
	Kind   UnitsKind
	Path   string // file of the first unit
	At     int64  // position of the first unit in the file, bytes
	First  int64  // number of the first unit; in a simple queue, the queue offset of its message
	Count  int64
	Unit   consumequeue.Unit // for OneUnit
	Reason string            // for DamagedUnits and MissingUnits
}

// Extended reports whether a unit has an entry in consumequeue_ext. The tags code is then its address.
func (u *Units) Extended() bool {
	return u.Kind == OneUnit && consumequeue.IsExtAddress(u.Unit.TagsCode)
}

// ExtOffset returns the offset of the entry in consumequeue_ext.
func (u *Units) ExtOffset() int64 { return consumequeue.ExtOffset(u.Unit.TagsCode) }

// queueWalk is the state of Queue.Walk.
type queueWalk struct {
	q       *Queue
	f       func(*Units) error
	pending Units // sequence that the next unit can extend; Count 0: none
}

// Walk calls f for the units with numbers in [from, to), in order, until f returns an error.
func (q *Queue) Walk(ctx context.Context, from, to int64, f func(*Units) error) error {
	w := &queueWalk{q: q, f: f}
	for i := range q.Files {
		file := &q.Files[i]
		next := int64(-1)
		if i+1 < len(q.Files) {
			next = q.Files[i+1].Start
		}
		if err := w.file(ctx, file, next, from, to); err != nil {
			return err
		}
	}
	return w.flush(true)
}

func (w *queueWalk) file(ctx context.Context, file *RunFile, next, from, to int64) error {
	size := w.q.UnitBytes()
	begin, end := file.Start/size, file.end()/size
	if next >= 0 && end*size > next {
		end = next / size
	}
	if file.Start%size != 0 {
		return w.put(Units{Kind: DamagedUnits, Path: file.Path, First: begin, Count: max(end-begin, 1), Reason: fmt.Sprintf("the name is not a multiple of %d", size)})
	}
	if begin < to && end > from {
		if err := w.units(ctx, file, max(begin, from), min(end, to)); err != nil {
			return err
		}
	}
	if missing := next/size - end; next >= 0 && missing > 0 && end < to && end+missing > from {
		u := Units{Kind: MissingUnits, Path: file.Path, At: file.Size, First: end, Count: missing, Reason: fmt.Sprintf("the file has %d bytes, but the next file begins after %d", file.Size, next-file.Start)}
		if file.Size == w.q.FileSize {
			u.Path, u.At = w.q.position(end)
			u.Reason = "files are missing"
		}
		return w.put(u)
	}
	return nil
}

// unitsBlock is the number of units to read at a time.
const unitsBlock = 1024

func (w *queueWalk) units(ctx context.Context, file *RunFile, from, to int64) error {
	src, err := file.open()
	if err != nil {
		return err
	}
	defer src.close()
	size := w.q.UnitBytes()
	block := make([]byte, min(unitsBlock, to-from)*size)
	for n := from; n < to; {
		if err := ctx.Err(); err != nil {
			return err
		}
		if at := n*size - file.Start; w.pending.Kind == UnusedUnits && w.pending.Count > 0 {
			used, err := src.used(at, to*size-file.Start)
			if err != nil {
				return fmt.Errorf("read %s: %w", file.Path, err)
			}
			if skip := (used - at) / size; skip > 0 {
				w.pending.Count += skip
				n += skip
				continue
			}
		}
		got, err := src.read(block[:min(int64(len(block)), (to-n)*size)], n*size-file.Start)
		if err != nil {
			return fmt.Errorf("read %s: %w", file.Path, err)
		}
		b := block[:got]
		if int64(got) < size {
			return nil // truncated meanwhile
		}
		zeros := false
		for ; int64(len(b)) >= size && !zeros; b, n = b[size:], n+1 {
			u := w.decode(b)
			u.Path, u.At, u.First = file.Path, n*size-file.Start, n
			if err := w.put(u); err != nil {
				return err
			}
			zeros = u.Kind == UnusedUnits // skipped above, without reading holes
		}
	}
	return nil
}

func (w *queueWalk) decode(b []byte) Units {
	u := Units{Kind: OneUnit, Count: 1, Unit: w.q.Layout.Decode(b)}
	switch {
	case allZero(b[:w.q.UnitBytes()]):
		u.Kind = UnusedUnits
	case u.Unit.Filler():
		u.Kind = Fillers
	case !w.q.Layout.Valid(u.Unit):
		u.Kind, u.Reason = DamagedUnits, invalid(w.q, u.Unit)
	}
	return u
}

// invalid returns the description of an invalid unit.
func invalid(q *Queue, u consumequeue.Unit) string {
	if q.Batch() {
		return fmt.Sprintf("physical offset %d, size %d, queue offset %d, %d messages", u.PhysicalOffset, u.Size, u.Base, u.Count)
	}
	return fmt.Sprintf("physical offset %d, size %d", u.PhysicalOffset, u.Size)
}

// put calls f for u, or adds u to the pending sequence.
func (w *queueWalk) put(u Units) error {
	p := &w.pending
	if p.Count > 0 && p.Kind == u.Kind && p.First+p.Count == u.First && u.Kind != OneUnit && u.Kind != MissingUnits {
		p.Count += u.Count
		return nil
	}
	if err := w.flush(false); err != nil {
		return err
	}
	if u.Kind == OneUnit || u.Kind == MissingUnits {
		return w.f(&u)
	}
	*p = u
	return nil
}

// flush calls f for the pending sequence. Zeros are unused space only at the end of the last file.
func (w *queueWalk) flush(last bool) error {
	u := w.pending
	if u.Count == 0 {
		return nil
	}
	w.pending = Units{}
	if u.Kind == UnusedUnits && !last {
		u.Kind, u.Reason = DamagedUnits, "zeros before other units"
	}
	return w.f(&u)
}
