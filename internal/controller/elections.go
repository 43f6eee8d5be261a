// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/observe/events"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// elections chooses the masters of the broker groups. The leader elects a master when a group needs one (checkMaster),
// and when a broker or an administrator asks for it (electMaster).
type elections struct {
	log       *slog.Logger
	view      *view
	consensus *consensus
	proposer  *proposer
	links     *links
	holders   *holders
	metrics   *metrics

	// The next two maps belong to the goroutine of consensus. Their key is the name of a group.
	electing  map[string]bool       // The groups whose election is proposed, but not applied yet.
	unelected map[string]*unelected // The groups in which no master can be elected.

	// view.mu guards the next two fields, because the responses to heartbeats read them together with the view.
	next      *Handover                    // The last result of Liveness.Spread.
	requested map[string]requestedHandover // The last switch that an administrator has requested, by group.
}

// leaderChanged forgets the elections that this controller has worked on under the last leader.
func (el *elections) leaderChanged() {
	el.electing = map[string]bool{}
	el.unelected = map[string]*unelected{}
}

// planHandoverLocked chooses the next planned switch of a master. Every controller does this, because the choice
// depends on how long a condition has lasted, and every controller may become the leader.
func (el *elections) planHandoverLocked(now time.Time) {
	el.next = el.view.live.Spread(now, el.view.state.Groups)
}

// handoverLocked returns the planned switch of a group, or nil.
func (el *elections) handoverLocked(g *Group) *Handover {
	if r, found := el.requested[g.Name]; found && r.Epoch == g.Epoch && time.Since(r.until) < resignTime {
		return &r.Handover
	}
	if h := el.view.live.timeOf(time.Now(), g).healthSwitch; h != nil { // all groups of a server at once
		return h
	}
	if h := el.next; h != nil && h.Group == g.Name && h.Epoch == g.Epoch {
		return h
	}
	return nil
}

// checkMasters elects a master in each group that needs one. Only the leader calls it.
func (el *elections) checkMasters(now time.Time) {
	for _, g := range el.view.state.Groups {
		if !el.electing[g.Name] {
			el.checkMaster(now, g)
		}
	}
}

// unelected is a group in which no master can be elected.
type unelected struct {
	since    time.Time
	reported string // the last reason that was logged
}

// checkMaster elects a master if the group needs one.
func (el *elections) checkMaster(now time.Time, g *Group) {
	el.view.mu.Lock()
	why, except := el.view.live.NeedsMaster(now, g, el.view.state.brokersOf(g))
	var e *Elect
	var err error
	if why != "" && el.view.live.EndLease(now, g) && el.view.live.KnowsLogEnds(now, g) {
		if err = el.holders.waitsForHolderLocked(now, g); err == nil {
			e, err = el.view.live.Elect(now, g, except)
		}
	}
	el.view.mu.Unlock()
	if why == "" {
		delete(el.unelected, g.Name)
	}
	if err != nil {
		u := el.unelected[g.Name]
		if u == nil {
			u = &unelected{since: now}
			el.unelected[g.Name] = u
		}
		if now.Sub(u.since) >= reportAfter && u.reported != err.Error() {
			u.reported = err.Error()
			// after a pause of this process, there may be another leader, and a master
			el.consensus.confirm(func(leads bool) {
				if leads {
					el.metrics.countElection(g.Name, noMaster)
					level := slog.LevelError
					if e, ok := errors.AsType[*ElectionError](err); ok && e.Stopped {
						level = slog.LevelInfo
					}
					el.log.Log(el.links.ctx, level, err.Error(), "cause", why, events.Election.Attr())
				}
			})
		}
		return
	}
	if e != nil {
		if g.Fence == nil { // Otherwise the first step has logged it.
			el.log.Info("electing a master", "group", g.Name, "reason", why)
		}
		el.elect(e, why, except != 0 || el.masterIsFaulty(g), func(Result) {})
	}
}

// elect proposes an election and notifies the brokers of its result. A failover is logged as a warning.
func (el *elections) elect(e *Elect, reason string, failover bool, done func(Result)) {
	if e.Fence != nil {
		e.Fence.Reason, e.Fence.Failover = reason, failover
		el.fence(e, done)
		return
	}
	old := el.view.state.Group(e.Group)
	replaced := old.Master
	if old.Fence != nil {
		replaced, failover = old.Fence.Deposed, old.Fence.Failover
	}
	previous, set := old.addrsOf([]int64{replaced}, nil), slices.Clone(old.InSync)
	el.view.mu.Lock()
	lacks := el.view.live.missingInGroup(time.Now(), old, old.Replica(e.Master))
	el.view.mu.Unlock()
	el.electing[e.Group] = true
	el.proposer.propose(Event{Elect: e}, func(r Result) {
		delete(el.electing, e.Group)
		if r.Err == nil {
			delete(el.unelected, e.Group)
			el.metrics.countElection(e.Group, newMaster)
			g := r.Group
			level := slog.LevelInfo
			if e.Lossy {
				level = slog.LevelError // acknowledged messages may be missing
			} else if failover {
				level = slog.LevelWarn
			}
			el.log.Log(el.links.ctx, level, "master elected", "group", g.Name, "epoch", g.Epoch, "broker_id", g.Master,
				"addr", g.Replica(g.Master).Addr, "in_sync", g.InSync, "lossy", e.Lossy, "previous", previous, "reason",
				reason, events.Election.Attr())
			if lacks != lacksNothing {
				el.log.Warn("the new master is less complete than another replica: keep the data of that replica",
					"group", g.Name, "lacks", lacks.at(g.Replica(g.Master)))
			}
			if len(set) > 0 {
				logSet(el.log, g, set)
			}
			el.notify(g)
		} else if !errors.Is(r.Err, errNotLeader) {
			el.log.Warn("election refused", "group", e.Group, "err", r.Err)
		}
		done(r)
	})
}

// fence proposes the first step of an election, and asks the brokers to report their logs. checkMaster takes the second
// step.
func (el *elections) fence(e *Elect, done func(Result)) {
	el.electing[e.Group] = true
	el.proposer.propose(Event{Elect: e}, func(r Result) {
		delete(el.electing, e.Group)
		if r.Err == nil {
			el.notify(r.Group)
		}
		done(r)
	})
}

// notify sends the master and the in-sync set to all brokers of a group (1008). Brokers that miss it learn it from the
// response to their next heartbeat.
func (el *elections) notify(g *Group) {
	for _, r := range g.Replicas {
		info := masterInfo(g)
		el.links.send(r.Addr, &remoting.Command{
			Code:   protocol.NotifyBrokerRoleChanged,
			Header: header.Of(&info),
			Body:   syncStateSet(g),
		})
	}
}

// masterInfo returns master and epochs of a group.
func masterInfo(g *Group) protocol.MasterInfo {
	info := protocol.MasterInfo{MasterEpoch: g.Epoch, SyncStateSetEpoch: g.SetEpoch}
	if r := g.Replica(g.Master); r != nil {
		info.MasterID, info.MasterAddr = &r.ID, r.Addr
	}
	return info
}

// syncStateSet returns the in-sync set of a group as JSON.
func syncStateSet(g *Group) []byte { return syncStateSetWith(g, nil) }

func syncStateSetWith(g *Group, registrations map[int64]int64) []byte {
	return javajson.Marshal(&protocol.SyncStateSet{
		Members:       append([]int64{}, g.InSync...),
		Epoch:         g.SetEpoch,
		Registrations: registrations,
		TwoCopies:     g.TwoCopies,
		Quorum:        g.Quorum,
		Size:          g.Size,
		Shrinks:       g.Shrinks,
	}, javajson.Standard)
}
