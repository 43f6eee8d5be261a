// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"unsafe"

	"github.com/goddard-mq/goddard/internal/store/commitlog"
	"github.com/goddard-mq/goddard/internal/store/consumequeue"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// queue is one queue of one topic. A store can have millions, so each field counts (TestMemoryOfIdleQueues).
type queue struct {
	*consumequeue.Queue
	counter commitlog.Counter
	// topicStart is the physical offset at which the topic's messages start. Messages below it are older than the topic's retention time
	// and are not returned to readers.
	topicStart atomic.Int64

	// Guarded by dispatched.mu: whether the queue is in the lists of queues to save.
	unsaved, dueForSave bool
	unsynced            bool // guarded by checkpointer.mu: the queue is in checkpointer.unsynced
}

func (q *queue) name() QueueName { return QueueName{q.Name().Topic, q.Name().ID} }

// topic returns the name of the topic, which must not be modified.
func (q *queue) topic() []byte {
	return unsafe.Slice(unsafe.StringData(q.Name().Topic), len(q.Name().Topic))
}

// queueTable holds the queues of all topics. Light message queues are kept apart, so that work on the other queues does not depend on
// their number.
type queueTable struct {
	log    *commitlog.Log
	topics Topics
	sets   queueSets
	purges vsync.Pointer[map[string]Purge] // see Purges

	mu       vsync.RWMutex
	light    map[string]*queue           // see isLight
	byTopic  map[string]map[int32]*queue // all other queues
	batched  map[string]bool             // topics that have batch queues
	deleting map[string]bool             // topics whose directories are being removed
	starts   map[string]int64            // queue.topicStart of the topics for which it was set

	// loaded has all queues in the order of their allocation while the store is opened, and is nil afterwards. Recovery visits all queues
	// several times, and in the order of a map each visit would miss the processor's cache.
	loaded []*queue
}

func newQueueTable(log *commitlog.Log, topics Topics, sets queueSets) *queueTable {
	return &queueTable{
		log: log, topics: topics, sets: sets,
		light: make(map[string]*queue), byTopic: make(map[string]map[int32]*queue), batched: make(map[string]bool),
		deleting: make(map[string]bool), starts: make(map[string]int64),
	}
}

// beginLoad prepares the table for the queues that the store has. endLoad must follow.
func (t *queueTable) beginLoad(names []consumequeue.Name) {
	light := 0
	for _, name := range names {
		if isLight(name.Topic, name.ID) {
			light++
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.light)+len(t.byTopic) == 0 {
		t.light, t.loaded = make(map[string]*queue, light), make([]*queue, 0, len(names))
	}
}

func (t *queueTable) endLoad() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.loaded = nil
}

func isLight(topic string, id int32) bool { return id == 0 && strings.HasPrefix(topic, lmqPrefix) }

// get returns a queue, or nil if it never had a message.
func (t *queueTable) get(topic string, id int32) *queue {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.getLocked(topic, id)
}

func (t *queueTable) getLocked(topic string, id int32) *queue {
	if isLight(topic, id) {
		return t.light[topic]
	}
	return t.byTopic[topic][id]
}

// of returns the queues of a topic, in no order.
func (t *queueTable) of(topic string) []*queue {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.ofLocked(topic)
}

func (t *queueTable) ofLocked(topic string) []*queue {
	list := slices.Collect(maps.Values(t.byTopic[topic]))
	if q := t.light[topic]; q != nil {
		list = append(list, q)
	}
	return list
}

// ordinary returns all queues but the light message queues, in no order.
func (t *queueTable) ordinary() (list []*queue) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for _, queues := range t.byTopic {
		list = slices.AppendSeq(list, maps.Values(queues))
	}
	return list
}

// all returns the queues, in no order.
func (t *queueTable) all() []*queue {
	list := t.ordinary()
	t.mu.RLock()
	defer t.mu.RUnlock()
	if t.loaded != nil {
		return slices.Clone(t.loaded)
	}
	return slices.AppendSeq(slices.Grow(list, len(t.light)), maps.Values(t.light))
}

func (t *queueTable) addLocked(cq *consumequeue.Queue) *queue {
	q, name := &queue{Queue: cq}, cq.Name()
	q.counter.Owner = q
	if t.loaded != nil {
		t.loaded = append(t.loaded, q)
	}
	q.topicStart.Store(t.starts[name.Topic])
	switch {
	case isLight(name.Topic, name.ID):
		t.light[name.Topic] = q
	case t.byTopic[name.Topic] == nil:
		t.byTopic[name.Topic] = map[int32]*queue{name.ID: q}
	default:
		t.byTopic[name.Topic][name.ID] = q
	}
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
	t.loaded = nil
	switch name := q.Name(); {
	case t.getLocked(name.Topic, name.ID) != q:
		return false
	case isLight(name.Topic, name.ID):
		delete(t.light, name.Topic)
	case len(t.byTopic[name.Topic]) == 1:
		delete(t.byTopic, name.Topic)
	default:
		delete(t.byTopic[name.Topic], name.ID)
	}
	return true
}

// removeTopics removes the queues of topics and returns them. taken has the topics that no other goroutine is deleting. They get no new
// queues until removed is called.
func (t *queueTable) removeTopics(topics []string) (list []*queue, taken map[string]bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	taken, t.loaded = map[string]bool{}, nil
	for _, topic := range topics {
		if !t.deleting[topic] {
			t.deleting[topic], taken[topic] = true, true
			delete(t.batched, topic)
			delete(t.starts, topic)
			list = append(list, t.ofLocked(topic)...)
			delete(t.light, topic)
			delete(t.byTopic, topic)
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

// topicStart returns queue.topicStart of a topic. ok is false if the topic has no queues.
func (t *queueTable) topicStart(topic string) (physicalOffset int64, ok bool) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	physicalOffset, ok = t.starts[topic]
	return physicalOffset, ok || t.byTopic[topic] != nil || t.light[topic] != nil
}

// setTopicStart sets queue.topicStart of a topic, which may get its queues later.
func (t *queueTable) setTopicStart(topic string, physicalOffset int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.starts[topic] = physicalOffset
	for _, q := range t.ofLocked(topic) {
		q.topicStart.Store(physicalOffset)
	}
}
