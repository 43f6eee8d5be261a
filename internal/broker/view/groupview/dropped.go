// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupview

import (
	"cmp"
	"slices"

	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// maxDropped is the number of entries that DroppedTopics returns at most.
const maxDropped = 100

// DroppedTopics returns the topics in which a group has unread messages, although none of its connected members
// subscribes to them. If name is "", it does so for all groups with members.
func (v *View) DroppedTopics(name string) (list []protocol.DroppedTopic) {
	groups := []string{name}
	if name == "" {
		groups = nil
		v.Members.EachConsumers(func(c *group.Consumers) { groups = append(groups, c.Group) })
	}
	for _, group := range groups {
		if v.Members.Consumers(group) == nil || v.Divider.IsLane(group) { // A lane has the topics of its base.
			continue
		}
		parent := ""
		if g := v.Groups.Get(group); g != nil {
			parent = g.LiteParent()
		}
		for _, topic := range v.Offsets.TopicsWithout(group, parent) {
			if len(list) == maxDropped || protocol.IsRetryTopic(topic) || protocol.IsLMQ(topic) || v.Subscribes(group, topic) {
				continue
			}
			dropped := protocol.DroppedTopic{Group: group, Topic: topic}
			for q := range v.Queues(group, topic) {
				dropped.Unread += q.Unread()
			}
			if dropped.Unread > 0 {
				list = append(list, dropped)
			}
		}
	}
	slices.SortFunc(list, func(a, b protocol.DroppedTopic) int {
		return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Topic, b.Topic))
	})
	return list
}
