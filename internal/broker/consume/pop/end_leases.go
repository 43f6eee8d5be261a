// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package pop

// EndLeases ends the leases of a group in a queue, without using up an attempt. The expiry task then moves the messages
// to the group's retry topic. idle reports whether the queue has no lease and no pop reads it. The offset of the group
// is then the first message that the group has not finished.
func (s *Service) EndLeases(group, topic string, queueID int32) (idle bool, err error) {
	k := key{name{group, topic}, queueID}
	s.mu.Lock()
	q := s.currentLocked(k)
	s.unlock()
	if q == nil {
		return true, nil
	}
	if !q.reading.TryLock() {
		return false, nil
	}
	defer q.reading.Unlock()
	s.mu.Lock()
	idle = q.leases.count == 0
	s.mu.Unlock()
	if idle {
		return true, nil
	}
	if err := s.lockForChange(); err != nil {
		return false, err
	}
	defer s.unlock()
	if s.currentLocked(k) != q {
		return false, nil
	}
	if q.ordered { // the expiry task leaves the ended leases of an ordered queue alone
		s.table.do(q, change{op: opOrder})
	}
	now := s.d.Now()
	var running []int64
	for l := range q.leases.from(0) {
		// A lease that has ended must stay as it is, because the expiry task may be copying its message.
		if l.visibleAt > now {
			running = append(running, l.offset)
		}
	}
	for _, offset := range running {
		s.table.do(q, change{op: opLease, offset: offset, popTime: now, visibleAt: now, uncounted: true})
	}
	return false, nil
}

// hasGroup reports whether the state of a group is still needed. That is also true for a deleted consumer lane, until
// its unacknowledged messages have gone to its base.
func (s *Service) hasGroup(name string) bool {
	return s.d.Groups.Exists(name) || s.d.Divider.IsLane(name)
}
