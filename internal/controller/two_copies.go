// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

// This file keeps messages on at least two brokers for as long as possible.
//
// A master that has lost contact with all its followers asks the controllers whether it may continue without them. But
// the fault may be at the master, for example in its network link, and messages that only this master stores would then
// be at risk. So the controllers agree only if they too find that the followers are gone. Until then, producers wait.
//
// Rule R10 of the formal model in test/model checks that a master does not continue alone while its followers run.

import (
	"slices"
	"time"
)

const (
	// loneRequestWait is the longest time for which the leader of the controllers delays its answer when a master asks
	// to continue without followers. The delay gives the leader time to confirm that the followers have failed.
	//
	// The value must stay below one second. A master that gets no answer for longer assumes that it is cut off from the
	// cluster.
	loneRequestWait = 400 * time.Millisecond
	// loneRequestGap lets the controller tell one outage from the next. A master that has lost its followers asks
	// repeatedly to continue without them. If these requests pause for longer than loneRequestGap, the controller
	// assumes that the followers have recovered. The next request then counts as the start of a new outage.
	loneRequestGap = 3 * time.Second
	// strandedAfter is how long running followers may receive nothing from their master. After this time, the
	// controllers assume that the fault is at the master, and replace it.
	strandedAfter = 4 * time.Second
	// unreachableAfter is how long a master must wait for followers that still run, but receive nothing from it. After
	// this time, the master may continue without them.
	//
	// unreachableAfter is longer than strandedAfter, so that the controllers first try to end the outage by electing
	// another master. If the followers still receive nothing after that election, the new master continues alone.
	unreachableAfter = 10 * time.Second
)

// loneMaster holds what the controller knows about a broker group whose master has lost contact with its followers.
// Such a master asks repeatedly to remove all followers from the in-sync set.
type loneMaster struct {
	// asked is when a master of the group last asked to continue without followers.
	asked time.Time
	// epoch is the epoch of the master that last asked to continue without followers.
	epoch int32
	// logEnds maps each broker id to the offset at which that broker's log ended when the master last asked to continue
	// without followers.
	logEnds map[int64]int64
	// progress is the deadline by which some follower must have copied more of the master's log. After this deadline,
	// the followers count as stalled.
	//
	// Whenever a follower's log grows, the deadline is extended to the present time plus twice the duration of that
	// follower's disk sync. This gives a follower with a slow disk the time to finish its next write before it counts
	// as stalled.
	progress time.Time
	// relieved is the epoch of the master that the controller has decided to replace in this outage, or 0 before that
	// decision. It limits each outage to one replacement. If the followers still receive nothing from the next master,
	// a second replacement would not help.
	relieved int32
}

// Keep checks a master's request e to remove all followers from the in-sync set. It returns the ids of the followers
// that must stay in the set, because they may still be running. If e asks for any other change, Keep returns nil.
//
// The argument "trust" says whether heartbeat timeouts can be trusted. If it is true, a follower whose heartbeat has
// timed out counts as failed, and may leave the set. The caller passes false if this controller may itself be cut off
// from the network, because a missing heartbeat then proves nothing.
func (l *Liveness) Keep(now time.Time, g *Group, e *Alter, trust bool) (kept []int64) {
	master := g.Replica(g.Master)
	if master == nil || e.Epoch != g.Epoch || e.SetEpoch != g.SetEpoch || !slices.Equal(e.InSync, []int64{g.Master}) {
		return nil
	}
	// Keeping followers in the in-sync set protects messages only if the master waits for all in-sync replicas. A
	// master with allAckInSyncStateSet=false does not wait for all of them, so it may remove its followers. Only such
	// a master needs a lease to acknowledge messages, so the field Lease identifies it.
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

// noteLoneRequest records that a master has asked to remove all followers from the in-sync set. It also records whether
// any follower has copied more of the log since the previous such request.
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

// stalled returns how long the followers of a group have copied nothing from their master. This time is measured only
// while the master is asking to remove all followers from the in-sync set. At other times, stalled returns 0.
func (l *Liveness) stalled(now time.Time, g *Group) time.Duration {
	m := l.lone[g.Name]
	if m == nil || m.epoch != g.Epoch || now.Sub(m.asked) > loneRequestWait {
		return 0
	}
	return max(m.asked.Sub(m.progress), 0)
}

// stranded reports whether the master of a group should be replaced because its followers receive nothing from it.
//
// During one outage, the result is true only for the first master. If the followers still receive nothing after that
// master was replaced, the cause is elsewhere, and a second replacement would not help.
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

// proposeSet handles a master's request e to change the in-sync set: it proposes the change to raft, and passes the
// result to the callback. The parameter "requested" is the time at which the request arrived.
//
// A master may ask to remove all its followers although they still run. That would leave only one copy of each new
// message. So proposeSet adds these followers back to the proposed in-sync set, and the request succeeds without
// removing them. This is safe, because a master uses the in-sync set in the response, and not the set that it asked
// for.
//
// Refusing a request to remove running followers would be unsafe. A delayed duplicate of the request could succeed
// later, and change the in-sync set without the master's knowledge. Accepting the request increases the version of the
// set, so the duplicate has an old version and is rejected.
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
		// The master wants to remove followers from the in-sync set, but the controller would keep them, because they
		// still seem to run. They may have crashed a moment ago, before the controller could notice. So delay the
		// answer and check again.
		//
		// The first pause is only 1 ms, because the controller notices a crashed process within milliseconds, and
		// producers are waiting. Later pauses grow up to one raft tick.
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
