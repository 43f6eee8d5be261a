// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package pop

// A broker that starts or becomes the master has the offsets and leases of its groups, but has not observed their members.

import (
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// takeoverTime is the time after Lead within which all members send a heartbeat, ms. Clients send one every 30 s.
const takeoverTime = 35_000

// TakesOver reports whether the broker has become the master only a short time ago.
func (s *Service) TakesOver() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.takesOverLocked()
}

func (s *Service) takesOverLocked() bool {
	elapsed := s.d.Now() - s.leadsSince
	return s.leading && elapsed >= 0 && elapsed < takeoverTime
}

// AwaitsPullMembers reports whether a group may have members that pull a topic, and have not sent their first heartbeat.
func (s *Service) AwaitsPullMembers(group, topic string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.takesOverLocked() && s.pulledBefore[name{group, topic}]
}

// findPulledLocked returns the subscriptions whose offsets were not set by pops. Lead calls it before it makes the two agree.
func (s *Service) findPulledLocked() map[name]bool {
	popped, pulled := map[name]bool{}, map[name]bool{}
	for _, q := range s.table.queues() {
		popped[q.name] = true
		if committed, _ := s.d.Offsets.QueryBytes(q.of.topicBytes, q.of.groupBytes, q.id); committed > q.cursor {
			pulled[q.name] = true
		}
	}
	for _, topic := range s.d.Offsets.Topics() {
		if _, _, lite := protocol.SplitLiteQueue(topic); lite {
			continue
		}
		for _, group := range s.d.Offsets.GroupsOf(topic) {
			if n := (name{group, topic}); !popped[n] {
				pulled[n] = true
			}
		}
	}
	return pulled
}

// setInheritedAges sets the Age of the heads that are older than the takeover. A lease has only the time of the last delivery, so a message
// that was delivered again counts from when it was stored.
func (s *Service) setInheritedAges(heads []Head) {
	s.mu.Lock()
	takesOver, leadsSince := s.takesOverLocked(), s.leadsSince
	s.mu.Unlock()
	if !takesOver {
		return
	}
	for i := range heads {
		h := &heads[i]
		since := h.popTime
		if h.Deliveries > 1 {
			since = s.d.Store.TimeOf(h.Topic, h.QueueID, h.Offset)
		}
		if since > 0 && since < leadsSince {
			h.Age = time.Duration(s.d.Now()-since) * time.Millisecond
		}
	}
}
