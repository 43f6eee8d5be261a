// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package retain

// This file serves the readers of the store that look up entries, records, times and keys.

import (
	"encoding/binary"
	"math"
	"slices"
	"sync"

	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// Lookup reads the messages in segments alone, without those of tiered and compacted topics. It implements store.Moved.
type Lookup struct{ Segments *Segments }

// onlyHere returns the visible range of a queue, and the part of it that has left the log.
func (l Lookup) onlyHere(topic string, queueID int32) (Range, span) {
	r := l.Segments.visible(store.QueueName{Topic: topic, QueueID: queueID})
	if r.empty() || l.Segments.store.Load() == nil {
		return Range{}, span{}
	}
	return r, l.Segments.outsideLog(r)
}

// Range implements store.Moved.
func (l Lookup) Range(topic string, queueID int32) (first, next int64) {
	_, moved := l.onlyHere(topic, queueID)
	return moved.from, moved.to
}

// Begin implements store.Moved.
func (l Lookup) Begin(topic string) int64 {
	begin := int64(math.MaxInt64)
	for _, r := range l.Segments.catalog.of(topic) {
		begin = min(begin, r.Begin)
	}
	return begin
}

// Read implements store.Moved.
func (l Lookup) Read(topic string, queueID int32, offset int64) ([]byte, error) {
	r, moved := l.onlyHere(topic, queueID)
	if offset < moved.from || offset >= moved.to {
		return nil, errChanged
	}
	r.Next = moved.to // The rest may not be copied yet.
	return l.Segments.read(r, offset)
}

// Record implements store.Moved.
func (l Lookup) Record(physicalOffset int64) ([]byte, error) {
	return l.Segments.record(physicalOffset)
}

// FirstAt implements store.Moved.
func (l Lookup) FirstAt(topic string, queueID int32, ms int64) int64 {
	r, moved := l.onlyHere(topic, queueID)
	offset, err := l.Segments.seek(r, moved, ms, 0)
	if err != nil {
		return moved.from
	}
	return offset
}

// Query implements store.Moved.
func (l Lookup) Query(q store.KeyQuery) (records []byte, count int, more bool, err error) {
	if !l.Segments.has(q.Topic) {
		return nil, 0, false, nil
	}
	records, count, _, more, err = l.Segments.query(q)
	return records, count, more, err
}

// inTopic reports whether a queue of a topic, or of one of its lite topics, has a hole.
func (h *holes) inTopic(topic string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	for q := range h.ranges {
		if parentOf(q.Topic) == topic {
			return true
		}
	}
	return false
}

// recentBlocks holds the blocks of the last searches by hash. Readers often ask for the records of a queue one by one, and
// would otherwise load a bucket and a block for each. It is safe for concurrent use.
type recentBlocks struct {
	mu     sync.Mutex
	blocks [4]loadedBlock
	next   int // is the index that is replaced next
}

// loadedBlock is a block with its verified records, or with a part of them. They are never modified.
type loadedBlock struct {
	*block
	records []byte
}

func (c *recentBlocks) add(b *block, records []byte) {
	if len(records) > blockBytes { // It has one large record.
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.blocks[c.next] = loadedBlock{b, records}
	c.next = (c.next + 1) % len(c.blocks)
}

// find returns the record that was at a physical offset with its block, or nil.
func (c *recentBlocks) find(physicalOffset int64) (*block, []byte) {
	c.mu.Lock()
	blocks := c.blocks
	c.mu.Unlock()
	for _, b := range blocks {
		if b.block == nil || physicalOffset < b.positions.First || physicalOffset > b.positions.Last {
			continue
		}
		for rest := b.records; len(rest) > 0; {
			size := binary.BigEndian.Uint32(rest)
			if int64(binary.BigEndian.Uint64(rest[message.PosPhysicalOffset:])) == physicalOffset {
				return b.block, rest[:size]
			}
			rest = rest[size:]
		}
	}
	return nil, nil
}

// recentRecord returns the record that was at a physical offset if it is visible and in s.recent, or nil.
func (s *Segments) recentRecord(physicalOffset int64) (found []byte) {
	b, record := s.recent.find(physicalOffset)
	if b == nil || !s.shelf.uses(b) {
		return nil
	}
	if r := s.visible(b.owner.Name()); r.ID == b.owner.ID {
		_ = s.eachVisible(r, record, func(e *entry) { found = slices.Clone(e.bytes) }) // It was decoded before.
	}
	return found
}

// eachVisible calls use for those of some records that lie in a visible range, and are not hidden.
func (s *Segments) eachVisible(r Range, records []byte, use func(e *entry)) error {
	hidden := max(s.hiddenBelow(r.Topic, r.Queue), s.hiddenBelow(parentOf(r.Topic), r.Queue))
	return eachEntry(r.Topic, records, func(e *entry) bool {
		if e.next > r.First && e.first < r.Next && e.record.PhysicalOffset >= hidden {
			use(e)
		}
		return true
	})
}
