// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package timer

import (
	"container/heap"
	"slices"
)

// topicQueue holds the loaded entries of one topic, or of several topics with the same hash. It is never empty.
type topicQueue struct {
	entries  queue
	place    int   // index in topicQueues.order
	lastTurn int64 // number of the last batch that took entries ahead of the progress
	failed   bool  // the first entry could not be delivered ahead of the progress
}

// topicQueues holds the loaded entries. They can be removed in the order of their keys, or topic by topic.
type topicQueues struct {
	byHash map[int32]*topicQueue
	order  topicHeap
}

// first returns the entry with the lowest key, or nil.
func (q *topicQueues) first() *Entry {
	if len(q.order) == 0 {
		return nil
	}
	return q.order[0].entries.first()
}

// pop removes and returns the entry with the lowest key.
func (q *topicQueues) pop() Entry { return q.popFrom(q.order[0]) }

// popFrom removes and returns the first entry of a topic.
func (q *topicQueues) popFrom(t *topicQueue) Entry {
	e := t.entries.pop()
	if t.failed = false; len(t.entries) > 0 {
		heap.Fix(&q.order, t.place)
	} else {
		heap.Remove(&q.order, t.place)
		delete(q.byHash, e.TopicHash)
	}
	return e
}

// push adds an entry, and returns the queue of its topic.
func (q *topicQueues) push(e Entry) *topicQueue {
	t := q.byHash[e.TopicHash]
	if t == nil {
		t = &topicQueue{entries: queue{e}}
		q.byHash[e.TopicHash] = t
		heap.Push(&q.order, t)
		return t
	}
	t.entries = append(t.entries, e)
	heap.Fix(&t.entries, len(t.entries)-1)
	heap.Fix(&q.order, t.place)
	return t
}

// contains reports whether an entry matches.
func (q *topicQueues) contains(match func(Entry) bool) bool {
	return slices.ContainsFunc(q.order, func(t *topicQueue) bool { return slices.ContainsFunc(t.entries, match) })
}

// topicHeap is a heap of topics by the keys of their first entries (container/heap).
type topicHeap []*topicQueue

func (h topicHeap) Len() int { return len(h) }

func (h topicHeap) Less(i, j int) bool {
	return keyOf(h[i].entries.first()).compare(keyOf(h[j].entries.first())) < 0
}

func (h topicHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].place, h[j].place = i, j
}

func (h *topicHeap) Push(v any) {
	t := v.(*topicQueue)
	t.place, *h = len(*h), append(*h, t)
}

func (h *topicHeap) Pop() any {
	last := len(*h) - 1
	t := (*h)[last]
	*h = slices.Delete(*h, last, last+1)
	return t
}
