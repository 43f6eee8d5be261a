// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// electMaster serves 1002: a master resigns, an operator chooses another master, or a RocketMQ broker asks for an
// election.
func (el *elections) electMaster(x *remoting.Exchange, done func(*remoting.Command, error)) {
	var q protocol.ElectMasterRequest
	if err := header.Decode(x.Request.Fields, &q); err != nil {
		done(nil, err)
		return
	}
	g := el.view.state.Group(q.BrokerName)
	if g == nil {
		done(nil, protocol.Errorf(protocol.ControllerBrokerNeedToBeRegistered,
			"Broker-set: %s hasn't been registered in controller", q.BrokerName))
		return
	}
	// the response to the request of a master that resigns is the result: it asks several controllers at once
	if el.electing[g.Name] {
		time.AfterFunc(tick, func() { el.consensus.call(func() { el.electMaster(x, done) }) })
		return
	}
	el.view.mu.Lock()
	now := time.Now()
	e, err := el.electionAccepting(now, g, &q)
	r, cause := el.requested[g.Name], el.resignationLocked(now, g, &q)
	waited := q.Designate && r.To == q.BrokerID && x.Arrived.Before(r.until) && g.Epoch == r.Epoch+1
	// The master may still acknowledge messages that the others lack, or have done so. Or it may still resign by
	// itself.
	early := e != nil && q.ResignedEpoch == 0 &&
		!(el.view.live.EndLease(now, g) && el.view.live.CanReplace(now, g, e.Master) && el.askToResignLocked(now, g, e))
	// A running master hands over as soon as all followers have caught up. A fence could not elect a chosen one that lags.
	if e != nil && e.Fence != nil && q.Designate && el.view.live.Alive(now, g, g.Replica(g.Master)) {
		early = now.Sub(x.Arrived) < catchUpWait
		e, err = nil, protocol.Errorf(protocol.ControllerElectMasterFailed,
			"the master of group %s stays, because its followers have not caught up. Try again in a minute", g.Name)
	}
	el.view.mu.Unlock()
	early = early || (g.Fence != nil && err != nil && now.Sub(x.Arrived) < reportWait)
	_, incomplete := errors.AsType[incompleteError](err)
	if early || (incomplete && q.Designate && now.Sub(x.Arrived) < reportWait) {
		time.AfterFunc(tick, func() { el.consensus.call(func() { el.electMaster(x, done) }) })
		return
	}
	if waited && isCode(err, protocol.ControllerMasterStillExist) { // the master has resigned as requested
		done(electionResponse(g), nil)
		return
	}
	switch {
	case isCode(err, protocol.ControllerMasterStillExist), err == nil && e == nil:
		el.metrics.countElection(g.Name, sameMaster)
	case err != nil:
		el.metrics.countElection(g.Name, noMaster)
	}
	if err != nil || e == nil {
		done(electionResponse(g), err)
		return
	}
	reason := electionReason(&q, e, r.Epoch == g.Epoch && now.Before(r.until))
	el.log.Info("electing a master", "group", g.Name, "reason", reason, "addr", x.Conn.RemoteAddr())
	if cause != "" {
		reason += ", because " + cause
	}
	el.elect(e, reason, el.masterIsFaulty(g), func(r Result) {
		if e.Fence != nil && r.Err == nil { // The election has a second step.
			time.AfterFunc(tick, func() { el.consensus.call(func() { el.electMaster(x, done) }) })
			return
		}
		done(electionResponse(g), r.Err)
	})
}

// electionReason describes who has requested an election, for the log. asked: an administrator waits for the master to
// resign.
func electionReason(q *protocol.ElectMasterRequest, e *Elect, asked bool) string {
	switch {
	case q.ResignedEpoch != 0 && asked:
		return "the master has resigned at the request of an administrator"
	case q.ResignedEpoch != 0:
		return "the master has resigned"
	case e.Lossy:
		return "an administrator has chosen a broker that may lack acknowledged messages"
	case q.Designate:
		return "an administrator has chosen a broker"
	}
	return "a broker or an administrator has requested it"
}

// resignTime is how long a master has to resign before an administrator's request replaces it: until its next
// heartbeat, and until its followers have all messages.
const resignTime = 750 * time.Millisecond

// catchUpWait is how long an administrator's request waits for the handover of a master that acknowledges by majority.
const catchUpWait = 2500 * time.Millisecond

// requestedHandover is a switch that an administrator has requested.
type requestedHandover struct {
	Handover
	until time.Time // then the election takes place without the master
}

// askToResignLocked requests a handover from a running master, and reports whether the election may take place without
// it now. A master that resigns first answers the messages that it has accepted. If it were replaced at once, their
// senders would not know whether they are stored.
func (el *elections) askToResignLocked(now time.Time, g *Group, e *Elect) bool {
	if master := g.Replica(g.Master); master == nil || e.Lossy || !el.view.live.Alive(now, g, master) {
		return true
	}
	r, found := el.requested[g.Name]
	if !found || r.Epoch != g.Epoch || now.Sub(r.until) > resignTime {
		r = requestedHandover{Handover{Group: g.Name, Epoch: g.Epoch, To: e.Master}, now.Add(resignTime)}
		el.requested[g.Name] = r
	}
	return now.After(r.until)
}

// reportWait is how long an administrator's request waits for a chosen broker to report that it is complete. A broker
// that has just started needs a moment for that.
const reportWait = 1500 * time.Millisecond

// electionAccepting is electionFor, after giving up the messages whose loss the request accepts. A refused request
// gives up nothing.
func (el *elections) electionAccepting(now time.Time, g *Group, q *protocol.ElectMasterRequest) (*Elect, error) {
	chosen := g.Replica(q.BrokerID)
	if !q.Designate || !q.AcceptLoss || chosen == nil {
		return el.electionFor(now, g, q)
	}
	revert := el.view.live.waive(now, g, chosen)
	e, err := el.electionFor(now, g, q)
	if chosen.ID == g.Master && isCode(err, protocol.ControllerMasterStillExist) {
		return nil, nil
	}
	if err != nil {
		revert()
	}
	return e, err
}

// successionOf returns the election that replaces a master that resigns.
func (el *elections) successionOf(now time.Time, g *Group, q *protocol.ElectMasterRequest) (*Elect, error) {
	live := el.view.live
	e, err := el.choose(now, g, g.Master)
	if err != nil {
		return nil, err
	}
	if h := el.handoverLocked(g); h != nil && slices.Contains(e.InSync, h.To) {
		e.Master = h.To
	}
	if incomplete := live.checkSuccessor(now, g, g.Replica(e.Master)); incomplete != nil {
		// If all followers have the end of the log, it does not matter which of them has reported the longest log.
		if next := live.best(now, g, live.completeFollowers(now, g), 0); next != nil && q.Copied {
			e.Master = next.ID
		} else if q.Planned {
			return nil, incomplete
		}
	}
	if q.Stops {
		e.InSync = slices.DeleteFunc(e.InSync, func(id int64) bool { return id == q.BrokerID })
	}
	return e, nil
}

// electionFor returns the election that a request leads to, or nil if another master was elected already.
func (el *elections) electionFor(now time.Time, g *Group, q *protocol.ElectMasterRequest) (*Elect, error) {
	master := g.Replica(g.Master)
	switch {
	case q.ResignedEpoch > 0:
		if q.ResignedEpoch != g.Epoch || q.BrokerID != g.Master {
			return nil, nil
		}
		if q.Stops && master != nil {
			el.view.live.Stops(now, g, master)
		}
		return el.successionOf(now, g, q)
	case master != nil && el.view.live.Alive(now, g, master) && (!q.Designate || q.BrokerID == master.ID):
		return nil, protocol.Errorf(protocol.ControllerMasterStillExist, "The old master %s is still alive",
			master.Addr)
	case q.Designate:
		r := g.Replica(q.BrokerID)
		if r == nil || r.Registration == 0 || !el.view.live.Alive(now, g, r) {
			return nil, protocol.Errorf(protocol.ControllerElectMasterFailed,
				"broker %d of group %s does not run, or cannot be master", q.BrokerID, g.Name)
		}
		switch unhealthy := el.view.live.checkDesignated(now, g, r); {
		case unhealthy != nil:
			return nil, unhealthy
		case g.Epoch == 0:
			if err := el.view.live.checkFirstMaster(now, g, r); err != nil && !q.Lossy {
				return nil, err
			}
			return &Elect{Group: g.Name, Master: r.ID}, nil
		case q.Lossy:
			return el.view.live.Force(now, g, r)
		case !g.IsInSync(r.ID) || r.Suspect != "" || (g.Fence != nil && !el.view.live.isProven(now, g, r)):
			return nil, protocol.Errorf(protocol.ControllerElectMasterFailed,
				"broker %d of group %s may lack acknowledged messages", q.BrokerID, g.Name)
		}
		if err := el.view.live.checkSuccessor(now, g, r); err != nil {
			return nil, err
		}
		e, err := el.choose(now, g, 0)
		if err == nil {
			e.Master = r.ID
		}
		return e, err
	}
	return el.choose(now, g, 0)
}

func (el *elections) choose(now time.Time, g *Group, except int64) (*Elect, error) {
	e, err := el.view.live.Choose(now, g, except)
	if err = cmp.Or(el.holders.waitsForHolderLocked(now, g), err); err != nil {
		return nil, protocol.Errorf(protocol.ControllerElectMasterFailed, "%v", err)
	}
	return e, nil
}

// electionResponse returns the response to 1002. Its keys are quoted, because mqadmin cannot read the others (Java's
// controller has that fault).
func electionResponse(g *Group) *remoting.Command {
	info := masterInfo(g)
	body := protocol.ElectMasterBody{
		Group: protocol.BrokerMemberGroup{
			BrokerAddrs: map[int64]string{},
			BrokerName:  g.Name,
			Cluster:     g.Cluster,
		},
		SyncStateSet: append([]int64{}, g.InSync...),
	}
	for _, r := range g.Replicas {
		body.Group.BrokerAddrs[r.ID] = r.Addr
	}
	return &remoting.Command{Header: header.Of(&info), Body: javajson.Marshal(&body, javajson.Standard)}
}
