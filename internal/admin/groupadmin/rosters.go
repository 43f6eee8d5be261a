// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupadmin

import (
	"fmt"
	"slices"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// maxMissing limits the clients that a fault names.
const maxMissing = 5

// compareRosters replaces the rosters in the checks of some brokers by a fault for each group that lacks members at a broker.
func compareRosters(checks map[string]*protocol.GroupCheck) {
	byGroup := map[string][]protocol.GroupRoster{}
	for _, c := range checks {
		for _, r := range c.Rosters {
			byGroup[r.Group] = append(byGroup[r.Group], r)
		}
	}
	for broker, c := range checks {
		for _, here := range slices.Concat(c.Rosters, emptyRosters(c)) {
			if f := missingMembers(broker, &here, byGroup[here.Group]); len(f.Clients) > 0 {
				c.Faults = append(c.Faults, f)
			}
		}
		c.Rosters = nil
	}
}

// emptyRosters returns a roster for each group that has a backlog at a broker, but no member.
func emptyRosters(c *protocol.GroupCheck) (list []protocol.GroupRoster) {
	indexOf := map[string]int{}
	for _, u := range c.Unattended {
		hasRoster := func(r protocol.GroupRoster) bool { return r.Group == u.Group }
		if u.Kind != protocol.UnattendedBacklog || slices.ContainsFunc(c.Rosters, hasRoster) {
			continue
		}
		i, known := indexOf[u.Group]
		if !known {
			i = len(list)
			indexOf[u.Group] = i
			list = append(list, protocol.GroupRoster{Group: u.Group, Complete: true, Changed: u.Since})
		}
		list[i].Topics = append(list[i].Topics, u.Topic)
	}
	return list
}

// missingMembers returns the fault of a group at a broker. It has no clients if the broker lacks none.
func missingMembers(broker string, here *protocol.GroupRoster, all []protocol.GroupRoster) protocol.GroupFault {
	f := protocol.GroupFault{Kind: protocol.FaultMemberMissesBroker, Group: here.Group, Since: here.Changed}
	if !here.Complete {
		return f
	}
	isEmpty := len(here.Settled)+len(here.Passing) == 0
	isKnown := func(client string) bool {
		_, settled := slices.BinarySearch(here.Settled, client)
		_, passing := slices.BinarySearch(here.Passing, client)
		return settled || passing
	}
	for _, there := range all {
		sharesTopic := slices.ContainsFunc(there.Topics, func(topic string) bool { return slices.Contains(here.Topics, topic) })
		// Members that have no broker in common do not divide the same queues, as with routes by zone.
		if !sharesTopic || !isEmpty && !slices.ContainsFunc(there.Settled, isKnown) {
			continue
		}
		for _, client := range there.Settled {
			if !isKnown(client) {
				f.Clients = append(f.Clients, client)
			}
		}
	}
	if len(f.Clients) == 0 {
		return f
	}
	slices.Sort(f.Clients)
	f.Clients = slices.Compact(f.Clients)
	f.Text = fmt.Sprintf("members that other brokers have are not connected to %s, so messages are consumed twice or not at all: %s; "+
		"check the firewall between them and that broker, and the address that it advertises", broker, admin.FirstOf(f.Clients))
	f.Clients = f.Clients[:min(len(f.Clients), maxMissing)]
	return f
}
