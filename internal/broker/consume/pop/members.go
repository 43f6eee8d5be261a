// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package pop

// Usually it does not matter which member of a consumer group has sent a request. This file handles the two exceptions:
//   - An operator has paused the member.
//   - The group is a broadcasting group (attribute deliver.to=all), in which every member gets every message.
//
// In a broadcasting group, the broker must track what each member has popped and acknowledged. POP state is stored by
// group name, so each member gets an internal group name of its own (see package broadcast). The code uses the real
// group name for what the members share: settings, quotas, statistics, traces, and retry and dead-letter topics.

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/consume/broadcast"
	"github.com/goddard-mq/goddard/internal/broker/consume/permit"
	"github.com/goddard-mq/goddard/internal/broker/deferred/redelivery"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// base returns the real name of the consumer group, as clients and operators know it. Usually that is n.group.
//
// The exception is a group in which every member gets every message (deliver.to=all). The broker tracks each member as
// if it were a separate group, and n.group is the internal name of that separate group.
func (n name) base() string {
	group, _ := protocol.SplitMemberGroup(n.group)
	return group
}

// groupExists reports whether the consumer group n.group exists.
//
// In a broadcasting group (deliver.to=all), each member needs its own offsets, so the broker tracks each member as a
// separate, internal group. If n.group is such an internal group, both the real group and the member must exist.
func (s *Service) groupExists(n name) bool {
	return s.hasGroup(n.base()) && (n.base() == n.group || s.d.Broadcast.Label(n.group) != "")
}

const (
	// maxStarting limits how many requests from new members of broadcasting groups (deliver.to=all) may wait at once.
	// Such a request waits until the member's own consumer offsets are saved and replicated. Further requests get
	// errNotStarted.
	//
	// Each waiting request blocks one of the workers that serve pulls and pops. By default there are at least 18
	// workers, so this limit leaves most of them for other requests.
	maxStarting = 8
	// startPause is how long the broker delays its empty response to a new member that it cannot serve yet (see
	// errNotStarted). The delay keeps the client from retrying in a busy loop.
	startPause = 100 * time.Millisecond
)

// errNotStarted means that the broker cannot serve a new member of a consumer group yet. The broker tries again at the
// member's next request.
//
// The error occurs only in groups in which every member gets every message (group attribute deliver.to=all). There, a
// new member needs its own offsets, and its request blocks a worker goroutine until they are saved. If maxStarting
// workers are already blocked in this way, the broker returns the error instead of blocking another one. It also
// returns the error if the member's offsets no longer belong to the client that has sent the request.
var errNotStarted = errors.New("the member has not started yet")

// admitMember fills in the fields of p that depend on which group member has sent the request. It sets p.paused if an
// operator has paused that member.
//
// In a broadcasting group (deliver.to=all), each member has its own progress, which is stored under an internal group
// name. admitMember replaces p.group with that name. For a new member of such a group, it blocks until the member and
// the offsets at which it starts are saved.
func (s *Service) admitMember(p *poll, c settings, expression string) error {
	p.paused = permit.IsPaused(c.group, p.request)
	if !c.group.DeliversToAll() {
		return nil
	}
	if err := s.admitPop(); err != nil {
		return err
	}
	q := broadcast.Request{MemberFields: p.member, Topic: p.topic, Filter: expression, Until: p.deadline}
	a, err := s.d.Broadcast.Admit(c.group, q)
	if err != nil {
		return err
	}
	p.group = a.Name
	p.label = a.Label
	err = s.prepareMember(p, c, a)
	p.inherited = s.d.Broadcast.Inherited(p.base(), p.member.MemberID, p.topic)
	return err
}

// prepareMember blocks until a member is saved, and has offsets in the topic of a request.
func (s *Service) prepareMember(p *poll, c settings, a broadcast.Admission) error {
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
	return s.startMember(p.request, c, a.Since)
}

// startMember sets the offsets at which a new member of a broadcasting group (deliver.to=all) starts to read a topic
// and its retry topics. The call blocks until these offsets are saved in the commit log.
//
// Normally a member starts at the first message that was stored at or after the Unix time sinceMillis.
func (s *Service) startMember(r *request, c settings, sinceMillis int64) error {
	n := r.name
	starts := map[key]int64{}
	// A classic client does not say when it began, so only the other broker groups know what it is owed in a new topic.
	// Each member waits for their answers, because they may also bring its predecessor.
	for id := range min(c.topic.ReadQueueNums, protocol.MaxQueues) {
		if start, ok := s.d.NewQueues.StartOffset(n.topic, n.group, id); ok && r.member.MemberSince == 0 {
			starts[key{n, id}] = start
		}
	}
	continues, err := s.d.Broadcast.Inherit(c.group, r.member.MemberID, n.topic)
	if err != nil {
		return err
	}
	// A group may have offsets from the time before an operator switched it to broadcasting. The first member that
	// reads the topic continues at those offsets, so that the group's unread messages are not skipped. All later
	// members start at sinceMillis.
	if !s.d.Broadcast.HasReader(n.base(), n.topic) {
		continues = n.base()
	}
	for _, stored := range n.storedTopics() {
		t := s.d.Topics.Get(stored)
		if t == nil || (stored != n.topic && !s.d.Retries.Owns(t, n.base())) {
			continue
		}
		for id := range min(t.ReadQueueNums, protocol.MaxQueues) {
			k := key{name{n.group, stored}, id}
			_, decided := starts[k]
			switch start, known := s.d.Offsets.Query(stored, continues, id); {
			case known:
				starts[k] = start
			case protocol.IsMemberGroup(continues): // The queue is newer than the last request of that member.
				starts[k], _ = s.d.Store.QueueRange(stored, id)
			case !decided:
				starts[k] = s.d.Store.OffsetByTime(stored, id, sinceMillis, false)
			}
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

// StartMember sets the offsets at which a new member of a broadcasting group (deliver.to=all) starts to read. It may
// block.
//
// The member's first pop at this broker would set these offsets too. But with StartMember, the group's lag counts the
// member's messages even before that pop.
//
// The handler of GET_CONSUME_MODE calls StartMember. The HTTP API sends that request to every broker of the topic when
// an application first asks for messages.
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
	err = s.admitMember(p, c, "")
	// If the broker cannot set the member's offsets now, it sets them at the member's first pop. The member still gets
	// all its messages: the pop carries the time at which the application first asked for messages (MemberSince), and
	// the broker looks up the offsets for that time.
	if errors.Is(err, errNotStarted) {
		return nil
	}
	return err
}

// outdated reports whether the waiting pop p began under conditions that no longer hold. The broker then answers p
// without messages, and the client sends a new request. A pop is outdated after any of these events:
//   - An operator has paused or resumed the client.
//   - The group's attribute deliver.to or member.prefetch has changed.
//   - The client has lost its offsets. This happens only in a broadcasting group (deliver.to=all), where the broker
//     keeps separate offsets for each client. For example, a new client appears on the same host. The broker may assume
//     that the old client has restarted, and give its offsets to the new one.
func (s *Service) outdated(p *poll) bool {
	g := s.d.Groups.Get(p.base())
	isMember := p.label != ""
	return p.paused != permit.IsPaused(g, p.request) ||
		p.prefetch != g.Prefetch() ||
		isMember != g.DeliversToAll() ||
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

// groupOfHandle returns the group name under which the broker tracks the message of a receipt handle. The arguments are
// the consumer group in the request, and the handle's field ReviveQueue.
//
// Usually the result is group itself. In a broadcasting group (deliver.to=all), the result is the internal group name
// of the member that reviveQueue identifies. If group is already such an internal name, groupOfHandle returns an error.
func groupOfHandle(group string, reviveQueue int32) (string, error) {
	if protocol.IsMemberGroup(group) {
		// The broker tracks each member of a broadcasting group under an internal group name, such as
		// "billing#7@broadcast" for member 7 of "billing". Refuse such a name from a client. Rights are checked on the
		// name in the request, so the client would bypass the ACL of "billing".
		return "", groupMissing(group)
	}
	if member := protocol.MemberOfReviveQueue(reviveQueue); member > 0 {
		return protocol.MemberGroup(group, member), nil
	}
	return group, nil
}

// maxMemberProperty is the most bytes that the property ORIGIN_MEMBER can take, including its name and separators. In a
// broadcasting group (deliver.to=all), this property names the member that must receive a retry.
const maxMemberProperty = 100

// nameMember records in m which member of a consumer group has failed to process it. m is a retry or a dead letter. The
// property ORIGIN_MEMBER is set to label, the member's host and number, such as "10.0.0.5#7".
//
// The property is for groups in which every member gets every message (deliver.to=all). Such a group has retries too,
// and all its members share one retry topic. So the broker needs the property to deliver a retry only to the member
// that has failed (see memberFilter).
//
// limit is the maximum size of m's properties, in bytes. To make room, nameMember may remove properties that the broker
// or a client library has added. If that does not free enough space, it returns false and leaves m unchanged.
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
	// Filter is the consumer group's filter for the retry topic. A message must pass it as well as memberFilter's own
	// check of the property ORIGIN_MEMBER.
	//
	// Filter.NeedsProperties must return true, because memberFilter inherits that method. If it returned false, the
	// store would never call memberFilter.MatchProperties, and ORIGIN_MEMBER would not be checked.
	store.Filter
	label     string
	inherited []string
}

func (f memberFilter) MatchProperties(properties []byte) bool {
	member, named := message.FindProperty(properties, message.PropOriginMember)
	own := !named || string(member) == f.label || slices.Contains(f.inherited, string(member))
	return own && f.Filter.MatchProperties(properties)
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
