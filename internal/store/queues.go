// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/store/commitlog"
	"github.com/goddard-mq/goddard/internal/store/consumequeue"
)

// ErrNoTopic is returned for appends to a topic that was deleted: Topics.TopicExists denies it, and it has no such queue.
var ErrNoTopic = errors.New("the topic does not exist")

// queueFor returns the queue for a message that is appended now, and creates it if it does not exist.
func (s *Store) queueFor(topic string, id int32) (*queue, error) {
	if q := s.queues.get(topic, id); q != nil {
		return q, nil
	}
	return s.createQueue(topic, id, s.log.Max())
}

// createQueue returns a queue, and creates it if it does not exist, for the record at a physical offset.
func (s *Store) createQueue(topic string, id int32, physicalOffset int64) (*queue, error) {
	batch, known := s.deps.Topics.BatchTopic(topic)
	t := &s.queues
	t.mu.Lock()
	defer t.mu.Unlock()
	if q := t.getLocked(topic, id); q != nil {
		return q, nil
	}
	// TopicExists is called with the lock held: a topic is removed from the settings before DeleteTopic takes the lock.
	if !s.deps.Topics.TopicExists(topic, physicalOffset) {
		return nil, fmt.Errorf("topic %s: %w", topic, ErrNoTopic)
	}
	if t.deleting[topic] {
		return nil, fmt.Errorf("topic %s is being deleted", topic)
	}
	topic = strings.Clone(topic) // the caller's string may be part of a request's memory
	cq, err := s.sets[t.layoutLocked(topic, batch, known)].New(consumequeue.Name{Topic: topic, ID: id})
	if err != nil {
		return nil, err
	}
	return t.addLocked(cq), nil
}

// start returns the physical offset from which on messages of the queue can be read.
func (s *Store) start(q *queue) int64 { return max(s.log.Min(), q.topicStart.Load()) }

// queueRecord is what a queue stores of a record.
type queueRecord struct {
	physicalOffset, queueOffset int64
	size, messages              int32
	tagsCode, storeTime         int64
	ext                         bool // with a unit in ConsumeQueueExt, which has filterBits
	filterBits                  []byte
}

// put adds the unit of a record to the end of the queue. See consumequeue.Queue.Put.
func (q *queue) put(r *queueRecord) (consumequeue.PutResult, int) {
	u := consumequeue.Unit{PhysicalOffset: r.physicalOffset, Size: r.size, TagsCode: r.tagsCode}
	if r.ext {
		return q.PutWithExt(r.queueOffset, u, ExtUnit{StoreTimestamp: r.storeTime, Bits: r.filterBits})
	}
	if q.Layout() == consumequeue.Batch {
		u.Count, u.Base, u.StoreTimestamp = r.messages, r.queueOffset, r.storeTime
	}
	return q.Put(r.queueOffset, u)
}

// Queues returns the names of all queues, in no order.
func (s *Store) Queues() []QueueName { return namesOf(s.queues.all()) }

// OrdinaryQueues is like Queues without the light message queues, of which there can be millions.
func (s *Store) OrdinaryQueues() []QueueName { return namesOf(s.queues.ordinary()) }

func namesOf(queues []*queue) []QueueName {
	names := make([]QueueName, len(queues))
	for i, q := range queues {
		names[i] = q.name()
	}
	return names
}

// QueueIDs returns the ids of the queues of a topic, in no order.
func (s *Store) QueueIDs(topic string) (ids []int32) {
	for _, q := range s.queues.of(topic) {
		ids = append(ids, q.Name().ID)
	}
	return ids
}

// OtherTypes returns the topics that have queues of another type than Topics.BatchTopic requires. Open replaces them.
func (s *Store) OtherTypes() map[string]bool {
	topics := map[string]bool{}
	for _, q := range s.queues.ordinary() {
		if batch, ok := s.deps.Topics.BatchTopic(q.name().Topic); ok && batch != (q.Layout() == consumequeue.Batch) {
			topics[q.name().Topic] = true
		}
	}
	return topics
}

// QueueRange returns the lowest offset of a queue that can be read, and its end: the offset of the next message. It
// returns 0, 0 if the queue does not exist.
func (s *Store) QueueRange(topic string, queueID int32) (low, end int64) {
	return tiered{s}.queueRange(topic, queueID)
}

// NextOffset returns the offset that the next message of a queue gets. Unlike the end in QueueRange, it is behind the messages that are
// in the log, but not readable yet.
func (s *Store) NextOffset(topic string, queueID int32) int64 {
	q := s.queues.get(topic, queueID)
	if q == nil {
		return 0
	}
	return s.log.NextOffset(&q.counter)
}

// Entries returns up to count entries of a queue, starting at an offset. It returns none if the offset is outside the
// queue. It repairs damaged entries, which may block, and stops before one that cannot be read or repaired at the moment.
func (s *Store) Entries(topic string, queueID int32, from int64, count int) []QueueEntry {
	return s.entries(topic, queueID, from, count, true)
}

// entries is like Entries. Unless repair is true, it returns damaged entries as they are.
func (s *Store) entries(topic string, queueID int32, from int64, count int, repair bool) []QueueEntry {
	q := s.queues.get(topic, queueID)
	if q == nil {
		return nil
	}
	low, end := q.Range(s.start(q))
	if from < low || from >= end || count <= 0 {
		return nil
	}
	count = int(min(int64(count), end-from))
	layout, number := q.Layout(), q.UnitNumber(from)
	var entries []QueueEntry
	var block []byte
	for len(entries) < count {
		var err error
		if block, err = q.Read(block[:0], number+int64(len(entries)), count-len(entries)); err != nil {
			break
		}
		for b := block; len(b) >= layout.UnitSize(); b = b[layout.UnitSize():] {
			u := layout.Decode(b)
			if repair {
				if u, err = s.checkEntry(q, number+int64(len(entries)), u); err != nil {
					return entries
				}
			}
			entries = append(entries, s.resolveTags(q, u))
		}
	}
	return entries
}

// ValidTopic reports whether a topic can have this name, which is also the name of a directory. See
// consumequeue.ValidTopic.
func ValidTopic(topic string) bool { return consumequeue.ValidTopic(topic) }

// DeleteTopic removes the queues of topics. Their records stay in the log until their files are removed. A new topic of the
// same name starts at queue offset 0. The caller removes the topic from the settings first: see Topics.TopicExists. If
// the name is not valid (see ValidTopic), DeleteTopic changes nothing and returns an error.
func (s *Store) DeleteTopic(topics ...string) error {
	for _, topic := range topics {
		if !ValidTopic(topic) {
			return fmt.Errorf("topic name %.64q is not valid", topic)
		}
	}
	for some := range slices.Chunk(topics, s.removedTogether()) {
		if err := s.deleteTopics(some); err != nil {
			return err
		}
	}
	return nil
}

// removedTogether returns the number of topics or queues that are removed with one checkpoint. No other queue is saved meanwhile.
func (s *Store) removedTogether() int {
	if s.config().QueueIndex == QueuePacked && s.sets[consumequeue.Simple].ExtDir() == "" {
		return 20_000 // they have no files
	}
	return 500
}

func (s *Store) deleteTopics(names []string) error {
	gone, topics := s.queues.removeTopics(names)
	defer s.queues.removed(topics)

	// From here on, no queue may be saved: that would create files in a directory that is being removed.
	s.checkpoints.mu.Lock()
	defer s.checkpoints.mu.Unlock()
	if len(gone) > 0 {
		counters := make([]*commitlog.Counter, len(gone))
		for i, q := range gone {
			counters[i] = &q.counter
		}
		s.log.RemoveQueues(counters)
		// Records that are being written belong to the old topic. They must be below the checkpoint that is made at the
		// end: otherwise recovery would add them to the queues of a new topic of the same name, and remove them again when
		// it reads the first message of that topic. This happens only to records that wait for followers.
		s.log.Drain()
		s.dispatched.mu.Lock()
		for _, q := range gone {
			q.Remove()
		}
		s.dispatched.mu.Unlock()
	}
	for _, set := range s.sets {
		if err := set.RemoveTopic(slices.Collect(maps.Keys(topics))...); err != nil {
			return err
		}
	}
	if len(gone) == 0 {
		return nil
	}
	return s.checkpoints.checkpointLocked(false)
}

// CleanUnused deletes all topics for which keep returns false.
func (s *Store) CleanUnused(keep func(topic string) bool) error {
	topics := map[string]bool{}
	for _, name := range s.Queues() {
		topics[name.Topic] = true
	}
	var errs []error
	for topic := range topics {
		if !keep(topic) {
			errs = append(errs, s.DeleteTopic(topic))
		}
	}
	return errors.Join(errs...)
}
