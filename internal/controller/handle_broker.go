// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"log/slog"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// registry serves the requests that change the brokers of a group or its in-sync set. Its handlers run at the leader,
// on the goroutine of consensus.
type registry struct {
	log       *slog.Logger
	view      *view
	consensus *consensus
	proposer  *proposer
	ended     endedInstances
}

// registerBroker serves 1003.
func (reg *registry) registerBroker(x *remoting.Exchange, done func(*remoting.Command, error)) {
	var q protocol.RegisterReplicaRequest
	if err := header.Decode(x.Request.Fields, &q); err != nil {
		done(nil, err)
		return
	}
	if err := reg.view.checkFormat(q.BrokerName, q.Format); err != nil {
		done(nil, err)
		return
	}
	// With leases, a failover may remove confirmed messages, so a shorter log proves nothing.
	if g := reg.view.state.Group(q.BrokerName); q.Suspect == "" && (!q.Lease || (g != nil && g.Quorum > 0)) {
		reg.view.mu.Lock()
		q.Suspect = reg.view.live.LostData(q.BrokerName, q.BrokerID, q.LogEnd)
		reg.view.mu.Unlock()
	}
	previous := strings.FieldsFunc(q.PreviousInstances, func(r rune) bool { return r == ',' })
	e := &Register{
		Cluster:  q.ClusterName,
		Group:    q.BrokerName,
		ID:       reg.view.state.idFor(&q, previous),
		Addr:     q.BrokerAddr,
		Instance: q.Instance,
		Previous: previous,
		Suspect:  q.Suspect,
		Epoch:    q.Epoch,
		LogEnd:   q.LogEnd,
		Server:   q.Server,
		Groups:   int(q.Groups),
		Lease:    q.Lease,
	}
	// State.register detects an outdated request by itself only if the request has the id of the broker.
	if e.ID == 0 && reg.ended.has(e.Addr, e.Instance) {
		reg.log.Info("delayed registration ignored: the broker has restarted since", "group", e.Group, "addr", e.Addr)
		done(nil, errEndedInstance)
		return
	}
	reg.proposer.propose(Event{Register: e}, func(r Result) {
		h := &protocol.RegisterReplicaResponse{ClusterName: q.ClusterName, BrokerName: q.BrokerName}
		resp := &remoting.Command{Header: header.Of(h)}
		if r.Replica != nil && r.Replica.Registration > 0 {
			h.BrokerID = r.Replica.ID
			h.Registration = r.Replica.Registration
			h.Suspect = r.Replica.Suspect != ""
			h.Since = r.Replica.Since
		}
		if isCode(r.Err, protocol.ControllerBrokerIDInvalid) {
			// State.register has refused the broker, whose store may be an old copy. The broker can still register if
			// the process that registered last is no longer alive. In that case, send the broker the Instance string of
			// that process, so that it can retry with that string.
			//
			// The retry also reports that the broker may have lost messages, so the broker is normally not elected with
			// its old data.
			reg.view.mu.Lock()
			if !reg.view.live.Alive(time.Now(), r.Group, r.Replica) {
				h.Instance = r.Replica.Instance
			}
			reg.view.mu.Unlock()
		}
		if r.Err == nil {
			h.MasterInfo, resp.Body = masterInfo(r.Group), syncStateSet(r.Group)
			reg.view.mu.Lock()
			reg.view.live.Heard(time.Now(), r.Group.Name, r.Replica.ID, Heartbeat{
				Registration: r.Replica.Registration,
				Epoch:        q.Epoch,
				LogEnd:       q.LogEnd,
				LogEpoch:     q.LogEpoch,
				Formats:      q.Formats,
				Registering:  true,
				// the default, until the first heartbeat. Otherwise the broker that registers last would be preferred
				Priority: math.MaxInt32,
			})
			reg.view.mu.Unlock()
		}
		done(resp, r.Err)
	})
}

// alterSyncStateSet serves 1001.
func (reg *registry) alterSyncStateSet(x *remoting.Exchange, done func(*remoting.Command, error)) {
	var q protocol.AlterSyncStateSetRequest
	var set protocol.SyncStateSet
	if err := decode(x, &q, &set); err != nil {
		done(nil, err)
		return
	}
	e := &Alter{
		Group:         q.BrokerName,
		Master:        q.MasterID,
		Epoch:         q.MasterEpoch,
		InSync:        set.Members,
		Quorum:        set.Quorum,
		SetEpoch:      set.Epoch,
		Registrations: set.Registrations,
	}
	reg.proposeSet(e, time.Now(), func(r Result) {
		h := &protocol.AlterSyncStateSetResponse{}
		resp := &remoting.Command{Header: header.Of(h)}
		if r.Group != nil && !isCode(r.Err, protocol.ControllerInvalidMaster, protocol.ControllerFencedMasterEpoch) {
			h.SyncStateSetEpoch, resp.Body = r.Group.SetEpoch, syncStateSet(r.Group)
		}
		done(resp, r.Err)
	})
}

// nextBrokerID serves 1012.
func (reg *registry) nextBrokerID(x *remoting.Exchange, done func(*remoting.Command, error)) {
	var q protocol.NextBrokerIDRequest
	if err := header.Decode(x.Request.Fields, &q); err != nil {
		done(nil, err)
		return
	}
	h := &protocol.NextBrokerIDResponse{ClusterName: q.ClusterName, BrokerName: q.BrokerName, NextBrokerID: 1}
	if g := reg.view.state.Group(q.BrokerName); g != nil {
		h.NextBrokerID = g.NextID
	}
	done(&remoting.Command{Header: header.Of(h)}, nil)
}

// applyBrokerID serves 1013.
func (reg *registry) applyBrokerID(x *remoting.Exchange, done func(*remoting.Command, error)) {
	var q protocol.ApplyBrokerIDRequest
	if err := header.Decode(x.Request.Fields, &q); err != nil {
		done(nil, err)
		return
	}
	if err := reg.view.checkFormat(q.BrokerName, 0); err != nil {
		done(nil, err)
		return
	}
	reg.proposer.propose(Event{ApplyID: &ApplyID{
		Cluster:   q.ClusterName,
		Group:     q.BrokerName,
		ID:        q.BrokerID,
		CheckCode: q.CheckCode,
	}}, func(r Result) {
		h := &protocol.ApplyBrokerIDResponse{ClusterName: q.ClusterName, BrokerName: q.BrokerName}
		done(&remoting.Command{Header: header.Of(h)}, r.Err)
	})
}

// cleanBrokerData serves 1011.
func (reg *registry) cleanBrokerData(x *remoting.Exchange, done func(*remoting.Command, error)) {
	var q protocol.CleanBrokerDataRequest
	if err := header.Decode(x.Request.Fields, &q); err != nil {
		done(nil, err)
		return
	}
	e := &Remove{Group: q.BrokerName}
	for text := range strings.SplitSeq(q.BrokerIDs, ";") {
		if text = strings.TrimSpace(text); text == "" {
			continue
		}
		id, err := strconv.ParseInt(text, 10, 64)
		if err != nil {
			done(nil, protocol.Errorf(protocol.ControllerInvalidCleanBrokerMetadata,
				"brokerControllerIdsToClean: %q is not a broker id", text))
			return
		}
		e.IDs = append(e.IDs, id)
	}
	whole := len(e.IDs) == 0 // the brokers would lose their master, and which of them have all messages
	if g := reg.view.state.Group(q.BrokerName); g != nil && (!q.CleanLiving || whole) {
		reg.view.mu.Lock()
		i := slices.IndexFunc(g.Replicas, func(r *Replica) bool {
			return (whole || slices.Contains(e.IDs, r.ID)) && reg.view.live.Alive(time.Now(), g, r)
		})
		reg.view.mu.Unlock()
		if i >= 0 {
			remedy := ""
			if whole {
				remedy = ": stop all brokers of the group first"
			}
			done(nil, protocol.Errorf(protocol.ControllerInvalidCleanBrokerMetadata,
				"Broker %s is still alive, clean up failure%s", g.Replicas[i].Addr, remedy))
			return
		}
	}
	if err := reg.view.checkRemoval(time.Now(), e); err != nil {
		done(nil, err)
		return
	}
	reg.proposer.propose(Event{Remove: e}, func(r Result) { done(nil, r.Err) })
}
