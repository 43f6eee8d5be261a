// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

// What the verdict of health (package cluster/health) means for masters and in-sync sets.

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/cluster/health"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// reportLifetime is how long a heartbeat counts for the verdict. Those of an impaired server may be too late for masterTimeout.
	reportLifetime = 3 * time.Second
	// verdictLifetime is how long brokers get a verdict. A controller that waits for its disk may no longer be the leader.
	verdictLifetime = time.Second
)

// Judge renews the verdict of health, at most once per heartbeat, and reports whether it has. It must be called regularly.
func (l *Liveness) Judge(now time.Time, s *State) bool {
	if now.Sub(l.judged) < HeartbeatInterval {
		return false
	}
	var cluster health.Cluster
	for _, n := range s.Nodes {
		cluster.Servers = append(cluster.Servers, nodeName(n.ID))
	}
	for _, g := range s.Groups {
		var brokers []health.Broker
		for _, r := range g.Replicas {
			if r.Registration == 0 || g.successorOf(r) != nil {
				continue
			}
			cluster.Servers = append(cluster.Servers, serverOf(r))
			c := l.contactOf(now, g, r)
			if !c.ended.IsZero() || now.Sub(c.answered) > reportLifetime {
				continue
			}
			b := health.Broker{ID: r.ID, Server: serverOf(r), Master: r.ID == g.Master, Report: new(c.Health)}
			if stalled := l.stalled(now, g).Milliseconds(); b.Master { // followers that cannot connect lag even without messages
				b.LagMillis, b.LagFloorMillis = max(b.LagMillis, stalled), max(b.LagFloorMillis, stalled)
			}
			brokers = append(brokers, b)
		}
		cluster.Groups = append(cluster.Groups, brokers)
	}
	slices.Sort(cluster.Servers)
	cluster.Servers = slices.Compact(cluster.Servers)
	l.verdict, l.judged = health.Judge(l.verdict, now, cluster), now
	return true
}

// handicap says how badly a broker would serve as master.
type handicap int

const (
	healthy  handicap = iota
	impaired          // its server is
	disabled          // it cannot store or read messages
)

func (l *Liveness) handicapOf(now time.Time, g *Group, r *Replica) handicap {
	switch record := l.verdict[serverOf(r)]; {
	case record.Disabled() || l.contactOf(now, g, r).Full:
		return disabled
	case record.Impaired:
		return impaired
	}
	return healthy
}

// healthier reports whether the master of a group should move from one broker to another for its health. This is the only such rule, and
// no other planned switch goes against it.
func (l *Liveness) healthier(now time.Time, g *Group, to, from *Replica) bool {
	next, old := l.handicapOf(now, g, to), l.handicapOf(now, g, from)
	if next != old || next == disabled {
		return next < old
	}
	return health.LacksRoom(&l.contactOf(now, g, from).Health) && health.HasRoom(&l.contactOf(now, g, to).Health) // most disks may be full
}

// preferable reports whether broker a would be a better master than b: it is healthier, or as healthy and only b lacks something.
func (l *Liveness) preferable(now time.Time, g *Group, a, b *Replica) bool {
	onlyBLacks := l.contactOf(now, g, b).Health.Incomplete && !l.contactOf(now, g, a).Health.Incomplete
	return l.healthier(now, g, a, b) || onlyBLacks && !l.healthier(now, g, b, a)
}

// electable returns the followers of a group that could become its master now.
func (l *Liveness) electable(now time.Time, g *Group) []*Replica {
	return slices.DeleteFunc(slices.Clone(g.Replicas), func(r *Replica) bool {
		return r.ID == g.Master || !g.IsInSync(r.ID) || r.Suspect != "" || !l.runs(now, g, r) || l.handicapOf(now, g, r) == disabled
	})
}

// reliefWait is how long another broker must have been the healthier one if there is no verdict about the master. Disks that fill together
// are measured up to a second apart.
const reliefWait = 1500 * time.Millisecond

// relieve returns the switch that takes a group from a master that runs but is not healthy, or nil. It must be called regularly.
func (l *Liveness) relieve(now time.Time, g *Group) *Handover {
	master, t := g.Replica(g.Master), l.timeOf(now, g)
	t.relief = nil
	if master == nil || !l.Alive(now, g, master) {
		return nil
	}
	stranded := l.stranded(now, g)
	var next *Replica
	if stranded || l.handicapOf(now, g, master) != healthy || health.LacksRoom(&l.contactOf(now, g, master).Health) {
		next = l.best(now, g, slices.DeleteFunc(l.electable(now, g), func(r *Replica) bool {
			return l.healthier(now, g, master, r) || !stranded && !l.healthier(now, g, r, master)
		}), 0)
	}
	if next == nil {
		t.fittest = now
	} else if stranded || l.verdict[serverOf(master)].Acute || now.Sub(t.fittest) >= reliefWait {
		t.relief = &Handover{Group: g.Name, Epoch: g.Epoch, To: next.ID, Urgent: true}
	}
	return t.relief
}

// startingSet returns the in-sync set with which a new master begins: the live members, without those that it would have to wait for. An
// unhealthy old master is among these, because it opens its store again before it follows.
func (l *Liveness) startingSet(now time.Time, g *Group, master *Replica, live []*Replica) []int64 {
	prompt := slices.DeleteFunc(slices.Clone(live), func(r *Replica) bool {
		return r != master && (l.verdict[serverOf(r)].Slows() || r.ID == g.Master && l.handicapOf(now, g, r) != healthy)
	})
	if int64(len(prompt)) < max(2, l.contactOf(now, g, master).Health.MinCopies) {
		return idsOf(live)
	}
	return idsOf(prompt)
}

// advice returns what the leader tells the brokers of a group. Followers get it, too, so that they have it when they are elected.
func (l *Liveness) advice(now time.Time, g *Group) protocol.HealthAdvice {
	if now.Sub(l.judged) > verdictLifetime {
		return protocol.HealthAdvice{}
	}
	var avoid []string
	for _, r := range g.Replicas {
		if l.verdict[serverOf(r)].Slows() {
			avoid = append(avoid, strconv.FormatInt(r.ID, 10))
		}
	}
	return protocol.HealthAdvice{Judged: true, Avoid: strings.Join(avoid, ","), RoomElsewhere: slices.ContainsFunc(l.electable(now, g), func(r *Replica) bool {
		return health.HasRoom(&l.contactOf(now, g, r).Health)
	})}
}

// checkDesignated returns an error if a broker that an operator has chosen as master would hand the group back at once.
func (l *Liveness) checkDesignated(now time.Time, g *Group, r *Replica) error {
	master := g.Replica(g.Master)
	if master == nil || !l.Alive(now, g, master) || !l.healthier(now, g, master, r) {
		return nil
	}
	cause := health.FullDisk
	if record := l.verdict[serverOf(r)]; record.Impaired || record.Acute {
		cause = record.Cause
	}
	return protocol.Errorf(protocol.ControllerElectMasterFailed,
		"broker %d of group %s is less healthy than the master (%s), and would hand the group back: see 'goddard cluster describe'", r.ID, g.Name, cause)
}

// compareCandidates orders two members of the in-sync set by health and by the length of their logs, the better master first.
func (l *Liveness) compareCandidates(now time.Time, g *Group, a, b *Replica) int {
	x, y := l.contactOf(now, g, a), l.contactOf(now, g, b)
	byLog, byHealth := cmp.Or(cmp.Compare(y.Epoch, x.Epoch), cmp.Compare(y.LogEnd, x.LogEnd)), 0
	if l.preferable(now, g, a, b) {
		byHealth = -1
	} else if l.preferable(now, g, b, a) {
		byHealth = 1
	}
	if slices.ContainsFunc(g.Replicas, func(r *Replica) bool { return r.Lease }) { // the shorter log may lack acknowledged messages
		return cmp.Or(byLog, byHealth)
	}
	return cmp.Or(byHealth, byLog)
}

// MissesMajority reports whether the heartbeats of most servers have just begun to time out at this controller. Then its own link is the
// likely cause, and it must not treat the others as failed.
func (l *Liveness) MissesMajority(now time.Time, s *State) bool {
	late := map[string]bool{}
	for _, g := range s.Groups {
		for _, r := range g.Replicas {
			if c := l.contactOf(now, g, r); c.ended.IsZero() && now.Sub(c.answered) <= reportLifetime && !l.Alive(now, g, r) {
				late[r.Server] = true
			}
		}
	}
	if len(late) < 2 {
		return false
	}
	missed := 0
	for _, n := range s.Nodes {
		if late[nodeName(n.ID)] {
			missed++
		}
	}
	return missed >= 2 && missed > len(s.Nodes)/2
}
