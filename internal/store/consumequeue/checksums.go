// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package consumequeue

import (
	"errors"
	"fmt"

	"github.com/goddard-mq/goddard/internal/disk/blocksum"
	"github.com/goddard-mq/goddard/internal/disk/pack"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

const (
	blockUnits    = pack.PageSize / UnitSize // is the number of units in a block; in a packed queue, a block is a page
	extBlockBytes = 4096
)

// These are the indexes of the numbers in the blocksum.Note of a block. With them, Load knows where a queue ends even if
// its last unit is damaged. Both numbers are 0 if the block has only fillers.
const (
	notePhysicalEnd = 0 // the physical offset after the block's last record
	noteNextOffset  = 1 // in a batch queue, the queue offset after the block's last message
)

// ErrDamaged is wrapped by the error of reading units that are damaged and cannot be repaired now.
var ErrDamaged = errors.New("a block of the consume queue is damaged")

// UseChecksums makes the queues keep the checksums of their files in a directory, which several sets can share. It must
// be called before New.
func (s *Set) UseChecksums(dir *blocksum.Dir) { s.sums = dir }

// RepairWith sets the function that a read calls if the block of unit n is damaged. The function uses Queue.Block and
// Queue.Replace. RepairWith must not be called while queues are read.
func (s *Set) RepairWith(repair func(q *Queue, n int64) error) { s.repair = repair }

// Shortened reports whether Load has removed a damaged block from the end of a queue. The caller must then put the
// missing units again, although they may be older than the last checkpoint.
func (s *Set) Shortened() bool { return s.shortened.Load() }

func (s *Set) blocks() blocksum.Layout {
	return blocksum.Layout{BlockBytes: blockUnits * s.unitSize, FileBytes: s.fileSize}
}

// checked returns the files of the queue with their checksums.
func (q *Queue) checked() blocksum.File {
	f := blocksum.File{Table: q.sums, Layout: q.set.blocks(), Data: q.files, Describe: describeSimple}
	if q.set.layout == Batch {
		f.Describe = describeBatch
	}
	return f
}

func describeSimple(old blocksum.Note, units []byte) blocksum.Note {
	return Simple.describe(old, units)
}

func describeBatch(old blocksum.Note, units []byte) blocksum.Note { return Batch.describe(old, units) }

// describe returns the note of a block to which encoded units were appended.
func (l Layout) describe(old blocksum.Note, units []byte) blocksum.Note {
	for at := len(units) - l.UnitSize(); at >= 0; at -= l.UnitSize() {
		if u := l.Decode(units[at:]); !u.Filler() {
			return blocksum.Note{notePhysicalEnd: u.end(), noteNextOffset: u.Base + int64(u.Count)}
		}
	}
	return old
}

// allValid reports whether all encoded units are plausible.
func (l Layout) allValid(units []byte) bool {
	for ; len(units) > 0; units = units[l.UnitSize():] {
		if !l.Valid(l.Decode(units)) {
			return false
		}
	}
	return true
}

// bytesInBlock returns the number of bytes from unit n to the end of its block.
func (q *Queue) bytesInBlock(n int64) int64 {
	at := n * q.set.unitSize
	return q.set.blocks().At(at).End - at
}

// isDamage reports whether a read has failed because of the content of a file, and not for a temporary reason.
func isDamage(err error) bool { return blocksum.Damaged(err) || errors.Is(err, pack.ErrDamaged) }

// readOrRepair reads saved units of one block, and has the block repaired if it is damaged.
func (q *Queue) readOrRepair(dst []byte, n int64, count int) ([]byte, error) {
	count = int(min(int64(count), q.bytesInBlock(n)/q.set.unitSize))
	b, err := q.readVerified(dst, n, count)
	if !errors.Is(err, ErrDamaged) || q.set.repair == nil {
		return b, err
	}
	if err := q.set.repair(q, n); err != nil {
		return dst, err
	}
	return q.readVerified(dst, n, count)
}

// readVerified reads saved units of one block. The error wraps ErrDamaged if the block needs a repair.
func (q *Queue) readVerified(dst []byte, n int64, count int) ([]byte, error) {
	b, cached := q.readCached(dst, n, count)
	var err error
	if !cached {
		b, err = q.readFile(dst, n, count, true)
	}
	if err == nil && q.set.repair != nil && !q.set.layout.allValid(b[len(dst):]) {
		err = blocksum.ErrMismatch // Invalid units are damaged even if they have no checksum.
	}
	if !isDamage(err) {
		return b, err
	}
	if units := q.rebuiltFrom(n); len(units) > 0 {
		return append(dst, units[:min(len(units), count*int(q.set.unitSize))]...), nil
	}
	return dst, fmt.Errorf("%w: %v", ErrDamaged, err)
}

// rebuiltFrom returns unit n and the later units of its block, if Queue.rebuilt has them.
func (q *Queue) rebuiltFrom(n int64) []byte {
	size := q.set.unitSize
	first := q.set.blocks().At(n*size).Start / size
	q.mu.Lock()
	defer q.mu.Unlock()
	units := q.rebuilt[first]
	return units[min((n-first)*size, int64(len(units))):]
}

// Protected reports whether a read would notice damage to unit n. That is the case if the unit has a checksum or is in
// memory.
func (q *Queue) Protected(n int64) bool {
	if q.Packed() || q.Recent(n) {
		return true
	}
	at := n * q.set.unitSize
	block := q.set.blocks().At(at)
	return at < block.Start+q.sums.Get(block.Number).Length
}

// knownEnd is a place up to which a queue is known to have durable units. The zero value means that none is known.
type knownEnd struct {
	number int64 // is the number of the unit after that place
	note   blocksum.Note
}

// findKnownEnd returns the end of the last block whose messages are all below the physical offset limit, according to
// the checksums. The units of these messages must be durable.
func (q *Queue) findKnownEnd(limit int64) knownEnd {
	first, end := q.sums.Range()
	for block := end - 1; block >= first; block-- {
		sum := q.sums.Get(block)
		if physical := sum.Note[notePhysicalEnd]; physical == 0 || physical > limit {
			continue
		}
		at := q.set.blocks().Block(block).Start + sum.Length
		known := knownEnd{at / q.set.unitSize, sum.Note}
		if !q.files.Has(at - 1) {
			return knownEnd{}
		}
		if q.isOutdated(known) {
			q.sums.RemoveFrom(0)
			return knownEnd{}
		}
		return known
	}
	return knownEnd{}
}

// isOutdated reports whether the checksums belong to a deleted queue with the same name. That is possible if their
// removal could not be written. One wrong unit does not show this, because the unit may be damaged.
func (q *Queue) isOutdated(known knownEnd) bool {
	physical := known.note[notePhysicalEnd]
	last, err := q.rawUnit(known.number - 1)
	if err != nil || last.end() == physical || known.number-1 == q.first {
		return false
	}
	first, err := q.rawUnit(q.first)
	return err == nil && first.PhysicalOffset >= physical
}

// noteAt returns the note of the block whose checksum ends exactly before unit end. ok is false if there is none.
func (q *Queue) noteAt(end int64) (note blocksum.Note, ok bool) {
	if end == 0 {
		return note, false
	}
	at := end * q.set.unitSize
	block := q.set.blocks().At(at - 1)
	sum := q.sums.Get(block.Number)
	return sum.Note, block.Start+sum.Length == at && sum.Note[notePhysicalEnd] > 0
}

// endsHere reports whether the error of reading the unit at a knownEnd means that the queue ends there.
func endsHere(err error) bool { return errors.Is(err, ErrNoUnit) || vfs.DataLost(err) }

// checked returns the files of the ext units with their checksums.
func (e *extFiles) checked() blocksum.File {
	layout := blocksum.Layout{BlockBytes: extBlockBytes, FileBytes: e.files.FileSize()}
	return blocksum.File{Table: e.sums, Layout: layout, Data: e.files}
}
