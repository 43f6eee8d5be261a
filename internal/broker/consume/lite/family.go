// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package lite

import (
	"hash/maphash"
	"iter"
	"math/bits"
)

// family holds the lite topics of a parent topic.
type family struct {
	// heads and links are a chained hash table from names to slots, in a seventh of the memory of a map. They hold slot numbers plus 1, or 0.
	heads  []int32 // by hash; the length is a power of two
	links  []int32 // by slot
	blocks []*block
	free   []int32
	end    int64                // sum of the ends of the queues
	groups map[string]*groupLag // those that somebody has asked for
}

const blockSlots = 64

type block struct {
	slots  *[blockSlots]slot
	used   uint64 // a bit for each slot
	oldest int64  // the lowest slot.stored, or less
}

type slot struct {
	queue  string
	end    int64
	stored int64 // ms; store time of the last message, or 0 if expiry has to ask the store
}

// eachBit returns the positions of the bits that are set.
func eachBit(set uint64) iter.Seq[int] {
	return func(yield func(int) bool) {
		for rest := set; rest != 0 && yield(bits.TrailingZeros64(rest)); rest &= rest - 1 {
		}
	}
}

var nameSeed = maphash.MakeSeed()

func newFamily() *family {
	return &family{heads: make([]int32, blockSlots), groups: map[string]*groupLag{}}
}

func (f *family) count() int { return len(f.links) - len(f.free) }

func (f *family) slot(n int32) *slot { return &f.blocks[n/blockSlots].slots[n%blockSlots] }

func (f *family) head(queue string) *int32 {
	return &f.heads[maphash.String(nameSeed, queue)&uint64(len(f.heads)-1)]
}

// linkTo returns the link that points to the slot of a queue, or the last link of its chain.
func (f *family) linkTo(queue string) *int32 {
	link := f.head(queue)
	for *link != 0 && f.slot(*link-1).queue != queue {
		link = &f.links[*link-1]
	}
	return link
}

// find returns the number of the slot of a queue.
func (f *family) find(queue string) (n int32, ok bool) {
	n = *f.linkTo(queue) - 1
	return n, n >= 0
}

func (f *family) chain(n int32) {
	head := f.head(f.slot(n).queue)
	f.links[n], *head = *head, n+1
}

// allocate gives a slot to a queue that has none.
func (f *family) allocate(queue string) (n int32) {
	if len(f.free) == 0 {
		f.grow()
	}
	n, f.free = f.free[len(f.free)-1], f.free[:len(f.free)-1]
	f.blocks[n/blockSlots].used |= 1 << (n % blockSlots)
	f.slot(n).queue = queue
	f.chain(n)
	return n
}

// grow adds a free slot when all slots are used.
func (f *family) grow() {
	n := int32(len(f.links))
	if len(f.links) == len(f.heads) {
		f.heads = make([]int32, 2*len(f.heads))
		for used := range n {
			f.chain(used)
		}
	}
	if n%blockSlots == 0 {
		f.blocks = append(f.blocks, &block{slots: new([blockSlots]slot)})
	}
	f.links, f.free = append(f.links, 0), append(f.free, n)
}

// release frees a slot.
func (f *family) release(n int32) {
	at := f.slot(n)
	*f.linkTo(at.queue) = f.links[n]
	f.end -= at.end
	f.blocks[n/blockSlots].used &^= 1 << (n % blockSlots)
	*at, f.free = slot{}, append(f.free, n)
	f.markStale(n)
}

// markStale notes a change of a slot for all groups.
func (f *family) markStale(n int32) {
	for _, g := range f.groups {
		g.markStale(n)
	}
}
