// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"log/slog"
	"time"

	"github.com/goddard-mq/goddard/internal/observe/events"
)

// driver gives the other parts their turn after each step of raft, and tells them when the leader has changed. It
// implements observer, and runs on the goroutine of consensus.
type driver struct {
	log         *slog.Logger
	view        *view
	consensus   *consensus
	proposer    *proposer
	outbox      *outbox
	stalls      *stallDetector
	leaderWatch *leaderWatch
	membership  *membership
	health      *healthGuard
	linkGuard   *linkGuard
	elections   *elections
	upgrades    *upgrades
	placer      *placer
	copies      *copyNotes
}

// leads implements observer.
func (d *driver) leads(leader uint64, self bool) {
	v := d.view
	v.mu.Lock()
	changed := v.leader != leader || v.isLeader != self
	v.leader = leader
	v.isLeader = self
	if changed {
		v.updateBystanderLocked()
		v.live.Leads()
		d.placer.leaderChangedLocked(time.Now())
	}
	v.mu.Unlock()
	if !changed {
		return
	}
	var event slog.Attr // Only the new leader records the change as an event of the cluster.
	if self {
		event = events.Leader.Attr()
	}
	d.log.Info("controller leader changed", "leader", d.outbox.addrOf(leader), "self", self, event)
	d.health.leaderChanged(time.Now())
	d.proposer.leaderChanged()
	d.elections.leaderChanged()
	d.membership.leaderChanged()
}

// tick implements observer. Every voter renews what it knows about the brokers. The leader then acts on it.
func (d *driver) tick(now time.Time) {
	if d.stalls.endWait() {
		d.leads(d.consensus.leader, d.consensus.self) // During the stall, the view may have dropped the leader.
	}
	v := d.view
	v.mu.Lock()
	v.live.Check(now, v.checkIntervalLocked())
	v.live.Place(v.state.Placement)
	d.linkGuard.updateLocked(now)
	if !v.bystander {
		d.health.judgeLocked(now)
		d.elections.planHandoverLocked(now)
	}
	leader := v.leader
	v.mu.Unlock()
	d.leaderWatch.checkLeader(now, leader)
	if !d.consensus.self {
		return
	}
	d.linkGuard.checkLead(now)
	if trust := d.health.checkLead(now); trust {
		d.elections.checkMasters(now)
		d.copies.check(now)
	}
	d.membership.storeAddress(now)
	d.upgrades.beginMetadata(now)
	d.placer.checkPlacement(now)
	d.membership.checkVoters(now)
}

// reportAfter is how long there is no leader, or no master can be elected, before this is reported: servers that are
// stopped or started together are without them for a moment.
const reportAfter = 2 * time.Second

// leaderWatch logs when this controller has been without a leader for some time, and when it has one again. It belongs
// to the goroutine of consensus.
type leaderWatch struct {
	log  *slog.Logger
	view *view

	leaderSeen time.Time // When there last was a leader.
	leaderless bool      // The missing leader was logged.
}

// checkLeader logs that this controller reaches no leader, if this lasts.
func (w *leaderWatch) checkLeader(now time.Time, leader uint64) {
	switch {
	case leader != 0 || w.leaderSeen.IsZero():
		w.leaderSeen = now
		if leader != 0 && w.leaderless {
			w.leaderless = false
			w.log.Info("the controllers have a leader again", events.Leader.Attr())
		}
	case !w.leaderless && now.Sub(w.leaderSeen) >= reportAfter:
		w.leaderless = true
		var addrs []string
		for _, n := range w.view.state.Nodes {
			addrs = append(addrs, w.view.addrOfNode(n))
		}
		w.log.Warn("this controller reaches no leader, so it cannot elect masters, "+
			"and its brokers may refuse messages: most of the controllers must run and reach each "+
			"other. If their addresses have changed, start them with the new ones in --join. "+
			"If most are lost for good, see 'goddard cluster recover --help'", "controllers", addrs,
			events.Leader.Attr())
	}
}
