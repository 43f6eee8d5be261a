// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package pop

// This file handles the two cases in which it matters which member of a consumer group has sent a request: an operator
// has paused the member, or the group has the attribute deliver.to=all, with which every member gets every message.
//
// With deliver.to=all, each member needs its own cursors, leases and offsets. So the field name.group holds an internal
// name for the member (see package broadcast) instead of the group's name. The members still share the settings,
// quotas, statistics, traces, and retry and dead-letter topics. For everything that is shared, the code uses the
// group's real name, which name.base returns.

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

// base returns the name of the consumer group as clients and operators know it. It differs from n.group only in a group
// with deliver.to=all, where n.group is the internal name of a single member.
func (n name) base() string {
	group, _ := protocol.SplitMemberGroup(n.group)
	return group
}

// groupExists reports whether the consumer group that n names exists.
//
// In a group with deliver.to=all, each member has its own offsets, and n can name a single member of the group. That
// member must then exist too.
func (s *Service) groupExists(n name) bool {
	return s.hasGroup(n.base()) && (n.base() == n.group || s.d.Broadcast.Label(n.group) != "")
}

// isPaused reports whether an operator has paused the consumer that sent the request.
//
// A notification request only asks whether there are messages. A proxy sends a single notification request, without a
// member id, on behalf of many clients. Pausing that request would affect all of these clients. So isPaused returns
// false for notification requests without a member id.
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
	// maxStarting limits how many requests of new consumers may block at the same time.
	//
	// In a group with deliver.to=all, each consumer has its own offsets. A new consumer's request blocks until these
	// offsets are saved and replicated. Meanwhile it occupies one of the worker goroutines that serve the pulls and
	// pops of all groups. By default there are at least 18 workers, so the limit leaves some for other requests.
	maxStarting = 8
	// startPause is how long the broker waits before it answers a pop with no messages, if it cannot set up the offsets
	// of a new consumer yet. The delay keeps the client from asking again at once.
	startPause = 100 * time.Millisecond
)

// errNotStarted means that the broker cannot yet serve a new member of a group with deliver.to=all. Each member of such
// a group has its own offsets, which the broker must set up first. That may be impossible at the moment, for example
// because too many members are starting. The broker tries again at the member's next request.
var errNotStarted = errors.New("the member has not started yet")

// admitMember prepares a request according to the group member that has sent it. If an operator has paused that member,
// admitMember sets p.paused.
//
// In a group with deliver.to=all, each member has its own progress, which is stored under an internal group name.
// admitMember replaces p.group with that name. For a new member of such a group, it blocks until the member and its
// first offsets are saved.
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

// startMember sets where a new member of a consumer group starts to read. It is for groups in which every member gets
// every message (deliver.to=all), and so has its own offsets. It sets the offsets in all queues of a topic and of its
// retry topics, and blocks until they are committed.
//
// Normally the member starts at the given time, in Unix milliseconds. The exception is the first member that reads the
// topic. If the group has offsets from before deliver.to=all was set, this member starts at those offsets, so that the
// group's unread messages are not skipped.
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

// StartMember sets the offsets at which a new consumer starts. It is for groups that deliver every message to all
// members (deliver.to=all), in which each member has its own offsets. It may block.
//
// StartMember is called when a client begins to receive, before the client sends a pop to any broker. Without this
// call, the client's first pop sets the offsets.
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
	// Report success even if the new member's offsets cannot be set now, because its first pop will set them. The
	// member misses no message through this delay: the offsets are still computed from the time at which it began to
	// receive.
	if errors.Is(err, errNotStarted) {
		return nil
	}
	return err
}

// outdated reports whether a long-polling request must be answered without messages, so that its client sends a new
// request. This is needed if one of the following has happened while the request was waiting:
//   - An operator has paused or resumed the client.
//   - The group's attribute deliver.to has changed.
//   - The client has lost its offsets in a group with deliver.to=all, where each consumer has its own. For example, a
//     new client on the same host has taken the offsets over.
func (s *Service) outdated(p *poll) bool {
	isMember := p.label != ""
	return p.paused != s.isPaused(p.request) ||
		isMember != s.d.Groups.Get(p.base()).DeliversToAll() ||
		(isMember && !s.d.Broadcast.Serves(p.group, p.member.MemberID))
}

// reviveQueue returns the value for the field ReviveQueue in the receipt handles of a pop. The value encodes whether
// the pop is ordered.
//
// If every member of the group gets every message (deliver.to=all), the value also identifies the member. Clients send
// the field back unchanged, so the broker can tell to which member an acknowledgement belongs.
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

// groupOfHandle returns the group name under which the broker tracks the message of a receipt handle. Usually that is
// the consumer group's name, as the client has sent it.
//
// In a group with deliver.to=all, each member gets every message, and is tracked under an internal group name of its
// own. The handle's field reviveQueue identifies the member, and groupOfHandle returns that member's internal name.
//
// groupOfHandle returns an error if the client itself sends an internal name. Access rights are checked on the name in
// the request, so such a name would avoid the rules for the real group.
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

// nameMember records to which member of a consumer group a retry or dead letter belongs. This is needed if every member
// gets every message (deliver.to=all), because the members share their retry and dead-letter topics. The given label
// identifies the member, and is stored in the property ORIGIN_MEMBER.
//
// The properties must stay within the given limit, in bytes. To make room, nameMember may remove properties that the
// broker or a client library has added. If that is not enough, it returns false and leaves m unchanged.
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

// memberFilter keeps a member of a consumer group from receiving the retries of other members.
//
// In a group with deliver.to=all, every member gets every message, but all members share one retry topic. So each retry
// has the property ORIGIN_MEMBER, which names the member that must receive it. A message without that property, such as
// a resent dead letter, goes to all members.
type memberFilter struct {
	store.Filter // always a retry.Filter, which makes the store call MatchProperties
	label        string
}

func (f memberFilter) MatchProperties(properties []byte) bool {
	member, named := message.FindProperty(properties, message.PropOriginMember)
	return (!named || string(member) == f.label) && f.Filter.MatchProperties(properties)
}

// RemoveMember deletes the POP state of a consumer that was removed from its group. It is for groups in which every
// member gets every message (deliver.to=all), and so has its own POP state. The argument is the internal name that
// package broadcast has given to the member.
//
// On a slave, RemoveMember does nothing, because the slave copies the deletion from its master.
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
