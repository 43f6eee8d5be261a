// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package consumequeue

import (
	"bytes"
	"errors"
	"fmt"
	"math"

	"github.com/goddard-mq/goddard/internal/disk/blocksum"
	"github.com/goddard-mq/goddard/internal/disk/segment"
)

// BlockState is what the checksum says about a block.
type BlockState uint8

// States of a block.
const (
	Intact    BlockState = iota // the checksum covers all units, and matches
	Unchecked                   // the units are plausible, but some have no checksum
	Damaged                     // the checksum differs, a unit is not plausible, or the disk cannot read the block
)

// Block holds the saved units that share one checksum, as they are on the disk. The caller may correct Units, and pass
// the block to Queue.Replace.
type Block struct {
	First int64  // is the number of the first unit
	Units []Unit // are zero if the disk cannot read them
	State BlockState

	// The records of the units lie between the physical offsets From and To. In a batch queue, NextOffset is the queue
	// offset after the last message. These values do not come from the units, and are 0 if they are unknown.
	From, To, NextOffset int64

	layout Layout
	raw    []byte
	sum    blocksum.Sum
}

// End returns the number of the unit after the block.
func (b *Block) End() int64 { return b.First + int64(len(b.Units)) }

func (b *Block) encode() []byte {
	encoded := make([]byte, 0, len(b.raw))
	for _, u := range b.Units {
		encoded = b.layout.Append(encoded, u)
	}
	return encoded
}

// MatchesChecksum reports whether Units holds exactly what was once written to the block.
func (b *Block) MatchesChecksum() bool {
	return b.sum.Length == int64(len(b.raw)) && b.sum.Matches(b.encode())
}

// Saved returns the range of the numbers of the units that are in the files.
func (q *Queue) Saved() (first, end int64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.first, q.saved
}

// Unsaved returns unit n if it is only in memory.
func (q *Queue) Unsaved(n int64) (u Unit, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if n < q.saved || n >= q.endLocked() {
		return Unit{}, false
	}
	return q.set.layout.Decode(q.units[(n-q.saved)*q.set.unitSize:]), true
}

// Block reads the block of unit n, and does not repair it. It returns ErrNoUnit if the unit is not in the files.
func (q *Queue) Block(n int64) (*Block, error) {
	q.set.writing.Lock()
	defer q.set.writing.Unlock()
	size := q.set.unitSize
	first, saved := q.Saved()
	if n < first || n >= saved || q.Removed() {
		return nil, ErrNoUnit
	}
	place := q.set.blocks().At(n * size)
	end := min(place.End/size, saved)
	b := &Block{First: place.Start / size, layout: q.set.layout, sum: q.sums.Get(place.Number)}
	b.raw = make([]byte, max(end*size-place.Start, b.sum.Length)) // After a failed Save, the checksum may cover more.
	_, err := q.files.ReadAt(b.raw, place.Start)
	switch {
	case errors.Is(err, segment.ErrGone):
		return nil, ErrNoUnit
	case isDamage(err):
		clear(b.raw)
	case err != nil:
		return nil, fmt.Errorf("read queue %d of topic %s: %w", q.name.ID, q.name.Topic, err)
	}
	matches := b.sum.Matches(b.raw)
	b.raw = b.raw[:end*size-place.Start]
	switch {
	case !matches || !b.layout.allValid(b.raw):
		b.State = Damaged
	case !q.Packed() && b.sum.Length < int64(len(b.raw)):
		b.State = Unchecked
	}
	b.Units = make([]Unit, end-b.First)
	for i := range b.Units {
		b.Units[i] = filler
		if b.First+int64(i) >= first {
			b.Units[i] = b.layout.Decode(b.raw[int64(i)*size:])
		}
	}
	q.setBounds(b)
	return b, nil
}

// setBounds sets From, To and NextOffset of a block.
func (q *Queue) setBounds(b *Block) {
	if note, ok := q.noteAt(b.First); ok {
		b.From = note[notePhysicalEnd]
	}
	if note, ok := q.noteAt(b.End()); ok {
		b.To = note[notePhysicalEnd]
		b.NextOffset = note[noteNextOffset]
	}
}

// ErrBlockChanged is returned by Replace if units were added to the block or removed after the block was read.
var ErrBlockChanged = errors.New("the block has changed")

// maxRebuiltBlocks limits Queue.rebuilt.
const maxRebuiltBlocks = 64

// Replace writes the units of a block that differ from the disk, and stores the checksum. changed lists their numbers.
// If the disk does not take the block, stored is false, and reads get the block from memory.
func (q *Queue) Replace(b *Block) (changed []int64, stored bool, err error) {
	q.set.writing.Lock()
	defer q.set.writing.Unlock()
	defer q.set.DropCache()
	size := q.set.unitSize
	content := bytes.Clone(b.raw)
	for i, u := range b.Units {
		// A unit that is right keeps its bytes, because Java brokers use fields of batch units that Unit lacks.
		old := content[int64(i)*size:][:size]
		if encoded := b.layout.Append(nil, u); !bytes.Equal(old, encoded) && (b.State == Damaged || b.layout.Decode(old) != u) {
			copy(old, encoded)
			changed = append(changed, b.First+int64(i))
		}
	}
	place := q.set.blocks().At(b.First * size)
	stored, err = q.writeBlock(b, place, content, len(changed) > 0)
	if err != nil {
		return nil, false, err
	}
	if stored && len(changed) > 0 {
		stored = q.files.DatasyncInParts(place.Start) == nil
	}
	q.checked().Seal(place.Number, content)
	if !q.Packed() || len(changed) > 0 {
		again, err := q.readFile(nil, b.First, len(b.Units), true)
		stored = stored && err == nil && bytes.Equal(again, content)
	}
	q.keepInMemory(b.First, content, !stored)
	return changed, stored, nil
}

// writeBlock writes the content of a block if write is true, and corrects what the queue has derived from its units.
func (q *Queue) writeBlock(b *Block, place blocksum.Block, content []byte, write bool) (written bool, err error) {
	q.mu.Lock() // The queue is not removed during the write.
	defer q.mu.Unlock()
	if q.removed || b.End() <= q.first || b.End() != min(place.End/q.set.unitSize, q.saved) {
		return false, ErrBlockChanged
	}
	if !write {
		return true, nil
	}
	q.min, q.minOffset, q.minFor = 0, 0, -1
	if b.First == q.first {
		q.base = b.Units[0].Base
	}
	if last := b.Units[len(b.Units)-1]; b.End() == q.endLocked() && !last.Filler() {
		q.physical = last.end()
	}
	return q.files.WriteAt(content, place.Start) == nil, nil
}

// keepInMemory adds a block to Queue.rebuilt if keep is true, and otherwise removes it from there.
func (q *Queue) keepInMemory(first int64, content []byte, keep bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if !keep {
		delete(q.rebuilt, first)
		return
	}
	if q.rebuilt == nil || len(q.rebuilt) >= maxRebuiltBlocks {
		q.rebuilt = map[int64][]byte{}
	}
	q.rebuilt[first] = content
}

// VerifyExt reads the ext units of those units of a block whose messages are at the physical offset logMin or later. It
// adds the checksums that they lack. It returns the number of bytes, and whether all these ext units are intact.
func (q *Queue) VerifyExt(b *Block, logMin int64) (size int64, intact bool, err error) {
	if q.ext == nil {
		return 0, true, nil
	}
	q.set.writing.Lock()
	defer q.set.writing.Unlock()
	end := int64(math.MaxInt64)
	if q.ext.write {
		q.mu.Lock()
		end = q.ext.saved
		q.mu.Unlock()
	}
	files := q.ext.checked()
	verified := int64(-1) // is the number of the last block that was verified
	var last int64        // is the address of the last ext unit
	for _, u := range b.Units {
		if !IsExtAddress(u.TagsCode) || u.PhysicalOffset < logMin || ExtOffset(u.TagsCode) >= end {
			continue
		}
		last = u.TagsCode
		block := files.At(ExtOffset(last))
		if block.Number == verified || q.Removed() {
			continue
		}
		verified = block.Number
		n, err := files.Verify(block, end)
		if isDamage(err) || errors.Is(err, segment.ErrGone) {
			return size, false, nil
		}
		if err != nil {
			return size, false, err
		}
		size += n
	}
	if last == 0 {
		return size, true, nil
	}
	_, err = q.ReadExtUnit(last) // It may continue in the next block.
	if errors.Is(err, ErrNoUnit) || isDamage(err) {
		return size, false, nil
	}
	return size, err == nil, err
}
