// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"iter"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/goddard-mq/goddard/internal/store/commitlog"
	"github.com/goddard-mq/goddard/internal/store/consumequeue"
)

// queue is one queue of one topic.
type queue struct {
	*consumequeue.Queue
	counter commitlog.Counter
	name    QueueName
	topic   []byte
	// topicStart is the physical offset at which the topic's messages start, shared by all queues of the topic. Messages
	// below it are older than the topic's retention time and are not returned to readers.
	topicStart *atomic.Int64
	repair     queueRepair

	// Guarded by dispatched.mu: whether the queue is in the lists of queues to save.
	unsaved, large bool
}

// queueTable holds the queues of all topics.
type queueTable struct {
	mu       sync.RWMutex
	byName   map[QueueName]*queue
	batched  map[string]bool          // topics that have batch queues
	deleting map[string]bool          // topics whose directories are being removed
	starts   map[string]*atomic.Int64 // queue.topicStart by topic
}

func newQueueTable() queueTable {
	return queueTable{
		byName: make(map[QueueName]*queue), batched: make(map[string]bool), deleting: make(map[string]bool),
		starts: make(map[string]*atomic.Int64),
	}
}

// get returns a queue, or nil if it never had a message.
func (t *queueTable) get(topic string, id int32) *queue {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.byName[QueueName{topic, id}]
}

// has reports whether one of the topics may have queues.
func (t *queueTable) has(topics iter.Seq[string]) bool {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for topic := range topics {
		if t.starts[topic] != nil {
			return true
		}
	}
	return false
}

// all returns the queues, in no order.
func (t *queueTable) all() []*queue {
	t.mu.RLock()
	defer t.mu.RUnlock()
	list := make([]*queue, 0, len(t.byName))
	for _, q := range t.byName {
		list = append(list, q)
	}
	return list
}

func (t *queueTable) addLocked(name QueueName, cq *consumequeue.Queue) *queue {
	start := t.starts[name.Topic]
	if start == nil {
		start = new(atomic.Int64)
		t.starts[name.Topic] = start
	}
	q := &queue{Queue: cq, name: name, topic: []byte(name.Topic), topicStart: start}
	q.counter.Owner = q
	t.byName[name] = q
	if cq.Layout() == consumequeue.Batch {
		t.batched[name.Topic] = true
	}
	return q
}

// layoutLocked returns the layout for new queues of a topic. batch and ok are the results of Topics.BatchTopic.
func (t *queueTable) layoutLocked(topic string, batch, ok bool) consumequeue.Layout {
	if batch || !ok && t.batched[topic] {
		return consumequeue.Batch
	}
	return consumequeue.Simple
}

// setBatched makes new queues of a topic batch queues if the type of the topic is not known.
func (t *queueTable) setBatched(topic string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.batched[topic] {
		t.batched[strings.Clone(topic)] = true
	}
}

// remove removes a queue, and reports whether the table had it.
func (t *queueTable) remove(q *queue) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	had := t.byName[q.name] == q
	if had {
		delete(t.byName, q.name)
	}
	return had
}

// removeTopics removes the queues of topics and returns them. taken has the topics that no other goroutine is deleting. They get no new
// queues until removed is called.
func (t *queueTable) removeTopics(topics []string) (list []*queue, taken map[string]bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	taken = map[string]bool{}
	for _, topic := range topics {
		if !t.deleting[topic] {
			t.deleting[topic], taken[topic] = true, true
			delete(t.batched, topic)
			delete(t.starts, topic)
		}
	}
	for name, q := range t.byName {
		if taken[name.Topic] {
			list = append(list, q)
			delete(t.byName, name)
		}
	}
	return list, taken
}

func (t *queueTable) removed(topics map[string]bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for topic := range topics {
		delete(t.deleting, topic)
	}
}

// count returns the number of queues that have messages, and of their units. The next start compares these totals to detect
// missing or short queues. No group may be dispatched meanwhile.
func (t *queueTable) count() (queues, units int64) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for _, q := range t.byName {
		if n := q.Len(); n > 0 {
			queues++
			units += n
		}
	}
	return queues, units
}

// topicStart returns queue.topicStart of a topic. ok is false if the topic has no queues.
func (t *queueTable) topicStart(topic string) (physicalOffset int64, ok bool) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if start := t.starts[topic]; start != nil {
		return start.Load(), true
	}
	return 0, false
}

// setTopicStart sets queue.topicStart of a topic, which may get its queues later.
func (t *queueTable) setTopicStart(topic string, physicalOffset int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.starts[topic] == nil {
		t.starts[topic] = new(atomic.Int64)
	}
	t.starts[topic].Store(physicalOffset)
}
