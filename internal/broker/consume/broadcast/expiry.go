// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broadcast

// A member that has been departed for member.expiry expires: no message waits for it any more, but it keeps its place.
// That is a learnt fact, so that a new master does not wait for the member again.

import (
	"strconv"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/state/learnt"
	"github.com/goddard-mq/goddard/internal/observe/events"
)

// KeptFor is how long an expired member keeps its place, unless a new member needs the room: see MaxMembers.
const KeptFor = 30 * 24 * time.Hour

// awayFor reports whether a member has been departed for a time.
func (m *member) awayFor(d time.Duration, now int64) bool {
	return !m.connected && now-max(m.presentUntil, m.awaitedUntil) >= d.Milliseconds()
}

// expired reports whether no message waits for a member. The caller has observed the member.
func (m *member) expired(now int64) bool { return m.expiredAt != 0 && !m.present(now) }

func expiryKey(group, name string) learnt.Key {
	return learnt.Key{Kind: learnt.MemberExpired, Group: group, Name: name}
}

// setExpired sets member.expiredAt, and stores it. The caller holds s.mu.
func (s *Service) setExpired(group string, m *member, at int64) {
	if m.expiredAt == at {
		return
	}
	m.expiredAt = at
	if at == 0 {
		s.d.Learnt.Delete(expiryKey(group, m.name))
	} else {
		s.d.Learnt.Set(expiryKey(group, m.name), strconv.FormatInt(at, 10))
	}
}

// loadExpiry returns the stored value of member.expiredAt.
func (s *Service) loadExpiry(group, name string) int64 {
	text, _ := s.d.Learnt.Get(expiryKey(group, name))
	at, _ := strconv.ParseInt(text, 10, 64) // A member with a damaged fact expires again.
	return at
}

// expire lets the members expire that have been departed for a time, and dismisses those that expired KeptFor ago.
func (s *Service) expire(group string, after time.Duration) {
	now := s.d.Now()
	clients := map[string]string{} // by internal name
	s.each(group, func(r *roster, m *member) {
		switch {
		case m.present(now):
			s.setExpired(group, m, 0)
		case m.expiredAt == 0 && m.awayFor(after, now):
			clients[m.name] = m.Client
			s.setExpired(group, m, now)
		case m.expiredAt != 0 && now-m.expiredAt >= KeptFor.Milliseconds():
			r.dismiss(m)
			s.d.Logger.Info("an expired member of a broadcasting group has lost its place", "group", group, "client", m.Client)
		}
	})
	for name, client := range clients {
		if unread := s.unread(name); unread > 0 {
			s.d.Logger.Warn("a member of a broadcasting group has expired with unread messages",
				"group", group, "client", client, "unread", unread, "after", after.String(), events.Deletion.Attr())
		} else {
			s.d.Logger.Info("a member of a broadcasting group has expired", "group", group, "client", client)
		}
	}
}

// UnreadOfExpired returns the number of messages that wait for the members of a group which would expire with a time. It
// may read the disk.
func (s *Service) UnreadOfExpired(group string, after time.Duration) (messages int64) {
	now := s.d.Now()
	var names []string
	s.each(group, func(_ *roster, m *member) {
		if m.expiredAt == 0 && m.awayFor(after, now) {
			names = append(names, m.name)
		}
	})
	for _, name := range names {
		messages += s.unread(name)
	}
	return messages
}

// UnreadOfDeparted returns the number of messages that wait for the departed members of all groups, counted once for each
// member. It may read the disk.
func (s *Service) UnreadOfDeparted() (messages int64) {
	for _, group := range s.groups() {
		_, departed := s.Members(group)
		for _, name := range departed {
			messages += s.unread(name)
		}
	}
	return messages
}

// each calls f with s.mu held for each member of a group.
func (s *Service) each(group string, f func(*roster, *member)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r := s.rosters[group]; r != nil {
		for _, m := range r.byClient {
			f(r, m)
		}
	}
}

// unread returns the number of stored messages after the offsets of a member.
func (s *Service) unread(name string) (messages int64) {
	for _, topic := range s.d.Offsets.TopicsOf(name) {
		for id, next := range s.d.Offsets.Offsets(topic, name) {
			first, end := s.d.Store.QueueRange(topic, id)
			messages += max(end-max(first, next), 0)
		}
	}
	return messages
}
