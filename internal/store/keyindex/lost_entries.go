// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package keyindex

import "fmt"

// lostEntries reads the entries that a file has after its checkpoint, for file.resetSlots. There can be millions, and
// the slots refer to them in random order. So lostEntries reads and verifies each block once, and keeps its links.
type lostEntries struct {
	file *file
	// before holds Entry.Before of each entry of a block. The key is the number of the block's first entry.
	before map[int32][]int32
	buffer []byte
}

// durableEntry follows the links from entry n to the first entry that the checkpoint covers. It returns the number of
// that entry, or 0 if there is none.
func (l *lostEntries) durableEntry(n int32) (int32, error) {
	for n >= l.file.durable {
		before, err := l.link(n)
		if err != nil || before >= n {
			return 0, err
		}
		n = before
	}
	return max(n, 0), nil
}

// link returns Entry.Before of entry n, or 0 if the file is too short for that entry.
func (l *lostEntries) link(n int32) (int32, error) {
	f := l.file
	if f.entryAt(n)+EntrySize > f.size {
		return 0, nil
	}
	first := firstOfBlock(n)
	links := l.before[first]
	if links == nil {
		if l.buffer == nil {
			l.buffer = make([]byte, blockEntries*EntrySize)
		}
		block := l.buffer[:min(int64(len(l.buffer)), f.size-f.entryAt(first))]
		if _, err := f.entrySums.ReadAt(block, entryPosition(first)); err != nil {
			return 0, fmt.Errorf("read entries of index %s: %w", f.path, err)
		}
		links = make([]int32, len(block)/EntrySize)
		for i := range links {
			links[i] = DecodeEntry(block[i*EntrySize:]).Before
		}
		l.before[first] = links
	}
	return links[n-first], nil
}
