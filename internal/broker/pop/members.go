// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package pop

// This file handles the two cases in which it matters which member of a consumer group has sent a request: an operator
// has paused the member, or the group has the attribute deliver.to=all, with which every member gets every message.
//
// With deliver.to=all, each member needs its own cursors, leases and offsets. So the field name.group holds an internal
// name for the member (see package broadcast) instead of the group's name. The members still share the settings,
// quotas, statistics, traces, and retry and dead-letter topics. These use the group's real name, which name.base
// returns.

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

// groupExists reports whether the consumer group of n exists. If n refers to a single member of a group with
// deliver.to=all, that member must exist too.
func (s *Service) groupExists(n name) bool {
	return s.hasGroup(n.base()) && (n.base() == n.group || s.d.Broadcast.Label(n.group) != "")
}

// isPaused reports whether an operator has paused the consumer that sent the request.
//
// A notification request, which only asks whether there are messages, is never paused if it has no member id. The
// reason is that a proxy sends one such request on behalf of many clients.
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
	// maxStarting limits how many requests may wait at the same time for a new member of a group with deliver.to=all to
	// be saved and replicated. Each waiting request blocks one of the worker goroutines that serve the pulls and pops
	// of all groups. By default there are at least 18 workers, so the limit leaves some for other requests.
	maxStarting = 8
	// startPause is the delay before a new member's request gets an empty response, if maxStarting other requests are
	// already waiting.
	startPause = 100 * time.Millisecond
)

// errNotStarted means that the broker cannot set up the progress of a consumer in a group with deliver.to=all now, for
// example because too many consumers are starting. The consumer's next request tries again.
var errNotStarted = errors.New("the member has not started yet")

// admitMember sets p.paused if an operator has paused the sender of the request.
//
// In a group with deliver.to=all, each member has its own progress. admitMember then replaces p.group with the internal
// name under which the sender's progress is stored. For a new member, it blocks until the member and its first offsets
// are saved.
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

// startMember sets the first offsets of a member of a group with deliver.to=all, in all queues of a topic and of its
// retry topics. It blocks until these offsets are committed.
//
// Normally the member starts at the time given by the argument since, in Unix milliseconds. The exception is the first
// member that reads the topic. If the group has offsets from before deliver.to=all was set, this member starts at those
// offsets, so that the group's unread messages are not skipped.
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

// StartMember sets the first offsets of a new consumer in a group with deliver.to=all, as the consumer's first pop
// would do. It is called when a client begins to receive, before the client sends a pop to any broker. It may block.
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
	// If the offsets cannot be set now, the client's first pop sets them. It uses the same start time, so the client
	// misses no message.
	if errors.Is(err, errNotStarted) {
		return nil
	}
	return err
}

// outdated reports whether a long-polling request must be answered without messages, so that its client sends a new
// request. This is needed if one of the following has happened while the request was waiting:
//   - An operator has paused or resumed the client.
//   - The group's attribute deliver.to has changed.
//   - In a group with deliver.to=all, the member whose offsets the request uses no longer belongs to this client.
func (s *Service) outdated(p *poll) bool {
	isMember := p.label != ""
	return p.paused != s.isPaused(p.request) ||
		isMember != s.d.Groups.Get(p.base()).DeliversToAll() ||
		(isMember && !s.d.Broadcast.Serves(p.group, p.member.MemberID))
}

// reviveQueue returns the value for the field ReviveQueue in the receipt handles of a pop. The value encodes whether
// the pop is ordered and, in a group with deliver.to=all, which member has sent it. Clients send the field back
// unchanged, so the broker can tell to which member an acknowledgement belongs.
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

// groupOfHandle returns the group name under which to look up the lease of a receipt handle. Usually that is the
// argument group: the name that the client has sent, and on which its rights were checked. If the handle's reviveQueue
// identifies a member of a group with deliver.to=all, the result is that member's internal name. A client that sends an
// internal name itself gets an error.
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

// nameMember marks the retry or dead letter m as belonging to one member of a group with deliver.to=all, by setting the
// property ORIGIN_MEMBER to label. To stay within the size limit for properties, given in bytes, it may remove
// properties that the broker or a client library has added. If that is not enough, it returns false and leaves m
// unchanged.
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

// memberFilter selects one member's messages from the retry topic that all members of a group with deliver.to=all
// share. The property ORIGIN_MEMBER says whose retry a message is. A message without that property, such as a resent
// dead letter, goes to all members.
type memberFilter struct {
	store.Filter // always a retry.Filter, which makes the store call MatchProperties
	label        string
}

func (f memberFilter) MatchProperties(properties []byte) bool {
	member, named := message.FindProperty(properties, message.PropOriginMember)
	return (!named || string(member) == f.label) && f.Filter.MatchProperties(properties)
}

// RemoveMember deletes the cursors and leases of a member that was removed from a group with deliver.to=all. The
// argument is the member's internal name. On a slave, RemoveMember does nothing, because the slave copies the deletion
// from its master.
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
