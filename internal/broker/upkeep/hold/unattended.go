// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package hold

import (
	"context"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// unattendedAfter is for how long a backlog must have waited without a member to be reported. A new master waits as
	// long for the members to find it.
	unattendedAfter = time.Minute
	// unattendedRest is the shortest time for which Unattended reuses a result.
	unattendedRest = 2 * time.Second
	// countFor limits the time for counting one backlog.
	countFor = time.Second
	// maxUnattended limits the result of Unattended for all groups.
	maxUnattended = 1000
)

// unattended is the result of one search. It is not modified after it is published.
type unattended struct {
	list    []protocol.GroupFault
	expires time.Time
	// unread has the topics that had unread messages at the time sifted. A backlog in another topic has begun later, so
	// it is too young to be reported until unattendedAfter has passed. Searches skip these topics for so long.
	unread map[string]bool
	sifted time.Time
	// leftAt has the groups that a search has seen with members. The value is the time of the first search that found
	// none, and zero while there are some.
	leftAt map[string]time.Time
}

// IsNewMaster reports whether the broker is the master for too short a time to know which groups are unattended or faulty.
func (s *Service) IsNewMaster() bool {
	if p := s.parts.Load(); p == nil || !p.IsMaster() {
		return false
	}
	const margin = 10 * time.Second // Unattended may still return an earlier result.
	since := s.leadsSince.Load()
	return since == nil || time.Since(*since) < unattendedAfter+margin
}

// Unattended returns protocol.GroupCheck.Unattended for one group, or for all if group is "". The result does not depend on
// the settings of retention. It is empty unless the broker is the master. It may block.
func (s *Service) Unattended(ctx context.Context, group string) (list []protocol.GroupFault) {
	if p := s.parts.Load(); p == nil || !p.IsMaster() || !s.complete() {
		return nil
	}
	last := s.unattended.Load()
	if last == nil || time.Now().After(last.expires) {
		last = s.searchUnattended(ctx, last)
		if ctx.Err() == nil {
			s.unattended.Store(last)
		}
	}
	for _, f := range last.list {
		hasReturned := f.Kind == protocol.UnattendedBacklog && !s.needsMember(f.Group, f.Topic)
		if (group == "" || f.Group == group) && !hasReturned && len(list) < maxUnattended {
			list = append(list, f)
		}
	}
	return list
}

// searchUnattended returns the result of a new search. last is that of the search before, or nil.
func (s *Service) searchUnattended(ctx context.Context, last *unattended) *unattended {
	began := time.Now()
	next := &unattended{unread: map[string]bool{}, sifted: began, leftAt: s.departures(last)}
	sifts := last == nil || began.Sub(last.sifted) >= unattendedAfter
	if !sifts {
		next.unread = last.unread
		next.sifted = last.sifted
	}
	s.d.Topics.Each(func(name string, t *topic.Config) bool {
		if sifts && !keepsLetters(name) && len(s.Unread(t)) > 0 {
			next.unread[name] = true
		}
		if protocol.IsDeadLetterTopic(name) || next.unread[name] {
			next.list = append(next.list, s.unattendedIn(ctx, t, next.leftAt)...)
		}
		return ctx.Err() == nil
	})
	next.expires = time.Now().Add(max(unattendedRest, s.restAfter(time.Since(began))))
	return next
}

// departures returns the next value of unattended.leftAt. last may be nil.
func (s *Service) departures(last *unattended) map[string]time.Time {
	leftAt := map[string]time.Time{}
	if last != nil {
		now := s.parts.Load().Store.TimeOfDay()
		for name, at := range last.leftAt {
			if at.IsZero() {
				at = now
			}
			if s.d.Groups.Exists(name) {
				leftAt[name] = at
			}
		}
	}
	s.d.Readers.Clients.EachConsumers(func(c *group.Consumers) { leftAt[c.Group] = time.Time{} })
	return leftAt
}

// needsMember reports whether a group has no member, although its settings say that it is meant to consume a topic.
func (s *Service) needsMember(group, topic string) bool {
	g := s.d.Groups.Get(group)
	if g == nil || protocol.IsSystemGroup(group) || s.d.Readers.Clients.Consumers(group) != nil {
		return false
	}
	return g.ConsumeEnable && g.HoldsLog(topic)
}

func (s *Service) unattendedIn(ctx context.Context, t *topic.Config, leftAt map[string]time.Time) (list []protocol.GroupFault) {
	st := s.parts.Load().Store
	now := st.TimeOfDay()
	if group, ok := ownerOfLetters(t.TopicName); ok {
		if n := s.lettersAfter(ctx, t, now.Add(-protocol.RecentMinutes*time.Minute)); n > 0 {
			list = append(list, protocol.GroupFault{Kind: protocol.UnattendedLetters, Group: group, Topic: t.TopicName, Waiting: n})
		}
		return list
	}
	leads := s.leadsSince.Load()
	if leads == nil {
		return nil
	}
	needsMember := func(group string) bool {
		return s.needsMember(group, t.TopicName) && time.Since(*leads) >= s.patience(group)
	}
	if !slices.ContainsFunc(s.d.Readers.GroupsOf(t.TopicName), needsMember) {
		return nil
	}
	in := s.holdsIn(ctx, t, st.Now())
	in.holds = slices.DeleteFunc(in.holds, func(h *hold) bool { return h.State != protocol.HoldIdle || !needsMember(h.Group) })
	for _, h := range in.holds {
		span := s.locate(h)
		oldest := s.timeOf(span.Queue, span.From)
		since := max(oldest, leftAt[h.Group].UnixMilli()) // A deployment leaves even an old backlog without members.
		if oldest <= 0 || now.Sub(time.UnixMilli(since)) < s.patience(h.Group) {
			continue
		}
		if waiting := s.ownMessages(h); waiting > 0 {
			list = append(list, protocol.GroupFault{
				Kind:    protocol.UnattendedBacklog,
				Group:   h.Group,
				Topic:   h.Topic,
				Waiting: waiting,
				Since:   since,
			})
		}
	}
	return list
}

// patience returns for how long the backlog of a group may wait without a member. A lane first gets the time to fall back.
func (s *Service) patience(group string) time.Duration {
	if g := s.d.Groups.Get(group); g.LaneOf() != "" {
		return unattendedAfter + g.Lane().Fallback
	}
	return unattendedAfter
}

// ownMessages counts the messages of a hold that go to its group, and not to a lane or the base. That may read the disk, so
// it leaves out the remaining queues after countFor, if it has found any message.
func (s *Service) ownMessages(h *hold) (n int64) {
	others := s.parts.Load().OtherGroups
	if others == nil {
		return h.Messages
	}
	began := time.Now()
	for _, span := range h.spans {
		n += span.End - span.From - others(h.Group, span.Queue.Topic, span.Queue.QueueID, span.From, span.End)
		if n > 0 && time.Since(began) > countFor {
			break
		}
	}
	return n
}

// lettersAfter returns the number of dead letters in a topic that were stored after a time, and not resent.
func (s *Service) lettersAfter(ctx context.Context, t *topic.Config, after time.Time) (n int64) {
	for _, span := range s.openLetters(t) {
		if first, err := s.parts.Load().OffsetByTime(ctx, span.Queue, after.UnixMilli()); err == nil {
			n += max(span.End-max(first, span.From), 0)
		}
	}
	return n
}
