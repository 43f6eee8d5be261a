// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broadcast

// The topics of a member. They tell the consumers of one host apart after a restart.

import (
	"hash/crc32"
	"maps"
	"slices"

	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// maxTopics limits stored.Topics. In further topics, a member has only its offsets.
	maxTopics = 32
	// maxInherited limits reading.Inherited.
	maxInherited = 4
)

// reading is what a member remembers of a topic. Unlike its offsets, this survives a deletion of the topic.
type reading struct {
	// Since is the time from which the member gets the messages of the topic, in Unix milliseconds.
	Since int64 `json:"since"`
	// Filter is the result of checksum for the first expression that the client has sent.
	Filter int64 `json:"filter,omitempty"`
	// Inherited has the labels of the members whose retries this member gets, the latest first. See Service.Inherit.
	Inherited []string `json:"inherited,omitempty"`
}

// checksum identifies a filter expression. It returns 0 for a request without one.
func checksum(expression string) int64 { return int64(crc32.ChecksumIEEE([]byte(expression))) }

// setReading stores an entry of m.Topics, if there is room for it.
func (m *member) setReading(topic string, r reading) {
	if _, known := m.Topics[topic]; !known && len(m.Topics) >= maxTopics {
		return
	}
	topics := map[string]reading{}
	maps.Copy(topics, m.Topics)
	topics[topic] = r
	m.Topics = topics
	m.changed()
}

// noteTopic records the topic of a request before member.ask does, and returns reading.Since. since is used for a new
// topic.
func (m *member) noteTopic(q Request, since int64) int64 {
	r, known := m.Topics[q.Topic]
	if !known {
		r.Since = since
	}
	filter := r.Filter
	if q.Filter != "" && (filter == 0 || m.readsUntil[q.Topic] == 0) {
		filter = checksum(q.Filter)
	}
	if !known || filter != r.Filter {
		r.Filter = filter
		m.setReading(q.Topic, r)
	}
	return r.Since
}

// The results of Service.fit. The last two are added to fitsTopic.
const (
	fitsAnybody       = 1 // The member has read nothing.
	fitsTopic         = 2 // The member has read a topic that the client asks for.
	fitsSubscriptions = 1 // The client subscribes to all topics of the member.
	fitsFilter        = 2 // The member had the filter of the request.
)

// fit implements applicant.fit. own is the member that the client has so far, or nil. The caller holds s.mu.
func (s *Service) fit(group string, q Request, own, m *member) int {
	topics := slices.DeleteFunc(s.d.Offsets.TopicsOf(m.name), protocol.IsRetryTopic)
	topics = slices.AppendSeq(topics, maps.Keys(m.Topics))
	if len(topics) == 0 {
		return fitsAnybody
	}
	asked := func(topic string) bool { return topic == q.Topic || (own != nil && own.readsUntil[topic] != 0) }
	if !slices.ContainsFunc(topics, asked) {
		return 0
	}
	fit := fitsTopic
	foreign := func(topic string) bool { return !asked(topic) && !s.d.Members.MayRead(group, q.MemberID, topic) }
	if !slices.ContainsFunc(topics, foreign) {
		fit += fitsSubscriptions
	}
	if r, known := m.Topics[q.Topic]; known && r.Filter == checksum(q.Filter) {
		fit += fitsFilter
	}
	return fit
}

// Inherit is called before the member of a client starts in a topic. If an earlier client of the same host has left
// progress in that topic, Inherit returns the internal name of its member, and otherwise "". The caller copies the
// offsets of that member, whose retries the client then gets as well. Inherit blocks until that is saved.
//
// A client adopts only one member. So it inherits after a restart that has distributed the topics in another way.
func (s *Service) Inherit(g *group.Config, client, topic string) (string, error) {
	from := s.inherit(g, client, topic)
	if from == "" {
		return "", nil
	}
	return from, s.Save(g)
}

func (s *Service) inherit(g *group.Config, client, topic string) string {
	now := s.d.Now()
	observe := s.observer(g.GroupName, now)
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.rosterLocked(g.GroupName)
	own := r.byClient[client]
	if own == nil {
		return ""
	}
	var from *member
	for _, m := range r.byClient {
		if m == own || m.host != own.host || !s.hasOffsets(m, topic) {
			continue
		}
		// After a deletion of the topic, a member has no offsets. Those of a member that began later would skip messages.
		if earlier, known := own.Topics[topic]; known && earlier.Since < m.Topics[topic].Since {
			continue
		}
		observe(m)
		departed := !m.present(now) && m.mayPrecede(client, own.Since)
		leftOver := now-m.adoptedAt < s.memberExpiry(g).Milliseconds() && m.readsUntil[topic] == 0
		if (departed || leftOver) && (from == nil || m.precedes(from)) {
			from = m
		}
	}
	if from == nil {
		return ""
	}
	labels := append([]string{from.label()}, from.Topics[topic].Inherited...)
	next := own.Topics[topic]
	next.Inherited = labels[:min(len(labels), maxInherited)]
	own.setReading(topic, next)
	return from.name
}

// Inherited returns the labels of the other members whose retries of a topic a client gets. It does not block.
func (s *Service) Inherited(group, client, topic string) []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r := s.rosters[group]; r != nil && r.byClient[client] != nil {
		return r.byClient[client].Topics[topic].Inherited
	}
	return nil
}

func (s *Service) hasOffsets(m *member, topic string) bool {
	return len(s.d.Offsets.Offsets(topic, m.name)) > 0
}
