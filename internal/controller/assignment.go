// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"context"
	"slices"
)

// Assignment lists the broker groups of which this server has to run a broker. It does not apply to a server that has a
// group of its own.
type Assignment struct {
	// Replicas is the number of servers that have each group. It is 0 if every server has every group.
	Replicas int
	// All is the number of groups in the placement of the cluster.
	All int
	// Pending is true if the placement does not list this server yet. Groups is then unknown.
	Pending bool
	// Leaving is true if all replicas are being moved off this server.
	Leaving bool
	Groups  []AssignedGroup
	// Released lists the instances (see Replica.Instance) of the brokers that were moved off their servers. A store
	// with one of these instances can be deleted. A store must not be deleted merely because its group is missing from
	// Groups, because the state of this controller may be old.
	Released []string
}

// AssignedGroup is a group of an Assignment.
type AssignedGroup struct {
	Name string
	// Number determines the ports of the group's brokers. It is 0 for the default group.
	Number int
}

// Assignment returns the groups of this server. Config.Changed is called when they may have changed.
func (c *Controller) Assignment() Assignment {
	c.view.mu.Lock()
	defer c.view.mu.Unlock()
	var a Assignment
	p := c.view.state.Placement
	id := nodeName(c.view.id)
	if p == nil {
		for number, name := range c.view.state.ServerGroups() {
			if !c.view.state.Mirror.Forgot(name) {
				a.Groups = append(a.Groups, AssignedGroup{name, number})
			}
		}
		return a
	}
	s := p.server(id)
	a.Replicas = p.Replicas
	a.Pending = s == nil
	a.Leaving = s != nil && s.Leaving
	a.Released = slices.Clone(c.view.state.Released)
	a.All = len(p.Groups)
	for _, g := range p.Groups {
		if slices.Contains(g.Hosts, id) {
			a.Groups = append(a.Groups, AssignedGroup{g.Name, g.Number})
		}
	}
	return a
}

// Copying reports whether a group is being moved to this server. rate is the limit for the copy in bytes per second, or
// 0 if there is no limit.
func (c *Controller) Copying(group string) (moving bool, rate int64) {
	c.view.mu.Lock()
	defer c.view.mu.Unlock()
	if g := c.view.state.Placement.Group(group); g != nil && g.Adding == nodeName(c.view.id) {
		return true, c.view.state.Placement.Rate
	}
	return false, 0
}

// WasRemoved reports whether the cluster has removed this server. It also asks the other controllers, because they no
// longer send their decisions to a removed server.
func (c *Controller) WasRemoved(ctx context.Context) bool {
	c.view.mu.Lock()
	cluster := c.view.state.ID
	nodes := c.view.nodesLocked()
	removed := slices.Contains(c.view.state.Removed, c.view.id)
	c.view.mu.Unlock()
	return removed || slices.ContainsFunc(nodes, func(n Node) bool {
		h, err := identify(ctx, c.client, n.Addr, int64(c.view.id))
		return err == nil && h.ClusterID == cluster && h.Removed
	})
}
