// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

// This file keeps messages on at least two brokers for as long as possible.
//
// A master that has lost contact with all its followers asks the controllers whether it may continue without them. But
// the fault may be at the master, for example in its network link, and messages that only this master stores would be
// at risk. So the controllers agree only when they also find that the followers are gone. Until then, producers wait.
//
// To limit the producers' wait, the followers count as gone once none of them has copied anything for 10 s
// (unreachableAfter), even if they still send heartbeats.
//
// This file implements rule R10 of the formal model in test/model: a master continues alone only if its followers are
// gone. The model leaves the definition of "gone" to this file.

import (
	"slices"
	"time"
)

const (
	// loneRequestWait is the longest time for which the leader of the controllers delays its answer when a master asks
	// to continue without followers. The delay gives the leader time to confirm that the followers have failed.
	//
	// The value must stay below one second. After one second without an answer, a master assumes that it is cut off
	// from the cluster.
	loneRequestWait = 400 * time.Millisecond
	// loneRequestGap is the pause that separates two outages. A master that has lost its followers asks repeatedly to
	// continue without them. If these requests pause for longer than loneRequestGap, the controller assumes that the
	// followers have recovered. The next request then counts as the start of a new outage.
	loneRequestGap = 3 * time.Second
	// strandedAfter is how long the controllers wait before they replace a master from which no follower can copy
	// messages. If the followers are alive but have copied nothing for this long, the controllers assume that the fault
	// is at the master.
	strandedAfter = 4 * time.Second
	// unreachableAfter limits how long producers wait for followers that send heartbeats, but copy nothing. After this
	// time, the controllers let the master remove these followers from the in-sync set.
	//
	// unreachableAfter is longer than strandedAfter, so that the controllers first try another master. For example, in
	// a group with the brokers A, B and C:
	//  1. At 0 s, B and C stop copying from the master A.
	//  2. At 4 s (strandedAfter), the controllers make B the master.
	//  3. At 10 s (unreachableAfter), if neither A nor C copies from B, B may remove them from the in-sync set.
	unreachableAfter = 10 * time.Second
)

// loneMaster holds what the controller knows about a broker group whose master has lost contact with its followers.
// Such a master asks repeatedly to remove all followers from the in-sync set.
type loneMaster struct {
	// lastRequest is when a master of the group last asked to continue without followers.
	lastRequest time.Time
	// epoch is the epoch of the master that last asked to continue without followers.
	epoch int32
	// logEnds maps each broker id to the offset at which that broker's log ended when the master last asked to remove
	// its followers. If a follower's log is longer when the master asks again, that follower is still copying.
	logEnds map[int64]int64
	// copyingUntil is the time until which the followers count as copying the master's log. Liveness.stalledFor
	// measures from this time how long they have copied nothing.
	copyingUntil time.Time
	// replacedEpoch is 0 until the controller decides to replace a master from which no follower can copy. It then
	// holds the epoch of that master, so that the next master is not replaced too (see Liveness.stranded).
	replacedEpoch int32
}

// Keep checks e, a master's request to change its in-sync set. If the master asks to remove all its followers, Keep
// returns the ids of those that must stay in the set, because they may still be running. For any other request, it
// returns nil.
//
// trustTimeouts says whether a follower whose heartbeat has timed out counts as failed. Pass false if this controller
// may itself be cut off from the network, because a missing heartbeat then proves nothing.
func (l *Liveness) Keep(now time.Time, g *Group, e *Alter, trustTimeouts bool) (mustStay []int64) {
	master := g.Replica(g.Master)
	if master == nil || e.Epoch != g.Epoch || e.SetEpoch != g.SetEpoch || !slices.Equal(e.InSync, []int64{g.Master}) {
		return nil
	}
	// The field Lease is true for a broker that runs with allAckInSyncStateSet=false. Such a master acknowledges
	// messages without waiting for the whole in-sync set. Keeping its followers in the set would not protect the
	// messages, so let the master remove them.
	if master.Lease {
		return nil
	}
	for _, r := range g.Replicas {
		if r != master && g.IsInSync(r.ID) && r.Suspect == "" && (l.Alive(now, g, r) || !trustTimeouts) &&
			l.handicapOf(now, g, r) != disabled {
			mustStay = append(mustStay, r.ID)
		}
	}
	if len(mustStay) == 0 {
		delete(l.lone, g.Name)
		return nil
	}
	l.noteLoneRequest(now, g)
	if trustTimeouts && l.stalledFor(now, g) >= unreachableAfter {
		return nil
	}
	return mustStay
}

// noteLoneRequest records that a master has asked to remove all followers from the in-sync set. It also records whether
// any follower has copied more of the log since the previous such request.
func (l *Liveness) noteLoneRequest(now time.Time, g *Group) {
	m := l.lone[g.Name]
	if m == nil || now.Sub(m.lastRequest) > loneRequestGap {
		m = &loneMaster{logEnds: map[int64]int64{}, copyingUntil: now}
		l.lone[g.Name] = m
	}
	m.lastRequest = now
	m.epoch = g.Epoch
	for _, r := range g.Replicas {
		c := l.contactOf(now, g, r)
		// A follower whose log has grown counts as copying for two more disk syncs. The extra time lets a slow disk
		// finish its next write.
		next := now.Add(2 * time.Duration(c.Health.SyncMillis) * time.Millisecond)
		// An in-sync follower that reports a hung disk counts as copying, because its delay is not the master's fault.
		copies := c.LogEnd > m.logEnds[r.ID] || (c.Health.HungMillis > 0 && g.IsInSync(r.ID))
		if r.ID != g.Master && copies && next.After(m.copyingUntil) && l.Alive(now, g, r) {
			m.copyingUntil = next
		}
		m.logEnds[r.ID] = c.LogEnd
	}
}

// stalledFor returns how long the followers of a group have been unable to copy from their master. It returns 0 for a
// group that merely has no new messages. The controllers use the result to decide when to replace the master, or when
// to remove the followers from the in-sync set.
func (l *Liveness) stalledFor(now time.Time, g *Group) time.Duration {
	m := l.lone[g.Name]
	if m == nil || m.epoch != g.Epoch || now.Sub(m.lastRequest) > loneRequestWait {
		// A master that has lost its followers asks repeatedly to continue without them. This master has not asked
		// recently, so its followers may simply have nothing to copy.
		return 0
	}
	return max(m.lastRequest.Sub(m.copyingUntil), 0)
}

// stranded reports whether the master of a group should be replaced because its followers cannot copy messages from it.
// It returns true for only one master per outage (see loneRequestGap).
func (l *Liveness) stranded(now time.Time, g *Group) bool {
	if l.stalledFor(now, g) < strandedAfter {
		return false
	}
	m := l.lone[g.Name]
	// Suppose that master A was replaced with B, and the followers cannot copy from B either. The fault is then not at
	// the master, and a second replacement would not help. So remember the epoch of A, and return false for B.
	if m.replacedEpoch == 0 {
		m.replacedEpoch = g.Epoch
	}
	return m.replacedEpoch == g.Epoch
}

// proposeSet handles e, a master's request to change its in-sync set. It submits the change to raft, and calls done
// with the result.
//
// A master may ask to remove all its followers. If a follower still seems to run, proposeSet normally leaves it in the
// set (see Liveness.Keep). The master must then keep waiting for that follower before it acknowledges a message.
func (reg *registry) proposeSet(e *Alter, arrived time.Time, done func(Result)) {
	now := time.Now()
	var mustStay, before []int64
	if g := reg.view.state.Group(e.Group); g != nil {
		before = slices.Clone(g.InSync)
		reg.view.mu.Lock()
		mustStay = reg.view.live.Keep(now, g, e, !reg.view.live.MissesMajority(now, reg.view.state))
		reg.view.mu.Unlock()
	}
	if len(mustStay) > 0 && now.Sub(arrived) < loneRequestWait {
		// The master wants to continue alone, but some of its followers still seem to run. They may have crashed a
		// moment ago. So do not answer the master yet, and check the followers again after a pause.
		//
		// The first pause is only 1 ms, because producers are waiting, and a crash is usually noticed within
		// milliseconds. Later pauses grow, up to one raft tick (50 ms).
		pause := min(max(now.Sub(arrived), time.Millisecond), tick)
		time.AfterFunc(pause, func() { reg.consensus.call(func() { reg.proposeSet(e, arrived, done) }) })
		return
	}
	// The master may have asked to remove followers that must stay. Put them back into the requested set, so that new
	// messages still get a second copy. The response tells the master which brokers are in the set.
	//
	// Simply refusing the master's request would be unsafe:
	//  1. The master gets the refusal, and continues with its followers.
	//  2. Later, while the followers seem to have failed, the network delivers the same request again.
	//  3. The controllers now remove the followers, but the master still believes that they are in the set.
	//
	// Accepting the changed request increases the version of the set (SetEpoch). The request in step 2 then has an old
	// version, and fails.
	e.InSync = append(e.InSync, mustStay...)
	reg.proposer.propose(Event{Alter: e}, func(r Result) {
		if r.Err == nil {
			logSet(reg.log, r.Group, before)
		}
		done(r)
	})
}
