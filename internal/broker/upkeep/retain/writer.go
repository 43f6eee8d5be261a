// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package retain

import (
	"cmp"
	"slices"

	"github.com/goddard-mq/goddard/internal/disk/archive"
	"github.com/goddard-mq/goddard/internal/store/recordblocks"
)

// blockBytes is about the size of a block of records. Each read loads a whole block, and each block takes memory.
const blockBytes = 256 << 10

// ownerBytes is about what a range or a block adds to the index of a segment.
const ownerBytes = 200

// writer builds segments from the messages of one range after the other. It is not safe for concurrent use.
type writer struct {
	s *Segments
	// maxPercent is the usage of the disk that a segment must not exceed.
	maxPercent int
	// written is called with each segment that is on disk.
	written func(*segment)
	// alwaysCompress overrides the settings, so that the rewrite of a compressed segment does not need more space.
	alwaysCompress bool

	blocks    recordblocks.Writer
	owners    []owner
	positions []positions
	unpacked  []int64
	saved     int64 // is how many bytes the compression of the blocks has saved
	open      openBlock
}

// openBlock is the block to which the next record is added. It exists while its run has offsets.
type openBlock struct {
	owner     owner
	run       recordblocks.Run
	positions positions
	records   []byte
	hashes    []uint32
}

func (s *Segments) newWriter(maxPercent int, written func(*segment)) *writer {
	w := &writer{s: s, maxPercent: maxPercent, written: written}
	w.blocks.Reset(archive.Segment)
	return w
}

// add adds those of some records that lie in a span. The offsets of the span that have no record count as lost.
func (w *writer) add(o owner, s span, records []byte) (err error) {
	decodeErr := eachEntry(o.Topic, records, func(e *entry) bool {
		if e.first >= s.to {
			return false
		}
		if e.next > s.from {
			if err = w.addLost(o, span{s.from, e.first}); err == nil {
				err = w.addEntry(o, max(s.from, e.first), e)
			}
			s.from = e.next
		}
		return err == nil
	})
	if err != nil || decodeErr != nil {
		return cmp.Or(err, decodeErr)
	}
	return w.addLost(o, s)
}

// addLost adds a block without records, unless the span is empty.
func (w *writer) addLost(o owner, s span) error {
	if s.from >= s.to {
		return nil
	}
	w.closeBlock()
	if err := w.continueAt(o, s.from, 0); err != nil {
		return err
	}
	w.open.run.Next = s.to
	w.closeBlock()
	return nil
}

// addEntry adds a record. from is its first offset that belongs to the range.
func (w *writer) addEntry(o owner, from int64, e *entry) error {
	if err := w.continueAt(o, from, len(e.bytes)); err != nil {
		return err
	}
	b := &w.open
	if len(b.records) == 0 {
		b.run.FirstTime = e.record.StoreTimestamp
		b.positions.First = e.record.PhysicalOffset
	}
	b.run.Next = e.next
	b.run.LastTime = e.record.StoreTimestamp
	b.positions.Last = e.record.PhysicalOffset
	b.records = append(b.records, e.bytes...)
	b.hashes = recordblocks.AppendHashes(b.hashes, &e.record)
	return nil
}

// continueAt makes sure that the open block ends at an offset of a range, and has room for some bytes.
func (w *writer) continueAt(o owner, offset int64, bytes int) error {
	b := &w.open
	if b.run.First < b.run.Next && b.owner == o && b.run.Next == offset && len(b.records)+bytes <= blockBytes {
		return nil
	}
	w.closeBlock()
	if w.size() >= w.s.d.SegmentBytes() {
		if err := w.flush(); err != nil {
			return err
		}
	}
	b.owner = o
	b.run = recordblocks.Run{First: offset, Next: offset}
	b.positions = positions{First: -1, Last: -1}
	return nil
}

// size returns the size of the segment in plain form, which limits the work of a rewrite and the memory of a salvage.
func (w *writer) size() int64 {
	return int64(w.blocks.Out.Len()) + w.saved + w.blocks.BucketBytes() + ownerBytes*int64(len(w.owners)+len(w.positions))
}

func (w *writer) closeBlock() {
	b := &w.open
	if b.run.First == b.run.Next {
		return
	}
	if len(w.owners) == 0 || w.owners[len(w.owners)-1] != b.owner {
		w.owners = append(w.owners, b.owner)
	}
	b.run.Queue = int32(len(w.owners) - 1)
	at, unpacked := w.store(b)
	w.blocks.List(at, b.hashes, b.run)
	w.unpacked = append(w.unpacked, unpacked)
	w.saved += cmp.Or(unpacked, at.Size) - at.Size
	w.positions = append(w.positions, b.positions)
	*b = openBlock{records: b.records[:0], hashes: b.hashes[:0]}
}

// flush writes what was added as a segment.
func (w *writer) flush() error {
	w.closeBlock()
	if len(w.positions) == 0 {
		return nil
	}
	w.blocks.AddBuckets()
	x := &index{Blocks: w.blocks.Index.Blocks, Buckets: w.blocks.Index.Buckets, Owners: w.owners, Positions: w.positions}
	if slices.Max(w.unpacked) > 0 {
		x.Unpacked = w.unpacked
	}
	x.AppendTo(&w.blocks.Out)
	defer func() {
		w.blocks.Reset(archive.Segment)
		w.owners, w.positions, w.unpacked = nil, nil, nil
		w.saved = 0
	}()
	content := w.blocks.Out.Bytes()
	dir, err := w.s.dirFor(int64(len(content)), w.maxPercent)
	if err == nil && x.Unpacked != nil {
		err = w.s.d.Format.MarkCompressed()
	}
	if err != nil {
		return err
	}
	g, err := w.s.shelf.write(dir, content, x)
	if err != nil {
		return err
	}
	w.written(g)
	return nil
}
