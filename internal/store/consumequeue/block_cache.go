// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package consumequeue

import (
	"slices"
	"sync/atomic"

	"github.com/goddard-mq/goddard/internal/vsync"
)

// cachedBlocks is the number of blocks that a Set keeps in memory. They take up to 1.4 MB for simple queues.
const cachedBlocks = 256

// blockCache holds verified blocks of queues that have their own files. A pull needs only a few units, but the checksum
// covers a whole block. With the cache, a consumer with lag has each block read and verified once, not for each pull.
//
// Units that have no checksum are not cached. Packed queues use the cache of their pack instead.
type blockCache struct {
	// version increases after saved units of any queue were replaced or removed, which is rare. A cached block is valid
	// only for the version at which its read began.
	version atomic.Int64
	slots   [cachedBlocks]cachedBlock
}

// cachedBlock is one slot of a blockCache.
type cachedBlock struct {
	mu      vsync.Mutex // is held while the fields below are used, and while the block is read from its file
	queue   *Queue
	start   int64 // is the position of the block in the files of the queue
	version int64
	data    []byte // holds the bytes that the checksum covered; the block may have grown since
}

// DropCache makes the queues of the set read their blocks from the files again. It must be called after saved units
// were replaced or removed.
func (s *Set) DropCache() { s.cache.version.Add(1) }

// slot returns the place for a block of a queue. The queues of one topic, which consumers often read at the same
// offsets, get different places.
func (c *blockCache) slot(name Name, block int64) *cachedBlock {
	hash := uint64(name.ID) + 61*uint64(block)
	var topic uint64
	for i := range len(name.Topic) {
		topic = 31*topic + uint64(name.Topic[i])
	}
	return &c.slots[(hash+67*topic)%cachedBlocks]
}

// readCached appends count saved units of one block to dst, from number n on. If ok is false, the caller must read the
// file itself. That is the case for units without a checksum, for damaged blocks, and while the slot is in use.
func (q *Queue) readCached(dst []byte, n int64, count int) (_ []byte, ok bool) {
	if q.Packed() {
		return dst, false
	}
	cache := &q.set.cache
	files := q.checked()
	block := files.At(n * q.set.unitSize)
	from := n*q.set.unitSize - block.Start
	to := from + int64(count)*q.set.unitSize

	slot := cache.slot(q.name, block.Number)
	if !slot.mu.TryLock() { // Another reader may be waiting for the disk.
		return dst, false
	}
	defer slot.mu.Unlock()
	version := cache.version.Load()
	if slot.queue != q || slot.start != block.Start || slot.version != version || int64(len(slot.data)) < to {
		sum := files.Get(block.Number)
		if sum.Length < to {
			return dst, false
		}
		slot.queue = q
		slot.start = block.Start
		slot.version = version
		var err error
		if slot.data, err = files.ReadCovered(slot.data, block, sum); err != nil {
			return dst, false
		}
	}
	return append(dst, slot.data[from:to]...), true
}

// rememberedUnits holds the last two saved units of a queue that were looked up. Retention asks each queue with unread
// messages again and again for its first message and its first unread one. With thousands of queues, the block cache
// would lack them, and each look would open a file.
type rememberedUnits struct {
	version int64    // is that of the blockCache
	numbers [2]int64 // has -1 for no unit
	units   [2]Unit
}

// Remembered returns unit n if Unit has read and verified it before, and the queue still has it in memory.
func (q *Queue) Remembered(n int64) (Unit, bool) {
	if known := q.remembered.Load(); known != nil && known.version == q.set.cache.version.Load() {
		if i := slices.Index(known.numbers[:], n); i >= 0 && q.inFiles(n) {
			return known.units[i], true
		}
	}
	return Unit{}, false
}

// unitToRemember is like unit, but uses and updates q.remembered. It remembers only what the block cache could hold.
func (q *Queue) unitToRemember(n int64) (Unit, error) {
	if u, ok := q.Remembered(n); ok {
		return u, nil
	}
	version := q.set.cache.version.Load()
	verified := !q.Packed() && q.inFiles(n) && q.Protected(n)
	u, err := q.unit(n)
	if err != nil || !verified {
		return u, err
	}
	next := &rememberedUnits{version, [2]int64{n, -1}, [2]Unit{u}}
	if last := q.remembered.Load(); last != nil && last.version == version {
		next.numbers[1] = last.numbers[0]
		next.units[1] = last.units[0]
	}
	q.remembered.Store(next)
	return u, nil
}

// inFiles reports whether unit n is saved, and has not expired.
func (q *Queue) inFiles(n int64) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.first <= n && n < q.saved
}
