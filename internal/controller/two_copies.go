// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

// This file keeps messages on at least two brokers for as long as possible. If a master loses contact with all its
// followers, the fault may be at the master, for example in its network link. Messages that only this master stores
// would then be at risk. So the master may continue alone only if the controllers agree that the followers are gone.
// Until then, producers wait. This is rule R10 of test/model.

import (
	"slices"
	"time"
)

const (
	// loneRequestWait is how long the leader of the controllers delays its answer when a master asks to continue
	// without followers. In that time, the leader can notice by itself that the followers are gone. The value must stay
	// below one second, because a master that waits longer for the answer assumes that it is cut off from the cluster.
	loneRequestWait = 400 * time.Millisecond
	// loneRequestGap separates one incident from the next. A master that has lost its followers asks repeatedly to
	// continue alone. If it has not asked for longer than loneRequestGap, the followers are assumed to have recovered,
	// and its next request starts a new loneMaster record.
	loneRequestGap = 3 * time.Second
	// strandedAfter is how long the followers may copy nothing while their master asks to continue alone. After this
	// time, the master is assumed to be at fault, and another broker becomes the master.
	strandedAfter = 4 * time.Second
	// unreachableAfter is how long the followers may copy nothing before their master is allowed to continue alone. It
	// is longer than strandedAfter, so a change of the master is tried first. If that has not helped, the brokers
	// cannot reach each other.
	unreachableAfter = 10 * time.Second
)

// loneMaster records the recent requests of a broker group's masters to continue without followers.
type loneMaster struct {
	// asked is the time of the last request.
	asked time.Time
	// epoch is the epoch of the last request.
	epoch int32
	// logEnds maps the id of each broker to the end of its log at the last request.
	logEnds map[int64]int64
	// progress is the time from which the followers count as stalled, unless one of them copies more. Whenever the log
	// of a follower grows, progress is set to the present time plus twice the time that this follower needs to sync its
	// disk. The added time keeps a follower with a slow disk from being mistaken for one that receives nothing.
	progress time.Time
	// relieved is the epoch of the master that was told to hand its role over to another broker. It is 0 if no master
	// was told to.
	relieved int32
}

// Keep returns the followers that must stay in the in-sync set although their master has asked to continue alone.
// If the request e asks for any other change of the set, Keep returns nil.
//
// The parameter trust says whether a missing heartbeat proves that a follower is gone. It is false if this
// controller itself may be cut off from the network.
func (l *Liveness) Keep(now time.Time, g *Group, e *Alter, trust bool) (kept []int64) {
	master := g.Replica(g.Master)
	if master == nil || e.Epoch != g.Epoch || e.SetEpoch != g.SetEpoch || !slices.Equal(e.InSync, []int64{g.Master}) {
		return nil
	}
	// A master with a lease does not wait for all members of the in-sync set. So keeping the followers in the set would
	// not make the master wait for them, and they would only fall further behind.
	if master.Lease {
		return nil
	}
	for _, r := range g.Replicas {
		if r != master && g.IsInSync(r.ID) && r.Suspect == "" && (l.Alive(now, g, r) || !trust) &&
			l.handicapOf(now, g, r) != disabled {
			kept = append(kept, r.ID)
		}
	}
	if len(kept) == 0 {
		delete(l.lone, g.Name)
		return nil
	}
	l.noteLoneRequest(now, g)
	if trust && l.stalled(now, g) >= unreachableAfter {
		return nil
	}
	return kept
}

// noteLoneRequest records a master's request to continue without followers, and whether the log of a follower has grown
// since the last request.
func (l *Liveness) noteLoneRequest(now time.Time, g *Group) {
	m := l.lone[g.Name]
	if m == nil || now.Sub(m.asked) > loneRequestGap {
		m = &loneMaster{logEnds: map[int64]int64{}, progress: now}
		l.lone[g.Name] = m
	}
	m.asked = now
	m.epoch = g.Epoch
	for _, r := range g.Replicas {
		c := l.contactOf(now, g, r)
		next := now.Add(2 * time.Duration(c.Health.SyncMillis) * time.Millisecond)
		copies := c.LogEnd > m.logEnds[r.ID] || (c.Health.HungMillis > 0 && g.IsInSync(r.ID))
		if r.ID != g.Master && copies && next.After(m.progress) && l.Alive(now, g, r) {
			m.progress = next
		}
		m.logEnds[r.ID] = c.LogEnd
	}
}

// stalled returns the time for which no follower of a group has copied anything. It returns 0 unless the master is
// asking to continue alone.
func (l *Liveness) stalled(now time.Time, g *Group) time.Duration {
	m := l.lone[g.Name]
	if m == nil || m.epoch != g.Epoch || now.Sub(m.asked) > loneRequestWait {
		return 0
	}
	return max(m.asked.Sub(m.progress), 0)
}

// stranded reports whether the master of a group should hand its role over to another broker, because its followers
// receive nothing from it. Only one such handover is tried. If the next master has the same problem, the master was not
// the cause, so stranded returns false.
func (l *Liveness) stranded(now time.Time, g *Group) bool {
	if l.stalled(now, g) < strandedAfter {
		return false
	}
	m := l.lone[g.Name]
	if m.relieved == 0 {
		m.relieved = g.Epoch
	}
	return m.relieved == g.Epoch
}

// proposeSet proposes to raft the in-sync set that a master has asked for. The parameter requested is the time of
// the master's request.
//
// If some followers have to stay in the set (see Keep), proposeSet adds them instead of refusing the request. A
// refusal would leave the version of the set unchanged, so a delayed duplicate of the request could still succeed
// later. Adding followers is safe, because masters of all releases use the set in the response, and not the set
// that they asked for.
func (reg *registry) proposeSet(e *Alter, requested time.Time, done func(Result)) {
	now := time.Now()
	var kept, before []int64
	if g := reg.view.state.Group(e.Group); g != nil {
		before = slices.Clone(g.InSync)
		reg.view.mu.Lock()
		kept = reg.view.live.Keep(now, g, e, !reg.view.live.MissesMajority(now, reg.view.state))
		reg.view.mu.Unlock()
	}
	if len(kept) > 0 && now.Sub(requested) < loneRequestWait {
		// Wait and check again whether the followers are gone. The first pauses are short, because the controller
		// notices within milliseconds that a follower's process has ended.
		pause := min(max(now.Sub(requested), time.Millisecond), tick)
		time.AfterFunc(pause, func() { reg.consensus.call(func() { reg.proposeSet(e, requested, done) }) })
		return
	}
	e.InSync = append(e.InSync, kept...)
	reg.proposer.propose(Event{Alter: e}, func(r Result) {
		if r.Err == nil {
			logSet(reg.log, r.Group, before)
		}
		done(r)
	})
}
