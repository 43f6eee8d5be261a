// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broadcast

// The task of the master: it lets members expire, and sets the offsets of each group from those of its members.

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// sweepInterval is the time between two looks at the members.
const sweepInterval = time.Second

// Run looks after the members of all groups until ctx ends. Only the master calls it.
func (s *Service) Run(ctx context.Context) error {
	var fault faultlog.Fault
	for ctx.Err() == nil {
		groups := s.groups()
		var err error
		for _, group := range groups {
			err = errors.Join(err, s.sweep(group))
		}
		if err != nil {
			fault.Failed(s.d.Logger, slog.LevelWarn, "cannot remove members of a broadcasting group, retrying",
				"err", err)
		} else {
			fault.Resolved(s.d.Logger, "members of broadcasting groups are removed again")
		}
		wait := sweepInterval
		if len(groups) == 0 {
			wait = time.Hour
		}
		background.Wait(ctx, wait, s.wake)
	}
	return nil
}

// groups returns the groups that have members.
func (s *Service) groups() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Keys(s.rosters))
}

// sweep brings one group up to date.
func (s *Service) sweep(group string) error {
	g := s.d.Groups.Get(group)
	present, departed := s.Members(group)
	members := slices.Concat(present, departed)
	switch {
	case g.DeliversToAll():
		// Set the group's own offsets to those of the slowest member that reads each topic. Leave out departed members,
		// because otherwise the group's offsets could not advance.
		s.follow(group, members, func(topic string) []string { return s.readers(group, topic) })
		s.expire(group, s.memberExpiry(g))
	case g != nil && len(members) > 0:
		// The attribute was removed. From now on the members share the messages, beginning with the oldest message that
		// one of them lacks.
		s.follow(group, members, func(string) []string { return members })
		s.GroupRemoved(group)
	default:
		s.GroupRemoved(group)
	}
	return s.removeLeaving(group)
}

// follow sets the offsets of a group in each topic in which one of its members has offsets. counted returns the members
// that count in a topic. The offsets in other topics stay, because they wait for their first reader: see HasReader.
func (s *Service) follow(group string, members []string, counted func(topic string) []string) {
	topics := map[string]bool{}
	for _, name := range members {
		for _, topic := range s.d.Offsets.TopicsOf(name) {
			topics[topic] = true
		}
	}
	for topic := range topics {
		s.followTopic(group, topic, counted(topic))
	}
}

// followTopic sets the offsets of a group in a topic to the lowest offsets of some members. If none of them has offsets
// there, the group gets no lag in the topic.
func (s *Service) followTopic(group, topic string, members []string) {
	lowest := map[int32]int64{} // by queue
	for _, name := range members {
		for id, offset := range s.d.Offsets.Offsets(topic, name) {
			if known, ok := lowest[id]; !ok || offset < known {
				lowest[id] = offset
			}
		}
	}
	switch {
	case len(lowest) > 0 || topic == protocol.RetryTopic(group): // package pop reads the second for the group
	case protocol.IsRetryTopic(topic): // the deletion of the group finds its retry topics by these offsets
		for id := range s.d.Offsets.Offsets(topic, group) {
			_, lowest[id] = s.d.Store.QueueRange(topic, id)
		}
	default:
		s.d.Offsets.Remove(topic, group)
	}
	for id, offset := range lowest {
		// A reset from before the group had members would otherwise stay pending, and hide the new offset.
		s.d.Offsets.TakeReset([]byte(topic), []byte(group), id)
		if committed, ok := s.d.Offsets.Query(topic, group, id); !ok || committed != offset {
			s.d.Offsets.CommitBytes([]byte(topic), []byte(group), id, offset)
		}
	}
}

// removeLeaving deletes the dismissed members of a group with their progress, and forgets a group without members.
func (s *Service) removeLeaving(group string) error {
	s.changing.Lock()
	defer s.changing.Unlock()
	s.mu.Lock()
	r := s.rosterLocked(group)
	var names []string
	for _, m := range r.leaving {
		names = append(names, m.name)
	}
	s.mu.Unlock()
	if len(names) > 0 {
		// The offsets of the group may be all that is left of these members.
		if err := s.d.State.SaveOffsets(); err != nil {
			return err
		}
		if err := s.d.Subgroups.Remove(names...); err != nil {
			return err
		}
		for _, name := range names {
			s.d.Learnt.Delete(expiryKey(group, name))
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	r.leaving = r.leaving[len(names):]
	if len(r.byClient)+len(r.leaving) == 0 {
		delete(s.rosters, group)
	}
	return nil
}

// Slowest returns the internal name of the present member that is furthest behind in a queue. It returns the name of
// the group if no such member reads the queue.
func (s *Service) Slowest(group, topic string, queueID int32) string {
	slowest := group
	var lowest int64
	for _, name := range s.readers(group, topic) {
		offset, ok := s.d.Offsets.Query(topic, name, queueID)
		if ok && (slowest == group || offset < lowest) {
			slowest = name
			lowest = offset
		}
	}
	return slowest
}

// Reset sets the next offsets of all members of a group in a topic, also of those that have departed. The caller saves
// the offset table. Reset returns a *protocol.Error if the group has no members, because it would have no effect.
func (s *Service) Reset(group, topic string, offsets map[int32]int64) error {
	members := s.Readers(group, topic)
	if len(members) == 0 {
		return protocol.Errorf(protocol.InvalidParameter,
			"group %s has deliver.to=all and no member that reads topic %s: "+
				"start the members, and then reset the offsets", group, topic)
	}
	for _, m := range members {
		for _, id := range slices.Sorted(maps.Keys(offsets)) { // A parent goes back before its children, see package growth.
			s.d.Offsets.Reset(topic, m.Name, id, offsets[id])
		}
	}
	return nil
}
