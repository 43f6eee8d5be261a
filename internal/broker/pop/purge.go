// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package pop

import "math"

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
			for _, q := range sub.queues {
				queues = append(queues, q)
			}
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
