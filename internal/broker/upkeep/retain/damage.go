// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package retain

// This file reads blocks, and keeps what is left of the damaged ones.

import (
	"cmp"
	"slices"

	"github.com/goddard-mq/goddard/internal/observe/events"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/store/segmentfile"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// records returns the content of a block. It takes a damaged block out of use, which leaves a hole.
func (s *Segments) records(b *block) ([]byte, error) {
	records, _, err := s.readBlock(b)
	return records, err
}

// recordsNear is like records, but may leave out all records but the one at a physical offset.
func (s *Segments) recordsNear(b *block, position int64) (records []byte, err error) {
	err = segmentfile.Use(s.d.FS, b.segment.path, func(r segmentfile.Reader) error {
		records, err = r.Near(b.at, b.positions, position)
		return err
	})
	if isDamage(err) {
		return s.records(b)
	}
	return records, err
}

// readBlock is like records. mended is true if it has corrected a flipped bit, so that the segment must be rewritten.
func (s *Segments) readBlock(b *block) (records []byte, mended bool, err error) {
	records, damage := s.shelf.read(b.segment, b.at)
	if !isDamage(damage) {
		return records, false, damage
	}
	path := b.segment.path
	var remains []byte
	err = segmentfile.Use(s.d.FS, path, func(r segmentfile.Reader) (err error) {
		remains, err = r.Remains(b.at)
		return err
	})
	if err != nil && !isDamage(err) {
		return nil, false, err
	}
	if records, mended = segmentfile.Mend(remains); mended {
		if _, known := s.rounds.damaged.Load(b.segment); !known && s.shelf.has(b.segment) {
			s.rounds.markDamaged(b.segment)
			s.stats.damaged.Add(1)
			s.d.Logger.Warn("a flipped bit in a segment is corrected, and the file is rewritten", "file", path, "err", damage)
		}
		return records, true, nil
	}
	if s.holes.leftovers.discard(s.shelf, b, b.intactIn(remains)) {
		s.stats.damaged.Add(1)
		s.d.Logger.Error("messages in a segment are damaged; they are fetched if another broker has them",
			"file", path, "topic", b.owner.Topic, "queue", b.owner.Queue,
			"messages", b.Next-b.First, "err", damage, events.Health.Attr())
		s.findHolesIn([]Range{{Topic: b.owner.Topic, Queue: b.owner.Queue}})
	}
	return nil, false, errChanged
}

// intactIn returns the records in the remains of a block that verify, and that agree with the index and with each other.
func (b *block) intactIn(remains []byte) []byte {
	offset, position := b.First, b.positions.First
	return segmentfile.IntactRecords(remains, func(r *message.Record, follows bool) bool {
		first, next := store.OffsetsIn(b.owner.Topic, r)
		inOrder := offset < next && next <= b.Next && (!follows || first == offset)
		inPlace := position <= r.PhysicalOffset && r.PhysicalOffset <= b.positions.Last
		if !inOrder || !inPlace || !slices.Contains(store.QueuesOf(r), b.owner.Name()) {
			return false
		}
		offset = next
		position = r.PhysicalOffset + 1
		return true
	})
}

// maxLeftoverBytes limits the memory of leftovers.
const maxLeftoverBytes = 64 << 20

// leftovers holds the intact records of damaged blocks until their holes are filled. A master uses them if no other broker
// has the messages, and the damaged file may be gone by then. It is safe for concurrent use.
type leftovers struct {
	mu   vsync.Mutex // is locked before the mutexes of catalog and shelf
	list []leftover  // is ordered by the first offset
}

type leftover struct {
	owner   owner
	offsets span
	records []byte
}

// discard is like shelf.discard, and keeps the intact records of the block.
func (l *leftovers) discard(h *shelf, b *block, records []byte) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !h.discard(b) {
		return false
	}
	bytes := len(records)
	for _, other := range l.list {
		bytes += len(other.records)
	}
	if len(records) > 0 && bytes <= maxLeftoverBytes {
		l.list = append(l.list, leftover{*b.owner, span{b.First, b.Next}, records})
		slices.SortFunc(l.list, func(a, b leftover) int { return cmp.Compare(a.offsets.from, b.offsets.from) })
	}
	return true
}

// of returns the records of the blocks that overlap a span of a range, in order.
func (l *leftovers) of(o owner, s span) (records []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, left := range l.list {
		if left.owner == o && left.offsets.from < s.to && s.from < left.offsets.to {
			records = append(records, left.records...)
		}
	}
	return records
}

// dropLeftovers frees the leftovers that no hole needs.
func (s *Segments) dropLeftovers() {
	l := &s.holes.leftovers
	l.mu.Lock()
	defer l.mu.Unlock()
	l.list = slices.DeleteFunc(l.list, func(left leftover) bool {
		r := s.catalog.get(left.owner.Name())
		return r.ID != left.owner.ID || len(s.shelf.missing(r.ID, span{max(r.First, left.offsets.from), left.offsets.to})) == 0
	})
}

// gapsIn returns the parts of a span for which some records of a topic have no message.
func gapsIn(topic string, records []byte, rest span) (gaps []span) {
	_ = eachEntry(topic, records, func(e *entry) bool { // The records have been decoded before.
		if end := min(e.first, rest.to); rest.from < end {
			gaps = append(gaps, span{rest.from, end})
		}
		rest.from = max(rest.from, e.next)
		return rest.from < rest.to
	})
	if rest.from < rest.to {
		gaps = append(gaps, rest)
	}
	return gaps
}
