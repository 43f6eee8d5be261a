// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strings"

	"github.com/goddard-mq/goddard/internal/store/consumequeue"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// ErrNoTopic is returned for appends to a topic that was deleted: Topics.TopicExists denies it, and it has no such queue.
var ErrNoTopic = errors.New("the topic does not exist")

// queueFor returns the queue for a message that is appended now, and creates it if it does not exist.
func (t *queueTable) queueFor(topic string, id int32) (*queue, error) {
	if q := t.get(topic, id); q != nil {
		return q, nil
	}
	return t.createQueue(topic, id, t.log.Max())
}

// createQueue returns a queue, and creates it if it does not exist, for the record at a physical offset.
func (t *queueTable) createQueue(topic string, id int32, physicalOffset int64) (*queue, error) {
	batch, known := t.topics.BatchTopic(topic)
	t.mu.Lock()
	defer t.mu.Unlock()
	if q := t.getLocked(topic, id); q != nil {
		return q, nil
	}
	// TopicExists is called with the lock held: a topic is removed from the settings before DeleteTopic takes the lock.
	if !t.topics.TopicExists(topic, physicalOffset) {
		return nil, fmt.Errorf("topic %s: %w", topic, ErrNoTopic)
	}
	if t.deleting[topic] {
		return nil, fmt.Errorf("topic %s is being deleted", topic)
	}
	topic = strings.Clone(topic) // the caller's string may be part of a request's memory
	cq, err := t.sets[t.layoutLocked(topic, batch, known)].New(consumequeue.Name{Topic: topic, ID: id})
	if err != nil {
		return nil, err
	}
	return t.addLocked(cq), nil
}

// start returns the physical offset from which on messages of the queue can be read.
func (t *queueTable) start(q *queue) int64 {
	return max(t.log.Min(), q.topicStart.Load(), t.purgedBelow(q))
}

// queueRecord is what a queue stores of a record.
type queueRecord struct {
	physicalOffset, queueOffset int64
	size, messages              int32
	tagsCode, storeTime         int64
	ext                         bool // with a unit in ConsumeQueueExt, which has filterBits
	filterBits                  []byte
}

// put adds the unit of a record to the end of the queue. See consumequeue.Queue.Put.
func (q *queue) put(r *queueRecord, following ...consumequeue.Unit) (consumequeue.PutResult, int) {
	u := r.unit(q.Layout())
	if r.ext {
		return q.PutWithExt(r.queueOffset, u, ExtUnit{StoreTimestamp: r.storeTime, Bits: r.filterBits})
	}
	return q.Put(r.queueOffset, u, following...)
}

// unit returns the unit of the record in a queue with the given layout.
func (r *queueRecord) unit(layout consumequeue.Layout) consumequeue.Unit {
	u := consumequeue.Unit{PhysicalOffset: r.physicalOffset, Size: r.size, TagsCode: r.tagsCode}
	if layout == consumequeue.Batch {
		u.Count, u.Base, u.StoreTimestamp = r.messages, r.queueOffset, r.storeTime
	}
	return u
}

// recordsHavePosition reports whether each record of q contains its position in q: the ID of q, and the number of the
// record's unit as the queue offset.
func (q *queue) recordsHavePosition() bool { return q.Layout() == consumequeue.Simple && !q.isLMQ() }

func (q *queue) isLMQ() bool { return strings.HasPrefix(q.name().Topic, lmqPrefix) }

// isAt reports whether a record has the ID of the queue and queue offset n. Its length must have been checked with checkRecord.
func (q *queue) isAt(record []byte, n int64) bool {
	be := binary.BigEndian
	return int64(be.Uint64(record[message.PosQueueOffset:])) == n && int32(be.Uint32(record[message.PosQueueID:])) == q.name().QueueID
}

// setPosition sets the queue ID and queue offset in the copy of a record in which they are damaged. A consumer would commit the wrong offset.
func (q *queue) setPosition(record []byte, n int64) {
	binary.BigEndian.PutUint32(record[message.PosQueueID:], uint32(q.name().QueueID))
	binary.BigEndian.PutUint64(record[message.PosQueueOffset:], uint64(n))
}

// Queues returns the names of all queues, in no order.
func (t *queueTable) Queues() []QueueName { return namesOf(t.all()) }

// OrdinaryQueues is like Queues without the light message queues, of which there can be millions.
func (t *queueTable) OrdinaryQueues() []QueueName { return namesOf(t.ordinary()) }

func namesOf(queues []*queue) []QueueName {
	names := make([]QueueName, len(queues))
	for i, q := range queues {
		names[i] = q.name()
	}
	return names
}

// QueueIDs returns the ids of the queues of a topic, in no order.
func (t *queueTable) QueueIDs(topic string) (ids []int32) {
	for _, q := range t.of(topic) {
		ids = append(ids, q.Name().ID)
	}
	return ids
}

// OtherTypes returns the topics that have queues of another type than Topics.BatchTopic requires. Open replaces them.
func (t *queueTable) OtherTypes() map[string]bool {
	topics := map[string]bool{}
	for _, q := range t.ordinary() {
		if batch, ok := t.topics.BatchTopic(q.name().Topic); ok && batch != (q.Layout() == consumequeue.Batch) {
			topics[q.name().Topic] = true
		}
	}
	return topics
}

// NextOffset returns the offset that the next message of a queue gets. Unlike the end in QueueRange, it is behind the messages that are
// in the log, but not readable yet.
func (t *queueTable) NextOffset(topic string, queueID int32) int64 {
	q := t.get(topic, queueID)
	if q == nil {
		return 0
	}
	return t.log.NextOffset(&q.counter)
}

// ValidTopic reports whether a topic can have this name, which is also the name of a directory. See
// consumequeue.ValidTopic.
func ValidTopic(topic string) bool { return consumequeue.ValidTopic(topic) }
