// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package offset

import (
	"iter"
	"slices"
	"sort"
	"strings"
)

// index is a sorted set of entries. It needs about 12 bytes for an entry, a quarter of what a map needs, and files and pages are written
// without sorting. It is guarded by Table.mu.
type index struct {
	groupFirst bool       // the order is by group and then by topic; otherwise by topic and then by group
	blocks     [][]*entry // none is empty
	count      int
}

// maxBlock is the number of entries at which a block is split.
const maxBlock = 512

// names returns the names of an entry in the order in which the index compares them.
func (x *index) names(e *entry) (major, minor string) {
	if x.groupFirst {
		return e.group, e.topic
	}
	return e.topic, e.group
}

// seek returns the place of the first entry that is not before a pair of names, or the end of the last block. The index is not empty.
func (x *index) seek(major, minor string) (block, i int) {
	reached := func(e *entry) bool {
		a, b := x.names(e)
		order := strings.Compare(a, major)
		return order > 0 || order == 0 && b >= minor
	}
	block = sort.Search(len(x.blocks)-1, func(n int) bool { return reached(x.blocks[n][len(x.blocks[n])-1]) })
	list := x.blocks[block]
	return block, sort.Search(len(list), func(n int) bool { return reached(list[n]) })
}

// get returns the entry with a pair of names, or nil.
func (x *index) get(major, minor string) *entry {
	if e := x.next(major, minor); e != nil {
		if a, b := x.names(e); a == major && b == minor {
			return e
		}
	}
	return nil
}

// next returns the first entry that is not before a pair of names, or nil.
func (x *index) next(major, minor string) *entry {
	if x.count > 0 {
		if block, i := x.seek(major, minor); i < len(x.blocks[block]) {
			return x.blocks[block][i]
		}
	}
	return nil
}

// add adds an entry whose names are not in the index.
func (x *index) add(e *entry) {
	if x.count++; x.count == 1 {
		x.blocks = [][]*entry{{e}}
		return
	}
	block, i := x.seek(x.names(e))
	list := slices.Insert(x.blocks[block], i, e)
	if x.blocks[block] = list; len(list) == maxBlock {
		x.blocks = slices.Replace(x.blocks, block, block+1, slices.Clone(list[:maxBlock/2]), slices.Clone(list[maxBlock/2:]))
	}
}

// remove removes an entry that is in the index.
func (x *index) remove(e *entry) {
	x.count--
	block, i := x.seek(x.names(e))
	switch list := slices.Delete(x.blocks[block], i, i+1); {
	case len(list) == 0:
		x.blocks = slices.Delete(x.blocks, block, block+1)
	case len(list) < cap(list)/4:
		x.blocks[block] = slices.Clone(list)
	default:
		x.blocks[block] = list
	}
}

// with returns the entries that have a first name, in order.
func (x *index) with(major string) (entries []*entry) {
	if x.count == 0 {
		return nil
	}
	for block, i := x.seek(major, ""); block < len(x.blocks); block, i = block+1, 0 {
		for _, e := range x.blocks[block][i:] {
			if name, _ := x.names(e); name != major {
				return entries
			}
			entries = append(entries, e)
		}
	}
	return entries
}

// walk returns the entries of an index from a pair of names on, in order. No lock is held while the caller has an entry. Entries that are added
// meanwhile may be left out, and removed entries may still be returned.
func (t *Table) walk(x *index, major, minor string) iter.Seq[*entry] {
	const step = 32
	return func(yield func(*entry) bool) {
		var buffer [step]*entry
		for major, minor := major, minor; ; minor += "\x00" {
			n := 0
			t.mu.RLock()
			if x.count > 0 {
				block, i := x.seek(major, minor)
				n = copy(buffer[:], x.blocks[block][i:])
			}
			t.mu.RUnlock()
			if n == 0 {
				return
			}
			for _, e := range buffer[:n] {
				if !yield(e) {
					return
				}
			}
			major, minor = x.names(buffer[n-1])
		}
	}
}

// all returns the entries in the order of topics and groups, like walk.
func (t *Table) all() iter.Seq[*entry] { return t.walk(&t.byTopic, "", "") }
