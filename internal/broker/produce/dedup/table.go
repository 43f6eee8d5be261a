// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package dedup

import (
	"cmp"
	"slices"
	"time"
)

// table maps hashes to physical offsets, for a length of time at least. It forgets whole generations, so that an entry needs no time of its
// own, and no work when it expires.
type table struct {
	length      int64        // ms
	generations []generation // the oldest first
	size        int          // entries of all generations
}

// generation holds the entries that were added during a part of the length of a table.
type generation struct {
	entries     map[uint64]int64
	first, last int64 // times of entries, ms
	// aheadSince is when last was first seen to be in the future, ms; 0: it is not. The entries are at least as old as this.
	aheadSince int64
}

// takes reports whether an entry of a time belongs to a generation that covers span, ms. A generation from the future takes none of the present.
func (g *generation) takes(at, span int64) bool {
	return at-g.first <= span && (g.aheadSince == 0 || g.first-at <= span)
}

// perLength is the number of generations that begin during the length of a table. With more of them, a lookup takes longer. With fewer, more
// entries stay beyond their time.
const perLength = 3

func newTable(length time.Duration) table { return table{length: length.Milliseconds()} }

// get returns the offset that was added last for a hash.
func (t *table) get(hash uint64) (offset int64, ok bool) {
	for i := len(t.generations) - 1; i >= 0; i-- {
		if offset, ok = t.generations[i].entries[hash]; ok {
			return offset, true
		}
	}
	return 0, false
}

// put adds an entry at a time in ms. A generation gets at most limit entries.
func (t *table) put(hash uint64, offset, now int64, limit int) {
	n := len(t.generations)
	if n == 0 || !t.generations[n-1].takes(now, t.length/perLength) || len(t.generations[n-1].entries) >= limit {
		t.generations = append(t.generations, generation{entries: map[uint64]int64{}, first: now, last: now})
		n++
	}
	g := &t.generations[n-1]
	t.size -= len(g.entries)
	g.entries[hash] = offset
	t.size += len(g.entries)
	g.last = max(g.last, now)
}

// expire removes the generations whose entries are all older than the length.
func (t *table) expire(now int64) {
	for i := range t.generations {
		if g := &t.generations[i]; g.last <= now {
			g.aheadSince = 0
		} else {
			g.aheadSince = min(cmp.Or(g.aheadSince, now), now)
		}
	}
	for len(t.generations) > 0 && now-cmp.Or(t.generations[0].aheadSince, t.generations[0].last) > t.length {
		t.dropOldest()
	}
}

// dropOldest removes the oldest generation, and returns the time of its last entry.
func (t *table) dropOldest() (last int64) {
	g := t.generations[0]
	t.size -= len(g.entries)
	t.generations = slices.Delete(t.generations, 0, 1)
	return g.last
}
