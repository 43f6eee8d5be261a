// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package offset

import (
	"slices"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// GroupsWithMembersIn returns the groups with deliver.to=all of which a member has offsets in a topic.
func (t *Table) GroupsWithMembersIn(topic string) (groups []string) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for _, e := range t.byTopic.with(topic) {
		if group, number := protocol.SplitMemberGroup(e.group); number > 0 && e.used() {
			groups = append(groups, group)
		}
	}
	return slices.Compact(groups) // The names of a group's members have one prefix, so they are adjacent.
}
