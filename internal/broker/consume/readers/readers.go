// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package readers lists who reads a topic at this broker, and how far.
//
// The table of offsets alone does not answer that. It hides the members of broadcasting groups, and lacks lite groups,
// new lanes, and consumers that have not committed yet. New queues, the removal of queues, lag, drains, the group
// check and retention all use this list, so that none of them overlooks a kind of reader.
//
// The package stores nothing. Only List.Unread may read the disk.
package readers

import (
	"cmp"
	"slices"

	"github.com/goddard-mq/goddard/internal/broker/consume/broadcast"
	"github.com/goddard-mq/goddard/internal/broker/consume/canary/split"
	"github.com/goddard-mq/goddard/internal/broker/consume/subgroup"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/offset"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// List lists the readers of a broker. All methods may be called concurrently.
type List struct {
	Topics  *topic.Table
	Groups  *group.Table
	Clients *group.Members
	Offsets *offset.Table

	parts vsync.Pointer[Parts]
}

// Parts holds the dependencies that need an open store.
type Parts struct {
	Subgroups  *subgroup.Table
	Divider    *split.Divider
	Broadcasts *broadcast.Service
	LiteGroups func(parent string) []string
	// LiteBehind returns the queues of a parent topic in which a lite group has unfinished messages.
	LiteBehind  func(group, parent string) []string
	RetryOwners func(retryTopic string) []protocol.RetryOwner
	Store       *store.Store
}

// Connect completes the list. Retention begins earlier, and may already call GroupsWithOffsets and Next.
func (l *List) Connect(p Parts) { l.parts.Store(&p) }

// Reader is a consumer group, a lane, a light group or a broadcast member with offsets in a topic.
type Reader struct {
	Group string
	// Name is the name under which the offsets are kept. It differs from Group only for a member.
	Name string
	// Member is nil unless the reader is a member of a group with deliver.to=all.
	Member *protocol.TopicMember
}

// Counts reports whether the unread messages of the reader are lag. Those of a departed member are not.
func (r Reader) Counts() bool { return r.Member == nil || !r.Member.Departed }

// Expired reports whether the reader is a member for which no message waits any more.
func (r Reader) Expired() bool { return r.Member != nil && r.Member.Expired }

// Of returns the readers that have offsets in a topic. The members of a broadcasting group stand for their group. The
// hooks of the topic table may call Of.
func (l *List) Of(topic string) (list []Reader) {
	hasMembers := map[string]bool{}
	for _, name := range l.Offsets.GroupsWithMembersIn(topic) {
		members := l.Members(name, topic)
		hasMembers[name] = len(members) > 0
		list = append(list, members...)
	}
	for _, name := range l.Offsets.GroupsOf(topic) {
		if !hasMembers[name] {
			list = append(list, Reader{Group: name, Name: name})
		}
	}
	return list
}

// Members returns the members of a broadcasting group that have offsets in a topic. Only the master knows them.
func (l *List) Members(group, topic string) (list []Reader) {
	p := l.parts.Load()
	if p == nil || !l.Groups.Get(group).DeliversToAll() {
		return nil
	}
	for _, m := range p.Broadcasts.Readers(group, topic) {
		list = append(list, Reader{Group: group, Name: m.Name, Member: &m.TopicMember})
	}
	return list
}

// GroupsWithOffsets returns the sorted groups of those readers in Of that count.
func (l *List) GroupsWithOffsets(topic string) (groups []string) {
	for _, r := range l.Of(topic) {
		if r.Counts() {
			groups = append(groups, r.Group)
		}
	}
	return sorted(groups)
}

// AwaitedGroups returns GroupsOf, and also the groups in which messages wait only for departed members.
func (l *List) AwaitedGroups(topic string) []string {
	groups := l.GroupsOf(topic)
	for _, r := range slices.DeleteFunc(l.Of(topic), Reader.Expired) {
		groups = append(groups, r.Group)
	}
	return sorted(groups)
}

// GroupsOf returns all groups that consume a topic, sorted. Besides GroupsWithOffsets, these are their active lanes,
// lite groups, and groups whose clients subscribe to the topic.
func (l *List) GroupsOf(name string) []string {
	p := l.parts.Load()
	groups := l.Clients.GroupsOf(name)
	for _, g := range l.GroupsWithOffsets(name) {
		groups = append(groups, g)
		if f, lane := p.Divider.Of(g); f != nil && lane == nil && split.Divides(name) {
			groups = append(groups, activeLanes(f)...)
		}
	}
	if t := l.Topics.Get(name); t != nil && t.MessageType == topic.Lite {
		groups = append(groups, p.LiteGroups(name)...)
	}
	if protocol.IsRetryTopic(name) { // Clients that pop get its messages without a subscription.
		if c := l.Clients.Consumers(protocol.GroupOfRetryTopic(name)); c != nil && c.Type == protocol.ConsumePop {
			groups = append(groups, c.Group)
		}
	}
	return sorted(groups)
}

func activeLanes(f *split.Family) (names []string) {
	for name, lane := range f.Lanes {
		if lane.Active() {
			names = append(names, name)
		}
	}
	return names
}

// ImpliedTopics returns the topics that a group reads even without offsets of its own. An active lane reads the topics
// of its base, and a broadcasting group those of its members. With departed, all members count that have not expired.
func (l *List) ImpliedTopics(group string, departed bool) (topics []string) {
	p := l.parts.Load()
	if f, lane := p.Divider.Of(group); lane != nil && lane.Active() {
		return slices.DeleteFunc(l.Offsets.TopicsOf(f.Base), func(name string) bool { return !split.Divides(name) })
	}
	for _, part := range p.Subgroups.Of(group) {
		if part.Kind == subgroup.Member {
			topics = append(topics, l.Offsets.TopicsOf(part.Name)...)
		}
	}
	return slices.DeleteFunc(sorted(topics), func(name string) bool {
		if departed {
			return len(l.awaited(group, name)) == 0
		}
		return !l.MemberReads(group, name)
	})
}

// awaited returns the members for which the messages of a topic wait.
func (l *List) awaited(group, topic string) []Reader {
	return slices.DeleteFunc(l.Members(group, topic), Reader.Expired)
}

// MemberReads reports whether a broadcasting group has a member that counts in a topic.
func (l *List) MemberReads(group, topic string) bool {
	return slices.ContainsFunc(l.Members(group, topic), Reader.Counts)
}

// DeletedLanes returns the lanes that still have messages, although their groups are deleted.
func (l *List) DeletedLanes() (names []string) {
	p := l.parts.Load()
	for _, part := range p.Subgroups.All() {
		if p.Divider.IsLane(part.Name) && !l.Groups.Exists(part.Name) {
			names = append(names, part.Name)
		}
	}
	return names
}

// Slowest returns the Reader.Name whose progress in a queue is that of a group. For a broadcasting group, that is the
// member that counts and is furthest behind.
func (l *List) Slowest(group, topic string, queue int32) string {
	if p := l.parts.Load(); p != nil && l.Groups.Get(group).DeliversToAll() {
		return p.Broadcasts.Slowest(group, topic, queue)
	}
	return group
}

// SlowestAwaited is like Slowest, but counts all members that have not expired.
func (l *List) SlowestAwaited(group, topic string, queue int32) string {
	members := l.awaited(group, topic)
	if len(members) == 0 {
		return group
	}
	next := func(r Reader) int64 {
		if offset, ok := l.Offsets.Query(topic, r.Name, queue); ok {
			return offset
		}
		return 0
	}
	return slices.MinFunc(members, func(a, b Reader) int { return cmp.Compare(next(a), next(b)) }).Name
}

// Next returns the first offset of a queue that a group has not finished, or false if it has no offset there.
func (l *List) Next(topic, group string, queue int32) (int64, bool) {
	return l.Offsets.Query(topic, l.Slowest(group, topic, queue), queue)
}

func sorted(names []string) []string {
	slices.Sort(names)
	return slices.Compact(names)
}
