// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Routes returns the handlers of all requests: 904, 1001 to 1006, 1009 to 1013, 900103, and those between controllers. None of them
// blocks. Brokers and tools may send them to any controller: it forwards what only the leader can decide.
func (c *Controller) Routes() []router.Route {
	routes := []router.Route{
		{Code: protocol.BrokerHeartbeat, Name: "BROKER_HEARTBEAT", Access: router.Internal.On(router.Cluster), Handle: c.heartbeat},
		{Code: protocol.ControllerAlterSyncStateSet, Name: "CONTROLLER_ALTER_SYNC_STATE_SET", Access: router.Internal.On(router.Cluster), Handle: c.atLeader(c.alterSyncStateSet)},
		{Code: protocol.ControllerElectMaster, Name: "CONTROLLER_ELECT_MASTER", Access: router.Internal.On(router.Cluster), Handle: c.atLeader(c.electMaster)},
		{Code: protocol.ControllerRegisterBroker, Name: "CONTROLLER_REGISTER_BROKER", Access: router.Internal.On(router.Cluster), Handle: c.atLeader(c.registerBroker)},
		{Code: protocol.ControllerGetReplicaInfo, Name: "CONTROLLER_GET_REPLICA_INFO", Access: router.Get.On(router.Cluster), Handle: c.answeredByLeader(c.replicaInfo)},
		{Code: protocol.ControllerGetMetadataInfo, Name: "CONTROLLER_GET_METADATA_INFO", Access: router.Get.On(router.Cluster), Handle: c.metadata},
		{Code: protocol.ControllerGetClusterState, Name: "CONTROLLER_GET_CLUSTER_STATE", Access: router.Get.On(router.Cluster), Handle: c.clusterState},
		{Code: protocol.ControllerGetSyncStateData, Name: "CONTROLLER_GET_SYNC_STATE_DATA", Access: router.Get.On(router.Cluster), Handle: c.answeredByLeader(c.syncStateData)},
		{Code: protocol.CleanBrokerData, Name: "CLEAN_BROKER_DATA", Access: router.Internal.On(router.Cluster), Handle: c.atLeader(c.cleanBrokerData)},
		{Code: protocol.ControllerGetNextBrokerID, Name: "CONTROLLER_GET_NEXT_BROKER_ID", Access: router.Internal.On(router.Cluster), Handle: c.atLeader(c.nextBrokerID)},
		{Code: protocol.ControllerApplyBrokerID, Name: "CONTROLLER_APPLY_BROKER_ID", Access: router.Internal.On(router.Cluster), Handle: c.atLeader(c.applyBrokerID)},
		{Code: protocol.ControllerChangeMetadata, Name: "CONTROLLER_CHANGE_METADATA", Access: router.Internal.On(router.Cluster), Handle: c.changeMetadataRequest},
		{Code: protocol.ControllerJoin, Name: "CONTROLLER_JOIN", Access: router.Internal.On(router.Cluster), Handle: c.joinRequest},
		{Code: protocol.ControllerRemoveServer, Name: "CONTROLLER_REMOVE_SERVER", Access: router.Internal.On(router.Cluster), Handle: c.atLeader(c.removeServer)},
		{Code: protocol.ControllerGetUpgrade, Name: "CONTROLLER_GET_UPGRADE", Access: router.Internal.On(router.Cluster), Handle: c.atLeader(c.getUpgrade)},
		{Code: protocol.ControllerFinishUpgrade, Name: "CONTROLLER_FINISH_UPGRADE", Access: router.Internal.On(router.Cluster), Handle: c.atLeader(c.finishUpgrade)},
		{Code: protocol.ControllerGetPlacement, Name: "CONTROLLER_GET_PLACEMENT", Access: router.Get.On(router.Cluster), Handle: c.answeredByLeader(c.getPlacement)},
		{Code: protocol.ControllerChangePlacement, Name: "CONTROLLER_CHANGE_PLACEMENT", Access: router.Internal.On(router.Cluster), Handle: c.atLeader(c.changePlacement)},
	}
	for i := range routes {
		routes[i].Handle = c.ofThisCluster(routes[i].Handle)
		c.metrics.observe(&routes[i])
	}
	return append(routes, router.Route{Code: protocol.ControllerRaftMessage, Name: "CONTROLLER_RAFT_MESSAGE", Access: router.Internal.On(router.Cluster), Handle: c.raftMessage})
}

func (c *Controller) gate() router.Gate {
	g := c.cfg.Gate
	g.Key = c.cfg.Key
	return g
}

// forwardedKey marks a request that another controller has forwarded. It is not forwarded again.
const forwardedKey = "forwarded"

const (
	runningTimeout = time.Second // without a response of a controller, until it may be removed
	forwardTimeout = 3 * time.Second
	maxForwarded   = 1000     // requests that wait for the response of the leader
	maxRequest     = 64 << 10 // bytes. Brokers and tools send less
)

var errOtherCluster = &protocol.Error{Code: protocol.ControllerNotLeader, Remark: protocol.OtherCluster}

// ofThisCluster returns a handler that refuses requests of brokers of another cluster.
func (c *Controller) ofThisCluster(handle router.HandlerFunc) router.HandlerFunc {
	return func(x *remoting.Exchange) (*remoting.Command, error) {
		if id, ok := x.Request.Fields.Get(protocol.ControllerClusterField); ok {
			c.mu.Lock()
			joined, same := c.state.ID != "", c.state.isCluster(string(id))
			c.mu.Unlock()
			switch {
			case !joined:
				return nil, errNotLeader
			case !same:
				return nil, errOtherCluster
			}
		}
		return handle(x)
	}
}

var errBusy = &protocol.Error{Code: protocol.SystemBusy, Remark: "too many requests wait for the controller"}

// atLeader returns a handler that runs on the goroutine of consensus if this controller is the leader. Other controllers
// forward the request to the leader.
func (c *Controller) atLeader(handle func(x *remoting.Exchange, done func(*remoting.Command, error))) router.HandlerFunc {
	return c.answeredByLeader(func(x *remoting.Exchange) (*remoting.Command, error) {
		x = x.Clone()
		reply := x.ReplyTo()
		accepted := c.consensus.tryCall(func() {
			handle(x, func(resp *remoting.Command, err error) { reply.Send(response(resp, err)) })
		})
		if !accepted {
			return nil, errBusy
		}
		return nil, nil
	})
}

// answeredByLeader returns a handler that calls handle if this controller is the leader. Other controllers forward the request to the
// leader. Queries do not use the goroutine of consensus: everybody can send them, and too many would delay messages of raft.
func (c *Controller) answeredByLeader(handle router.HandlerFunc) router.HandlerFunc {
	return func(x *remoting.Exchange) (*remoting.Command, error) {
		if x.Request.Size() > maxRequest {
			return nil, protocol.Errorf(protocol.ControllerInvalidRequest, "the request has more than %d bytes", maxRequest)
		}
		c.mu.Lock()
		self, leader := c.self, c.leaderAddrLocked()
		c.mu.Unlock()
		if !self {
			return c.forward(x, leader)
		}
		return handle(x)
	}
}

// response adds the code and the remark of an error to a response.
func response(resp *remoting.Command, err error) *remoting.Command {
	if resp == nil {
		resp = &remoting.Command{}
	}
	if err == nil {
		return resp
	}
	resp.Code, resp.Remark = protocol.SystemError, err.Error()
	if known, ok := errors.AsType[*protocol.Error](err); ok {
		resp.Code, resp.Remark = known.Code, known.Remark
	}
	return resp
}

func (c *Controller) leaderAddrLocked() string {
	i := slices.IndexFunc(c.state.Nodes, func(n Node) bool { return n.ID == c.leader })
	if i < 0 {
		return ""
	}
	return c.addrOfNode(c.state.Nodes[i])
}

func (c *Controller) forward(x *remoting.Exchange, leader string) (*remoting.Command, error) {
	if _, again := x.Request.Fields.Get(forwardedKey); again || leader == "" {
		return nil, errNotLeader
	}
	if c.forwarding.Add(1) > maxForwarded {
		c.forwarding.Add(-1)
		return nil, errBusy
	}
	request := x.Request.Clone()
	request.Fields = c.gate().Caller(x).Carry(request.Fields)
	request.Fields.Add(forwardedKey, "true")
	reply := x.ReplyTo()
	c.links.running.Go(func() {
		defer c.forwarding.Add(-1)
		ctx, cancel := context.WithTimeout(c.links.ctx, forwardTimeout)
		defer cancel()
		resp, err := c.forwards.Call(ctx, leader, request)
		if err != nil {
			resp = response(nil, errNotLeader)
		}
		reply.Send(resp)
	})
	return nil, nil
}

func value[T any](p *T) (v T) {
	if p != nil {
		v = *p
	}
	return v
}

// registerBroker serves 1003.
func (c *Controller) registerBroker(x *remoting.Exchange, done func(*remoting.Command, error)) {
	var q protocol.RegisterReplicaRequest
	if err := header.Decode(x.Request.Fields, &q); err != nil {
		done(nil, err)
		return
	}
	if err := c.checkFormat(q.BrokerName, q.Format); err != nil {
		done(nil, err)
		return
	}
	if q.Suspect == "" && !q.Lease { // otherwise confirmed messages may be removed
		c.mu.Lock()
		q.Suspect = c.live.LostData(q.BrokerName, q.BrokerID, q.LogEnd)
		c.mu.Unlock()
	}
	previous := strings.FieldsFunc(q.PreviousInstances, func(r rune) bool { return r == ',' })
	c.propose(Event{Register: &Register{Cluster: q.ClusterName, Group: q.BrokerName, ID: c.state.idFor(&q, previous), Addr: q.BrokerAddr,
		Instance: q.Instance, Previous: previous, Suspect: q.Suspect, Epoch: q.Epoch, LogEnd: q.LogEnd, Server: q.Server, Groups: int(q.Groups), Lease: q.Lease}}, func(r Result) {
		h := &protocol.RegisterReplicaResponse{ClusterName: q.ClusterName, BrokerName: q.BrokerName}
		resp := &remoting.Command{Header: header.Of(h)}
		if r.Replica != nil && r.Replica.Registration > 0 {
			h.BrokerID, h.Registration, h.Suspect, h.Since = r.Replica.ID, r.Replica.Registration, r.Replica.Suspect != "", r.Replica.Since
		}
		if isCode(r.Err, protocol.ControllerBrokerIDInvalid) {
			c.mu.Lock()
			if !c.live.Alive(time.Now(), r.Group, r.Replica) { // with it, the sender can replace the present process
				h.Instance = r.Replica.Instance
			}
			c.mu.Unlock()
		}
		if r.Err == nil {
			h.MasterInfo, resp.Body = masterInfo(r.Group), syncStateSet(r.Group)
			c.mu.Lock()
			c.live.Heard(time.Now(), r.Group.Name, r.Replica.ID, Heartbeat{
				Registration: r.Replica.Registration, Epoch: q.Epoch, LogEnd: q.LogEnd, Formats: q.Formats, Registering: true,
				Priority: math.MaxInt32, // the default, until the first heartbeat. Otherwise the broker that registers last would be preferred
			})
			c.mu.Unlock()
		}
		done(resp, r.Err)
	})
}

// alterSyncStateSet serves 1001.
func (c *Controller) alterSyncStateSet(x *remoting.Exchange, done func(*remoting.Command, error)) {
	var q protocol.AlterSyncStateSetRequest
	var set protocol.SyncStateSet
	if err := decode(x, &q, &set); err != nil {
		done(nil, err)
		return
	}
	c.proposeSet(&Alter{Group: q.BrokerName, Master: q.MasterID, Epoch: q.MasterEpoch, InSync: set.Members, SetEpoch: set.Epoch,
		Registrations: set.Registrations}, time.Now(), func(r Result) {
		h := &protocol.AlterSyncStateSetResponse{}
		resp := &remoting.Command{Header: header.Of(h)}
		if r.Group != nil && !isCode(r.Err, protocol.ControllerInvalidMaster, protocol.ControllerFencedMasterEpoch) {
			h.SyncStateSetEpoch, resp.Body = r.Group.SetEpoch, syncStateSet(r.Group)
		}
		done(resp, r.Err)
	})
}

func isCode(err error, codes ...int32) bool {
	e, ok := errors.AsType[*protocol.Error](err)
	return ok && slices.Contains(codes, e.Code)
}

// replicaInfo serves 1004.
func (c *Controller) replicaInfo(x *remoting.Exchange) (*remoting.Command, error) {
	var q protocol.ReplicaInfoRequest
	if err := header.Decode(x.Request.Fields, &q); err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	g := c.state.Group(q.BrokerName)
	if g == nil {
		return nil, protocol.Errorf(protocol.ControllerBrokerMetadataNotExist, "Broker metadata is not existed")
	}
	info := masterInfo(g)
	return &remoting.Command{Header: header.Of(&info), Body: syncStateSet(g)}, nil
}

// metadata serves 1005.
func (c *Controller) metadata(*remoting.Exchange) (*remoting.Command, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	m := &protocol.ControllerMetadata{Group: cmp.Or(c.state.Cluster, c.cfg.Cluster), LeaderAddr: c.leaderAddrLocked(), IsLeader: c.self}
	if m.LeaderAddr != "" {
		m.LeaderID = nodeName(c.leader)
	}
	for _, n := range c.nodesLocked() {
		m.Peers += fmt.Sprintf("%s:%s;", nodeName(n.ID), n.Addr)
	}
	return &remoting.Command{Header: header.Of(m)}, nil
}

// nodeName returns the id of a controller as text.
func nodeName(id uint64) string { return strconv.FormatUint(id, 36) }

// syncStateData serves 1006.
func (c *Controller) syncStateData(x *remoting.Exchange) (*remoting.Command, error) {
	var names []string
	if err := javajson.UnmarshalUntrusted(x.Request.Body, &names); err != nil {
		return nil, protocol.Errorf(protocol.ControllerInvalidRequest, "body is not a list of broker names: %v", err)
	}
	slices.Sort(names)
	if names = slices.Compact(names); len(names) > maxReplicas {
		return nil, protocol.Errorf(protocol.ControllerInvalidRequest, "the request has %d broker names, more than %d cannot exist", len(names), maxReplicas)
	}
	data := protocol.SyncStateData{Groups: map[string]protocol.GroupSyncState{}}
	c.mu.Lock()
	for _, name := range names {
		if g := c.state.Group(name); g != nil {
			data.Groups[name] = c.groupStateLocked(g)
		}
	}
	c.mu.Unlock()
	return &remoting.Command{Body: javajson.Marshal(&data, javajson.Standard)}, nil
}

func (c *Controller) groupStateLocked(g *Group) protocol.GroupSyncState {
	info := masterInfo(g)
	s := protocol.GroupSyncState{InSync: []protocol.ReplicaState{}, NotInSync: []protocol.ReplicaState{}, MasterID: info.MasterID,
		MasterAddr: info.MasterAddr, MasterEpoch: g.Epoch, SyncStateSetEpoch: g.SetEpoch}
	for _, r := range g.Replicas {
		now := time.Now()
		last := c.live.contactOf(now, g, r)
		replica := protocol.ReplicaState{Alive: c.live.Alive(now, g, r), BrokerAddr: r.Addr, BrokerID: r.ID, BrokerName: g.Name,
			Epoch: last.Epoch, LogEnd: last.LogEnd, Suspect: r.Suspect}
		formats := c.live.formatsOf(g, r)
		replica.Format, replica.StoredFormat = formats.Format, formats.StoredFormat
		if n := c.state.ServerOf(r); n != nil {
			replica.Server = c.addrOfNode(*n)
		}
		if g.IsInSync(r.ID) {
			s.InSync = append(s.InSync, replica)
		} else if replica.Alive || g.successorOf(r) == nil {
			s.NotInSync = append(s.NotInSync, replica)
		}
	}
	return s
}

// nextBrokerID serves 1012.
func (c *Controller) nextBrokerID(x *remoting.Exchange, done func(*remoting.Command, error)) {
	var q protocol.NextBrokerIDRequest
	if err := header.Decode(x.Request.Fields, &q); err != nil {
		done(nil, err)
		return
	}
	h := &protocol.NextBrokerIDResponse{ClusterName: q.ClusterName, BrokerName: q.BrokerName, NextBrokerID: 1}
	if g := c.state.Group(q.BrokerName); g != nil {
		h.NextBrokerID = g.NextID
	}
	done(&remoting.Command{Header: header.Of(h)}, nil)
}

// applyBrokerID serves 1013.
func (c *Controller) applyBrokerID(x *remoting.Exchange, done func(*remoting.Command, error)) {
	var q protocol.ApplyBrokerIDRequest
	if err := header.Decode(x.Request.Fields, &q); err != nil {
		done(nil, err)
		return
	}
	if err := c.checkFormat(q.BrokerName, 0); err != nil {
		done(nil, err)
		return
	}
	c.propose(Event{ApplyID: &ApplyID{Cluster: q.ClusterName, Group: q.BrokerName, ID: q.BrokerID, CheckCode: q.CheckCode}}, func(r Result) {
		done(&remoting.Command{Header: header.Of(&protocol.ApplyBrokerIDResponse{ClusterName: q.ClusterName, BrokerName: q.BrokerName})}, r.Err)
	})
}

// decode reads header and body of a request.
func decode(x *remoting.Exchange, h, body any) error {
	if err := header.Decode(x.Request.Fields, h); err != nil {
		return err
	}
	if err := javajson.UnmarshalUntrusted(x.Request.Body, body); err != nil {
		return protocol.Errorf(protocol.ControllerInvalidRequest, "invalid body: %v", err)
	}
	return nil
}
