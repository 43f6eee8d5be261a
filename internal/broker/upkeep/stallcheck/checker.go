// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package stallcheck

import (
	"slices"

	"github.com/goddard-mq/goddard/internal/broker/consume/readers"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Rules holds the settings with which a broker waits instead of losing messages.
type Rules struct {
	HoldsUnread     bool // is the setting holdUnreadMessages
	WaitsForFilters bool // is true if filterRolloutTimeout is above 0
}

// Checker examines the consumer groups of a master.
type Checker struct {
	state.Core
	FileBytes int64 // is the size of a log file
	// Unread returns the messages of a topic that groups have not finished, by group.
	Unread func(*topic.Config) map[string]readers.Spans
	// FiltersDiffer reports whether the queues of a group would wait in a topic.
	FiltersDiffer func(g *group.Config, topic string) bool
	// Preview returns the rules before and after a change.
	Preview func(*protocol.ProposedChange) (before, after Rules, err error)
}

// Check returns the groups that are affected by the rules which a change turns on. It may read the disk.
func (c *Checker) Check(change *protocol.ProposedChange) (stalls protocol.Stalls, err error) {
	before, after, err := c.Preview(change)
	if err != nil {
		return stalls, err
	}
	if after.HoldsUnread && !before.HoldsUnread {
		c.addBacklogs(&stalls)
	}
	if after.WaitsForFilters && !before.WaitsForFilters {
		c.addDifferentFilters(&stalls)
	}
	return stalls, nil
}

// addBacklogs adds the unread messages of the groups that do not keep up.
func (c *Checker) addBacklogs(stalls *protocol.Stalls) {
	_, topics := c.Topics.All()
	for _, t := range topics {
		outlivesLog := t.CleanupPolicy == topic.Compaction || t.IsTiered()
		if outlivesLog || protocol.IsDeadLetterTopic(t.TopicName) {
			continue
		}
		for name, spans := range c.Unread(t) {
			keepsUp := c.subscribes(name, t.TopicName) && !slices.ContainsFunc(spans, c.beginsInOldFile)
			if !keepsUp && c.Groups.Get(name).HoldsLog(t.TopicName) {
				stalls.AddBacklog(name, t.TopicName, spans.Messages())
			}
		}
	}
}

// subscribes reports whether a group has a member that reads a topic.
func (c *Checker) subscribes(name, topic string) bool {
	members := c.Members.Consumers(name)
	if members == nil {
		return false
	}
	return protocol.IsRetryTopic(topic) || members.Subscriptions[topic] != nil
}

// beginsInOldFile reports whether the first message of a span lies before the newest log file.
func (c *Checker) beginsInOldFile(s readers.Span) bool {
	end := c.Store.LogEnd()
	entries := c.Store.Local().Entries(s.Queue.Topic, s.Queue.QueueID, s.From, 1)
	return len(entries) == 0 || entries[0].PhysicalOffset < end-end%c.FileBytes
}

func (c *Checker) addDifferentFilters(stalls *protocol.Stalls) {
	c.Members.EachConsumers(func(members *group.Consumers) {
		settings := c.Groups.Get(members.Group)
		for topic := range members.Subscriptions {
			if c.FiltersDiffer(settings, topic) {
				stalls.AddDifferentFilters(members.Group, topic)
			}
		}
	})
}
