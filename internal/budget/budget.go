// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package budget

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
)

// DefaultLimit is the limit of a server that does not know how much memory it has, in bytes.
const DefaultLimit = 8 << 30

// SmallBytes is how much an account may hold without waiting for other accounts. All accounts that hold at most
// SmallBytes may together use half of the emergency reserve.
const SmallBytes = 64 << 10

// capacityParts is the limit divided by the capacity. A byte in progress is often copied once, and copies stay until the next garbage collection.
const capacityParts = 6

// Budget is the memory of one server.
type Budget struct {
	limit     int64
	partCount atomic.Int64 // len(parts)
	busy      busySockets

	mu       sync.Mutex
	capacity int64
	// unreserved holds the bytes of the heap that belonged to no reservation at the last calls of NoteHeap.
	unreserved [heapSamples]int64

	used     int64
	small    int64 // of used, in accounts that hold at most SmallBytes
	coders   int64 // bytes, not in used; see TryCoder
	users    map[string]*owner
	holders  []*Account // those that hold bytes
	parts    []*Part
	queue    fairQueue
	shortage shortage
	denied   uint64
	evicted  uint64
}

// New returns the budget of a process that may use limit bytes; 0 means DefaultLimit. A budget does not have to be closed.
func New(limit int64) *Budget {
	if limit <= 0 {
		limit = DefaultLimit
	}
	return &Budget{limit: limit, capacity: limit / capacityParts, users: map[string]*owner{}}
}

// WithCapacity returns a budget whose Capacity is the given number of bytes.
func WithCapacity(bytes int64) *Budget { return New(bytes * capacityParts) }

// Limit returns the memory of the process in bytes.
func (b *Budget) Limit() int64 {
	if b == nil {
		return DefaultLimit
	}
	return b.limit
}

// Capacity returns the bytes for requests and responses in progress, without the reserve. Large tables reduce the
// capacity, see NoteHeap.
func (b *Budget) Capacity() int64 {
	if b == nil {
		return DefaultLimit / capacityParts
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.capacity
}

// reserve returns the size of the reserve.
func (b *Budget) reserve() int64 { return b.capacity / 4 }

// fitsLocked reports whether n more bytes are within the capacity. A reservation of any size fits while half of the capacity is free, so a
// small server still passes its largest message.
func (b *Budget) fitsLocked(n int64) bool { return b.used+min(n, b.capacity/2) <= b.capacity }

// availableLocked reports whether o can get n bytes without passing a waiter.
func (b *Budget) availableLocked(o *owner, n int64) bool {
	return !b.queue.blocked && b.fitsLocked(n) && !b.saturatedLocked(o)
}

// saturatedLocked reports whether o holds all that one owner may.
func (b *Budget) saturatedLocked(o *owner) bool { return o.held >= b.capacity/2 }

// Snapshot is the state of a budget. Sizes are in bytes.
type Snapshot struct {
	Limit, Capacity, Used int64
	Coders                int64 // not in Used, see TryCoder

	Waiting int      // reservations that wait now
	Denied  uint64   // reservations that were not granted at once, since the start
	Evicted uint64   // peers that were closed, since the start
	Holders []Holder // the largest first
}

// Holder is an account that holds memory.
type Holder struct {
	Kind, Addr, User string
	Bytes            int64
}

// Snapshot returns the state of the budget.
func (b *Budget) Snapshot() Snapshot {
	s := Snapshot{Limit: b.Limit(), Capacity: b.Capacity()}
	if b == nil {
		return s
	}
	b.mu.Lock()
	s.Used, s.Waiting, s.Denied, s.Evicted = b.used, b.queue.count+b.queue.overdue, b.denied, b.evicted
	s.Coders = b.coders
	for _, a := range b.holders {
		s.Holders = append(s.Holders, Holder{Kind: a.peer.Kind, Addr: a.peer.Addr, User: a.owner.user, Bytes: a.held})
	}
	b.mu.Unlock()
	slices.SortStableFunc(s.Holders, func(x, y Holder) int { return cmp.Compare(y.Bytes, x.Bytes) })
	return s
}
