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
	// loneRequestGap is how long a master must stop asking to continue alone before the controller assumes that its
	// followers have recovered. A master that has lost its followers needs permission to continue without them, and
	// keeps asking until it gets permission or they return. A request after a longer pause counts as a new outage.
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
	// stallStart is the time from which Liveness.stalledFor measures how long no follower has copied anything. It
	// begins as the time of the master's first request to continue alone. Each time a follower copies more, stallStart
	// moves to the present, or slightly into the future to allow for a slow disk.
	stallStart time.Time
	// replacedEpoch is the epoch of the master that the controller has decided to replace, because no follower could
	// copy from it. It is 0 before that decision. A master with any other epoch is a successor, and Liveness.stranded
	// does not ask to replace it, even if the followers still cannot copy.
	replacedEpoch int32
}

// Keep checks e, a master's request to change its in-sync set. If the master asks to remove all its followers, Keep
// returns the ids of those that must stay in the set, because they may still be running. For any other request, it
// returns nil.
//
// If trustTimeouts is true, a follower whose heartbeat has timed out counts as failed. Pass false if this controller
// may itself be cut off from the network, because a missing heartbeat then proves nothing.
func (l *Liveness) Keep(now time.Time, g *Group, e *Alter, trustTimeouts bool) (mustStay []int64) {
	master := g.Replica(g.Master)
	if master == nil || e.Epoch != g.Epoch || e.SetEpoch != g.SetEpoch || !slices.Equal(e.InSync, []int64{g.Master}) {
		return nil
	}
	// Normally a master waits for every follower in the in-sync set, so a follower that stays in the set guarantees a
	// second copy of each message. So does a quorum. But a master that acknowledges with a lease need not wait for any
	// follower. Keeping its followers would not guarantee that copy, so let it remove them.
	if g.masterUsesLease() {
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
	if g.laggards() > 0 { // The running followers may lack messages that only the failed ones have copied.
		return slices.DeleteFunc(slices.Clone(g.InSync), func(id int64) bool { return id == g.Master })
	}
	return mustStay
}

// noteLoneRequest records that a master has asked to remove all followers from the in-sync set. It also records whether
// any follower has copied more of the log since the previous such request.
func (l *Liveness) noteLoneRequest(now time.Time, g *Group) {
	m := l.lone[g.Name]
	if m == nil || now.Sub(m.lastRequest) > loneRequestGap {
		m = &loneMaster{logEnds: map[int64]int64{}, stallStart: now}
		l.lone[g.Name] = m
	}
	m.lastRequest = now
	m.epoch = g.Epoch
	for _, r := range g.Replicas {
		c := l.contactOf(now, g, r)
		// If this follower has copied more, restart the measurement of how long the followers have been stalled. Start
		// it two disk syncs from now, so that a slow disk has time to finish its next write.
		next := now.Add(2 * time.Duration(c.Health.SyncMillis) * time.Millisecond)
		// Also restart the measurement if an in-sync follower reports that its own disk hangs. A long stall makes the
		// controllers replace the master, but another master would not fix the follower's disk.
		restart := c.LogEnd > m.logEnds[r.ID] || (c.Health.HungMillis > 0 && g.IsInSync(r.ID))
		if r.ID != g.Master && restart && next.After(m.stallStart) && l.Alive(now, g, r) {
			m.stallStart = next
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
	return max(m.lastRequest.Sub(m.stallStart), 0)
}

// stranded reports whether the master of a group should be replaced because its followers cannot copy messages from it.
//
// If the followers cannot copy from the next master either, stranded returns false for that master. Once the followers
// seem to have recovered (see loneRequestGap), a new failure can lead to another replacement.
func (l *Liveness) stranded(now time.Time, g *Group) bool {
	if l.stalledFor(now, g) < strandedAfter {
		return false
	}
	m := l.lone[g.Name]
	// Replace the master only once. For example:
	//  1. No follower can copy from master A in epoch 5. Remember epoch 5, and return true so that A is replaced.
	//  2. B becomes the master in epoch 6, but no follower can copy from B.
	//  3. The fault was evidently not at A, so another change of master would not help. Return false to keep B.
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
	var quorum int
	if g := reg.view.state.Group(e.Group); g != nil {
		before, quorum = slices.Clone(g.InSync), g.Quorum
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
	if len(mustStay) > 0 {
		e.InSync = append(e.InSync, mustStay...)
		e.Quorum = quorum // The master has promised the requested quorum only for the requested members.
	}
	reg.proposer.propose(Event{Alter: e}, func(r Result) {
		if r.Err == nil {
			logSet(reg.log, r.Group, before)
		}
		done(r)
	})
}
