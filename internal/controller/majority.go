// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

// This file elects the master of a group that acknowledges by majority (allAckInSyncStateSet=false). It implements the
// controllers' side of the rules R12 to R17 in test/model. replication/majority.go has the master's side.
//
// Only Group.Quorum members of the in-sync set are sure to have an acknowledged message, so an election has two steps:
//  1. The controllers fence the epoch: the group loses its master. Each replica that learns this stops copying and
//     acknowledging, and then reports the end of its log.
//  2. Once so many members have reported that every quorum includes one of them, the old master can acknowledge nothing
//     that they all lack. The controllers elect a member whose log is behind none of theirs.
//
// Both steps are events, so another leader of the controllers can finish the election. No step depends on a clock. If
// the in-sync set is not larger than the quorum, all members have everything, and the ordinary election applies.

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// fenceWait is how long an election that has heard enough members waits for further running ones, which may be better
// masters.
const fenceWait = 500 * time.Millisecond

// Fence describes an election whose first step has taken place.
type Fence struct {
	// Deposed is the id of the master of the fenced epoch. The State sets it.
	Deposed int64 `json:"deposed,omitempty"`
	// Except is the id of a broker that is elected only if no other one can be, or 0.
	Except int64 `json:"except,omitempty"`
	// Reason says why the group needs another master.
	Reason string `json:"reason,omitempty"`
	// Failover is true if the master was faulty.
	Failover bool `json:"failover,omitempty"`
}

// laggards returns how many members of the in-sync set can lack the same acknowledged message.
func (g *Group) laggards() int {
	if g.Quorum == 0 {
		return 0
	}
	return max(len(g.InSync)-g.Quorum, 0)
}

// usesLeases reports whether a master may have acknowledged messages without a promise of how many members have them.
func (g *Group) usesLeases() bool {
	return g.Quorum == 0 && slices.ContainsFunc(g.Replicas, func(r *Replica) bool { return r.Lease })
}

// masterUsesLease is like usesLeases, for the present master. It returns false if there is none.
func (g *Group) masterUsesLease() bool {
	master := g.Replica(g.Master)
	return g.Quorum == 0 && master != nil && master.Lease
}

// fence takes the master from a group until the next election. The in-sync set then no longer changes.
func (g *Group) fence(f Fence) {
	f.Deposed = g.Master
	f.Reason = cmp.Or(f.Reason, "the master was fenced")
	g.Fence = &f
	g.Master = 0
	g.SetEpoch++ // Brokers accept only a decision with a higher version.
}

// checkStep returns an error if an event is not the step of an election that the group needs now. The master may have
// changed the quorum since the leader chose the step.
func (g *Group) checkStep(e *Elect) error {
	var fits bool
	switch {
	case e.Fence != nil:
		fits = g.Master != 0 && g.Quorum > 0
	case e.Proven:
		fits = g.Fence != nil
	default:
		fits = e.Lossy || g.laggards() == 0
	}
	if !fits {
		return protocol.Errorf(protocol.ControllerElectMasterFailed,
			"the master or the quorum of group %s has changed meanwhile", g.Name)
	}
	return nil
}

// chooseByMajority returns the next step of an election. live lists the running members that are not suspect.
func (l *Liveness) chooseByMajority(now time.Time, g *Group, live []*Replica, except int64) (*Elect, error) {
	if g.Fence == nil {
		// The master is left alone unless the second step looks possible, because it may still work.
		others := slices.DeleteFunc(slices.Clone(live), func(r *Replica) bool { return r.ID == except })
		if len(others) <= g.laggards() && !slices.Contains(others, g.Replica(g.Master)) {
			return nil, l.errTooFew(now, g, false)
		}
		next := l.best(now, g, others, 0)
		return &Elect{Group: g.Name, Epoch: g.Epoch, Master: next.ID, InSync: idsOf(live), Fence: &Fence{Except: except}}, nil
	}
	pending := slices.ContainsFunc(live, func(r *Replica) bool {
		return r.ID != g.Fence.Except && !l.hasStopped(now, g, r)
	})
	if pending && now.Sub(l.timeOf(now, g).began) < fenceWait {
		return nil, l.errTooFew(now, g, true)
	}
	proven := slices.DeleteFunc(slices.Clone(live), func(r *Replica) bool { return !l.isProven(now, g, r) })
	best := l.best(now, g, proven, except)
	if best == nil {
		if e := l.newestAfterPowerCut(now, g); e != nil && len(proven) == 0 {
			return e, nil
		}
		return nil, l.errTooFew(now, g, pending && now.Sub(l.timeOf(now, g).began) < becomeTimeout)
	}
	// A smaller set must keep the promise of the quorum. The old set keeps it anyway, and its failed members delay no
	// send. The new master removes them when the others have caught up.
	set := l.startingSet(now, g, best, live)
	complete := slices.DeleteFunc(idsOf(proven), func(id int64) bool { return !slices.Contains(set, id) })
	if len(complete) < min(g.Quorum, len(set)) {
		set = slices.Clone(g.InSync)
	}
	return &Elect{Group: g.Name, Epoch: g.Epoch, Master: best.ID, InSync: set, Proven: true}, nil
}

// hasStopped reports whether r is a member whose log counts in the election: it has reported that log after the fence,
// and has lost nothing.
func (l *Liveness) hasStopped(now time.Time, g *Group, r *Replica) bool {
	return g.IsInSync(r.ID) && r.Suspect == "" && l.contactOf(now, g, r).FencedEpoch == g.Epoch
}

// compareLogs orders two reported logs by the epoch of their last record, and then by their length.
func (l *Liveness) compareLogs(now time.Time, g *Group, a, b *Replica) int {
	x, y := l.contactOf(now, g, a), l.contactOf(now, g, b)
	return cmp.Or(cmp.Compare(x.LogEpoch, y.LogEpoch), cmp.Compare(x.LogEnd, y.LogEnd))
}

// isProven reports whether r has all acknowledged messages of a fenced group. That is so if its log is not behind that
// of the old master, or not behind the logs of more members than can lack a message.
func (l *Liveness) isProven(now time.Time, g *Group, r *Replica) bool {
	if !l.hasStopped(now, g, r) {
		return false
	}
	notAhead := 0
	for _, other := range g.Replicas {
		if l.hasStopped(now, g, other) && l.compareLogs(now, g, other, r) <= 0 {
			if other.ID == g.Fence.Deposed {
				return true
			}
			notAhead++
		}
	}
	return notAhead > g.laggards()
}

// newestAfterPowerCut is like allLostMemory, for a power cut that has hit a quorum. The other members may lack what
// that quorum had acknowledged. When all members have reported, it returns the event that elects the newest log.
func (l *Liveness) newestAfterPowerCut(now time.Time, g *Group) *Elect {
	var best *Replica
	for _, id := range g.InSync {
		r := g.Replica(id)
		if !l.runs(now, g, r) || (r.Suspect.Kind() != protocol.LostMemory && !l.hasStopped(now, g, r)) {
			return nil
		}
		if best == nil || l.compareLogs(now, g, r, best) > 0 {
			best = r
		}
	}
	return &Elect{Group: g.Name, Epoch: g.Epoch, Master: best.ID, Lossy: true}
}

// errTooFew returns the error of an election that cannot hear enough members. pending is ElectionError.Pending.
func (l *Liveness) errTooFew(now time.Time, g *Group, pending bool) error {
	if pending {
		return &ElectionError{Group: g.Name, Pending: true, Why: "its brokers have not reported their logs yet"}
	}
	var missing []string
	for _, id := range g.InSync {
		r := g.Replica(id)
		why := l.fault(now, g, r)
		if r.Suspect != "" {
			why = "it may have lost messages: " + string(r.Suspect)
		} else if why == "" && g.Fence != nil && !l.hasStopped(now, g, r) {
			why = "it has not reported its log"
		}
		if why != "" {
			missing = append(missing, fmt.Sprintf("broker %d (%s): %s", r.ID, r.Addr, why))
		}
	}
	return &ElectionError{Group: g.Name, Why: fmt.Sprintf(
		"a send waits for %d of the %d in-sync brokers, so an election must hear %d of them, and these are missing: [%s]. "+
			"If they do not come back, 'goddard cluster elect %s --lossy' shows what another broker lacks, and makes it "+
			"the master", g.Quorum, len(g.InSync), g.laggards()+1, strings.Join(missing, ", "), g.Name)}
}

// sizeForMajority returns the value that Group.Size should have. size is the number of the group's replicas.
func (s *State) sizeForMajority(g *Group, size int) int {
	if !s.Allows(dataformat.V11) || !slices.ContainsFunc(g.Replicas, func(r *Replica) bool { return r.Lease }) {
		return 0
	}
	return size
}

// shrinks returns the value that Group.Shrinks should have. placed may be nil.
//
// A member may be the only follower with an acknowledged message. So before a move releases it, the master has to
// raise the quorum to all members.
func (l *Liveness) shrinks(now time.Time, g *Group, placed *PlacedGroup) bool {
	if placed == nil || g.Quorum == 0 {
		return false
	}
	inSync := g.inSyncOn(func(r *Replica) bool { return l.runs(now, g, r) && slices.Contains(placed.Hosts, r.Server) })
	return len(inSync) > len(placed.Target) && slices.ContainsFunc(g.Replicas, func(r *Replica) bool {
		return r.ID != g.Master && inSync[r.Server] && !slices.Contains(placed.Target, r.Server) &&
			l.mayRelease(now, g, r.Server)
	})
}

// needsCopyOn reports whether a server has a member with acknowledged messages that too few others may have.
func (g *Group) needsCopyOn(server string) bool {
	return g.laggards() > 0 &&
		slices.ContainsFunc(g.Replicas, func(r *Replica) bool { return r.Server == server && g.IsInSync(r.ID) })
}
