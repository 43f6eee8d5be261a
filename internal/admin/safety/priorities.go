// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package safety

import (
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// priorities returns a warning if a topic on several broker groups gets priorities, or one with priorities gets further groups.
func priorities(topic string, before, after Configs) Warnings {
	groups := priorityGroups(after)
	if groups < 2 || groups <= priorityGroups(before) {
		return nil
	}
	return Warnings{{Order, protocol.Say(
		"topic %s is on %d broker groups, and priorities hold only within a group: a topic that is created with this type gets one",
		topic, groups)}}
}

// priorityGroups returns the number of broker groups that take the messages of a topic, or 0 if none of them has priorities.
func priorityGroups(configs Configs) int {
	groups := keyQueues(configs)
	for group := range groups {
		if topicadmin.HasPriorities(configs[group]) {
			return len(groups)
		}
	}
	return 0
}
