// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

import (
	"slices"

	"github.com/goddard-mq/goddard/internal/broker/group"
	"github.com/goddard-mq/goddard/internal/broker/offset"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/topic"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// retryTopics finds the retry topics that go with a deleted topic or group.
type retryTopics struct {
	cfg     *config.Live[Config]
	topics  *topic.Table
	groups  *group.Table
	offsets *offset.Table
	members *group.Members
}

// dependents implements state.Table.Dependents. A group with members keeps its retry topics, because their next heartbeat creates it again.
func (h retryTopics) dependents(d *state.Deletion) (names []string) {
	if d.Progress && h.members.Consumers(d.Group) == nil {
		return h.ofGroup(d.Group)
	}
	if !h.cfg.Load().Topics.ClearRetryOnDelete {
		return nil
	}
	for _, name := range d.Topics {
		for _, g := range h.offsets.GroupsOf(name) {
			for _, separator := range []string{"_", "+"} { // pop retry topics, first and second form
				if retry := protocol.RetryTopic(g) + separator + name; h.topics.Get(retry) != nil {
					names = append(names, retry)
				}
			}
		}
	}
	return names
}

// ofGroup returns the retry topics that exist of a group: that of its pull consumers, and those of its POP consumers. One of the latter
// can have the same name as a retry topic of another group, and is left out then.
func (h retryTopics) ofGroup(group string) (names []string) {
	for _, name := range h.offsets.TopicsOf(group) {
		_, mark := protocol.SplitPopRetryTopic(group, name)
		if mark != protocol.NotRetried && len(h.offsets.GroupsOf(name)) == 1 && !h.groups.Exists(protocol.GroupOfRetryTopic(name)) {
			names = append(names, name)
		}
	}
	return slices.DeleteFunc(append(names, protocol.RetryTopic(group)), func(name string) bool { return h.topics.Get(name) == nil })
}
