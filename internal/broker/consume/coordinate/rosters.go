// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package coordinate

import (
	"errors"
	"math"
	"slices"
	"sync/atomic"
	"time"

	grouptable "github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Rosters lists the members of coordinated groups at a master, whichever broker coordinates them. The owner sets the
// exported fields. All methods may be called concurrently.
type Rosters struct {
	Broker  string // the name of this broker group
	Members *grouptable.Members
	Rules   *Rules
	Saved   *Saved
	// Coordinates is Coordinator.Has.
	Coordinates func(group string) bool
	// HasHeld is cutover.Table.HasHeld.
	HasHeld func(topic string) bool

	mu     vsync.Mutex
	groups map[string]*roster
}

type roster struct {
	*protocol.Roster
	peers  map[string]*peer // by member id
	expiry *time.Timer
	// inherited is true if the members had their queues before this master first listed them.
	inherited bool
}

// Apply replaces the members of a group, and its saved state. It creates a missing group if that is allowed. It may block.
func (s *Rosters) Apply(r *protocol.Roster) (*protocol.RosterReceipt, error) {
	listed := *r
	listed.Saved = nil
	if err := s.replace(&listed); err != nil {
		return nil, err
	}
	lacks, err := s.Saved.Keep(r)
	return &protocol.RosterReceipt{Lacks: lacks}, err
}

func (s *Rosters) replace(r *protocol.Roster) error {
	if len(r.Members) > MaxMembers {
		return protocol.ErrGroupFull.Refuse("it has more than %d members", MaxMembers)
	}
	if len(r.Members) > 0 {
		if r.Coordinator != s.Broker && s.Coordinates(r.Group) {
			return errStillCoordinated(s.Broker)
		}
		if err := s.Rules.Admit(r.Group); err != nil {
			return err
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	old := s.groups[r.Group]
	if old != nil && old.Run == r.Run && old.Version > r.Version {
		return nil
	}
	if len(r.Members) == 0 {
		if old != nil && old.Run == r.Run {
			s.removeLocked(old, nil)
		}
		return nil
	}
	inherited := isInherited(r, old)
	if inherited && slices.ContainsFunc(r.Topics, s.HasHeld) {
		return protocol.ErrUnknownMember.Refuse("%s may have lost messages that the members have read: join it again", s.Broker)
	}
	next := s.listLocked(r, old)
	next.inherited = inherited
	s.removeLocked(old, next.peers)
	if !s.Members.Consumers(r.Group).Coordinated() { // Another client has joined since the check.
		return errOtherProtocol(r.Group)
	}
	s.Members.RemoveGroup(r.Group, false) // These are the members that a former master has left behind.
	next.expiry = time.AfterFunc(rosterLife, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.groups[r.Group] == next {
			s.removeLocked(next, nil)
		}
	})
	if s.groups == nil {
		s.groups = map[string]*roster{}
	}
	s.groups[r.Group] = next
	return nil
}

// isInherited reports whether the members of a roster may have positions from an earlier master. old may be nil.
func isInherited(r *protocol.Roster, old *roster) bool {
	if old != nil && old.Run == r.Run {
		return old.inherited
	}
	return slices.ContainsFunc(r.Members, func(m protocol.CoordinatedMember) bool { return len(m.Queues) > 0 })
}

// listLocked adds the members of a roster to s.Members. old may be nil.
//
// All get the topics of the whole group, because different subscriptions do no harm if the leader knows them. They count
// as pull consumers, which choose where they start.
func (s *Rosters) listLocked(r *protocol.Roster, old *roster) *roster {
	membership := grouptable.Membership{
		Group: r.Group,
		Type:  protocol.ConsumeActively,
		Model: protocol.Clustering,
		From:  protocol.ConsumeFromLastOffset,
	}
	for _, name := range r.Topics {
		if all, err := protocol.ParseTagExpression(name, "*"); err == nil {
			all.SubVersion = 0
			membership.Subscriptions = append(membership.Subscriptions, all)
		}
	}
	next := &roster{Roster: r, peers: map[string]*peer{}}
	for i := range r.Members {
		m := &r.Members[i]
		p := next.peers[m.ID]
		if p == nil && old != nil {
			p = old.peers[m.ID]
		}
		if p == nil {
			p = &peer{id: firstPeerID + peerCount.Add(1), outdated: map[string]bool{}}
		}
		p.member.Store(m)
		next.peers[m.ID] = p
		client := grouptable.Client{
			Conn:        p,
			ID:          m.ID,
			Language:    "OTHER",
			Version:     protocol.CurrentVersion,
			Relayed:     true,
			Prompt:      true,
			Coordinated: true,
		}
		s.Members.Join(client, membership, time.Now())
	}
	return next
}

// removeLocked removes a roster, which may be nil, and those of its members that do not stay.
func (s *Rosters) removeLocked(r *roster, stay map[string]*peer) {
	if r == nil {
		return
	}
	r.expiry.Stop()
	delete(s.groups, r.Group)
	for id, p := range r.peers {
		if stay[id] == nil {
			s.Members.Disconnect(p)
		}
	}
}

// TopicCreated notes that the present subscribers of a new topic may have positions in a deleted one of that name.
func (s *Rosters) TopicCreated(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range s.groups {
		if slices.Contains(r.Topics, name) {
			for _, p := range r.peers {
				p.outdated[name] = true
			}
		}
	}
}

// find returns the Peer.ID of a member, or 0. current is true if the member is listed, and has joined after the topic was created.
func (s *Rosters) find(group, member, topic string) (id uint64, current bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r := s.groups[group]; r != nil && r.peers[member] != nil {
		return r.peers[member].id, !r.peers[member].outdated[topic]
	}
	return 0, false
}

// Owner returns the id of the member to which a queue of this broker is assigned, or "".
func (s *Rosters) Owner(group, topic string, queue int32) string {
	s.mu.Lock()
	r := s.groups[group]
	s.mu.Unlock()
	if r == nil {
		return ""
	}
	for _, m := range r.Members {
		for _, q := range m.Queues {
			if q.Topic == topic && q.Broker == s.Broker && slices.Contains(q.IDs, queue) {
				return m.ID
			}
		}
	}
	return ""
}

// firstPeerID is above the ids of all connections.
const firstPeerID = math.MaxInt64

var peerCount atomic.Uint64

// peer is the grouptable.Peer of a listed member. The broker has no connection to it.
type peer struct {
	id     uint64
	member atomic.Pointer[protocol.CoordinatedMember]
	// outdated has the topics that were created while the member subscribed to them. Rosters.mu guards it.
	outdated map[string]bool
}

func (p *peer) ID() uint64                { return p.id }
func (p *peer) RemoteAddr() string        { return p.member.Load().Addr }
func (*peer) Closed() bool                { return false }
func (*peer) Close() error                { return nil }
func (*peer) Backlogged() bool            { return false }
func (*peer) MembersChanged(string) error { return nil }

func (*peer) CheckTransaction(*protocol.CheckTransactionHeader, []byte) error {
	return errors.ErrUnsupported
}

// Queues implements grouptable.Assignee.
func (p *peer) Queues() []protocol.QueueSet { return p.member.Load().Queues }
