// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package offset

import (
	"slices"
	"sort"

	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// entry is the progress of a group in a topic. A broker has an entry for each lite topic, so the size matters: 80 bytes, and 48 for each queue.
type entry struct {
	topic, group string

	mu       vsync.Mutex
	gone     bool    // removed from the table: look it up again
	listed   uint8   // a bit for each feed that has the entry
	revision uint32  // see Revision
	queues   []queue // sorted by id
	advanced int64   // sum of the changes by commits since TakeAdvances
}

// kind names one of the offsets that a group has in a queue.
type kind uint8

const (
	committed kind = iota
	pulled         // of the next pull, whatever was committed
	reset          // of a pending reset; see fromStart
	kinds
)

// queue is the progress of a group in a queue.
type queue struct {
	id       int32
	has      [kinds]bool
	told     bool // a response of this process has carried the pending reset
	offsets  [kinds]int64
	pulledAt int64  // ns since 1970; 0: before the start
	pulledBy uint64 // connection
}

// get returns an offset, and whether the queue has it. q may be nil.
func (q *queue) get(k kind) (int64, bool) {
	if q == nil || !q.has[k] {
		return 0, false
	}
	return q.offsets[k], true
}

// restarts reports whether the queue has a pending reset to the start of a topic that was created again. q may be nil.
func (q *queue) restarts() bool {
	to, _ := q.get(reset)
	return to == fromStart
}

// put sets an offset, and reports whether that is a change. The entry of the queue is locked.
func (t *Table) put(q *queue, k kind, offset int64) (changed bool) {
	if k == reset && !q.has[k] {
		t.pendingResets.Add(1)
	}
	changed = !q.has[k] || q.offsets[k] != offset
	q.has[k], q.offsets[k] = true, offset
	if k == reset && changed {
		q.told = false
	}
	return changed
}

// unset is like put, but removes the offset.
func (t *Table) unset(q *queue, k kind) (changed bool) {
	if changed = q.has[k]; changed && k == reset {
		t.pendingResets.Add(-1)
	}
	q.has[k] = false
	return changed
}

func (e *entry) key() string { return e.topic + string(separator) + e.group }

func (e *entry) isLite() bool {
	_, _, ok := protocol.SplitLiteQueue(e.topic)
	return ok
}

func (e *entry) searchLocked(id int32) (i int, found bool) {
	if i = int(id); i < 0 || i >= len(e.queues) || e.queues[i].id != id {
		i = sort.Search(len(e.queues), func(n int) bool { return e.queues[n].id >= id })
	}
	return i, i < len(e.queues) && e.queues[i].id == id
}

// findLocked returns a queue, or nil. The pointer is valid until a queue is added.
func (e *entry) findLocked(id int32) *queue {
	if i, found := e.searchLocked(id); found {
		return &e.queues[i]
	}
	return nil
}

// queueRun is the number of consecutive ids that an entry with many queues adds at once, because each insertion moves the queues behind it.
const queueRun = 256

// ensureLocked is like findLocked, but adds a missing queue without offsets.
func (e *entry) ensureLocked(id int32) *queue {
	i, found := e.searchLocked(id)
	switch {
	case found:
	case len(e.queues) < queueRun || id < 0 || id >= protocol.MaxQueues:
		e.queues = slices.Insert(e.queues, i, queue{id: id})
	default:
		i = e.addRunLocked(id)
	}
	return &e.queues[i]
}

// addRunLocked adds the missing queues of the run that has an id, and returns the index of that queue. It is a function
// of its own, because its large frame would make the stack of each pull grow.
func (e *entry) addRunLocked(id int32) int {
	first, run := id-id%queueRun, make([]queue, queueRun)
	for n := range run {
		run[n].id = first + int32(n)
	}
	from, _ := e.searchLocked(first)
	to, _ := e.searchLocked(first + queueRun)
	for _, q := range e.queues[from:to] {
		run[q.id-first] = q
	}
	e.queues = slices.Replace(e.queues, from, to, run...)
	return from + int(id-first)
}

// get returns an offset of a queue, and whether there is one. e may be nil.
func (e *entry) get(k kind, id int32) (int64, bool) {
	if e == nil {
		return 0, false
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.findLocked(id).get(k)
}

// offsetsLocked returns the offsets of a kind by queue id.
func (e *entry) offsetsLocked(k kind) map[int32]int64 {
	offsets := map[int32]int64{}
	for i := range e.queues {
		if q := &e.queues[i]; q.has[k] {
			offsets[q.id] = q.offsets[k]
		}
	}
	return offsets
}

// replaceLocked replaces all offsets of a kind, and reports whether that is a change.
func (e *entry) replaceLocked(t *Table, k kind, offsets map[int32]int64) (changed bool) {
	for i := range e.queues {
		if _, stays := offsets[e.queues[i].id]; !stays {
			changed = t.unset(&e.queues[i], k) || changed
		}
	}
	for id, offset := range offsets {
		changed = t.put(e.ensureLocked(id), k, offset) || changed
	}
	return changed
}

// used reports whether the group has committed an offset.
func (e *entry) used() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.ContainsFunc(e.queues, func(q queue) bool { return q.hasCommit() })
}
