// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// viewLocked describes a placement, which may be nil, and all brokers.
func (c *Controller) viewLocked(now time.Time, p *Placement) *protocol.Placement {
	view := &protocol.Placement{Servers: []protocol.PlacedServer{}, Groups: []protocol.PlacedGroup{}}
	reports, complete := c.reportsLocked(now)
	addServer := func(s PlacedServer) {
		_, responds := reports[s.ID]
		view.Servers = append(view.Servers, protocol.PlacedServer{Addr: s.Addr, Rack: s.Rack, Leaving: s.Leaving, Responds: responds || !complete})
	}
	if p != nil {
		view.Replicas, view.Rate, view.Keep = int32(p.Replicas), p.Rate, p.Keep
		for _, s := range p.Servers {
			if c.state.node(s.ID) != nil || p.uses(s.ID) { // otherwise it was removed just now
				addServer(s)
			}
		}
		for i := range p.Groups {
			view.Groups = append(view.Groups, c.placedViewLocked(now, p, &p.Groups[i]))
		}
	} else {
		for _, n := range c.state.Nodes {
			id := nodeName(n.ID)
			if reports[id].Group != "" || slices.ContainsFunc(c.state.Groups, func(g *Group) bool { return g.newestOn(id) != nil }) {
				addServer(PlacedServer{ID: id, Addr: c.addrOfNode(n), Rack: reports[id].Rack})
			}
		}
	}
	for _, g := range c.state.Groups {
		if p.Group(g.Name) == nil && c.state.Placement.Group(g.Name) == nil { // otherwise p removes it
			view.Groups = append(view.Groups, protocol.PlacedGroup{Name: g.Name, Cluster: g.Cluster, Replicas: c.otherReplicasLocked(now, g, nil)})
		}
	}
	slices.SortFunc(view.Servers, func(a, b protocol.PlacedServer) int { return strings.Compare(a.Addr, b.Addr) })
	return view
}

func (c *Controller) placedViewLocked(now time.Time, p *Placement, placed *PlacedGroup) protocol.PlacedGroup {
	view := protocol.PlacedGroup{Name: placed.Name, Cluster: c.state.Cluster, New: placed.New}
	g := c.state.Group(placed.Name)
	if g == nil {
		g = &Group{}
	}
	leaving := slices.DeleteFunc(slices.Clone(placed.Hosts), func(id string) bool { return slices.Contains(placed.Target, id) })
	for i, id := range slices.Concat(placed.Target, leaving) {
		r := c.replicaViewLocked(now, g, g.newestOn(id))
		r.Server, r.Preferred = p.server(id).Addr, i == 0
		switch {
		case i >= len(placed.Target):
			r.Move = protocol.MoveLeaving
		case !slices.Contains(placed.Hosts, id):
			r.Move = protocol.MovePlanned
		case id == placed.Adding:
			r.Move = protocol.MoveCopying
		}
		view.Replicas = append(view.Replicas, r)
	}
	view.Replicas = append(view.Replicas, c.otherReplicasLocked(now, g, placed.Hosts)...)
	return view
}

// otherReplicasLocked describes the brokers of a group that are not on some servers, without those whose disk was replaced.
func (c *Controller) otherReplicasLocked(now time.Time, g *Group, servers []string) []protocol.PlacedReplica {
	replicas := []protocol.PlacedReplica{}
	for _, r := range g.Replicas {
		if slices.Contains(servers, r.Server) || r.Server != "" && g.newestOn(r.Server) != r {
			continue
		}
		view := c.replicaViewLocked(now, g, r)
		if n := c.state.ServerOf(r); n != nil && (servers == nil || nodeName(n.ID) == r.Server) { // no move concerns a broker in a process of its own
			view.Server = c.addrOfNode(*n)
		}
		replicas = append(replicas, view)
	}
	return replicas
}

func (c *Controller) replicaViewLocked(now time.Time, g *Group, r *Replica) protocol.PlacedReplica {
	if r == nil {
		return protocol.PlacedReplica{}
	}
	heard := c.live.contactOf(now, g, r)
	return protocol.PlacedReplica{
		Addr: r.Addr, Runs: c.live.Alive(now, g, r), InSync: g.IsInSync(r.ID) && r.Suspect == "", Master: g.Master == r.ID, LogEnd: heard.LogEnd, Full: heard.Full,
		Incomplete: heard.Health.Incomplete,
	}
}

// newestOn returns the broker that a server has of the group, or nil. One with a lower id had an earlier disk.
func (g *Group) newestOn(server string) *Replica {
	for _, r := range slices.Backward(g.Replicas) {
		if r.Server == server {
			return r
		}
	}
	return nil
}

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
	c.mu.Lock()
	defer c.mu.Unlock()
	var a Assignment
	p, id := c.state.Placement, nodeName(c.storage.nodeID)
	if p == nil {
		for number, name := range c.state.ServerGroups() {
			if !c.state.Mirror.Forgot(name) {
				a.Groups = append(a.Groups, AssignedGroup{name, number})
			}
		}
		return a
	}
	s := p.server(id)
	a.Replicas, a.Pending, a.Leaving, a.Released = p.Replicas, s == nil, s != nil && s.Leaving, slices.Clone(c.state.Released)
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
	c.mu.Lock()
	defer c.mu.Unlock()
	if g := c.state.Placement.Group(group); g != nil && g.Adding == nodeName(c.storage.nodeID) {
		return true, c.state.Placement.Rate
	}
	return false, 0
}

// WasRemoved reports whether the cluster has removed this server. It asks the others, which no longer send their decisions to it then.
func (c *Controller) WasRemoved(ctx context.Context) bool {
	c.mu.Lock()
	cluster, nodes, removed := c.state.ID, c.nodesLocked(), slices.Contains(c.state.Removed, c.storage.nodeID)
	c.mu.Unlock()
	return removed || slices.ContainsFunc(nodes, func(n Node) bool {
		h, err := identify(ctx, c.client, n.Addr, int64(c.storage.nodeID))
		return err == nil && h.ClusterID == cluster && h.Removed
	})
}
