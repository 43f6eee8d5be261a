// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"time"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// heartbeats serves the heartbeats of brokers, and extends the leases of masters.
type heartbeats struct {
	view      *view
	consensus *consensus
	elections *elections
}

// heartbeat serves 904. The response has the state of the group, so that a broker that has missed a notification learns
// it soon. Each voter gets the heartbeats and answers, because each may become leader.
func (hb *heartbeats) heartbeat(x *remoting.Exchange) (*remoting.Command, error) {
	var q protocol.BrokerHeartbeatRequest
	if err := header.Decode(x.Request.Fields, &q); err != nil {
		return nil, err
	}
	if q.BrokerID == nil {
		return &remoting.Command{}, nil // to the name server only
	}
	hb.view.mu.Lock()
	defer hb.view.mu.Unlock()
	g := hb.view.state.Group(q.BrokerName)
	var r *Replica
	if g != nil {
		r = g.Replica(*q.BrokerID)
	}
	switch {
	case r == nil && hb.view.isLeader:
		return nil, protocol.Errorf(protocol.ControllerBrokerNeedToBeRegistered,
			"broker %d of group %s is not registered", *q.BrokerID, q.BrokerName)
	case r == nil, q.Registration > r.Registration, q.Registration < r.Registration && !hb.view.isLeader:
		return nil, errNotLeader // this controller may not know the registration yet
	case q.Registration < r.Registration:
		return nil, protocol.Errorf(protocol.ControllerBrokerIDInvalid, "broker %d of group %s was started again at %s",
			r.ID, g.Name, r.Addr)
	}
	h := Heartbeat{
		Registration:  q.Registration,
		IsMaster:      q.IsMaster,
		FencedEpoch:   q.FencedEpoch,
		LogEpoch:      q.LogEpoch,
		Full:          q.Full,
		Health:        q.HealthReport,
		Holdings:      q.Holdings,
		Formats:       q.Formats,
		SinceResponse: time.Duration(q.SinceResponse) * time.Millisecond,
	}
	h.Epoch, h.LogEnd, h.Confirmed, h.Priority = value(q.Epoch), value(q.MaxOffset), value(q.ConfirmOffset),
		value(q.ElectionPriority)
	if q.Registration == 0 {
		h.Timeout = time.Duration(value(q.HeartbeatTimeoutMillis)) * time.Millisecond
	}
	hb.view.live.Heard(time.Now(), g.Name, r.ID, h)
	if q.Stops {
		hb.view.live.Stops(time.Now(), g, r)
	}
	if hb.view.isLeader && r.Lease && g.Quorum == 0 && q.IsMaster && h.Epoch == g.Epoch {
		return nil, hb.extendLease(x, g.Name, r.ID)
	}
	return hb.heartbeatResponseLocked(g, r.ID, false), nil
}

func (hb *heartbeats) heartbeatResponseLocked(g *Group, id int64, extended bool) *remoting.Command {
	h := protocol.ReplicaHeartbeatResponse{MasterInfo: masterInfo(g), Lease: extended}
	if hb.view.isLeader {
		h.HealthAdvice = hb.view.live.advice(time.Now(), g)
		if next := hb.elections.handoverLocked(g); next != nil && id == g.Master {
			h.HandOver, h.Urgent = true, next.Urgent
		}
	}
	var registrations map[int64]int64
	if id == g.Master {
		registrations = map[int64]int64{}
		for _, r := range g.Replicas {
			if r.Registration > 0 {
				registrations[r.ID] = r.Registration
			}
		}
	}
	return &remoting.Command{Header: header.Of(&h), Body: syncStateSetWith(g, registrations)}
}

// extendLease answers the heartbeat of a master that needs a lease, when it is certain that no other controller has
// become leader and elected another master.
func (hb *heartbeats) extendLease(x *remoting.Exchange, group string, id int64) error {
	reply := x.ReplyTo()
	accepted := hb.consensus.tryCall(func() {
		hb.consensus.confirm(func(leads bool) {
			resp := respond(nil, errNotLeader)
			hb.view.mu.Lock()
			if g := hb.view.state.Group(group); g != nil {
				resp = hb.heartbeatResponseLocked(g, id,
					leads && !hb.elections.electing[group] && hb.view.live.ExtendLease(time.Now(), g, id))
			}
			hb.view.mu.Unlock()
			reply.Send(resp)
		})
	})
	if !accepted {
		return errNotLeader
	}
	return nil
}
