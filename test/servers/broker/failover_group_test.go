// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/testcluster/testport"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// testController answers brokers like a controller. The test decides who is the master.
type testController struct {
	t    testing.TB
	addr string

	mu            sync.Mutex
	info          protocol.MasterInfo
	set           protocol.SyncStateSet
	addrs         map[int64]string
	ids           map[string]int64 // by instance, because a broker repeats a request that has timed out
	registrations map[int64]int64
	suspect       map[int64]protocol.Suspicion // as the last process has registered
	unreachable   map[int64]bool               // requests of these brokers get no response
	held          bool                         // the in-sync set does not change
	old           bool                         // it sends no registration numbers
	ends          map[int64]int64
	resignations  int

	before []func(x *remoting.Exchange) (handled bool)
}

// startController starts a controller. Each of the functions may handle its requests before it does so.
func startController(t testing.TB, before ...func(x *remoting.Exchange) (handled bool)) *testController {
	c := &testController{t: t, addrs: map[int64]string{}, ids: map[string]int64{}, registrations: map[int64]int64{}, suspect: map[int64]protocol.Suspicion{}, unreachable: map[int64]bool{}, ends: map[int64]int64{}, before: before}
	l := testport.Listen(t)
	c.addr = l.Addr().String()
	s := remoting.NewServer(c, remoting.DefaultConfig())
	served := make(chan error, 1)
	go func() { served <- s.Serve(l) }()
	t.Cleanup(func() {
		_ = s.Close()
		<-served
	})
	return c
}

// ServeCommand implements remoting.Handler.
func (c *testController) ServeCommand(x *remoting.Exchange) {
	for _, handle := range c.before {
		if handle(x) {
			return
		}
	}
	reply := x.ReplyTo()
	c.mu.Lock()
	resp, from := c.answer(&x.Request)
	silent := c.unreachable[from]
	c.mu.Unlock()
	if silent {
		reply.Skip()
		return
	}
	reply.Send(resp)
}

func (c *testController) answer(req *remoting.Command) (resp *remoting.Command, from int64) {
	body := func() []byte {
		if c.set.Registrations = c.registrations; c.old {
			c.set.Registrations = nil
		}
		return javajson.Marshal(&c.set, javajson.Bare)
	}
	switch req.Code {
	case protocol.ControllerRegisterBroker:
		var r protocol.RegisterReplicaRequest
		if err := header.Decode(req.Fields, &r); err != nil {
			c.t.Error(err)
		}
		if r.BrokerID == 0 {
			r.BrokerID = cmp.Or(c.ids[r.Instance], int64(len(c.addrs)+1))
			c.ids[r.Instance] = r.BrokerID
		}
		c.addrs[r.BrokerID] = r.BrokerAddr
		c.registrations[r.BrokerID]++
		c.suspect[r.BrokerID] = r.Suspect
		return &remoting.Command{Body: body(), Header: header.Of(&protocol.RegisterReplicaResponse{
			MasterInfo: c.info, BrokerID: r.BrokerID, Registration: c.registrations[r.BrokerID], Suspect: r.Suspect != "" && slices.Contains(c.set.Members, r.BrokerID),
		})}, r.BrokerID
	case protocol.BrokerHeartbeat:
		var r protocol.BrokerHeartbeatRequest
		if err := header.Decode(req.Fields, &r); err != nil {
			c.t.Error(err)
		}
		c.ends[*r.BrokerID] = *r.MaxOffset
		return &remoting.Command{Body: body(), Header: header.Of(&protocol.ReplicaHeartbeatResponse{MasterInfo: c.info, Lease: true})}, *r.BrokerID
	case protocol.ControllerGetSyncStateData:
		var group protocol.GroupSyncState
		for _, id := range slices.Sorted(maps.Keys(c.addrs)) {
			group.InSync = append(group.InSync, protocol.ReplicaState{BrokerID: id, BrokerAddr: c.addrs[id]})
		}
		return &remoting.Command{Body: javajson.Marshal(&protocol.SyncStateData{Groups: map[string]protocol.GroupSyncState{"broker-a": group}}, javajson.Bare)}, 0
	case protocol.ControllerAlterSyncStateSet:
		var r protocol.AlterSyncStateSetRequest
		var set protocol.SyncStateSet
		if err := header.Decode(req.Fields, &r); err != nil {
			c.t.Error(err)
		}
		if err := javajson.Unmarshal(req.Body, &set); err != nil {
			c.t.Error(err)
		}
		if c.unreachable[r.MasterID] {
			return nil, r.MasterID
		}
		if c.held {
			return &remoting.Command{Code: protocol.ControllerNotLeader}, r.MasterID
		}
		code := int32(protocol.Success)
		switch {
		case r.MasterEpoch != c.info.MasterEpoch:
			return &remoting.Command{Code: protocol.ControllerFencedMasterEpoch}, r.MasterID
		case set.Epoch != c.set.Epoch:
			code = protocol.ControllerFencedSyncStateSetEpoch
		default:
			c.set.Members = set.Members
			c.set.Epoch++
			c.info.SyncStateSetEpoch = c.set.Epoch
		}
		return &remoting.Command{Code: code, Body: body(), Header: header.Of(&protocol.AlterSyncStateSetResponse{SyncStateSetEpoch: c.set.Epoch})}, r.MasterID
	case protocol.ControllerElectMaster:
		var r protocol.ElectMasterRequest
		if err := header.Decode(req.Fields, &r); err != nil {
			c.t.Error(err)
		}
		c.resignations++
		others := slices.DeleteFunc(slices.Clone(c.set.Members), func(id int64) bool { return id == r.BrokerID })
		if r.ResignedEpoch != c.info.MasterEpoch || len(others) == 0 {
			return &remoting.Command{Code: protocol.ControllerElectMasterFailed}, r.BrokerID
		}
		c.electLocked(others[0], others[1:]...)
		return &remoting.Command{Header: header.Of(new(c.info))}, r.BrokerID
	}
	return &remoting.Command{Code: protocol.RequestCodeNotSupported}, 0
}

// elect sets the master and the other members of the in-sync set.
func (c *testController) elect(master int64, members ...int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.electLocked(master, members...)
}

func (c *testController) electLocked(master int64, members ...int64) {
	c.info.MasterID, c.info.MasterAddr = &master, c.addrs[master]
	c.info.MasterEpoch++
	c.set.Epoch++
	c.set.Members = append(slices.Clone(members), master)
	c.info.SyncStateSetEpoch = c.set.Epoch
}

// isolate determines whether the controller answers a broker.
func (c *testController) isolate(id int64, isolated bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.unreachable[id] = isolated
}

// hold determines whether the in-sync set stays the same.
func (c *testController) hold(held bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.held = held
}

func (c *testController) members() []int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Sorted(slices.Values(c.set.Members))
}

// replica is a broker of a group with a controller.
type replica struct {
	running
	server *broker.Server
	id     int64
}

// startReplica runs a replica with a fixed address, so that it can be started again with the returned settings.
func startReplica(t testing.TB, c *testController, cfg broker.Config, change ...func(*broker.Deps)) *replica {
	t.Helper()
	cfg.Replication.Controller, cfg.Replication.Controllers = true, []string{c.addr}
	r := startServer(t, cfg, change...)
	r.until("the replica is registered", func() bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		for id, addr := range c.addrs {
			if addr == r.addr && c.registrations[id] > 0 {
				r.id = id
			}
		}
		return r.id > 0
	})
	return r
}

// startServer runs a Server with a fixed address.
func startServer(t testing.TB, cfg broker.Config, change ...func(*broker.Deps)) *replica {
	t.Helper()
	main, slaves := listenAt(t, cfg.Identity.Port), listenAt(t, cfg.Identity.HAPort)
	cfg.Identity.Port, cfg.Identity.HAPort = int32(main.Addr().(*net.TCPAddr).Port), int32(slaves.Addr().(*net.TCPAddr).Port)
	r := &replica{TB: t, cfg: cfg, addr: main.Addr().String(), log: &logText{}}
	deps := r.testDeps()
	deps.Slaves = slaves
	for _, f := range change {
		f(&deps)
	}
	var err error
	r.server, err = broker.Open(context.Background(), cfg, deps)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var parts sync.WaitGroup
	for _, part := range []func() error{func() error { return r.server.Serve(main, nil) }, func() error { return r.server.Run(ctx) }} {
		parts.Go(func() {
			if err := part(); err != nil && !errors.Is(err, faultfs.ErrPowerCut) {
				t.Errorf("replica: %v", err)
			}
		})
	}
	r.client = remoting.NewClient(nil, testport.Dialer(t), remoting.DefaultConfig())
	var once sync.Once
	r.stop = func() {
		once.Do(func() {
			drain, done := context.WithTimeout(context.Background(), testTimeout)
			defer done()
			if err := r.server.Shutdown(drain); err != nil && !errors.Is(err, faultfs.ErrPowerCut) {
				t.Errorf("shutdown: %v", err)
			}
			cancel()
			parts.Wait()
			_ = r.client.Close()
		})
	}
	t.Cleanup(r.stop)
	t.Cleanup(r.checkLog)
	return r
}

// listenAt listens on a port that the test has got before, or on a new one if port is 0.
func listenAt(t testing.TB, port int32) net.Listener {
	t.Helper()
	if port == 0 {
		return testport.Listen(t)
	}
	return testport.ListenAt(t, fmt.Sprintf("127.0.0.1:%d", port))
}

// replicaGroup is a group of replicas with its controller.
type replicaGroup struct {
	*testController
	replicas []*replica
	topic    string
}

// startReplicas starts a group of n replicas. The first one is the master, and all are in the in-sync set.
func startReplicas(t testing.TB, n int, change ...func(*broker.Config)) *replicaGroup {
	t.Helper()
	g := &replicaGroup{testController: startController(t), topic: "T"}
	for range n {
		cfg := testConfig(t, change...)
		g.replicas = append(g.replicas, startReplica(t, g.testController, cfg))
	}
	g.elect(1)
	master := g.replicas[0]
	master.until("the first replica is master", func() bool { return g.create(master) })
	master.until("all replicas are in the in-sync set", func() bool { return len(g.members()) == n })
	return g
}

// restart restarts all replicas, so that they have their messages on disk only. It returns the first one when that is the master and all are in
// the in-sync set.
func (g *replicaGroup) restart() (master *replica) {
	g.t.Helper()
	for i, r := range g.replicas {
		r.stop()
		g.replicas[i] = startReplica(g.t, g.testController, r.cfg)
	}
	g.elect(1)
	master = g.replicas[0]
	master.until("all replicas are in the in-sync set", func() bool { return len(g.members()) == len(g.replicas) })
	return master
}

func (g *replicaGroup) create(r *replica) bool {
	return r.call(protocol.UpdateAndCreateTopic, ext{
		"topic": g.topic, "defaultTopic": protocol.TopicDefault, "readQueueNums": 1, "writeQueueNums": 1, "perm": 6, "topicFilterType": "SINGLE_TAG",
		"topicSysFlag": 0, "order": false,
	}).Code == protocol.Success
}

// accepts waits until a replica accepts messages as the master.
func (g *replicaGroup) accepts(r *replica, body string) {
	r.Helper()
	r.untilAccepted("replica accepts messages", g.topic, body, nil, router.ForwardedMark)
}

// sendTo sends a message that the replica does not forward.
func (g *replicaGroup) sendTo(r *replica, body string) answer {
	r.Helper()
	return r.callAt(r.addr, &remoting.Command{Code: protocol.SendMessageV2, Remark: router.ForwardedMark, Fields: sendExt(g.topic, nil).fields(), Body: []byte(body)})
}

// bodies returns all messages that a replica has.
func (g *replicaGroup) bodies(r *replica) (all []string) {
	r.Helper()
	for at := int64(0); ; {
		a := r.pull(g.topic, protocol.GroupTools, at, nil)
		if a.Code != protocol.Success {
			return all
		}
		for _, m := range a.records() {
			all = append(all, string(m.Body))
			at = m.QueueOffset + 1
		}
	}
}

func (g *replicaGroup) has(r *replica, want ...string) {
	r.Helper()
	var got []string
	defer func() {
		if !slices.Equal(got, want) {
			r.Logf("replica %d has %v", r.id, got)
		}
	}()
	r.until(fmt.Sprintf("replica %d has %v", r.id, want), func() bool { got = g.bodies(r); return slices.Equal(got, want) })
}

// removeSoon sets small log files and a retention time of 0.
func removeSoon(c *broker.Config) {
	c.Store.LogFileBytes = 64 << 10
	c.Store.Retention.Reserved, c.Store.Retention.Interval = 0, 100*time.Millisecond
}

// removeFirst sends messages to the master until it has removed its first ones.
func (g *replicaGroup) removeFirst(master *replica) {
	master.Helper()
	for range 300 {
		g.accepts(master, strings.Repeat("x", 1000))
	}
	master.until("the first files are removed", func() bool {
		master.success(protocol.DeleteExpiredCommitLog, nil)
		begin, _ := master.server.Broker().Probe().Store.LogRange()
		return begin > 0
	})
}

// hasLast waits until a replica has the last message of the master.
func (g *replicaGroup) hasLast(r, master *replica, body string) {
	r.Helper()
	r.until("the replica has the last message", func() bool {
		_, end := master.server.Broker().Probe().Store.QueueRange(g.topic, 0)
		a := r.pull(g.topic, protocol.GroupTools, end-1, nil)
		return a.Code == protocol.Success && a.bodies() == body
	})
}

// startHanging starts a group of two replicas, of which the first one is the master. Syncs of the other one's log hang from the call of hang on,
// until release is called.
func startHanging(t *testing.T, change func(*broker.Config)) (g *replicaGroup, hang, release func()) {
	var hangs atomic.Bool
	released := make(chan struct{})
	release = sync.OnceFunc(func() { close(released) })
	g = startWithDisk(t, 1, func(op faultfs.Op) error {
		if op.Kind == faultfs.OpSync && strings.Contains(op.Path, "commitlog") && hangs.Load() {
			<-released
		}
		return nil
	}, func(c *broker.Config) { c.Store.Flush, c.Replication.Timeout = store.SyncFlush, testTimeout }, change)
	t.Cleanup(release)
	return g, func() { hangs.Store(true) }, release
}

// startWithDisk starts a group of two replicas. The first one is the master, and both are in the in-sync set. fail is called before each
// operation on the disk of one of them, and returns its error.
func startWithDisk(t *testing.T, replica int, fail func(faultfs.Op) error, change ...func(*broker.Config)) *replicaGroup {
	t.Helper()
	g := &replicaGroup{testController: startController(t), topic: "T"}
	disk := faultfs.NewDisk()
	disk.FailWrites(fail)
	for i := range 2 {
		cfg := testConfig(t, change...)
		g.replicas = append(g.replicas, startReplica(t, g.testController, cfg, func(d *broker.Deps) {
			if i == replica {
				d.FS = disk
			}
		}))
	}
	g.elect(1)
	master := g.replicas[0]
	master.until("the first replica is master", func() bool { return g.create(master) })
	master.until("both are in the in-sync set", func() bool { return len(g.members()) == 2 })
	return g
}

func syncFlush(c *broker.Config) { c.Store.Flush = store.SyncFlush }

// acceptsAny sends a message to the replicas in turns until one accepts it.
func (g *replicaGroup) acceptsAny(body string, replicas ...*replica) {
	replicas[0].Helper()
	replicas[0].until("a replica accepts messages", func() bool {
		return slices.ContainsFunc(replicas, func(r *replica) bool { return r.trySend(g.topic, body, nil).Code == protocol.Success })
	})
}

// registersAs waits until a replica has registered as suspect for a reason.
func (g *replicaGroup) registersAs(r *replica, suspect protocol.Suspicion) {
	r.Helper()
	r.until("the replica has registered as suspect: "+string(suspect), func() bool {
		g.mu.Lock()
		defer g.mu.Unlock()
		return g.suspect[r.id] == suspect
	})
}
