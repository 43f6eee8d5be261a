// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

// Two copies stay two: a master that loses all its followers may be the faulty one itself. So it continues alone only if the controllers
// agree that they are gone. Until then its senders wait. This is rule R10 of test/model.

import (
	"slices"
	"time"
)

const (
	// loneRequestWait is how long a request to continue alone waits for the followers to time out here, too. After a second without a
	// response, the master would count itself as isolated.
	loneRequestWait = 400 * time.Millisecond
	// loneRequestGap is the time without such a request after which the followers have recovered.
	loneRequestGap = 3 * time.Second
	// If no follower copies anything, another broker becomes the master after strandedAfter. If that does not help either, the brokers
	// cannot reach each other, and the followers count as gone after unreachableAfter.
	strandedAfter    = 4 * time.Second
	unreachableAfter = 10 * time.Second
)

// loneMaster describes the requests of the masters of a group to continue alone.
type loneMaster struct {
	asked    time.Time       // last
	epoch    int32           // of the last request
	logEnds  map[int64]int64 // of the brokers then, by id
	progress time.Time       // when the log of a follower last grew, or will have after a slow sync
	relieved int32           // epoch whose master was told to hand over; 0: none
}

// Keep returns the followers that stay in the in-sync set although their master requests to continue alone; none for all other requests.
// With trust false, a late heartbeat does not show that a follower is gone.
func (l *Liveness) Keep(now time.Time, g *Group, e *Alter, trust bool) (kept []int64) {
	master := g.Replica(g.Master)
	if master == nil || e.Epoch != g.Epoch || e.SetEpoch != g.SetEpoch || !slices.Equal(e.InSync, []int64{g.Master}) {
		return nil
	}
	if master.Lease { // it does not wait for all members, so they would only fall further behind
		return nil
	}
	for _, r := range g.Replicas {
		if r != master && g.IsInSync(r.ID) && r.Suspect == "" && (l.Alive(now, g, r) || !trust) && l.handicapOf(now, g, r) != disabled {
			kept = append(kept, r.ID)
		}
	}
	if len(kept) == 0 {
		delete(l.lone, g.Name)
		return nil
	}
	if l.noteLoneRequest(now, g); trust && l.stalled(now, g) >= unreachableAfter {
		return nil
	}
	return kept
}

func (l *Liveness) noteLoneRequest(now time.Time, g *Group) {
	m := l.lone[g.Name]
	if m == nil || now.Sub(m.asked) > loneRequestGap {
		m = &loneMaster{logEnds: map[int64]int64{}, progress: now}
		l.lone[g.Name] = m
	}
	m.asked, m.epoch = now, g.Epoch
	for _, r := range g.Replicas {
		c := l.contactOf(now, g, r)
		next := now.Add(2 * time.Duration(c.Health.SyncMillis) * time.Millisecond)
		if r.ID != g.Master && (c.LogEnd > m.logEnds[r.ID] || c.Health.HungMillis > 0 && g.IsInSync(r.ID)) && next.After(m.progress) && l.Alive(now, g, r) {
			m.progress = next
		}
		m.logEnds[r.ID] = c.LogEnd
	}
}

// stalled returns for how long no follower has copied anything, if the master of a group is asking to continue alone; otherwise 0.
func (l *Liveness) stalled(now time.Time, g *Group) time.Duration {
	m := l.lone[g.Name]
	if m == nil || m.epoch != g.Epoch || now.Sub(m.asked) > loneRequestWait {
		return 0
	}
	return max(m.asked.Sub(m.progress), 0)
}

// stranded reports whether the master of a group should hand over because its followers get nothing from it. Its successor does not.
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

// proposeSet proposes the in-sync set that a master has requested at a time, with the followers that have to stay. The request is amended
// and not refused, because the new number of the set also invalidates its copies. Masters of all releases go by the set in the response.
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
		pause := min(max(now.Sub(requested), time.Millisecond), tick) // the end of a process is noticed within milliseconds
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
