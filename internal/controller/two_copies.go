// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

// This file keeps messages on at least two brokers for as long as possible. A master that has lost all its followers
// may be the faulty broker itself. So the master may continue alone only if the controllers agree that the followers
// are gone. Until then, producers wait. This is rule R10 of test/model.

import (
	"slices"
	"time"
)

const (
	// loneRequestWait is how long the leader holds a master's request to continue alone, so that the followers can time
	// out at the leader, too. It must stay below one second, after which the master would regard itself as isolated.
	loneRequestWait = 400 * time.Millisecond
	// loneRequestGap is the time without a request to continue alone after which the followers count as recovered.
	loneRequestGap = 3 * time.Second
	// strandedAfter is the time without progress of any follower after which another broker becomes the master.
	strandedAfter = 4 * time.Second
	// unreachableAfter is the time without progress after which the followers count as gone. A new master has not
	// helped by then, so the brokers cannot reach each other.
	unreachableAfter = 10 * time.Second
)

// loneMaster records the recent requests of a group's masters to continue without followers.
type loneMaster struct {
	// asked is the time of the last request.
	asked time.Time
	// epoch is the epoch of the last request.
	epoch int32
	// logEnds maps the id of each broker to the end of its log at the last request.
	logEnds map[int64]int64
	// progress is the time at which the log of a follower last grew, plus the time that a slow disk needs to sync.
	progress time.Time
	// relieved is the epoch whose master was told to hand over, or 0 if no master was.
	relieved int32
}

// Keep returns the followers that must stay in the in-sync set although their master has asked to continue alone. For
// any other change of the set, it returns nil. trust is false if this controller may be cut off itself. A late
// heartbeat then does not prove that a follower is gone.
func (l *Liveness) Keep(now time.Time, g *Group, e *Alter, trust bool) (kept []int64) {
	master := g.Replica(g.Master)
	if master == nil || e.Epoch != g.Epoch || e.SetEpoch != g.SetEpoch || !slices.Equal(e.InSync, []int64{g.Master}) {
		return nil
	}
	// A master with a lease does not wait for all members of the set, so kept followers would only fall further behind.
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

// noteLoneRequest records a request to continue alone, and whether a follower has made progress since the last request.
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

// stranded reports whether the master of a group should hand over because its followers receive nothing from it. If the
// next master has the same problem, stranded returns false for that master.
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

// proposeSet proposes the in-sync set that a master has asked for at the time requested. It adds the followers that
// have to stay, see Keep. It does not refuse the request, because only a new version of the set makes delayed copies of
// the request invalid. Masters of all releases use the set in the response, and not the set that they asked for.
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
		// Retry soon at first, because the end of a follower's process is noticed within milliseconds.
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
