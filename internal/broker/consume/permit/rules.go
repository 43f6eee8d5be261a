// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package permit

import (
	"time"

	"github.com/goddard-mq/goddard/internal/broker/consume/canary/split"
	"github.com/goddard-mq/goddard/internal/broker/consume/grouprate"
	"github.com/goddard-mq/goddard/internal/broker/consume/growth"
	"github.com/goddard-mq/goddard/internal/broker/consume/rollout"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/store"
)

// pausedRecheck is the time after which a paused member's request is tried again.
const pausedRecheck = time.Second

// Rules decides what the readers of a broker may get. Its methods may be called concurrently.
type Rules struct {
	Store   *store.Store
	Rates   *grouprate.Limiter
	Divider *split.Divider // nil if there are no consumer lanes
	// Rollouts is nil if queues never wait for members with other filters.
	Rollouts *rollout.Service
	// Growth is nil if new queues never wait for their parents.
	Growth *growth.Service
	// InOrder learns how each group reads. It may be nil.
	InOrder Observer
}

// Observer is the part of inorder.Table that Rules use. No method blocks.
type Observer interface {
	NoteOrdered(topic, group string)
	NoteRead(topic, group string)
}

// Member is the member of a consumer group that has sent a request.
type Member interface {
	// Identity returns the client id and the address (ip:port) of the member. Either is "" if it is unknown. Identity
	// is called only if the group has paused members.
	Identity() (clientID, addr string)
}

// Reader is a Member with a position. Pulls and pops implement it. Rules.Decide calls each method at most once, and
// only when it reaches the rule that needs the result.
type Reader interface {
	Member
	// Moved returns the offset at which the reader must continue, if that is not the one it has asked for. The call
	// may record that the reader gets this offset.
	Moved() (offset int64, moved bool)
	// Backlog returns about how many messages wait for the reader, and where. It is called only if the group has a
	// rate limit.
	Backlog() (queue grouprate.Queue, messages int64)
	// Subscription returns the topic that the reader has asked for, even if it also reads retry topics. unfiltered is
	// true if the broker does not know the reader's filter, and leaves the filtering to the client.
	Subscription() (topic string, unfiltered bool)
	// Progress returns the name under which the reader's offsets are kept, and how it asks for messages.
	Progress() (name string, mode growth.Mode)
}

// Decide returns what a reader of the group g, which wants up to want messages, may get now. It does not read the disk.
func (r *Rules) Decide(g *group.Config, reader Reader, want int) Grant {
	grant := Grant{rules: r, group: g, reader: growth.Reader{Group: g}}
	if IsPaused(g, reader) {
		return grant.holdBack(Paused, pausedRecheck)
	}
	if offset, moved := reader.Moved(); moved {
		grant.Offset = offset
		return grant.holdBack(Moved, 0)
	}
	grant.Count = want
	grant.HasRate = r.Rates.Limits(g.GroupName)
	if grant.HasRate {
		queue, backlog := reader.Backlog()
		allowed, pause := r.Rates.Allow(g.GroupName, queue, backlog, want)
		grant.Count = allowed
		grant.Backlog = backlog
		if pause > 0 {
			return grant.holdBack(Limited, pause)
		}
	}
	if r.Divider.Waits(g) {
		return grant.holdBack(LanesChanging, split.Pause)
	}
	topic, unfiltered := reader.Subscription()
	grant.mismatch = r.Rollouts.Find(g, topic)
	grant.unfiltered = unfiltered
	grant.reader.Name, grant.reader.Mode = reader.Progress()
	switch {
	case r.InOrder == nil:
	case grant.reader.Mode == growth.PopsInOrder:
		r.InOrder.NoteOrdered(topic, g.GroupName)
	default:
		r.InOrder.NoteRead(topic, g.GroupName)
	}
	return grant
}

// Asked records that a member of the group g has asked for the messages of a topic, which keeps a lane from falling
// back. The request of a paused member does not count.
func (r *Rules) Asked(g *group.Config, member Member, topic string) {
	if !IsPaused(g, member) {
		r.Divider.Asked(g, topic)
	}
}

// IsPaused reports whether an operator has paused a member of the group g, by its client id or by its IP address.
func IsPaused(g *group.Config, member Member) bool {
	return g.HasPausedMembers() && g.Pauses(member.Identity())
}
