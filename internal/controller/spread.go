// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"cmp"
	"net"
	"time"
)

// How long another server must have been the better one for the master of a group. A broker that has never been restarted is usually on
// a new server. It waits only until the other brokers there have started, too.
const (
	spreadWait    = time.Minute
	newSpreadWait = 3 * time.Second
	leaveWait     = time.Second      // if the group leaves the server of its master
	restoreWait   = 15 * time.Second // if the master lacks old messages; brokers renew their holdings sooner
)

// Handover is a planned switch of the master of a group.
type Handover struct {
	Group  string
	Epoch  int32
	To     int64 // id of the next master
	Urgent bool  // the present master is not healthy, see protocol.HealthAdvice
}

// Spread returns the next planned switch of a master, or nil if there is none now. It must be called regularly.
//
// The switches follow the priorities, and spread the masters over the servers, so that all servers accept messages.
// isBetter decides where a master role should go.
// A switch away from an unhealthy or unreached master comes before all others (see planHealthSwitch).
func (l *Liveness) Spread(now time.Time, groups []*Group) (next *Handover) {
	clear(l.masters)
	clear(l.copying)
	for _, g := range groups {
		master := g.Replica(g.Master)
		if master == nil {
			continue
		}
		l.masters[serverOf(master)]++
		for _, r := range g.Replicas {
			if r.Server != "" && !g.IsInSync(r.ID) && l.Alive(now, g, r) {
				l.copying[r.Server] = true
			}
		}
	}
	var healthSwitch *Handover
	var lowest int32 // The priority value of the next master.
	fewest := 0      // The number of masters on its server.
	for _, g := range groups {
		healthSwitch = cmp.Or(healthSwitch, l.planHealthSwitch(now, g))
		for _, r := range g.Replicas {
			key := brokerKey{g.Name, r.ID}
			if !l.isBetter(now, g, r) {
				delete(l.successors, key)
				continue
			}
			wait := spreadWait
			if r.Registration == 1 {
				wait = newSpreadWait
			}
			switch l.missingAt(now, g, g.Replica(g.Master), r) {
			case lacksLog:
				wait = restoreWait
			case lacksTier:
				wait = spreadWait // The master may only be the first to notice an outage of the tiered store.
			}
			if l.masterLeaves(g) {
				wait = leaveWait
			}
			since, known := l.successors[key]
			if !known {
				since = now
				l.successors[key] = now
			}
			priority, n := l.contactOf(now, g, r).Priority, l.masters[serverOf(r)]
			if now.Sub(since) >= wait && (next == nil || priority < lowest || priority == lowest && n < fewest) {
				next, lowest, fewest = &Handover{Group: g.Name, Epoch: g.Epoch, To: r.ID}, priority, n
			}
		}
	}
	return cmp.Or(healthSwitch, next)
}

// isBetter reports whether a broker should replace the master of its group. It must be healthy, and able to take over at
// once. Then the better priority decides, and among equal priorities the spread of the masters.
func (l *Liveness) isBetter(now time.Time, g *Group, r *Replica) bool {
	master := g.Replica(g.Master)
	if master == nil || master == r || !g.IsInSync(r.ID) || r.Suspect != "" {
		return false
	}
	next := l.contactOf(now, g, r)
	if next.stopped {
		return false // its server has few masters only because it is draining
	}
	if !l.Alive(now, g, master) || !l.Alive(now, g, r) || next.assumed || l.handicapOf(now, g, r) != healthy || l.preferable(now, g, master, r) {
		return false
	}
	if !l.canSucceed(now, g, r) {
		return false
	}
	if l.missingAt(now, g, master, r).lasts() {
		return true // Consumers get back the messages that a failover has taken from them.
	}
	if l.masterLeaves(g) && l.preference(g, r) < 2 {
		return true
	}
	// A link that was broken may break again, and would drive the master away again. A server that still copies other
	// groups may have no network or disk capacity left.
	if l.reach.OnProbation(now, serverOf(r)) || l.copying[r.Server] || l.outranks(now, g, master, r) {
		return false
	}
	if l.outranks(now, g, r, master) {
		return l.preference(g, r) < 2 // A broker that is being moved off its server would hand the role back.
	}
	// If every server has every group, no group has a preferred master. A master role then moves from server A to
	// server B if A has at least two more masters than B. So 3 and 1 masters become 2 and 2, but 2 and 1 stay as they
	// are. Each move makes the difference smaller, so masters never move back and forth.
	wanted := l.masters[serverOf(master)]-l.masters[serverOf(r)] >= 2
	if l.placed[g.Name] != nil {
		// The group is on only some of the servers, and has a preferred master (see placement/masters.go). Balancing
		// two servers at a time would not work here. A server can hand a master role only to a server that runs the
		// same group, and two servers may have no group in common.
		wanted = l.preference(g, r) == 0
	}
	return wanted
}

// outranks reports whether broker a has a better brokerElectionPriority than broker b.
func (l *Liveness) outranks(now time.Time, g *Group, a, b *Replica) bool {
	return l.contactOf(now, g, a).Priority < l.contactOf(now, g, b).Priority
}

// serverOf returns a text that is the same for all brokers of a server.
func serverOf(r *Replica) string {
	return cmp.Or(r.Server, hostOf(r.Addr))
}

func hostOf(addr string) string {
	host, _, _ := net.SplitHostPort(addr)
	return host
}
