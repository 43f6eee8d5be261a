// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

// Only voters can become the leader, so only they need the heartbeats of all brokers, and links to them. This file has
// what the other controllers use instead. Controllers of version 1.5 expect heartbeats, so all of them get those until the
// upgrade is finished.

import (
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
)

// Bystanders returns the addresses of the controllers that need no heartbeats.
func (c *Controller) Bystanders() []string {
	v := c.view
	v.mu.Lock()
	defer v.mu.Unlock()
	var bystanders, others []string
	for _, n := range v.nodesLocked() {
		if v.isBystanderLocked(n.ID) {
			bystanders = append(bystanders, n.Addr)
		} else {
			others = append(others, n.Addr)
		}
	}
	// Two servers have the same address if one has moved to that of a lost one.
	return slices.DeleteFunc(bystanders, func(addr string) bool { return slices.Contains(others, addr) })
}

// isBystanderLocked reports whether the controller with the given id gets no heartbeats.
func (v *view) isBystanderLocked(id uint64) bool {
	return v.state.Allows(dataformat.V11) && len(v.voters) > 0 && !slices.Contains(v.voters, id)
}

// updateBystanderLocked is called when the voters or the data format have changed. A controller whose heartbeats end or
// begin forgets all it knew about the brokers, as after a restart. They would otherwise seem to have failed long ago.
func (v *view) updateBystanderLocked() {
	bystander := v.isBystanderLocked(v.id) && !v.isLeader
	if bystander == v.bystander {
		return
	}
	v.bystander = bystander
	links := v.live.reach
	v.live = NewLiveness()
	v.live.reach = links
}

// runsLocked reports whether a broker runs. A bystander only knows whether the broker's server answers.
func (v *view) runsLocked(now time.Time, g *Group, r *Replica) bool {
	if v.bystander && v.state.ServerOf(r) != nil {
		return g.successorOf(r) == nil && v.live.reach.Answers(now, r.Server)
	}
	return v.live.Alive(now, g, r)
}
