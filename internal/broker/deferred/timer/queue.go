// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package timer

import (
	"cmp"
	"container/heap"
)

// key is the order in which messages are delivered.
type key struct{ slot, due, position int64 }

func keyOf(e *Entry) key { return key{e.Slot, e.Due, e.Position} }

func (k key) compare(o key) int {
	return cmp.Or(cmp.Compare(k.slot, o.slot), cmp.Compare(k.due, o.due), cmp.Compare(k.position, o.position))
}

// queue is a heap of the entries to deliver next (container/heap).
type queue []Entry

func (q queue) Len() int           { return len(q) }
func (q queue) Less(i, j int) bool { return keyOf(&q[i]).compare(keyOf(&q[j])) < 0 }
func (q queue) Swap(i, j int)      { q[i], q[j] = q[j], q[i] }
func (q *queue) Push(e any)        { *q = append(*q, e.(Entry)) }

func (q *queue) Pop() any {
	last := len(*q) - 1
	e := (*q)[last]
	*q = (*q)[:last]
	return e
}

// first returns the entry with the lowest key, or nil.
func (q queue) first() *Entry {
	if len(q) == 0 {
		return nil
	}
	return &q[0]
}

// pop removes and returns the entry with the lowest key.
func (q *queue) pop() Entry { return heap.Pop(q).(Entry) }

// ordered is a queue or a topicQueues.
type ordered interface {
	first() *Entry
	pop() Entry
}
