// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"slices"
	"time"
)

// NextMove returns the event that brings the placement one step closer to its targets. ok is false if no step is
// possible now. The function responds reports whether a server runs.
//
// A group gets one new replica at a time, and a server copies one group at a time. So Placement.Rate limits the traffic
// of each server.
func (l *Liveness) NextMove(now time.Time, s *State, responds func(server string) bool) (e Event, ok bool) {
	busy := map[string]bool{}
	for _, placed := range s.Placement.Groups {
		busy[placed.Adding] = true
	}
	var next *Placement
	setAdding := func(i int, server string) *PlacedGroup {
		if next == nil {
			next = s.Placement.Clone()
		}
		next.Groups[i].Adding = server
		return &next.Groups[i]
	}
	for i := range s.Placement.Groups {
		placed := &s.Placement.Groups[i]
		g := s.Group(placed.Name)
		if g == nil || !placed.moves() {
			continue
		}
		master := g.Replica(g.Master)
		if master == nil || !l.runs(now, g, master) {
			continue
		}
		inSync := g.inSyncOn(func(r *Replica) bool {
			// If a newer broker runs on the same server, the store of this one is gone.
			newest := g.newestOn(r.Server)
			replaced := newest != r && l.runs(now, g, newest)
			return l.runs(now, g, r) && slices.Contains(placed.Hosts, r.Server) && !replaced
		})
		if inSync[placed.Adding] {
			setAdding(i, "")
			continue
		}
		// A broker can be elected just after it has lost its disk, so no copy goes before the new master has taken over.
		leads := l.contactOf(now, g, master).ledEpoch == g.Epoch
		stays := func(server string) bool {
			return !leads || server == master.Server || !l.mayRelease(now, g, server) || g.needsCopyOn(server)
		}
		if server := placed.surplus(stays, inSync, responds); server != "" {
			return Event{Release: &Release{Group: g.Name, Server: server, SetEpoch: g.SetEpoch}}, true
		}
		at := slices.IndexFunc(placed.Target, func(id string) bool {
			return !slices.Contains(placed.Hosts, id) && !busy[id] && responds(id)
		})
		if at >= 0 && placed.Adding == "" {
			server := placed.Target[at]
			changed := setAdding(i, server)
			changed.Hosts = append(changed.Hosts, server)
			busy[server] = true
		}
	}
	if next == nil {
		return e, false
	}
	return Event{Layout: &Layout{Placement: next}}, true
}

// runs reports whether a broker is alive, and this controller has really heard from its present process.
func (l *Liveness) runs(now time.Time, g *Group, r *Replica) bool {
	return l.Alive(now, g, r) && !l.contactOf(now, g, r).assumed
}

// moves reports whether the servers of a group still differ from its target.
func (g *PlacedGroup) moves() bool { return !g.complete() || len(g.Hosts) > len(g.Target) }

// complete reports whether all servers of the target have copied the group.
func (g *PlacedGroup) complete() bool {
	return g.Adding == "" && !slices.ContainsFunc(g.Target, func(id string) bool {
		return !slices.Contains(g.Hosts, id)
	})
}

// surplus returns a server that can give up its replica of the group now, or "". stays reports whether a server
// has to keep its replica. inSync holds the servers whose brokers run and are in sync.
func (g *PlacedGroup) surplus(stays func(string) bool, inSync map[string]bool, responds func(string) bool) string {
	caughtUp := !slices.ContainsFunc(g.Target, func(id string) bool { return responds(id) && !inSync[id] })
	found := ""
	for _, id := range g.Hosts {
		switch {
		case slices.Contains(g.Target, id) || stays(id):
		case inSync[id]:
			if len(inSync) > len(g.Target) && found == "" {
				found = id
			}
		case id == g.Adding, len(inSync) >= len(g.Target):
			return id
		case caughtUp && !responds(id):
			// This server has failed, and so has a server of the target. The rest of the target is in sync.
			return id
		}
	}
	return found
}

// Place sets the placement that elections and Spread use to choose masters. p may be nil. The caller must not modify p
// afterwards.
func (l *Liveness) Place(p *Placement) {
	if p == l.placement {
		return
	}
	l.placement = p
	l.placed = map[string]*PlacedGroup{}
	for i := 0; p != nil && i < len(p.Groups); i++ {
		l.placed[p.Groups[i].Name] = &p.Groups[i]
	}
}

// preference returns the rank that the placement gives a broker as the master. The rank is 0 for the preferred master,
// 2 for a broker that is being moved off its server, and 1 for any other broker.
func (l *Liveness) preference(g *Group, r *Replica) int {
	switch placed := l.placed[g.Name]; {
	case placed == nil:
	case placed.Target[0] == r.Server:
		return 0
	case slices.Contains(placed.Hosts, r.Server) && !slices.Contains(placed.Target, r.Server):
		return 2
	}
	return 1
}

// masterLeaves reports whether a move waits only for the master of the group to hand over.
func (l *Liveness) masterLeaves(g *Group) bool {
	return l.preference(g, g.Replica(g.Master)) == 2 && l.placed[g.Name].complete()
}
