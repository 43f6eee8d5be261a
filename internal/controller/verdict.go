// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

// This file takes the health of servers into account when the controllers choose masters and in-sync sets. It uses
// package cluster/health to find the impaired servers: those that run, but work much worse than the others.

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
	// reportLifetime is how long the controller keeps using the health report from a broker's last heartbeat.
	//
	// It is longer than the heartbeat timeout (masterTimeout), because the heartbeats of a slow server often arrive
	// late. If the server's report expired between two heartbeats, the health check could not detect that the server is
	// slow.
	reportLifetime = 3 * time.Second
	// verdictLifetime keeps a controller from sending an old result of the health check to the brokers.
	//
	// The check normally runs several times a second. If its last result is older than verdictLifetime, this controller
	// was blocked, probably by its disk. Another controller may have become the leader meanwhile, and the old result
	// could contradict what the new leader tells the brokers.
	verdictLifetime = time.Second
)

// Judge uses the brokers' latest health reports to decide which servers work much worse than the others, and stores the
// result in l.verdict. It must be called regularly, but runs this check at most once per HeartbeatInterval. It reports
// whether it has run the check. self is the server of this controller.
func (l *Liveness) Judge(now time.Time, s *State, self string) bool {
	if now.Sub(l.judged) < HeartbeatInterval {
		return false
	}
	cluster := health.Cluster{Self: self}
	for _, n := range s.Nodes {
		cluster.Servers = append(cluster.Servers, nodeName(n.ID))
	}
	for _, g := range s.Groups {
		l.noteLastCopies(now, g)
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
			if b.Master {
				// A master that has lost contact with its followers can still report a low replication lag, because it
				// measures the lag only on new messages. So also count as lag the time for which the followers have
				// been unable to copy.
				stalled := l.stalledFor(now, g).Milliseconds()
				b.LagMillis = max(b.LagMillis, stalled)
				b.LagFloorMillis = max(b.LagFloorMillis, stalled)
			}
			brokers = append(brokers, b)
		}
		cluster.Groups = append(cluster.Groups, brokers)
	}
	slices.Sort(cluster.Servers)
	cluster.Servers = slices.Compact(cluster.Servers)
	l.verdict = health.Judge(l.verdict, now, cluster)
	l.judged = now
	return true
}

// handicap is the degree to which a broker is unfit to be the master. A higher value is worse. A broker that is both
// impaired and unreached has the sum of the two.
type handicap int

const (
	healthy   handicap = 0
	impaired  handicap = 1 // The broker's server works much worse than the other servers.
	unreached handicap = 2 // A running server cannot reach the broker's server.
	disabled  handicap = 4 // The broker cannot store messages, or cannot read them.
)

// handicapOf rates a broker. It uses the last health check of the broker's server, the links that lead to that server,
// and the broker's last heartbeat.
func (l *Liveness) handicapOf(now time.Time, g *Group, r *Replica) handicap {
	server := serverOf(r)
	record := l.verdict[server]
	if record.Disabled() || l.contactOf(now, g, r).Full {
		return disabled
	}
	rating := healthy
	if record.Impaired {
		rating += impaired
	}
	if l.reach.Unreached(server) {
		rating += unreached
	}
	return rating
}

// healthier reports whether broker a is healthier than broker b. The broker with the better rating wins (see
// handicapOf). If the ratings are equal, disk usage can decide.
//
// The controllers replace a master if another broker is healthier. So code that changes the master for another reason,
// such as balancing, must not choose a less healthy broker. The controllers would undo that change at once.
func (l *Liveness) healthier(now time.Time, g *Group, a, b *Replica) bool {
	ratingA, ratingB := l.handicapOf(now, g, a), l.handicapOf(now, g, b)
	if ratingA != ratingB || ratingA == disabled {
		return ratingA < ratingB
	}
	// Both brokers have the same rating. Broker a then wins if b is above its disk usage limit, and a is at least 3
	// percentage points below its own limit.
	//
	// Equal ratings can hide a nearly full disk, because health.Judge never rates half or more of the servers as
	// impaired. For example, if two of three servers lack space, at least one of those two is still rated healthy.
	//
	// A broker that cannot free space is worse than any that can, because only a master makes room for its group.
	reportA, reportB := &l.contactOf(now, g, a).Health, &l.contactOf(now, g, b).Health
	if reportA.CannotFree != reportB.CannotFree {
		return reportB.CannotFree
	}
	return health.LacksRoom(reportB) && health.HasRoom(reportA)
}

// preferable reports whether broker a would be a better master than broker b. The healthier broker is better. If both
// are equally healthy, a broker with complete data is better than one that reports missing data, such as a table of
// offsets (see protocol.Lack). While the links of this controller's own server are all slow, any other broker that works
// is better than one on that server.
func (l *Liveness) preferable(now time.Time, g *Group, a, b *Replica) bool {
	slowA, slowB := l.verdict[serverOf(a)].HasSlowLinks(), l.verdict[serverOf(b)].HasSlowLinks()
	if slowA != slowB && max(l.handicapOf(now, g, a), l.handicapOf(now, g, b)) < disabled {
		return slowB
	}
	onlyBLacks := l.contactOf(now, g, b).Health.Incomplete && !l.contactOf(now, g, a).Health.Incomplete
	return l.healthier(now, g, a, b) || (onlyBLacks && !l.healthier(now, g, b, a))
}

// electable returns those followers that could become the master of broker group g now.
func (l *Liveness) electable(now time.Time, g *Group) []*Replica {
	return slices.DeleteFunc(slices.Clone(g.Replicas), func(r *Replica) bool {
		return r.ID == g.Master || !g.IsInSync(r.ID) || r.Suspect != "" || !l.runs(now, g, r) ||
			l.handicapOf(now, g, r) == disabled
	})
}

// healthSwitchWait is how long a follower must normally have been healthier than the master before it replaces the master.
// The wait keeps a brief difference in health from changing the master.
//
// For example, the disks of a group often fill up together, but are measured up to a second apart. For that second, a
// follower seems to have more free space than the master.
const healthSwitchWait = 1500 * time.Millisecond

// planHealthSwitch decides whether the master of group g, which still runs, should be replaced. The possible reasons are that a
// follower is healthier, or that the followers cannot copy messages from the master. planHealthSwitch returns the planned switch
// to the best follower, or nil if the master should stay for now. It must be called regularly.
func (l *Liveness) planHealthSwitch(now time.Time, g *Group) *Handover {
	master := g.Replica(g.Master)
	t := l.timeOf(now, g)
	t.healthSwitch = nil
	if master == nil || !l.Alive(now, g, master) {
		return nil
	}
	stranded := l.stranded(now, g)
	var next *Replica
	if stranded || l.handicapOf(now, g, master) != healthy || health.LacksRoom(&l.contactOf(now, g, master).Health) {
		candidates := l.completeFollowers(now, g)
		if stranded || l.handicapOf(now, g, master) == disabled {
			candidates = l.electable(now, g) // The master cannot do its work, so this is a failover.
		}
		candidates = slices.DeleteFunc(candidates, func(r *Replica) bool {
			if l.verdict[serverOf(r)].HasSlowLinks() && l.handicapOf(now, g, master) != disabled {
				return true // The fault that this controller sees at the master may be its own.
			}
			return l.healthier(now, g, master, r) || (!stranded && !l.healthier(now, g, r, master))
		})
		next = l.best(now, g, candidates, 0)
	}
	if next == nil {
		t.fittest = now
	} else if stranded || l.verdict[serverOf(master)].Acute || now.Sub(t.fittest) >= healthSwitchWait {
		// The follower has been healthier for healthSwitchWait, or there is a reason to replace the master at once:
		//   - No follower can copy from the master (stranded).
		//   - The health check has confirmed that the master's server has a lasting problem (Acute).
		t.healthSwitch = &Handover{Group: g.Name, Epoch: g.Epoch, To: next.ID, Urgent: true}
	}
	return t.healthSwitch
}

// startingSet returns the in-sync set with which a new master begins. Sends normally wait for the followers in that
// set. So the set consists of the given live brokers, except followers that would delay the sends:
//   - A broker that the health check has found slow, for example because of its disk or its network.
//   - The old master, if it is unhealthy. A master cannot turn directly into a follower. It must first close its store
//     and open it again, and copies no messages during that time.
//
// If too few brokers would remain, startingSet returns all live brokers. The minimum is two, or the number of copies
// that the new master requires (MinCopies) if that is higher.
func (l *Liveness) startingSet(now time.Time, g *Group, master *Replica, live []*Replica) []int64 {
	fast := slices.DeleteFunc(slices.Clone(live), func(r *Replica) bool {
		if r == master {
			return false
		}
		return l.verdict[serverOf(r)].Slows() || (r.ID == g.Master && l.handicapOf(now, g, r) != healthy)
	})
	if int64(len(fast)) < max(2, l.contactOf(now, g, master).Health.MinCopies) {
		return idsOf(live)
	}
	return idsOf(fast)
}

// advice returns the health information that the leading controller sends to the brokers of a group:
//   - which brokers the master should keep out of the in-sync set, because they are slow,
//   - whether another broker has enough free disk space to take over as master,
//   - which part of its log the master should remove, because the followers that it needs lack disk space.
//
// Every broker of the group gets this information, so that a newly elected master already has it.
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
	roomElsewhere := slices.ContainsFunc(l.electable(now, g), func(r *Replica) bool {
		return health.HasRoom(&l.contactOf(now, g, r).Health)
	})
	followersFull, neededBegin := l.spaceForFollowers(now, g)
	return protocol.HealthAdvice{
		Judged:        true,
		Avoid:         strings.Join(avoid, ","),
		RoomElsewhere: roomElsewhere,
		FollowersFull: followersFull,
		NeededBegin:   neededBegin,
		Succession:    l.succession(now, g),
	}
}

// checkDesignated returns an error if r, which an operator has chosen as the new master, is less healthy than the
// running master. Such a change would not last: the controllers would at once make the healthier broker the master
// again.
func (l *Liveness) checkDesignated(now time.Time, g *Group, r *Replica) error {
	master := g.Replica(g.Master)
	if master == nil || !l.Alive(now, g, master) || !l.healthier(now, g, master, r) {
		return nil
	}
	if l.reach.Unreached(serverOf(r)) && !l.reach.Unreached(serverOf(master)) {
		return protocol.Errorf(protocol.ControllerElectMasterFailed,
			"another server cannot reach broker %d of group %s, so it would hand the group back: see 'goddard status'",
			r.ID, g.Name)
	}
	cause := health.FullDisk
	if record := l.verdict[serverOf(r)]; record.Impaired || record.Acute {
		cause = record.Cause
	}
	return protocol.Errorf(protocol.ControllerElectMasterFailed,
		"broker %d of group %s is less healthy than the master (%s), and would hand the group back: "+
			"see 'goddard cluster describe'", r.ID, g.Name, cause)
}

// compareCandidates compares two members of the in-sync set. The result is negative if the first replica would be the
// better master, and positive if the second would. The criteria are, in this order:
//
//  1. The broker has the most old messages.
//  2. The broker can store messages, all servers reach it, and it has the best health. See preferable.
//  3. The broker has not announced that it stops.
//  4. No link to the broker's server has been broken recently.
//  5. The broker has the lowest priority value.
//  6. The broker has the longest log.
//
// Planned switches follow the same order (planHealthSwitch and isBetter), so none of them undoes an election.
func (l *Liveness) compareCandidates(now time.Time, g *Group, a, b *Replica) int {
	x, y := l.contactOf(now, g, a), l.contactOf(now, g, b)
	byLog := cmp.Or(cmp.Compare(y.Epoch, x.Epoch), cmp.Compare(y.LogEnd, x.LogEnd))
	byHealth := 0
	if l.preferable(now, g, a, b) {
		byHealth = -1
	} else if l.preferable(now, g, b, a) {
		byHealth = 1
	}
	byFitness := cmp.Or(
		l.compareHoldings(now, g, a, b),
		byHealth,
		cmp.Compare(x.stopRank(), y.stopRank()),
		cmp.Compare(l.probationRank(now, a), l.probationRank(now, b)),
		cmp.Compare(x.Priority, y.Priority),
	)
	// Normally every in-sync replica has all acknowledged messages, so the end of the log counts last. So does each
	// candidate of an election by majority. But if a master acknowledges with a lease, a shorter log may lack
	// acknowledged messages. Then choose by the end of the log first.
	if g.usesLeases() {
		return cmp.Or(byLog, byFitness)
	}
	return cmp.Or(byFitness, byLog)
}

// probationRank returns 1 if a link to the broker's server has been broken recently, and otherwise 0.
func (l *Liveness) probationRank(now time.Time, r *Replica) int {
	if l.reach.OnProbation(now, serverOf(r)) {
		return 1
	}
	return 0
}

// MissesMajority reports whether this controller has recently stopped receiving the heartbeats of most servers. It is
// unlikely that so many servers fail together, and more likely that this controller's own network link has failed. So
// the caller must not treat these servers as failed.
func (l *Liveness) MissesMajority(now time.Time, s *State) bool {
	late := map[string]bool{}
	for _, g := range s.Groups {
		for _, r := range g.Replicas {
			c := l.contactOf(now, g, r)
			if c.ended.IsZero() && now.Sub(c.answered) <= reportLifetime && !l.Alive(now, g, r) {
				late[r.Server] = true
			}
		}
	}
	// If only one server's heartbeats are late, the fault is probably at that server, and not at this controller.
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
