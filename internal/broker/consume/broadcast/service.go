// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broadcast

import (
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/consume/subgroup"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/state/learnt"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Deps holds the dependencies of a Service.
type Deps struct {
	state.Core
	Subgroups *subgroup.Table
	Learnt    *learnt.Table
	Now       func() int64 // returns the time of day in Unix milliseconds
	// MemberExpiry returns the setting memberExpirySeconds.
	MemberExpiry func() time.Duration
}

// Service holds the members of all groups with deliver.to=all. All methods may be called concurrently.
type Service struct {
	d    Deps
	wake chan struct{} // has an element if Run has new work

	// changing is held while members are saved or removed, which waits for the disk and the replicas.
	changing vsync.Mutex

	mu      vsync.Mutex
	rosters map[string]*roster // by group
}

// New returns a Service. It has no members until Lead is called.
func New(d Deps) *Service {
	return &Service{d: d, wake: make(chan struct{}, 1), rosters: map[string]*roster{}}
}

// Lead reads the members from the table of subgroups. The broker calls it when it becomes the master.
func (s *Service) Lead() error {
	now := s.d.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.rosters)
	for _, g := range s.d.Subgroups.All() {
		if g.Kind != subgroup.Member || g.Removing {
			continue
		}
		r := s.rosterLocked(g.Base)
		// A new master does not know which members were present, so it treats all of them as present for a while.
		// Nobody can adopt a present member, so each client has time to reconnect and keep its member. This also
		// restarts the timeout after which a departed member expires.
		m := &member{name: g.Name, expiredAt: s.loadExpiry(g.Base, g.Name)}
		if m.expiredAt == 0 {
			m.presentUntil = now + presentFor
			m.readsAllUntil = now + presentFor
		}
		if err := javajson.Unmarshal([]byte(g.Data), &m.stored); err != nil {
			s.d.Logger.Error("a member of a broadcasting group is unreadable, and is removed",
				"group", g.Base, "err", err)
			r.leaving = append(r.leaving, m)
			continue
		}
		m.host = protocol.HostOfClient(m.Client)
		m.askedAt = max(m.Since, m.AdoptsBefore)
		// If the last master stopped during an adoption, the client has two members. It keeps the adopted, older one.
		if other := r.byClient[m.Client]; other != nil {
			if s.d.Subgroups.Get(other.name).Start <= g.Start {
				r.leaving = append(r.leaving, m)
				continue
			}
			r.dismiss(other)
		}
		r.byClient[m.Client] = m
	}
	return nil
}

func (s *Service) rosterLocked(group string) *roster {
	r := s.rosters[group]
	if r == nil {
		r = &roster{group: group, byClient: map[string]*member{}}
		s.rosters[group] = r
		background.Notify(s.wake)
	}
	return r
}

// GroupRemoved dismisses the members of a deleted group, so that a new group of that name starts without them.
func (s *Service) GroupRemoved(group string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.rosters[group]
	if r == nil {
		return
	}
	for _, m := range r.byClient {
		r.dismiss(m)
	}
	background.Notify(s.wake)
}

// Admission says whose progress a request uses.
type Admission struct {
	Name  string // see protocol.MemberGroup
	Label string // the value of the property ORIGIN_MEMBER in the retries of the member
	// Since is the time at which the member starts in the topic if it has no offsets there, in Unix milliseconds.
	Since int64
	// Unsaved is true if the member or its client is new. The request must not use the member before Save has succeeded.
	Unsaved bool
}

const (
	// maxClockError is how far a start may be moved back because of protocol.MemberFields.MemberSince, in milliseconds.
	maxClockError = 60_000
	maxClientID   = 1 << 10 // bytes
)

// Request is a client's request for messages.
type Request struct {
	protocol.MemberFields
	Topic  string
	Filter string // the filter expression, or ""
	Until  int64  // the end of the wait for messages, in Unix milliseconds
}

// Admit returns the member for a request. It does not block. An error is a *protocol.Error.
func (s *Service) Admit(g *group.Config, q Request) (Admission, error) {
	if err := checkClient(g.GroupName, q.MemberID); err != nil {
		return Admission{}, err
	}
	now := s.d.Now()
	first := s.firstReceive(g.GroupName, q.MemberFields, now)
	observe := s.observer(g.GroupName, now)

	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.rosterLocked(g.GroupName)
	fit := func(m *member) int { return s.fit(g.GroupName, q, r.byClient[q.MemberID], m) }
	m, err := r.admit(applicant{q.MemberID, first, fit}, now, observe)
	if err != nil {
		return Admission{}, err
	}
	observe(m)
	s.setExpired(g.GroupName, m, 0)
	since := m.noteTopic(q, max(first.earliest, now-s.memberExpiry(g).Milliseconds()))
	m.ask(q.Topic, now, q.Until)
	return Admission{Name: m.name, Label: m.label(), Since: since, Unsaved: m.unsaved}, nil
}

// memberExpiry returns how long messages wait for a departed member of a group.
func (s *Service) memberExpiry(g *group.Config) time.Duration {
	if _, set := g.Attributes[protocol.AttrMemberExpiry]; set {
		return g.MemberExpiry()
	}
	return s.d.MemberExpiry()
}

func checkClient(group, id string) error {
	switch {
	case id == "":
		return protocol.Errorf(protocol.ConsumerNotOnline,
			"group %s has deliver.to=all, and the broker does not know which member asks: "+
				"send a heartbeat on this connection first", group)
	case len(id) > maxClientID:
		return protocol.Errorf(protocol.InvalidParameter, "the client id has %d bytes, at most %d are allowed",
			len(id), maxClientID)
	}
	return nil
}

// firstReceive returns the time of a client's first receive. If the request does not have that time, the result is
// when the client has joined the group at this broker.
func (s *Service) firstReceive(group string, from protocol.MemberFields, now int64) moment {
	joined := now
	if at, _, ok := s.d.Members.Joined(group, from.MemberID); ok {
		joined -= time.Since(at).Milliseconds()
	}
	if from.MemberSince == 0 {
		return moment{joined, joined}
	}
	// The age gives a time that is too late by as long as the request was on its way. MemberSince is exact, unless the
	// clock of the sender is wrong.
	latest := now - min(max(from.MemberAge, 0), now)
	return moment{min(max(from.MemberSince, latest-maxClockError), latest), latest}
}

// observer returns a function that looks whether the client of a member is connected. Its caller holds s.mu.
func (s *Service) observer(group string, now int64) func(*member) {
	consumers := s.d.Members.Consumers(group)
	return func(m *member) {
		connected := false
		if consumers != nil {
			_, connected = consumers.Find(m.Client)
		}
		m.observe(connected, now)
	}
}

// Serves reports whether the member with an internal name still belongs to a client. It does not block.
func (s *Service) Serves(name, client string) bool {
	group, _ := protocol.SplitMemberGroup(name)
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.rosters[group]
	return r != nil && r.byClient[client] != nil && r.byClient[client].name == name
}

// Label returns Admission.Label for an internal name, or "" if there is no such member. It takes no lock.
func (s *Service) Label(name string) string {
	g := s.d.Subgroups.Get(name)
	if g == nil || g.Removing {
		return ""
	}
	m := member{name: name}
	_ = javajson.Unmarshal([]byte(g.Data), &m.stored) // Lead reports and removes an unreadable member
	m.host = protocol.HostOfClient(m.Client)
	return m.label()
}

// Members returns the internal names of the members of a group that have not expired, in no order.
func (s *Service) Members(group string) (present, departed []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.rosters[group]
	if r == nil {
		return nil, nil
	}
	now := s.d.Now()
	observe := s.observer(group, now)
	for _, m := range r.byClient {
		observe(m)
		if m.present(now) {
			present = append(present, m.name)
		} else if !m.expired(now) {
			departed = append(departed, m.name)
		}
	}
	return present, departed
}

// HasReader reports whether a member of a group, present or departed, has offsets in a topic.
//
// A group may already have a backlog in a topic when an operator sets deliver.to=all. The result of HasReader decides
// which member gets that backlog:
//  1. As long as the result is false, the group's own offsets stay at the beginning of the backlog. The broker needs no
//     other state to remember the backlog.
//  2. The first member that reads the topic starts at these offsets, and receives the backlog.
//  3. The result is now true. Later members skip the backlog, like any new member.
func (s *Service) HasReader(group, topic string) bool { return len(s.Readers(group, topic)) > 0 }

// reads reports whether the client of a member reads a topic now, or is about to. The caller has observed the member.
func (s *Service) reads(group string, m *member, topic string, now int64) bool {
	if now < m.awaitedUntil {
		return true
	}
	return m.present(now) && (m.asksFor(topic, now) || s.d.Members.MayRead(group, m.Client, topic))
}

// readers returns the internal names of the present members of a group whose clients read a topic now. A member can
// also have offsets in topics that its client has given up, or that only an earlier client has read.
func (s *Service) readers(group, topic string) (names []string) {
	topic, _ = protocol.SplitPopRetryTopic(group, topic)
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.rosters[group]
	if r == nil {
		return nil
	}
	now := s.d.Now()
	observe := s.observer(group, now)
	for _, m := range r.byClient {
		observe(m)
		if s.reads(group, m, topic, now) {
			names = append(names, m.name)
		}
	}
	return names
}
