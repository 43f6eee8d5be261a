// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package safety

import (
	"cmp"
	"slices"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Stall is the Kind of a warning that a consumer group could stop sends or deliveries after the change.
const Stall Kind = "stall"

// maxNamedStalls is the number of backlogs, and of groups with different filters, that warnings name.
const maxNamedStalls = 20

// backlogs returns a warning for each of the largest backlogs that a full disk would begin to keep, and one that says
// what they cost.
func (c *Costs) backlogs() (all Warnings) {
	type backlog struct {
		group, topic string
		messages     int64
	}
	var found []backlog
	for _, group := range admin.SortedKeys(c.Backlogs) {
		for _, topic := range admin.SortedKeys(c.Backlogs[group]) {
			found = append(found, backlog{group, topic, c.Backlogs[group][topic]})
		}
	}
	if len(found) == 0 {
		return nil
	}
	slices.SortStableFunc(found, func(a, b backlog) int { return cmp.Compare(b.messages, a.messages) })
	for _, b := range found[:min(len(found), maxNamedStalls)] {
		all = append(all, Warning{Stall, protocol.Say("group %s has %s in topic %s", b.group, UnreadMessages(b.messages), b.topic)})
	}
	if others := len(found) - maxNamedStalls; others > 0 {
		all = append(all, Warning{Stall, protocol.Say("further backlogs: %d", others)})
	}
	return append(all,
		Warning{Stall, protocol.Say("such a backlog keeps its disk space, and a full disk can refuse sends to its topic")},
		Warning{Stall, protocol.Say(
			"until the upgrade is finished, and while a Java or older slave or mirror follows, it keeps the whole log, and can stop all sends")},
		Warning{Stall, protocol.Say("if a group no longer reads a topic, run 'goddard offset delete GROUP TOPIC'")},
	)
}

// differentFilters returns a warning for each topic in which the queues of a group would begin to wait.
func (c *Costs) differentFilters() (all Warnings) {
	for _, group := range admin.SortedKeys(c.DifferentFilters) {
		for _, topic := range slices.Sorted(slices.Values(c.DifferentFilters[group])) {
			all = append(all, Warning{Stall, protocol.Say("the members of group %s have different filters for topic %s", group, topic)})
		}
	}
	if len(all) == 0 {
		return nil
	}
	if others := len(all) - maxNamedStalls; others > 0 {
		all = append(all[:maxNamedStalls], Warning{Stall, protocol.Say("further subscriptions with different filters: %d", others)})
	}
	return append(all,
		Warning{Stall, protocol.Say(
			"the queues of such a group wait at each message that only another member wants, for up to filterRolloutTimeout")},
		Warning{Stall, protocol.Say("give all members the same filter, or each service its own group")},
	)
}
