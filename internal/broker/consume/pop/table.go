// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package pop

import (
	"cmp"
	"container/heap"
	"maps"
	"slices"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// table holds the cursors and leases of all consumer groups of a broker. It is a pure state machine: it uses no clock,
// no lock and no store. Its code is in this file, queue.go, leases.go and change.go.
type table struct {
	subscriptions map[name]*subscription
	groups        map[string]int      // number of subscriptions
	active        deadlines           // queues with leases
	idle          map[*queue]struct{} // lite topics without leases
	inFlight      int                 // number of leases
	latestPop     int64               // ms; the highest popTime since shortenFutureLeases
	checkAt       int64               // ms; the lowest checkAt of all queues, or less
	unsaved       encoder             // the changes that the file lacks
	rewrite       bool                // unsaved is incomplete, and the whole file has to be written
	out           encoder             // the changes of a master that may not be in the log yet
	cuts          []int               // positions in out.buffer at which another state record begins

	held map[string]map[*queue]struct{} // by group, the queues in which a lease has a holder
}

// subscription is the state of a group in a topic.
type subscription struct {
	name
	groupBytes, topicBytes []byte // the names, as the offset table takes them
	queues                 map[int32]*queue
	inFlight               int
}

func newTable() *table {
	return &table{subscriptions: map[name]*subscription{}, groups: map[string]int{}, idle: map[*queue]struct{}{}, checkAt: never,
		held: map[string]map[*queue]struct{}{}}
}

// get returns the state of a group in a queue, or nil.
func (t *table) get(k key) *queue {
	if s := t.subscriptions[k.name]; s != nil {
		return s.queues[k.id]
	}
	return nil
}

// replay applies encoded changes.
func (t *table) replay(changes []byte) error {
	return decode(changes, func(k key, c change) {
		// A queue that is missing in a snapshot was dropped later, or is started again later.
		if q := t.get(k); c.op == opStart {
			t.create(k, c.offset)
		} else if q != nil {
			t.apply(q, c)
		}
	})
}

// start begins to pop from a queue at an offset.
func (t *table) start(k key, offset int64) *queue {
	t.out.add(k, atOffset(opStart, offset))
	return t.create(k, offset)
}

// maxRecord is the size in bytes at which a state record ends. Only mass deletions reach it, because requests stop at maxUncommitted.
const maxRecord = 4 << 20

// committed removes the first bytes of t.out.
func (t *table) committed(size int) {
	t.out.buffer = t.out.buffer[:copy(t.out.buffer, t.out.buffer[size:])]
	t.cuts = slices.DeleteFunc(t.cuts, func(at int) bool { return at <= size })
	for i := range t.cuts {
		t.cuts[i] -= size
	}
}

// maxUnsaved is the size in bytes of the changes for the file's journal above which the file is written instead.
const maxUnsaved = 8 << 20

// keepUnsaved adds a change to t.unsaved.
func (t *table) keepUnsaved(k key, c change) {
	if t.rewrite {
		return
	}
	if t.unsaved.add(k, c); len(t.unsaved.buffer) > maxUnsaved {
		t.unsaved, t.rewrite = encoder{}, true
	}
}

// do applies a change and adds it to t.out.
func (t *table) do(q *queue, c change) {
	if c.op == opDrop && len(t.out.buffer) >= (len(t.cuts)+1)*maxRecord {
		t.cuts = append(t.cuts, len(t.out.buffer))
		t.out.restart()
	}
	t.out.add(q.key, c)
	t.apply(q, c)
}

func (t *table) create(k key, offset int64) *queue {
	if old := t.get(k); old != nil {
		t.apply(old, change{op: opDrop})
	}
	s := t.subscriptions[k.name]
	if s == nil {
		s = &subscription{name: k.name, groupBytes: []byte(k.group), topicBytes: []byte(k.topic), queues: map[int32]*queue{}}
		t.subscriptions[k.name] = s
		t.groups[k.group]++
	}
	q := &queue{key: key{s.name, k.id}, of: s, cursor: offset, checkAt: never, heapAt: -1}
	s.queues[k.id] = q
	if _, _, q.lite = protocol.SplitLiteQueue(k.topic); q.lite {
		t.idle[q] = struct{}{}
	}
	t.keepUnsaved(k, atOffset(opStart, offset))
	return q
}

func (t *table) apply(q *queue, c change) {
	before := q.leases.count
	if q.leases.placeholders > 0 && (c.op == opLease || c.op == opRemove) {
		if old, _ := q.leases.get(c.offset); old.isPlaceholder() {
			q.leases.placeholders--
		}
	}
	if q.keys != nil {
		q.keys.changed(&c)
	}
	switch c.op {
	case opDrop:
		for l := range q.leases.from(0) {
			l.worker.Release()
		}
		q.leases, q.dropped = leases{}, true
		if delete(q.of.queues, q.id); len(q.of.queues) == 0 {
			delete(t.subscriptions, q.name)
			if t.groups[q.group]--; t.groups[q.group] == 0 {
				delete(t.groups, q.group)
			}
		}
	case opCursor:
		q.cursor = c.offset
	case opOrder:
		if q.ordered && !c.ordered {
			t.checkBy(q, 0) // leases that have ended waited for an ordered pop
		}
		q.ordered, q.attempt = c.ordered, c.attempt
	case opLease:
		if former := q.leases.put(c.lease); former != c.worker {
			c.worker.Add()
			former.Release()
		}
		t.latestPop = max(t.latestPop, c.popTime)
		if c.isPlaceholder() {
			q.leases.placeholders++
		}
		if !c.isPlaceholder() || !q.ordered {
			t.checkBy(q, c.visibleAt)
		}
	case opRemove:
		q.leases.remove(c.offset).Release()
	}
	if q.holders != nil || c.op == opHolder {
		t.applyToHolders(q, &c)
	}
	t.keepUnsaved(q.key, c)
	after := q.leases.count
	q.of.inFlight += after - before
	t.inFlight += after - before
	if before == 0 && after > 0 {
		heap.Push(&t.active, q)
	} else if before > 0 && after == 0 {
		heap.Remove(&t.active, q.heapAt)
		q.checkAt, q.keys = never, nil
	}
	if q.lite && after == 0 && !q.dropped {
		t.idle[q] = struct{}{}
	} else if q.lite {
		delete(t.idle, q)
	}
}

// checkBy makes table.ended look at a queue at a time, or earlier.
func (t *table) checkBy(q *queue, at int64) {
	if t.checkAt = min(t.checkAt, at); at < q.checkAt {
		if q.checkAt = at; q.heapAt >= 0 {
			heap.Fix(&t.active, q.heapAt)
		}
	}
}

func compareKeys(a, b key) int {
	return cmp.Or(cmp.Compare(a.group, b.group), cmp.Compare(a.topic, b.topic), cmp.Compare(a.id, b.id))
}

// queues returns all queues, in no order.
func (t *table) queues() []*queue {
	var all []*queue
	for _, s := range t.subscriptions {
		all = slices.AppendSeq(all, maps.Values(s.queues))
	}
	return all
}

// encode writes the changes that create a queue with its leases, or if from is above 0 only its leases from that offset on. If the
// buffer reaches limit bytes, it stops after a lease and returns the offset with which to continue. Otherwise it returns 0.
func (q *queue) encode(e *encoder, from int64, limit int) (next int64) {
	if q.dropped {
		return 0
	}
	if from == 0 {
		e.add(q.key, atOffset(opStart, q.cursor))
		if q.ordered {
			e.add(q.key, change{op: opOrder, ordered: true, attempt: q.attempt})
		}
	}
	for l := range q.leases.from(from) {
		e.add(q.key, change{op: opLease, lease: l})
		if client, held := q.holders[l.offset]; held {
			e.add(q.key, heldBy(l.offset, client))
		}
		if len(e.buffer) >= limit {
			return l.offset + 1
		}
	}
	return 0
}
