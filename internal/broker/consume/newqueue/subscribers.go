// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package newqueue

// A group that has subscribed to a topic before the topic existed must get its first messages. Two rules see to that:
//   - If the broker knows the subscription when it creates the topic, the group gets its offsets at once. They last
//     even if the members stop before they find the topic.
//   - A client may find the broker only through the route of the new topic. Its heartbeat then tells when it has
//     subscribed. This rule also serves pull consumers, which may keep their offsets elsewhere.

import (
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// startSubscribers gives the groups that subscribe to a new topic their offsets in it.
func (s *Starter) startSubscribers(c *topic.Config) {
	groups := slices.DeleteFunc(s.d.Members.GroupsOf(c.TopicName), func(name string) bool {
		_, restarts := s.d.Offsets.Query(c.TopicName, name, 0) // The group has read a deleted topic of this name.
		return restarts || !s.commitsHere(name)
	})
	s.start(c, groups)
}

// commitsHere reports whether the members of a group will advance offsets that are stored under its name. Other offsets
// would be a lag without end. A lane does not count, because it has its own rule for where to start.
func (s *Starter) commitsHere(name string) bool {
	g := s.d.Groups.Get(name)
	members := s.d.Members.Consumers(name)
	if g == nil || members == nil || g.DeliversToAll() || g.LaneOf() != "" {
		return false
	}
	return members.Model != protocol.Broadcasting && members.Type != protocol.ConsumeActively
}

// subscribedFirst reports whether a member of a group has subscribed before a queue got its first message. That message
// must be newer than newTime, so that a client with a wrong clock does not read an old queue. It may read from disk.
func (s *Starter) subscribedFirst(name, group string, queue int32) bool {
	if protocol.IsRetryTopic(name) { // Clients read their retries from the beginning anyway.
		return false
	}
	subscribed, ok := s.d.Members.SubscribedAt(group, name)
	first, end := s.d.Store.QueueRange(name, queue)
	if !ok || first > 0 {
		return false
	}
	if end <= 0 { // The client would ask for the end of the queue, and a message could arrive before that.
		return true
	}
	stored := time.UnixMilli(s.d.Store.EarliestTime(name, queue))
	return subscribed.Before(stored) && s.d.Store.TimeOfDay().Sub(stored) <= newTime
}

// NoteFirstRead is called when a client on a connection reads a queue in which its group has no offset. If the client is a
// member of a clustering group, NoteFirstRead stores that position. Otherwise the member could crash before its first
// commit, start at the new end, and miss the messages that it had got. It does not block.
func (s *Starter) NoteFirstRead(t *topic.Config, g *group.Config, conn uint64, queue int32, offset int64) {
	members := s.d.Members.Consumers(g.GroupName)
	switch {
	case members == nil, members.Model == protocol.Broadcasting, members.OnConn(conn) == "":
	case g.DeliversToAll(), g.LaneOf() != "", protocol.IsPredefinedGroup(g.GroupName), protocol.IsLMQ(t.TopicName):
	case s.d.Term.Refusal() != nil:
	case s.d.Format.Finished() < dataformat.V10: // A Java broker would count the whole queue as lag.
	default:
		s.d.Offsets.NoteStart(t.TopicName, g.GroupName, queue, offset)
	}
}
