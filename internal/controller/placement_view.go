// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// describeLocked describes a placement, which may be nil, and all brokers.
func (pl *placer) describeLocked(now time.Time, p *Placement) *protocol.Placement {
	view := &protocol.Placement{Servers: []protocol.PlacedServer{}, Groups: []protocol.PlacedGroup{}}
	reports, complete := pl.reportsLocked(now)
	addServer := func(s PlacedServer) {
		_, responds := reports[s.ID]
		view.Servers = append(view.Servers, protocol.PlacedServer{
			Addr:     s.Addr,
			Rack:     s.Rack,
			Leaving:  s.Leaving,
			Responds: responds || !complete,
		})
	}
	if p != nil {
		view.Replicas, view.Rate, view.Keep = int32(p.Replicas), p.Rate, p.Keep
		for _, s := range p.Servers {
			if pl.view.state.node(s.ID) != nil || p.uses(s.ID) { // otherwise it was removed just now
				addServer(s)
			}
		}
		for i := range p.Groups {
			view.Groups = append(view.Groups, pl.describeGroupLocked(now, p, &p.Groups[i]))
		}
	} else {
		for _, n := range pl.view.state.Nodes {
			id := nodeName(n.ID)
			if reports[id].Group != "" ||
				slices.ContainsFunc(pl.view.state.Groups, func(g *Group) bool { return g.newestOn(id) != nil }) {
				addServer(PlacedServer{ID: id, Addr: pl.view.addrOfNode(n), Rack: reports[id].Rack})
			}
		}
	}
	for _, g := range pl.view.state.Groups {
		if p.Group(g.Name) == nil && pl.view.state.Placement.Group(g.Name) == nil { // otherwise p removes it
			view.Groups = append(view.Groups, protocol.PlacedGroup{
				Name:     g.Name,
				Cluster:  g.Cluster,
				Replicas: pl.otherReplicasLocked(now, g, nil),
			})
		}
	}
	slices.SortFunc(view.Servers, func(a, b protocol.PlacedServer) int { return strings.Compare(a.Addr, b.Addr) })
	return view
}

func (pl *placer) describeGroupLocked(now time.Time, p *Placement, placed *PlacedGroup) protocol.PlacedGroup {
	view := protocol.PlacedGroup{Name: placed.Name, Cluster: pl.view.state.Cluster, New: placed.New}
	g := pl.view.state.Group(placed.Name)
	if g == nil {
		g = &Group{}
	}
	leaving := slices.DeleteFunc(slices.Clone(placed.Hosts), func(id string) bool {
		return slices.Contains(placed.Target, id)
	})
	for i, id := range slices.Concat(placed.Target, leaving) {
		r := pl.describeReplicaLocked(now, g, g.newestOn(id))
		r.Server, r.Preferred = p.server(id).Addr, i == 0
		switch {
		case i >= len(placed.Target):
			r.Move = protocol.MoveLeaving
			r.LastCopy = g.newestOn(id) != nil && pl.view.live.hasLastCopy(now, g, g.newestOn(id))
		case !slices.Contains(placed.Hosts, id):
			r.Move = protocol.MovePlanned
		case id == placed.Adding:
			r.Move = protocol.MoveCopying
		}
		view.Replicas = append(view.Replicas, r)
	}
	view.Replicas = append(view.Replicas, pl.otherReplicasLocked(now, g, placed.Hosts)...)
	return view
}

// otherReplicasLocked describes the brokers of a group that are not on some servers, without those whose disk was
// replaced.
func (pl *placer) otherReplicasLocked(now time.Time, g *Group, servers []string) []protocol.PlacedReplica {
	replicas := []protocol.PlacedReplica{}
	for _, r := range g.Replicas {
		if slices.Contains(servers, r.Server) || r.Server != "" && g.newestOn(r.Server) != r {
			continue
		}
		view := pl.describeReplicaLocked(now, g, r)
		// no move concerns a broker in a process of its own
		if n := pl.view.state.ServerOf(r); n != nil && (servers == nil || nodeName(n.ID) == r.Server) {
			view.Server = pl.view.addrOfNode(*n)
		}
		replicas = append(replicas, view)
	}
	return replicas
}

func (pl *placer) describeReplicaLocked(now time.Time, g *Group, r *Replica) protocol.PlacedReplica {
	if r == nil {
		return protocol.PlacedReplica{}
	}
	master := g.Replica(g.Master)
	heard := pl.view.live.contactOf(now, g, r)
	return protocol.PlacedReplica{
		Addr:       r.Addr,
		Runs:       pl.view.live.Alive(now, g, r),
		InSync:     g.IsInSync(r.ID) && r.Suspect == "",
		Master:     g.Master == r.ID,
		LogEnd:     heard.LogEnd,
		Full:       heard.Full,
		Incomplete: heard.Health.Incomplete || (master != nil && pl.view.live.missingAt(now, g, r, master).lasts()),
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
