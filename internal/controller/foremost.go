// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"slices"
	"time"
)

// Foremost reports whether this server should do a task that needs only one server with a broker. That is the leader or, if
// it runs no broker, the first server that runs one. Where no such server can be chosen, for example without a leader, the
// result is true at each server. Two servers may disagree for a moment.
func (c *Controller) Foremost() bool {
	v := c.view
	v.mu.Lock()
	defer v.mu.Unlock()
	if !v.hasLeaderLocked() {
		return true
	}
	now := time.Now()
	runsBroker := map[string]bool{}
	for _, g := range v.state.Groups {
		for _, r := range g.Replicas {
			runsBroker[r.Server] = runsBroker[r.Server] || v.runsLocked(now, g, r)
		}
	}
	// Bystanders come last, because they know least about the brokers.
	var nodes, bystanders []Node
	for _, n := range v.state.Nodes {
		if v.isBystanderLocked(n.ID) {
			bystanders = append(bystanders, n)
		} else {
			nodes = append(nodes, n)
		}
	}
	chosen, found := foremost(append(nodes, bystanders...), v.leader, runsBroker)
	return !found || chosen == v.id
}

// foremost returns the id of the server that Foremost describes. The keys of runsBroker are values of Replica.Server.
func foremost(nodes []Node, leader uint64, runsBroker map[string]bool) (id uint64, found bool) {
	if runsBroker[nodeName(leader)] {
		return leader, true
	}
	if i := slices.IndexFunc(nodes, func(n Node) bool { return runsBroker[nodeName(n.ID)] }); i >= 0 {
		return nodes[i].ID, true
	}
	// The controllers may know no broker, as in a mirror. A server without a name server has none.
	return leader, slices.ContainsFunc(nodes, func(n Node) bool { return n.ID == leader && n.NameServer })
}
