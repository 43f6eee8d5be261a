// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package pop

import (
	"maps"
	"math"
	"slices"

	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// maxRetryChain limits the number of earlier retries that RetriesPurged reads to find the original message.
const maxRetryChain = 64

// RetriesPurged reports whether a record is a retry of a purged message of a topic. Each retry names the record of
// which it is a copy (see copyOf), and RetriesPurged follows that chain through the log. If the chain cannot be
// followed, the result is false. RetriesPurged may read the disk.
func (s *Service) RetriesPurged(topic string, r *message.Record) bool {
	position := s.d.Store.Purges()[topic].Position
	if position == 0 {
		return false
	}
	var buffer []byte
	var earlier message.Record
	for range maxRetryChain {
		source := r.PreparedOffset - 1
		if source < 0 || message.Transaction(r.SysFlag) != 0 || !protocol.IsRetryTopic(string(r.Topic)) {
			return false
		}
		if source < position {
			return true
		}
		// The chain can lead to the retry of a pull consumer, whose PreparedOffset has another meaning. No record starts
		// at source then, and ReadProperties would ask the replicas for a repair.
		if s.d.Store.RecordSize(source) == 0 {
			return false
		}
		var err error
		if buffer, err = s.d.Store.ReadProperties(buffer, source, &earlier); err != nil {
			return false
		}
		r = &earlier
	}
	return false
}

// skipPurgedRetries removes the retries of purged messages from t.records[start:].
func (t *taking) skipPurgedRetries(from source, start int) {
	if from.mark == protocol.NotRetried || t.d.Store.Purges()[t.topic].Position == 0 {
		return
	}
	kept, rest := t.records[:start], t.records[start:]
	for len(rest) > 0 {
		var r message.Record
		size, err := message.DecodeRecord(rest, &r, false)
		if err != nil {
			break // taking.add reports the error
		}
		if t.RetriesPurged(t.topic, &r) {
			t.unfinished = true // the pop has room for further messages
		} else {
			kept = append(kept, rest[:size]...)
		}
		rest = rest[size:]
	}
	t.records = append(kept, rest...)
}

// DropPurged ends the leases of the purged messages of a topic, and moves the cursors past these messages. Otherwise
// such a lease would block an ordered queue or a key until its time is over. DropPurged blocks until the change is
// committed.
func (s *Service) DropPurged(topic string) error {
	queues := s.queuesOfTopic(topic)
	if len(queues) == 0 {
		return nil
	}
	for _, q := range queues {
		if err := s.dropPurged(q); err != nil {
			return err
		}
		s.unlocked(q.name)
	}
	return s.commit()
}

// queuesOfTopic returns the state of all groups in the queues of a topic.
func (s *Service) queuesOfTopic(topic string) (queues []*queue) {
	s.mu.Lock()
	defer s.unlock()
	for group := range s.table.groups {
		if sub := s.table.subscriptions[name{group, topic}]; sub != nil {
			queues = slices.AppendSeq(queues, maps.Values(sub.queues))
		}
	}
	return queues
}

func (s *Service) dropPurged(q *queue) error {
	q.reading.Lock() // no pop moves the cursor meanwhile
	defer q.reading.Unlock()
	first, _ := s.d.Store.QueueRange(q.topic, q.id)
	if err := s.lockForChange(); err != nil {
		return err
	}
	defer s.unlock()
	if s.currentLocked(q.key) == q {
		s.table.confine(q, first, math.MaxInt64)
		s.publishLocked(q)
	}
	return nil
}
