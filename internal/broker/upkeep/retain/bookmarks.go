// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package retain

import "sync"

// bookmarks holds the blocks in which readers have stopped. A pull takes only a few records, and would otherwise load and
// verify a whole block each time. The blocks take up to 8 MiB. It is safe for concurrent use.
type bookmarks struct {
	mu    sync.Mutex
	slots [32]bookmark
	next  int // is the slot that the next new reader gets
}

// bookmark has the verified records of a block from an offset on. They are never modified.
type bookmark struct {
	*block
	offset  int64
	records []byte
}

// beforeLocked returns the bookmark of the reader that most probably continues at an offset of b, or nil.
func (all *bookmarks) beforeLocked(b *block, offset int64) (nearest *bookmark) {
	for i := range all.slots {
		m := &all.slots[i]
		continues := m.block != nil && m.owner.ID == b.owner.ID && m.offset < offset && offset <= m.Next
		if continues && (nearest == nil || m.offset > nearest.offset) {
			nearest = m
		}
	}
	return nearest
}

// find returns the last records of b, which begin before an offset, or nil.
func (all *bookmarks) find(b *block, offset int64) []byte {
	all.mu.Lock()
	defer all.mu.Unlock()
	if m := all.beforeLocked(b, offset); m != nil && m.block == b {
		return m.records
	}
	return nil
}

// put moves the bookmark of a reader, or replaces the oldest one.
func (all *bookmarks) put(m bookmark) {
	all.mu.Lock()
	defer all.mu.Unlock()
	slot := all.beforeLocked(m.block, m.offset)
	if slot == nil {
		slot = &all.slots[all.next]
		all.next = (all.next + 1) % len(all.slots)
	}
	*slot = m
}
