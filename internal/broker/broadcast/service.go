// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broadcast

import (
	"fmt"
	"log/slog"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/group"
	"github.com/goddard-mq/goddard/internal/broker/offset"
	"github.com/goddard-mq/goddard/internal/broker/subgroup"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Deps holds the dependencies of a Service.
type Deps struct {
	Logger    *slog.Logger
	Groups    *group.Table
	Clients   *group.Members
	Offsets   *offset.Table
	Subgroups *subgroup.Table
	Store     *store.Store
	Now       func() int64 // returns the time of day in Unix milliseconds
	Leads     func() bool  // reports whether the broker is the master
	// SaveOffsets blocks until the offset table is on disk and at the replicas.
	SaveOffsets func() error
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
	_, groups := s.d.Groups.All()
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.rosters)
	for _, g := range groups {
		if g.DeliversToAll() { // also a group without members is swept once, because it may still have offsets
			s.rosterLocked(g.GroupName)
		}
	}
	for _, g := range s.d.Subgroups.All() {
		if g.Kind != subgroup.Member || g.Removing {
			continue
		}
		r := s.rosterLocked(g.Base)
		m := &member{name: g.Name, presentUntil: now + presentFor}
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

// GroupReplaced is called when a group gets new settings. before is nil for a new group. It does not block.
func (s *Service) GroupReplaced(before, after *group.Config) {
	if before.DeliversToAll() == after.DeliversToAll() || !s.d.Leads() {
		return
	}
	if after.DeliversToAll() {
		hasOffsets := before != nil && len(s.d.Offsets.TopicsOf(after.GroupName)) > 0
		s.mu.Lock()
		r := s.rosterLocked(after.GroupName)
		if hasOffsets {
			r.switchedAt = s.d.Now()
		}
		s.mu.Unlock()
	}
	background.Notify(s.wake)
}

// GroupRemoved dismisses the members of a deleted group, so that a new group of that name starts without them.
func (s *Service) GroupRemoved(group string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.rosters[group]
	if r == nil {
		return
	}
	r.switchedAt = 0
	for _, m := range r.byClient {
		r.dismiss(m)
	}
	background.Notify(s.wake)
}

// Admission says whose progress a request uses.
type Admission struct {
	Name  string // see protocol.MemberGroup
	Label string // the value of the property ORIGIN_MEMBER in the retries of the member
	// Since is the time at which the member starts in a topic that it has not read yet, in Unix milliseconds.
	Since int64
	// Continues is true if the client was a member before the group got deliver.to=all. It then starts at the offsets
	// of the group, where there are any.
	Continues bool
}

const (
	// switchTime is how long after the change to deliver.to=all the group keeps its offsets for the members that it had
	// then, in milliseconds.
	switchTime = 60_000
	// maxClockError is how far a start may be moved back because of protocol.MemberFields.MemberSince, in milliseconds.
	maxClockError = 60_000
	maxClientID   = 1 << 10 // bytes
)

// Admit returns the member for a request of a client, which waits for messages until a time in Unix milliseconds. It
// blocks only if the member or its client is new. An error that is meant for the client is a *protocol.Error.
func (s *Service) Admit(g *group.Config, from protocol.MemberFields, until int64) (Admission, error) {
	if err := checkClient(g.GroupName, from.MemberID); err != nil {
		return Admission{}, err
	}
	now := s.d.Now()
	first, joined := s.firstReceive(g.GroupName, from, now)
	observe := s.observer(g.GroupName, now)

	s.mu.Lock()
	r := s.rosterLocked(g.GroupName)
	m, err := r.admit(from.MemberID, first, now, observe)
	if err != nil {
		s.mu.Unlock()
		return Admission{}, err
	}
	observe(m)
	m.askedAt = now
	m.presentUntil = max(m.presentUntil, max(now, until)+presentFor)
	a := Admission{
		Name:      m.name,
		Label:     m.label(),
		Since:     max(first.earliest, now-g.MemberExpiry().Milliseconds()),
		Continues: min(first.latest, joined) < r.switchedAt && now-r.switchedAt < switchTime,
	}
	unsaved := m.unsaved
	s.mu.Unlock()

	if unsaved {
		err = s.save(g, m)
	}
	return a, err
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

// firstReceive returns the time of a client's first receive, and when the client has joined the group at this broker.
// If the request does not have the first time, the second stands in for it.
func (s *Service) firstReceive(group string, from protocol.MemberFields, now int64) (first moment, joined int64) {
	joined = now
	if at, _, ok := s.d.Clients.Joined(group, from.MemberID); ok {
		joined -= time.Since(at).Milliseconds()
	}
	if from.MemberSince == 0 {
		return moment{joined, joined}, joined
	}
	// The age gives a time that is too late by as long as the request was on its way. MemberSince is exact, unless the
	// clock of the sender is wrong.
	latest := now - min(max(from.MemberAge, 0), now)
	return moment{min(max(from.MemberSince, latest-maxClockError), latest), latest}, joined
}

// observer returns a function that looks whether the client of a member is connected. Its caller holds s.mu.
func (s *Service) observer(group string, now int64) func(*member) {
	consumers := s.d.Clients.Consumers(group)
	return func(m *member) {
		connected := false
		if consumers != nil {
			_, connected = consumers.Find(m.Client)
		}
		m.observe(connected, now)
	}
}

// save blocks until the table of subgroups has a member with its present client.
func (s *Service) save(g *group.Config, m *member) error {
	s.changing.Lock()
	defer s.changing.Unlock()
	s.mu.Lock()
	r := s.rosterLocked(g.GroupName)
	saving := *m
	current := r.byClient[m.Client] == m
	s.mu.Unlock()
	if !current {
		return protocol.Errorf(protocol.SystemBusy, "the members of group %s have just changed: try again", g.GroupName)
	}
	if !saving.unsaved {
		return nil
	}

	record := subgroup.Subgroup{
		Name:  m.name,
		Base:  g.GroupName,
		Kind:  subgroup.Member,
		Start: s.d.Subgroups.LogEnd(),
		Data:  string(javajson.Marshal(&saving.stored, javajson.Standard)),
	}
	old := s.d.Subgroups.Get(m.name)
	if old != nil {
		record.Start = old.Start
	}
	if saving.adopted {
		if err := s.rewind(m.name, max(saving.Since, s.d.Now()-g.MemberExpiry().Milliseconds())); err != nil {
			return fmt.Errorf("continue a member of group %s: %w", g.GroupName, err)
		}
	}
	if err := s.d.Subgroups.Put(record); err != nil {
		return err
	}
	if old == nil || saving.adopted {
		s.d.Logger.Info("a broadcasting group has a new client", "group", g.GroupName, "client", saving.Client,
			"member", saving.label(), "continues", saving.adopted)
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	if m.stored != saving.stored { // the request that has changed the member meanwhile saves it again
		return nil
	}
	m.unsaved = false
	m.adopted = false
	r.leaving = append(r.leaving, m.gaveUp...)
	m.gaveUp = nil
	return nil
}

// rewind moves a member back to a time in each queue in which it is ahead of that time. It does not touch retry topics,
// which would deliver finished retries again.
func (s *Service) rewind(name string, since int64) error {
	moved := false
	for _, topic := range s.d.Offsets.TopicsOf(name) {
		if protocol.IsRetryTopic(topic) {
			continue
		}
		for id, committed := range s.d.Offsets.Offsets(topic, name) {
			start := s.d.Store.OffsetByTime(topic, id, since, false)
			if start < committed {
				s.d.Offsets.Reset(topic, name, id, start)
				moved = true
			}
		}
	}
	if !moved {
		return nil
	}
	return s.d.SaveOffsets()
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

// Members returns the internal names of the members of a group, in no order.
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
		} else {
			departed = append(departed, m.name)
		}
	}
	return present, departed
}
