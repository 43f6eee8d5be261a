// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"context"
	"slices"
)

// Assignment lists the brokers that this server has to run, unless it has a group of its own.
type Assignment struct {
	Replicas int  // see Placement; 0: every server has every group
	All      int  // number of placed groups in the cluster
	Pending  bool // the placement does not have this server yet, so Groups is not known
	Leaving  bool
	Groups   []AssignedGroup
	// Released has the instances of brokers that have left their servers. A store that has one of them can be deleted. That a group is not in
	// Groups is no such proof: the state of this controller may be old.
	Released []string
}

// AssignedGroup is a group of an Assignment.
type AssignedGroup struct {
	Name   string
	Number int // 0 for the default group
}

// Assignment returns the groups of this server. Config.Changed is called when they may have changed.
func (c *Controller) Assignment() Assignment {
	c.view.mu.Lock()
	defer c.view.mu.Unlock()
	var a Assignment
	p, id := c.view.state.Placement, nodeName(c.view.id)
	if p == nil {
		for number, name := range c.view.state.ServerGroups() {
			if !c.view.state.Mirror.Forgot(name) {
				a.Groups = append(a.Groups, AssignedGroup{name, number})
			}
		}
		return a
	}
	s := p.server(id)
	a.Replicas, a.Pending, a.Leaving, a.Released = p.Replicas, s == nil, s != nil && s.Leaving, slices.Clone(c.view.state.Released)
	a.All = len(p.Groups)
	for _, g := range p.Groups {
		if slices.Contains(g.Hosts, id) {
			a.Groups = append(a.Groups, AssignedGroup{g.Name, g.Number})
		}
	}
	return a
}

// Copying reports whether a group is moving to this server, and how many bytes per second may be copied; 0: any number.
func (c *Controller) Copying(group string) (moving bool, rate int64) {
	c.view.mu.Lock()
	defer c.view.mu.Unlock()
	if g := c.view.state.Placement.Group(group); g != nil && g.Adding == nodeName(c.view.id) {
		return true, c.view.state.Placement.Rate
	}
	return false, 0
}

// WasRemoved reports whether the cluster has removed this server. It asks the others, which no longer send their decisions to it then.
func (c *Controller) WasRemoved(ctx context.Context) bool {
	c.view.mu.Lock()
	cluster, nodes, removed := c.view.state.ID, c.view.nodesLocked(), slices.Contains(c.view.state.Removed, c.view.id)
	c.view.mu.Unlock()
	return removed || slices.ContainsFunc(nodes, func(n Node) bool {
		h, err := identify(ctx, c.client, n.Addr, int64(c.view.id))
		return err == nil && h.ClusterID == cluster && h.Removed
	})
}
