// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broadcast

// How the members of a topic get to a broker group that is new to the topic.

import (
	"cmp"
	"maps"
	"slices"

	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// awaitedFor is how long a running client may need to learn of a new queue, in milliseconds. RocketMQ's clients refresh
// their routes every 30 s.
const awaitedFor = 40_000

// Reader is a member with offsets in a topic.
type Reader struct {
	protocol.TopicMember
	Name string // see protocol.MemberGroup
}

// Readers returns the members of a group that have offsets in a topic, sorted by client. It does not block.
func (s *Service) Readers(group, topic string) (list []Reader) {
	original, _ := protocol.SplitPopRetryTopic(group, topic)
	now := s.d.Now()
	observe := s.observer(group, now)
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.rosters[group]
	if r == nil {
		return nil
	}
	for _, m := range r.byClient {
		if !s.hasOffsets(m, topic) {
			continue
		}
		observe(m)
		list = append(list, Reader{Name: m.name, TopicMember: protocol.TopicMember{
			Group:    group,
			Client:   m.Client,
			Since:    cmp.Or(m.Topics[topic].Since, m.Since),
			Filter:   m.Topics[topic].Filter,
			Departed: !s.reads(group, m, original, now),
			Expired:  m.expired(now),
		}})
	}
	slices.SortFunc(list, func(a, b Reader) int { return cmp.Compare(a.Client, b.Client) })
	return list
}

// Enroll gives members of other broker groups their offsets in the queues of a topic, unless they have some. It creates
// the members that this broker lacks, and blocks until they are saved. The caller saves the offset table.
func (s *Service) Enroll(g *group.Config, topic string, queues int32, members []protocol.TopicMember) error {
	since := s.enroll(g.GroupName, topic, members)
	if err := s.Save(g); err != nil {
		return err
	}
	for name, at := range since {
		for id := range queues {
			s.d.Offsets.Start(topic, name, id, max(s.d.Store.OffsetByTime(topic, id, at, false), 0))
		}
	}
	return nil
}

// enroll adds members to a roster. It returns the time at which each starts in the topic, by internal name.
func (s *Service) enroll(group, topic string, members []protocol.TopicMember) map[string]int64 {
	now := s.d.Now()
	observe := s.observer(group, now)
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.rosterLocked(group)
	since := map[string]int64{}
	for _, other := range members {
		m := r.byClient[other.Client]
		if m == nil {
			var err error
			m, err = r.add(stored{Client: other.Client, Since: other.Since}, now, observe)
			if err != nil {
				continue // The group is full. The client gets that error when it comes.
			}
			m.askedAt = other.Since
			m.presentUntil = now
			if other.Expired {
				s.setExpired(group, m, now)
			}
		}
		if !other.Expired {
			s.setExpired(group, m, 0)
		}
		if !other.Departed && m.readsUntil == nil {
			m.awaitedUntil = now + awaitedFor
		}
		own, known := m.Topics[topic]
		if !known || other.Since < own.Since {
			own.Since = other.Since
			own.Filter = other.Filter
			m.setReading(topic, own)
		}
		since[m.name] = own.Since
	}
	return since
}

// expectation is what a client that is still on its way has to get.
type expectation struct {
	topics map[string]reading
	until  int64
}

// expect is called when an enrolled member is adopted before its client has come. That client may have restarted. But
// it may also be a second consumer of the host, and must then start where its member would have.
func (r *roster) expect(m *member, now int64) {
	if r.expected == nil {
		r.expected = map[string]expectation{}
	}
	maps.DeleteFunc(r.expected, func(_ string, e expectation) bool { return e.until < now })
	r.expected[m.Client] = expectation{topics: m.Topics, until: m.awaitedUntil}
}
