// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package pop

import (
	"cmp"
	"maps"
	"slices"
)

// table is the state of all POP consumers of a broker.
type table struct {
	subscriptions map[name]*subscription
	active        map[*queue]struct{} // queues with leases
	inFlight      int                 // number of leases
	checkAt       int64               // ms; the lowest checkAt of all queues, or less
	changes       uint64              // number of changes that were applied
	out           encoder             // the changes of a master that may not be in the log yet
}

// subscription is the state of a group in a topic.
type subscription struct {
	name
	groupBytes, topicBytes []byte // the names, as the offset table takes them
	queues                 map[int32]*queue
	inFlight               int
}

func newTable() *table {
	return &table{subscriptions: map[name]*subscription{}, active: map[*queue]struct{}{}, checkAt: never}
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

// do applies a change and adds it to t.out.
func (t *table) do(q *queue, c change) {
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
	}
	q := &queue{key: key{s.name, k.id}, of: s, cursor: offset, checkAt: never}
	s.queues[k.id] = q
	t.changes++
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
		q.leases, q.dropped = leases{}, true
		if delete(q.of.queues, q.id); len(q.of.queues) == 0 {
			delete(t.subscriptions, q.name)
		}
	case opCursor:
		q.cursor = c.offset
	case opOrder:
		if q.ordered && !c.ordered {
			t.checkBy(q, 0) // leases that have ended waited for an ordered pop
		}
		q.ordered, q.attempt = c.ordered, c.attempt
	case opLease:
		q.leases.put(c.lease)
		if c.isPlaceholder() {
			q.leases.placeholders++
		}
		if !c.isPlaceholder() || !q.ordered {
			t.checkBy(q, c.visibleAt)
		}
	case opRemove:
		q.leases.remove(c.offset)
	}
	t.changes++
	after := q.leases.count
	q.of.inFlight += after - before
	t.inFlight += after - before
	if before == 0 && after > 0 {
		t.active[q] = struct{}{}
	} else if before > 0 && after == 0 {
		delete(t.active, q)
		q.checkAt, q.keys = never, nil
	}
}

// checkBy makes table.ended look at a queue at a time, or earlier.
func (t *table) checkBy(q *queue, at int64) {
	q.checkAt, t.checkAt = min(q.checkAt, at), min(t.checkAt, at)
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
		if e.add(q.key, change{op: opLease, lease: l}); len(e.buffer) >= limit {
			return l.offset + 1
		}
	}
	return 0
}
