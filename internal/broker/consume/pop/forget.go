// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package pop

// DropOverruled drops the leases and cursors in the queues of a topic whose offsets were removed or replaced, and blocks
// until that is committed. Otherwise the next master would publish the old offsets again.
func (s *Service) DropOverruled(topic string) error {
	queues := s.queuesOfTopic(topic)
	if len(queues) == 0 {
		return nil
	}
	for _, q := range queues {
		if err := s.lockForChange(); err != nil {
			return err
		}
		s.currentLocked(q.key)
		s.unlock()
	}
	return s.commit()
}
