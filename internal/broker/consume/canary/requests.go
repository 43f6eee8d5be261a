// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package canary

// What the requests of consumers show about the groups of a family. Nothing here is stored.

import (
	"maps"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// requests records the pulls and pops of all groups.
type requests struct {
	mu      vsync.Mutex
	byGroup map[string]map[string]*topicRequests // the second key is the topic
}

// topicRequests is what one group has done in one topic.
type topicRequests struct {
	askedAt time.Time
	// skippedAt is when a base has last passed over a message of a lane.
	skippedAt time.Time
	// skipped has, by queue, the physical offset below which all such messages are.
	skipped map[int32]int64
}

// Asked records that a member of a group has asked for the messages of a topic (split.Source).
func (s *Service) Asked(groupName, topic string) {
	s.sawMember(groupName)
	if !protocol.IsLMQ(topic) {
		s.requests.record(groupName, topic, func(t *topicRequests) { t.askedAt = time.Now() })
	}
}

// Skipped records that a base has passed over messages of its lanes (split.Source).
func (s *Service) Skipped(base string, q store.QueueName, before int64) {
	s.requests.record(base, q.Topic, func(t *topicRequests) {
		t.skippedAt = time.Now()
		t.skipped[q.QueueID] = max(t.skipped[q.QueueID], before)
	})
}

func (r *requests) record(groupName, topic string, change func(*topicRequests)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.byGroup == nil {
		r.byGroup = map[string]map[string]*topicRequests{}
	}
	if r.byGroup[groupName] == nil {
		r.byGroup[groupName] = map[string]*topicRequests{}
	}
	if r.byGroup[groupName][topic] == nil {
		r.byGroup[groupName][topic] = &topicRequests{skipped: map[int32]int64{}}
	}
	change(r.byGroup[groupName][topic])
}

// askedWithin reports whether a group has asked for a topic within the last d.
func (r *requests) askedWithin(groupName, topic string, d time.Duration) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	t := r.byGroup[groupName][topic]
	return t != nil && time.Since(t.askedAt) < d
}

// skippedWithin reports whether a base has passed over a message of a topic within the last d.
func (r *requests) skippedWithin(base, topic string, d time.Duration) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	t := r.byGroup[base][topic]
	return t != nil && time.Since(t.skippedAt) < d
}

// skippedBelow returns the physical offset from which a base has passed over no message of a queue at this master.
func (r *requests) skippedBelow(base string, q store.QueueName) int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	if t := r.byGroup[base][q.Topic]; t != nil {
		return t.skipped[q.QueueID]
	}
	return 0
}

// has reports whether a group has asked for a topic.
func (r *requests) has(groupName, topic string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.byGroup[groupName][topic] != nil
}

// topicsOf returns the topics for which a group has asked.
func (r *requests) topicsOf(groupName string) []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Collect(maps.Keys(r.byGroup[groupName]))
}

// forgetOldRequests removes the records of deleted topics, and of groups that have left their family. The caller holds
// Service.changing, so no family begins meanwhile.
func (s *Service) forgetOldRequests() {
	families := s.Families()
	s.requests.mu.Lock()
	defer s.requests.mu.Unlock()
	for groupName, topics := range s.requests.byGroup {
		maps.DeleteFunc(topics, func(topic string, _ *topicRequests) bool { return !s.d.Topics.Exists(topic) })
		if f, _ := families.Of(groupName); f == nil {
			delete(s.requests.byGroup, groupName)
		}
	}
}
