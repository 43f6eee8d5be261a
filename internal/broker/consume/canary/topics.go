// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package canary

// Which topics the groups of a family read. All lists of topics are sorted.

import (
	"maps"
	"slices"

	"github.com/goddard-mq/goddard/internal/broker/consume/canary/split"
)

// divided returns the topics in some lists that exist, and that lanes divide.
func (s *Service) divided(lists ...[]string) []string {
	topics := slices.DeleteFunc(slices.Concat(lists...), func(name string) bool {
		return !split.Divides(name) || !s.d.Topics.Exists(name)
	})
	slices.Sort(topics)
	return slices.Compact(topics)
}

// subscriptions returns the topics to which the members of a group subscribe.
func (s *Service) subscriptions(group string) []string {
	if members := s.d.Members.Consumers(group); members != nil {
		return slices.Sorted(maps.Keys(members.Subscriptions))
	}
	return nil
}

// topicsOf returns the topics that lanes divide, and in which a group has an offset or a subscription.
func (s *Service) topicsOf(group string) []string {
	return s.divided(s.d.Offsets.TopicsOf(group), s.subscriptions(group))
}

// topicsRead returns the topics that members of a lane read or have read. The offsets of a lane do not show that,
// because it gets offsets in all topics of its base.
func (s *Service) topicsRead(e *entry) []string {
	return s.divided(e.Reads, s.subscriptions(e.name()), s.requests.topicsOf(e.name()))
}

// topicsToFinish returns the topics in which the unread messages of a lane matter. These are the topics of the lane and
// of its base, except those that the base has left and that the lane has never read.
func (s *Service) topicsToFinish(e *entry) []string {
	read := s.topicsRead(e)
	lists := [][]string{read, s.topicsOf(e.name()), s.topicsOf(e.base()), s.requests.topicsOf(e.base())}
	for _, p := range e.Lane.Periods {
		if p.To > e.Lane.Floor {
			lists = append(lists, p.Topics)
		}
	}
	return slices.DeleteFunc(s.divided(lists...), func(topic string) bool {
		return !slices.Contains(read, topic) && !s.pop.Pops(e.name(), topic) && s.baseHasLeft(e, topic)
	})
}

// ownTopics returns the topics that a lane reads, and its base does not.
func (s *Service) ownTopics(e *entry) []string {
	read := s.topicsRead(e)
	return slices.DeleteFunc(s.topicsToFinish(e), func(topic string) bool {
		inherited := !slices.Contains(read, topic) && len(s.d.Offsets.Offsets(topic, e.base())) > 0
		return inherited || s.baseReads(e, topic)
	})
}

// baseReads reports whether the base of a lane reads a topic, or did so when it last had members.
func (s *Service) baseReads(e *entry, topic string) bool {
	base := e.base()
	known := s.wants(base, topic) || s.requests.has(base, topic) || len(s.d.Offsets.Offsets(topic, base)) > 0
	return known && !s.ignores(base, topic)
}

// baseHasLeft reports whether the base of a lane has only old offsets in a topic: its members do not subscribe to the
// topic, and it has passed over no message of the lane there. It may read the disk.
func (s *Service) baseHasLeft(e *entry, topic string) bool {
	if !s.ignores(e.base(), topic) {
		return false
	}
	offsets := s.d.Offsets.Offsets(topic, e.base())
	for queueID, next := range offsets {
		start, err := s.StartOffset(&e.Lane, topic, queueID)
		if err != nil || next > start {
			return false
		}
	}
	return len(offsets) > 0
}

// wants reports whether a member of a group subscribes to a topic, or has just asked for it.
func (s *Service) wants(groupName, topic string) bool {
	members := s.d.Members.Consumers(groupName)
	return (members != nil && members.Subscriptions[topic] != nil) || s.requests.askedWithin(groupName, topic, presentFor)
}

// reads reports whether a lane has a member that may read a topic.
func (s *Service) reads(lane, topic string) bool {
	return s.hasMember(lane) && !s.ignores(lane, topic)
}

// ignores reports whether a group has members with known subscriptions, and none of them wants a topic.
func (s *Service) ignores(groupName, topic string) bool {
	members := s.d.Members.Consumers(groupName)
	return members != nil && len(members.Subscriptions) > 0 && !s.wants(groupName, topic)
}
