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

	"go.etcd.io/raft/v3/raftpb"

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

// heartbeat serves 904. The response has the state of the group, so that a broker that has missed a notification learns it
// soon. Each controller answers, because each may become leader.
func (c *Controller) heartbeat(x *remoting.Exchange) (*remoting.Command, error) {
	var q protocol.BrokerHeartbeatRequest
	if err := header.Decode(x.Request.Fields, &q); err != nil {
		return nil, err
	}
	if q.BrokerID == nil {
		return &remoting.Command{}, nil // to the name server only
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	g := c.state.Group(q.BrokerName)
	var r *Replica
	if g != nil {
		r = g.Replica(*q.BrokerID)
	}
	switch {
	case r == nil && c.self:
		return nil, protocol.Errorf(protocol.ControllerBrokerNeedToBeRegistered, "broker %d of group %s is not registered", *q.BrokerID, q.BrokerName)
	case r == nil, q.Registration > r.Registration, q.Registration < r.Registration && !c.self:
		return nil, errNotLeader // this controller may not know the registration yet
	case q.Registration < r.Registration:
		return nil, protocol.Errorf(protocol.ControllerBrokerIDInvalid, "broker %d of group %s was started again at %s", r.ID, g.Name, r.Addr)
	}
	h := Heartbeat{Registration: q.Registration, IsMaster: q.IsMaster, Full: q.Full, Health: q.HealthReport, Formats: q.Formats, SinceResponse: time.Duration(q.SinceResponse) * time.Millisecond}
	h.Epoch, h.LogEnd, h.Confirmed, h.Priority = value(q.Epoch), value(q.MaxOffset), value(q.ConfirmOffset), value(q.ElectionPriority)
	if q.Registration == 0 {
		h.Timeout = time.Duration(value(q.HeartbeatTimeoutMillis)) * time.Millisecond
	}
	c.live.Heard(time.Now(), g.Name, r.ID, h)
	if c.self && r.Lease && q.IsMaster && h.Epoch == g.Epoch {
		return nil, c.extendLease(x, g.Name, r.ID)
	}
	return c.heartbeatResponseLocked(g, r.ID, false), nil
}

func (c *Controller) heartbeatResponseLocked(g *Group, id int64, extended bool) *remoting.Command {
	h := protocol.ReplicaHeartbeatResponse{MasterInfo: masterInfo(g), Lease: extended}
	if c.self {
		h.HealthAdvice = c.live.advice(time.Now(), g)
		if next := c.handoverLocked(g); next != nil && id == g.Master {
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

// extendLease answers the heartbeat of a master that needs a lease, when it is certain that no other controller has become leader and
// elected another master.
func (c *Controller) extendLease(x *remoting.Exchange, group string, id int64) error {
	reply := x.ReplyTo()
	accepted := c.consensus.tryCall(func() {
		c.consensus.confirm(func(leads bool) {
			resp := response(nil, errNotLeader)
			c.mu.Lock()
			if g := c.state.Group(group); g != nil {
				resp = c.heartbeatResponseLocked(g, id, leads && !c.electing[group] && c.live.ExtendLease(time.Now(), g, id))
			}
			c.mu.Unlock()
			reply.Send(resp)
		})
	})
	if !accepted {
		return errNotLeader
	}
	return nil
}

// handoverLocked returns the planned switch of a group, or nil.
func (c *Controller) handoverLocked(g *Group) *Handover {
	if r, found := c.requested[g.Name]; found && r.Epoch == g.Epoch && time.Since(r.until) < resignTime {
		return &r.Handover
	}
	if h := c.live.timeOf(time.Now(), g).relief; h != nil { // all groups of a server at once
		return h
	}
	if h := c.next; h != nil && h.Group == g.Name && h.Epoch == g.Epoch {
		return h
	}
	return nil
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
				Registration: r.Replica.Registration, Epoch: q.Epoch, LogEnd: q.LogEnd, Formats: q.Formats,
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

// electMaster serves 1002: a master resigns, an operator chooses another master, or a RocketMQ broker asks for an election.
func (c *Controller) electMaster(x *remoting.Exchange, done func(*remoting.Command, error)) {
	var q protocol.ElectMasterRequest
	if err := header.Decode(x.Request.Fields, &q); err != nil {
		done(nil, err)
		return
	}
	g := c.state.Group(q.BrokerName)
	if g == nil {
		done(nil, protocol.Errorf(protocol.ControllerBrokerNeedToBeRegistered, "Broker-set: %s hasn't been registered in controller", q.BrokerName))
		return
	}
	if c.electing[g.Name] { // the response to the request of a master that resigns is the result: it asks several controllers at once
		time.AfterFunc(tick, func() { c.consensus.call(func() { c.electMaster(x, done) }) })
		return
	}
	c.mu.Lock()
	now := time.Now()
	e, err := c.electionFor(now, g, &q)
	r := c.requested[g.Name]
	waited := q.Designate && r.To == q.BrokerID && x.Arrived.Before(r.until) && g.Epoch == r.Epoch+1
	// The master may still acknowledge messages that the others lack, or have done so. Or it may still resign by itself.
	early := e != nil && q.ResignedEpoch == 0 && !(c.live.EndLease(now, g) && c.live.CanReplace(now, g, e.Master) && c.askToResignLocked(now, g, e))
	c.mu.Unlock()
	if early {
		time.AfterFunc(tick, func() { c.consensus.call(func() { c.electMaster(x, done) }) })
		return
	}
	if waited && isCode(err, protocol.ControllerMasterStillExist) { // the master has resigned as requested
		done(c.elected(g), nil)
		return
	}
	switch {
	case isCode(err, protocol.ControllerMasterStillExist), err == nil && e == nil:
		c.countElection(g.Name, sameMaster)
	case err != nil:
		c.countElection(g.Name, noMaster)
	}
	if err != nil || e == nil {
		done(c.elected(g), err)
		return
	}
	c.log.Info("electing a master", "group", g.Name, "reason", electionReason(&q, e, r.Epoch == g.Epoch && now.Before(r.until)), "addr", x.Conn.RemoteAddr())
	c.elect(e, func(r Result) { done(c.elected(g), r.Err) })
}

// electionReason describes who has requested an election, for the log. asked: an administrator waits for the master to resign.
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

// resignTime is how long a master has to resign before an administrator's request replaces it: until its next heartbeat, and until its followers
// have all messages.
const resignTime = 750 * time.Millisecond

// requestedHandover is a switch that an administrator has requested.
type requestedHandover struct {
	Handover
	until time.Time // then the election takes place without the master
}

// askToResignLocked requests a handover from a running master, and reports whether the election may take place without it now. A master that
// resigns first answers the messages that it has accepted. If it were replaced at once, their senders would not know whether they are stored.
func (c *Controller) askToResignLocked(now time.Time, g *Group, e *Elect) bool {
	if master := g.Replica(g.Master); master == nil || e.Lossy || !c.live.Alive(now, g, master) {
		return true
	}
	r, found := c.requested[g.Name]
	if !found || r.Epoch != g.Epoch || now.Sub(r.until) > resignTime {
		r = requestedHandover{Handover{Group: g.Name, Epoch: g.Epoch, To: e.Master}, now.Add(resignTime)}
		c.requested[g.Name] = r
	}
	return now.After(r.until)
}

// electionFor returns the election that a request leads to, or nil if another master was elected already.
func (c *Controller) electionFor(now time.Time, g *Group, q *protocol.ElectMasterRequest) (*Elect, error) {
	master := g.Replica(g.Master)
	switch {
	case q.ResignedEpoch > 0:
		if q.ResignedEpoch != g.Epoch || q.BrokerID != g.Master {
			return nil, nil
		}
		if q.Stops && master != nil {
			c.live.Stops(now, g, master)
		}
		e, err := c.choose(now, g, g.Master)
		if h := c.handoverLocked(g); err == nil && h != nil && slices.Contains(e.InSync, h.To) {
			e.Master = h.To
		}
		if err == nil && q.Stops {
			e.InSync = slices.DeleteFunc(e.InSync, func(id int64) bool { return id == q.BrokerID })
		}
		return e, err
	case master != nil && c.live.Alive(now, g, master) && (!q.Designate || q.BrokerID == master.ID):
		return nil, protocol.Errorf(protocol.ControllerMasterStillExist, "The old master %s is still alive", master.Addr)
	case q.Designate:
		r := g.Replica(q.BrokerID)
		if r == nil || r.Registration == 0 || !c.live.Alive(now, g, r) {
			return nil, protocol.Errorf(protocol.ControllerElectMasterFailed, "broker %d of group %s does not run, or cannot be master", q.BrokerID, g.Name)
		}
		switch unhealthy := c.live.checkDesignated(now, g, r); {
		case unhealthy != nil:
			return nil, unhealthy
		case g.Epoch == 0:
			if err := c.live.checkFirstMaster(now, g, r); err != nil && !q.Lossy {
				return nil, err
			}
			return &Elect{Group: g.Name, Master: r.ID}, nil
		case q.Lossy:
			return c.live.Force(now, g, r)
		case !g.IsInSync(r.ID) || r.Suspect != "":
			return nil, protocol.Errorf(protocol.ControllerElectMasterFailed, "broker %d of group %s may lack acknowledged messages", q.BrokerID, g.Name)
		}
		e, err := c.choose(now, g, 0)
		if err == nil {
			e.Master = r.ID
		}
		return e, err
	}
	return c.choose(now, g, 0)
}

func (c *Controller) choose(now time.Time, g *Group, except int64) (*Elect, error) {
	e, err := c.live.Choose(now, g, except)
	if err = cmp.Or(c.waitsForHolderLocked(now, g), err); err != nil {
		return nil, protocol.Errorf(protocol.ControllerElectMasterFailed, "%v", err)
	}
	return e, nil
}

// elected returns the response to 1002. Its keys are quoted, because mqadmin cannot read the others (Java's controller has that fault).
func (c *Controller) elected(g *Group) *remoting.Command {
	info := masterInfo(g)
	body := protocol.ElectMasterBody{
		Group:        protocol.BrokerMemberGroup{BrokerAddrs: map[int64]string{}, BrokerName: g.Name, Cluster: g.Cluster},
		SyncStateSet: append([]int64{}, g.InSync...),
	}
	for _, r := range g.Replicas {
		body.Group.BrokerAddrs[r.ID] = r.Addr
	}
	return &remoting.Command{Header: header.Of(&info), Body: javajson.Marshal(&body, javajson.Standard)}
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

// cleanBrokerData serves 1011.
func (c *Controller) cleanBrokerData(x *remoting.Exchange, done func(*remoting.Command, error)) {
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
			done(nil, protocol.Errorf(protocol.ControllerInvalidCleanBrokerMetadata, "brokerControllerIdsToClean: %q is not a broker id", text))
			return
		}
		e.IDs = append(e.IDs, id)
	}
	whole := len(e.IDs) == 0 // the brokers would lose their master, and which of them have all messages
	if g := c.state.Group(q.BrokerName); g != nil && (!q.CleanLiving || whole) {
		c.mu.Lock()
		i := slices.IndexFunc(g.Replicas, func(r *Replica) bool {
			return (whole || slices.Contains(e.IDs, r.ID)) && c.live.Alive(time.Now(), g, r)
		})
		c.mu.Unlock()
		if i >= 0 {
			remedy := ""
			if whole {
				remedy = ": stop all brokers of the group first"
			}
			done(nil, protocol.Errorf(protocol.ControllerInvalidCleanBrokerMetadata, "Broker %s is still alive, clean up failure%s", g.Replicas[i].Addr, remedy))
			return
		}
	}
	c.propose(Event{Remove: e}, func(r Result) { done(nil, r.Err) })
}

// removeServer serves 900103: it removes the brokers of a server that do not run, then the server. So the request can be repeated if it fails.
// It responds when all are removed, also if the server was not in the cluster.
func (c *Controller) removeServer(x *remoting.Exchange, done func(*remoting.Command, error)) {
	var q protocol.RemoveServerRequest
	if err := header.Decode(x.Request.Fields, &q); err != nil {
		done(nil, err)
		return
	}
	c.log.Info("removing a server from the cluster", "addr", q.Addr, "by", x.Conn.RemoteAddr())
	c.removeStopped(q.Addr, time.Now(), done)
}

// removeStopped is removeServer for a request that arrived at the time began. It calls itself until the server is removed.
func (c *Controller) removeStopped(addr string, began time.Time, done func(*remoting.Command, error)) {
	again := func() {
		time.AfterFunc(tick, func() { c.consensus.call(func() { c.removeStopped(addr, began, done) }) })
	}
	now, conf := time.Now(), c.consensus.conf
	i := c.indexOfAddr(addr)
	tooMany := len(conf.GetVotersOutgoing()) > 0 || len(conf.GetVoters()) > voters(len(c.state.Nodes)) // see checkVoters
	switch {
	case !c.consensus.self:
		done(nil, errNotLeader)
		return
	case i < 0 && !tooMany:
		done(nil, nil)
		return
	case i < 0:
	case now.Sub(c.heard[c.state.Nodes[i].ID]) < runningTimeout && !c.isEmptied(&c.state.Nodes[i]): // it may have been stopped just now
		if now.Sub(began) > 2*runningTimeout {
			done(nil, protocol.Errorf(protocol.ControllerInvalidRequest, "the server %s runs: stop it first", addr))
			return
		}
	case now.Sub(c.changing) >= changeTimeout:
		if e := c.stoppedBrokers(now, &c.state.Nodes[i]); e != nil {
			c.log.Info("removing brokers of a server that is removed", "addr", addr, "group", e.Group, "broker_ids", e.IDs)
			c.propose(Event{Remove: e}, func(r Result) {
				if r.Err != nil {
					done(nil, r.Err)
					return
				}
				again()
			})
			return
		}
		c.changeNodes(now, []*raftpb.ConfChangeSingle{{Type: raftpb.ConfChangeRemoveNode.Enum(), NodeId: new(c.state.Nodes[i].ID)}})
	}
	again()
}

// stoppedBrokers returns the event that removes the brokers of a server that do not run from one of their groups; nil if there are none.
func (c *Controller) stoppedBrokers(now time.Time, server *Node) *Remove {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, g := range c.state.Groups {
		e := &Remove{Group: g.Name}
		for _, r := range g.Replicas {
			if c.state.ServerOf(r) == server && !c.live.Alive(now, g, r) {
				e.IDs = append(e.IDs, r.ID)
			}
		}
		if len(e.IDs) > 0 {
			return e
		}
	}
	return nil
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
