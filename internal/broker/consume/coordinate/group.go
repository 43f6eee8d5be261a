// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package coordinate

import (
	"errors"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// group is a group with members at its coordinator. Unless a comment says otherwise, Coordinator.mu guards the fields,
// and is held during the calls of the methods in this file.
type group struct {
	c    *Coordinator
	name string
	run  string // see protocol.Roster

	members    []*member // the oldest first
	phase      protocol.GroupPhase
	generation int32
	protocol   string
	leader     string // its id when the generation began
	// gathering is true while a new group waits for further members.
	gathering bool
	// deadline ends the present phase. It is nil in a stable group.
	deadline *time.Timer
	bytes    int

	// saved is the state that the masters should have. It is nil until the work has been divided once.
	saved *protocol.SavedGroup
	// lastSaved is the highest version that is known for the name of the group, also from before this group began.
	lastSaved int64

	version int64         // of the roster
	changed chan struct{} // has an element when the roster has changed
	// ended is nil while the group is in Coordinator.groups. Afterwards it is the reason.
	ended error

	publishing vsync.Mutex // is held while a roster is sent, and guards published
	published  int64       // the version that was sent last
}

func (g *group) find(match func(*member) bool) *member {
	if i := slices.IndexFunc(g.members, match); i >= 0 {
		return g.members[i]
	}
	return nil
}

func (g *group) withID(id string) *member {
	return g.find(func(m *member) bool { return m.id == id })
}

func (g *group) withInstance(name string) *member {
	return g.find(func(m *member) bool { return name != "" && m.joined.Instance == name })
}

// sender returns the member that has sent a request.
func (g *group) sender(from *protocol.GroupMember) (*member, error) {
	m := g.withID(from.ID)
	if holder := g.withInstance(from.Instance); holder != nil && holder != m {
		return nil, errFenced(from.Instance)
	}
	if m == nil || (from.Instance != "" && from.Instance != m.joined.Instance) {
		return nil, errUnknown
	}
	return m, nil
}

// current is like sender, but also checks the generation, and renews the session.
func (g *group) current(from *protocol.GroupMember) (*member, error) {
	m, err := g.sender(from)
	if err != nil {
		return nil, err
	}
	if from.Generation != g.generation {
		return nil, protocol.ErrOldGeneration.Refuse("it is %d, but the group is in generation %d", from.Generation, g.generation)
	}
	m.seen = time.Now()
	return m, nil
}

// admits returns why a request to join does not fit the group, or nil. old is the member that it replaces, or nil.
func (g *group) admits(req *protocol.JoinGroupBody, old *member) error {
	growth := joinBytes(req)
	if old != nil {
		growth -= joinBytes(old.joined)
	} else if len(g.members) >= MaxMembers {
		return protocol.ErrGroupFull.Refuse("it has %d members already", MaxMembers)
	}
	if other := g.find(func(m *member) bool { return m != old }); other != nil && other.joined.ProtocolType != req.ProtocolType {
		return protocol.ErrNoCommonProtocol.Refuse("the group has the type %q, and the member %q", other.joined.ProtocolType, req.ProtocolType)
	}
	if g.preferred(req, old) < 0 {
		return protocol.ErrNoCommonProtocol.Refuse("give all members of the group a common assignment strategy")
	}
	return g.hasRoom(growth)
}

func (g *group) hasRoom(growth int) error {
	if g.bytes+growth > MaxGroupBytes || g.c.bytes+growth > MaxBytes {
		return protocol.ErrGroupFull.Refuse("metadata and assignments may take %d MiB in a group, and %d MiB in all groups of a coordinator",
			MaxGroupBytes>>20, MaxBytes>>20)
	}
	return nil
}

// preferred returns the index of the first protocol of a request that all members except one support, or -1.
func (g *group) preferred(req *protocol.JoinGroupBody, except *member) int {
	return slices.IndexFunc(req.Protocols, func(p protocol.GroupProtocol) bool {
		return !slices.ContainsFunc(g.members, func(m *member) bool {
			_, supports := metadataOf(m.joined, p.Name)
			return !supports && m != except
		})
	})
}

// newMember returns a member whose session has begun.
func (g *group) newMember(id string, req *protocol.JoinGroupBody) *member {
	m := &member{id: id, joined: req, seen: time.Now()}
	m.session = time.AfterFunc(m.sessionLeft(), func() { g.checkSession(m) })
	return m
}

// add adds a new member. A static member takes the place of its predecessor.
func (g *group) add(id string, req *protocol.JoinGroupBody) (waiter[protocol.JoinedGroup], error) {
	old := g.withInstance(req.Instance)
	if err := g.admits(req, old); err != nil {
		return nil, err
	}
	w := newWaiter[protocol.JoinedGroup]()
	m := g.newMember(id, req)
	m.joining = w
	if old == nil {
		g.members = append(g.members, m)
	} else {
		old.session.Stop()
		old.refuse(errFenced(req.Instance))
		m.assigned = old.assigned
		g.members[slices.Index(g.members, old)] = m
	}
	g.noteChange()
	_, supports := metadataOf(req, g.protocol)
	if old == nil || g.phase != protocol.PhaseStable || !supports || !slices.Equal(old.joined.Topics, req.Topics) {
		g.rebalance()
		return w, nil
	}
	if g.leader == old.id {
		g.leader = m.id
	}
	g.save()
	joined := g.generationFor(m)
	joined.Assigned = true
	m.joining.answer(joined, nil)
	return w, nil
}

// rejoin serves a member that joins again.
func (g *group) rejoin(m *member, req *protocol.JoinGroupBody) (waiter[protocol.JoinedGroup], error) {
	if err := g.admits(req, m); err != nil {
		return nil, err
	}
	// A member that repeats its request has missed the response. But a leader joins again to divide the work anew.
	repeats := sameProtocols(m.joined, req) && (g.phase == protocol.PhaseAssigning || (g.phase == protocol.PhaseStable && m.id != g.leader))
	m.refuse(errRebalancing)
	req.Instance = m.joined.Instance
	w := newWaiter[protocol.JoinedGroup]()
	m.joined, m.joining = req, w
	m.seen = time.Now()
	m.session.Reset(m.sessionLeft())
	g.noteChange()
	if repeats {
		m.joining.answer(g.generationFor(m), nil)
	} else {
		g.rebalance()
	}
	return w, nil
}

// rebalance makes all members join again, and begins the next generation if they have.
func (g *group) rebalance() {
	if g.phase != protocol.PhaseJoining {
		g.phase = protocol.PhaseJoining
		for _, m := range g.members {
			if m.syncing != nil {
				m.syncing.answer(nil, errRebalancing)
				m.seen = time.Now()
			}
		}
		g.setDeadline(g.rebalanceTimeout(), g.endJoining)
	}
	if !g.gathering && g.find(func(m *member) bool { return m.joining == nil }) == nil {
		g.beginGeneration()
	}
}

func (g *group) rebalanceTimeout() (longest time.Duration) {
	for _, m := range g.members {
		longest = max(longest, m.rebalanceTimeout())
	}
	return longest
}

// setDeadline replaces the deadline. If then is nil, there is none.
func (g *group) setDeadline(d time.Duration, then func()) {
	if g.deadline != nil {
		g.deadline.Stop()
		g.deadline = nil
	}
	if then == nil {
		return
	}
	var timer *time.Timer
	timer = time.AfterFunc(d, func() {
		g.c.mu.Lock()
		defer g.c.mu.Unlock()
		if g.deadline == timer {
			then()
		}
	})
	g.deadline = timer
}

// endJoining goes on without the members that have not joined. Static members keep their share until their sessions end.
func (g *group) endJoining() {
	g.gathering = false
	for _, m := range slices.Clone(g.members) {
		if m.joining == nil && m.joined.Instance == "" {
			g.drop(m, "it has not joined again within the rebalance timeout")
		}
	}
	switch {
	case len(g.members) == 0:
		g.end(errUnknown)
	case g.find(func(m *member) bool { return m.joining != nil }) == nil:
		g.setDeadline(g.rebalanceTimeout(), g.endJoining)
	default:
		g.beginGeneration()
	}
}

// beginGeneration answers the members that have joined. The oldest of them becomes the leader.
func (g *group) beginGeneration() {
	leader := g.find(func(m *member) bool { return m.joining != nil })
	g.generation++
	g.phase = protocol.PhaseAssigning
	g.leader = leader.id
	g.protocol = g.vote()
	for _, m := range g.members {
		if m.joining != nil {
			m.joining.answer(g.generationFor(m), nil)
			m.seen = time.Now()
		}
	}
	g.setDeadline(g.rebalanceTimeout(), func() { g.remove(leader, "it is the leader, and has sent no assignments in time") })
}

// vote returns the protocol that most members prefer, among those that all support.
func (g *group) vote() (winner string) {
	votes := map[string]int{}
	for _, m := range g.members {
		name := m.joined.Protocols[g.preferred(m.joined, nil)].Name
		votes[name]++
		if votes[name] > votes[winner] {
			winner = name
		}
	}
	return winner
}

func (g *group) generationFor(m *member) *protocol.JoinedGroup {
	joined := &protocol.JoinedGroup{ID: m.id, Generation: g.generation, Protocol: g.protocol, Leader: g.leader}
	if m.id != g.leader {
		return joined
	}
	for _, other := range g.members {
		d := other.describe()
		d.Metadata, _ = metadataOf(other.joined, g.protocol)
		joined.Members = append(joined.Members, d)
	}
	return joined
}

// sync serves a member that asks for its assignment. The request of the leader has those of all members.
func (g *group) sync(m *member, assignments []protocol.CoordinatedMember) (waiter[protocol.CoordinatedGroup], error) {
	if g.phase == protocol.PhaseJoining {
		return nil, errRebalancing
	}
	if g.phase == protocol.PhaseAssigning && m.id == g.leader {
		if err := g.assign(assignments); err != nil {
			g.remove(m, "its assignments are too large")
			return nil, err
		}
	}
	m.refuse(errRebalancing)
	w := newWaiter[protocol.CoordinatedGroup]()
	m.syncing = w
	for _, m := range g.members {
		if g.phase == protocol.PhaseStable && m.syncing != nil {
			own := g.summary()
			own.Members = []protocol.CoordinatedMember{{ID: m.id, Assignment: m.assigned.Assignment}}
			m.syncing.answer(own, nil)
			m.seen = time.Now()
		}
	}
	return w, nil
}

func (g *group) assign(assignments []protocol.CoordinatedMember) error {
	byID := map[string]protocol.CoordinatedMember{}
	for _, a := range assignments {
		byID[a.ID] = protocol.CoordinatedMember{Assignment: a.Assignment, Queues: a.Queues}
	}
	growth := 0
	for _, m := range g.members {
		a := byID[m.id]
		growth += assignmentBytes(&a) - assignmentBytes(&m.assigned)
	}
	if err := g.hasRoom(growth); err != nil {
		return err
	}
	for _, m := range g.members {
		m.assigned = byID[m.id]
	}
	g.phase = protocol.PhaseStable
	g.setDeadline(0, nil)
	g.noteChange()
	g.save()
	g.c.d.Logger.Info("the members of a group have divided their work", "group", g.name, "generation", g.generation, "members", len(g.members))
	return nil
}

// summary describes the group without its members.
func (g *group) summary() *protocol.CoordinatedGroup {
	return &protocol.CoordinatedGroup{Group: g.name, Phase: g.phase, ProtocolType: g.members[0].joined.ProtocolType, Protocol: g.protocol}
}

// checkSession removes a member whose session has ended. It takes Coordinator.mu.
func (g *group) checkSession(m *member) {
	g.c.mu.Lock()
	defer g.c.mu.Unlock()
	switch left := m.sessionLeft(); {
	case !slices.Contains(g.members, m):
	case left > 0:
		m.session.Reset(left)
	default:
		g.remove(m, "its heartbeat timed out")
	}
}

// remove removes a member, and lets the others divide its work.
func (g *group) remove(m *member, reason string) {
	g.drop(m, reason)
	if len(g.members) == 0 {
		g.end(errUnknown)
		return
	}
	g.rebalance()
	if g.saved != nil { // The next coordinator must not wait for this member.
		g.save()
	}
}

func (g *group) drop(m *member, reason string) {
	m.session.Stop()
	m.refuse(errUnknown)
	g.members = slices.DeleteFunc(g.members, func(other *member) bool { return other == m })
	g.noteChange()
	g.c.d.Logger.Info("a member is removed from its group", "group", g.name, "client", m.id, "reason", reason)
}

// end removes the group from the coordinator. Waiting requests get err.
func (g *group) end(err error) {
	if g.ended != nil {
		return
	}
	for _, m := range g.members {
		m.session.Stop()
		m.refuse(err)
	}
	g.members = nil
	g.ended = err
	g.setDeadline(0, nil)
	g.noteChange()
	delete(g.c.groups, g.name)
	if g.saved != nil && !errors.Is(err, protocol.ErrNotCoordinator) {
		g.save()
		g.c.d.Saved.put(g.name, g.saved) // Otherwise the next request would bring the members back.
	}
}

// noteChange is called after the members or their assignments have changed.
func (g *group) noteChange() {
	g.c.bytes -= g.bytes
	g.bytes = 0
	for _, m := range g.members {
		g.bytes += m.bytes()
	}
	g.c.bytes += g.bytes
	g.version++
	select {
	case g.changed <- struct{}{}:
	default:
	}
}
