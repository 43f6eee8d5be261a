// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package pop

// What depends on the member that sends a request: paused members, and the members of groups with deliver.to=all.
//
// In such a group, name.group is the internal name of a member, see package broadcast. Cursors, leases and offsets are
// kept under that name. Settings, quotas, statistics, traces, and retry and dead-letter topics belong to name.base.

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/redelivery"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// base returns the consumer group that clients and operators know.
func (n name) base() string {
	group, _ := protocol.SplitMemberGroup(n.group)
	return group
}

// groupExists reports whether the group of a name exists, and if the name is that of a member, also that member.
func (s *Service) groupExists(n name) bool {
	return s.hasGroup(n.base()) && (n.base() == n.group || s.d.Broadcast.Label(n.group) != "")
}

// isPaused reports whether the group has paused the sender of a request. A proxy sends notifications that name no
// member for many clients at once, so these are never paused.
func (s *Service) isPaused(r *request) bool {
	g := s.d.Groups.Get(r.base())
	if !g.HasPausedMembers() || (r.member.MemberID == "" && !r.takes) {
		return false
	}
	addr := r.client
	if addr == "" {
		addr = r.peer.String()
	}
	return g.Pauses(r.member.MemberID, addr)
}

const (
	// maxStarting is the number of requests that may wait until a new member is on disk and at the replicas.
	// Each of them occupies a worker of the pull lane, which all groups share. By default, it has at least 18 workers.
	maxStarting = 8
	// startPause is the time after which a request beyond maxStarting is answered without messages.
	startPause = 100 * time.Millisecond
)

// errNotStarted means that the member of a request is not ready, and that a later request of its client starts it.
var errNotStarted = errors.New("the member has not started yet")

// admitMember finds out whether the sender of a request is paused. In a group with deliver.to=all, it gives the request
// the name of its member. It may block.
func (s *Service) admitMember(p *poll, c settings) error {
	p.paused = s.isPaused(p.request)
	if !c.group.DeliversToAll() {
		return nil
	}
	if err := s.admitPop(); err != nil {
		return err
	}
	a, err := s.d.Broadcast.Admit(c.group, p.topic, p.member, p.deadline)
	if err != nil {
		return err
	}
	p.group = a.Name
	p.label = a.Label
	started := s.Pops(p.group, p.topic) || len(s.d.Offsets.Offsets(p.topic, p.group)) > 0
	if started && !a.Unsaved {
		return nil
	}
	waiting := s.startingMembers.Add(1)
	defer s.startingMembers.Add(-1)
	if waiting > maxStarting {
		return errNotStarted
	}
	if a.Unsaved {
		if err := s.d.Broadcast.Save(c.group); err != nil {
			return err
		}
	}
	switch {
	case !s.d.Broadcast.Serves(p.group, p.member.MemberID):
		return errNotStarted
	case started:
		return nil
	}
	return s.startMember(p.name, a.Since)
}

// startMember gives a member its offsets in all queues of a topic and of its retry topics, at a time in Unix
// milliseconds. The first reader of a topic starts at the offsets that the group has from before deliver.to=all, where
// there are any. startMember blocks until the start is committed.
func (s *Service) startMember(n name, since int64) error {
	continues := !s.d.Broadcast.HasReader(n.base(), n.topic)
	starts := map[key]int64{}
	for _, stored := range n.storedTopics() {
		t := s.d.Topics.Get(stored)
		if t == nil || (stored != n.topic && !s.d.Retries.Owns(t, n.base())) {
			continue
		}
		for id := range min(t.ReadQueueNums, protocol.MaxQueues) {
			start, known := s.d.Offsets.Query(stored, n.base(), id)
			if !continues || !known {
				start = s.d.Store.OffsetByTime(stored, id, since, false)
			}
			starts[key{name{n.group, stored}, id}] = start
		}
	}
	if err := s.lockForChange(); err != nil {
		return err
	}
	for k, start := range starts {
		s.openLocked(k, start)
	}
	s.unlock()
	return s.commit()
}

// StartMember is called when a client begins to receive, before it pops at any broker. In a group with deliver.to=all,
// it starts the client's member as a pop would. It may block.
func (s *Service) StartMember(ctx context.Context, h *protocol.ConsumeModeHeader) error {
	p := &poll{request: &request{
		name:   name{h.Group, h.Topic},
		peer:   localPeer(ctx.Done()),
		client: h.ClientAddr,
		member: h.MemberFields,
	}}
	c, err := s.check(p.request, s.d.Groups.Get)
	if err != nil {
		return err
	}
	err = s.admitMember(p, c)
	if errors.Is(err, errNotStarted) { // the first pop starts the member, at the same time in the topic
		return nil
	}
	return err
}

// outdated reports whether a waiting request has to be answered without messages, so that its client asks again. That
// is so if its sender was paused or resumed, if the group has changed deliver.to, or if its member has another client.
func (s *Service) outdated(p *poll) bool {
	isMember := p.label != ""
	return p.paused != s.isPaused(p.request) ||
		isMember != s.d.Groups.Get(p.base()).DeliversToAll() ||
		(isMember && !s.d.Broadcast.Serves(p.group, p.member.MemberID))
}

// reviveQueue returns the ReviveQueue in the receipt handles of a pop.
func (r *request) reviveQueue() int32 {
	_, member := protocol.SplitMemberGroup(r.group)
	switch {
	case member > 0:
		return protocol.MemberReviveQueue(member, r.ordered)
	case r.ordered:
		return protocol.OrderedReviveQueue
	}
	return 0
}

// groupOfHandle returns the name under which the lease of a receipt handle is kept. group is the name that the client
// has sent, and for which its rights were checked.
func groupOfHandle(group string, reviveQueue int32) (string, error) {
	if protocol.IsMemberGroup(group) {
		return "", groupMissing(group)
	}
	if member := protocol.MemberOfReviveQueue(reviveQueue); member > 0 {
		return protocol.MemberGroup(group, member), nil
	}
	return group, nil
}

// maxMemberProperty is an upper bound for the bytes of the property ORIGIN_MEMBER, with its name and separators.
const maxMemberProperty = 100

// nameMember adds the property ORIGIN_MEMBER to a copy of a message, if necessary in place of expendable properties. If
// the properties would still exceed limit bytes, it returns false and leaves the copy unchanged.
func nameMember(m *store.Message, label string, limit int) bool {
	named := store.Message{
		Properties: message.AppendProperty(slices.Clone(m.Properties), message.PropOriginMember, label),
	}
	if redelivery.Fit(&named, limit) != nil {
		return false
	}
	m.Properties = named.Properties
	return true
}

// memberFilter selects the retries of one member. Retries that name no member, such as resent dead letters, are for all
// members.
type memberFilter struct {
	store.Filter // a retry.Filter, so it needs properties
	label        string
}

func (f memberFilter) MatchProperties(properties []byte) bool {
	member, named := message.FindProperty(properties, message.PropOriginMember)
	return (!named || string(member) == f.label) && f.Filter.MatchProperties(properties)
}

// RemoveMember drops the cursors and leases of a member that was removed. A slave gets the same change from its master.
func (s *Service) RemoveMember(member string) {
	s.mu.Lock()
	defer s.unlock()
	if !s.leading || s.table.groups[member] == 0 {
		return
	}
	for n, sub := range s.table.subscriptions {
		if n.group != member {
			continue
		}
		for _, q := range sub.queues {
			s.table.do(q, change{op: opDrop})
		}
	}
}
