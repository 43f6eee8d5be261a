// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package pop

import (
	"cmp"
	"iter"
	"math"
	"slices"

	"github.com/goddard-mq/goddard/internal/broker/consume/workers"
)

// never is a time that is later than all others.
const never = math.MaxInt64

// lease is the delivery of a message that is not acknowledged yet. It takes 40 bytes.
type lease struct {
	offset       int64
	popTime      int64 // ms; identifies the receipt handle
	visibleAt    int64 // ms; the end of the lease
	redeliveries int32 // earlier deliveries from an ordered queue
	uncounted    bool  // the next delivery is no further attempt
	// worker is the member that is working on the message, or nil. It is not stored.
	worker *workers.Worker
}

// leases are the leases of a queue, sorted by offset. They are kept in blocks, so that a removal moves little memory, and the search for
// ended leases skips most of them.
type leases struct {
	blocks       []block // none is empty
	count        int
	placeholders int // of count; kept by table.apply
}

type block struct {
	list     []lease
	earliest int64 // no lease in list ends before
}

const blockSize = 128

// search returns the position of an offset, or the position at which to insert it. There must be a block.
func (ls *leases) search(offset int64) (b, i int, found bool) {
	b, _ = slices.BinarySearchFunc(ls.blocks[:len(ls.blocks)-1], offset, func(b block, offset int64) int {
		return cmp.Compare(b.list[len(b.list)-1].offset, offset)
	})
	i, found = slices.BinarySearchFunc(ls.blocks[b].list, offset, func(l lease, offset int64) int { return cmp.Compare(l.offset, offset) })
	return b, i, found
}

// get returns the lease of a message.
func (ls *leases) get(offset int64) (lease, bool) {
	if ls.count > 0 {
		if b, i, found := ls.search(offset); found {
			return ls.blocks[b].list[i], true
		}
	}
	return lease{}, false
}

// put adds or replaces a lease. It returns the worker of the replaced one, or nil.
func (ls *leases) put(l lease) (former *workers.Worker) {
	if ls.count == 0 {
		ls.blocks, ls.count = []block{{list: []lease{l}, earliest: l.visibleAt}}, 1
		return nil
	}
	b, i, found := ls.search(l.offset)
	in := &ls.blocks[b]
	if found {
		former = in.list[i].worker
		in.list[i], in.earliest = l, min(in.earliest, l.visibleAt)
		return former
	}
	if i == blockSize { // behind the last block, which stays full
		ls.blocks = append(ls.blocks, block{list: []lease{l}, earliest: l.visibleAt})
		ls.count++
		return nil
	}
	if len(in.list) == blockSize {
		upper := block{list: slices.Clone(in.list[blockSize/2:]), earliest: in.earliest}
		in.list = in.list[:blockSize/2]
		ls.blocks = slices.Insert(ls.blocks, b+1, upper)
		return ls.put(l)
	}
	in.list, in.earliest = slices.Insert(in.list, i, l), min(in.earliest, l.visibleAt)
	ls.count++
	return nil
}

// remove removes the lease of a message, if it has one. It returns its worker, or nil.
func (ls *leases) remove(offset int64) (former *workers.Worker) {
	if ls.count == 0 {
		return nil
	}
	b, i, found := ls.search(offset)
	if !found {
		return nil
	}
	ls.count--
	in := &ls.blocks[b]
	former = in.list[i].worker
	in.list = slices.Delete(in.list, i, i+1)
	switch n := len(in.list); {
	case ls.count == 0:
		ls.blocks = nil
	case n == 0 && b == 0:
		ls.blocks[0], ls.blocks = block{}, ls.blocks[1:]
	case n == 0:
		ls.blocks = slices.Delete(ls.blocks, b, b+1)
	case n <= cap(in.list)/4 && cap(in.list) > 4: // a few slow messages must not keep the memory of all others
		in.list = slices.Clone(in.list)
	}
	return former
}

// from returns the leases from an offset on. The caller must not add or remove any meanwhile.
func (ls *leases) from(offset int64) iter.Seq[lease] {
	return func(yield func(lease) bool) {
		if ls.count == 0 {
			return
		}
		b, i, _ := ls.search(offset)
		for ; b < len(ls.blocks); b, i = b+1, 0 {
			for _, l := range ls.blocks[b].list[i:] {
				if !yield(l) {
					return
				}
			}
		}
	}
}

// ended calls use for the leases that have ended at now, until it returns false. It returns a time before which no lease ends that
// has not ended yet.
func (ls *leases) ended(now int64, use func(lease) bool) (next int64) {
	next = never
	for b := range ls.blocks {
		in := &ls.blocks[b]
		if in.earliest > now {
			next = min(next, in.earliest)
			continue
		}
		earliest := int64(never)
		for _, l := range in.list {
			earliest = min(earliest, l.visibleAt)
			if l.visibleAt > now {
				next = min(next, l.visibleAt)
			} else if !use(l) {
				return now
			}
		}
		in.earliest = earliest
	}
	return next
}
