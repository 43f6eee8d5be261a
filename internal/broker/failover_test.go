// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/replication"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/controller"
	"github.com/goddard-mq/goddard/internal/faultfs"
	"github.com/goddard-mq/goddard/internal/header"
	"github.com/goddard-mq/goddard/internal/javajson"
	"github.com/goddard-mq/goddard/internal/message"
	"github.com/goddard-mq/goddard/internal/protocol"
	"github.com/goddard-mq/goddard/internal/remoting"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/testcluster/testport"
	"github.com/goddard-mq/goddard/internal/vfs"
)

// testController answers brokers like a controller. The test decides who is the master.
type testController struct {
	t    testing.TB
	addr string

	mu            sync.Mutex
	info          protocol.MasterInfo
	set           protocol.SyncStateSet
	addrs         map[int64]string
	registrations map[int64]int64
	suspect       map[int64]string // as the last process has registered
	unreachable   map[int64]bool   // requests of these brokers get no response
	held          bool             // the in-sync set does not change
	old           bool             // it sends no registration numbers
	ends          map[int64]int64
	resignations  int

	before []func(x *remoting.Exchange) (handled bool)
}

// startController starts a controller. Each of the functions may handle its requests before it does so.
func startController(t testing.TB, before ...func(x *remoting.Exchange) (handled bool)) *testController {
	c := &testController{t: t, addrs: map[int64]string{}, registrations: map[int64]int64{}, suspect: map[int64]string{}, unreachable: map[int64]bool{}, ends: map[int64]int64{}, before: before}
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
			r.BrokerID = int64(len(c.addrs) + 1)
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
		for id, addr := range c.addrs {
			group.InSync = append(group.InSync, protocol.ReplicaState{BrokerID: id, BrokerAddr: addr})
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

// elect makes a broker the master. The in-sync set is that of the members.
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
	server *Server
	id     int64
}

// startReplica runs a replica with a fixed address, so that it can be started again with the returned settings.
func startReplica(t testing.TB, c *testController, cfg Config, change ...func(*Deps)) *replica {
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
func startServer(t testing.TB, cfg Config, change ...func(*Deps)) *replica {
	t.Helper()
	main, slaves := listenAt(t, cfg.Identity.Port), listenAt(t, cfg.Identity.HAPort)
	cfg.Identity.Port, cfg.Identity.HAPort = int32(main.Addr().(*net.TCPAddr).Port), int32(slaves.Addr().(*net.TCPAddr).Port)
	r := &replica{running: running{TB: t, cfg: cfg, addr: main.Addr().String(), log: &logText{}}}
	deps := Deps{Slaves: slaves, Logger: slog.New(slog.NewTextHandler(r.log, &slog.HandlerOptions{Level: slog.LevelInfo}))}
	for _, f := range change {
		f(&deps)
	}
	var err error
	r.server, err = Open(context.Background(), cfg, deps)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var parts sync.WaitGroup
	for _, part := range []func() error{func() error { return r.server.Serve(main, nil) }, func() error { return r.server.Run(ctx) }} {
		parts.Go(func() {
			if err := part(); err != nil {
				t.Errorf("replica: %v", err)
			}
		})
	}
	r.client = remoting.NewClient(nil, nil, remoting.DefaultConfig())
	var once sync.Once
	r.stop = func() {
		once.Do(func() {
			drain, done := context.WithTimeout(context.Background(), testTimeout)
			defer done()
			if err := r.server.Shutdown(drain); err != nil {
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

// group is a group of replicas.
type replicaGroup struct {
	*testController
	replicas []*replica
	topic    string
}

// startReplicas starts a group of n replicas. The first one is the master, and all are in the in-sync set.
func startReplicas(t testing.TB, n int, change ...func(*Config)) *replicaGroup {
	t.Helper()
	g := &replicaGroup{testController: startController(t), topic: "T"}
	for range n {
		cfg := testConfig(t, change...)
		cfg.Replication.Timeout = testTimeout // a message that is sent again would be there twice
		g.replicas = append(g.replicas, startReplica(t, g.testController, cfg))
	}
	g.elect(1)
	master := g.replicas[0]
	master.until("the first replica is master", func() bool { return g.create(master) })
	master.until("all replicas are in the in-sync set", func() bool { return len(g.members()) == n })
	return g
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
	r.until("replica accepts messages", func() bool { return g.sendTo(r, body).Code == protocol.Success })
}

// sendTo sends a message that the replica does not forward.
func (g *replicaGroup) sendTo(r *replica, body string) answer {
	r.Helper()
	return r.callAt(r.addr, &remoting.Command{Code: protocol.SendMessageV2, Remark: forwardedMark, Fields: sendExt(g.topic, nil).fields(), Body: []byte(body)})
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

// A master that is cut off from the others acknowledges nothing. When it returns, it removes what the others do not have, and follows.
func TestIsolatedMaster(t *testing.T) {
	g := startReplicas(t, 2, func(c *Config) { c.Store.Flush = store.SyncFlush })
	old, next := g.replicas[0], g.replicas[1]
	g.accepts(old, "a")
	g.has(next, "a")
	bootTime := func() string {
		var kv protocol.KVTable
		old.success(protocol.GetBrokerRuntimeInfo, nil).decode(&kv)
		return kv.Table["bootTimestamp"]
	}
	booted := bootTime()

	g.isolate(old.id, true)
	next.stop() // its reports end, too
	a := old.trySend(g.topic, "lost", nil)
	if a.Code != protocol.ServiceNotAvailable {
		t.Errorf("without followers and controller: %s %s", protocol.ResponseName(a.Code), a.Remark)
	}
	if got := g.bodies(old); !slices.Equal(got, []string{"a"}) {
		t.Errorf("consumers see %v", got)
	}
	next = startReplica(t, g.testController, next.cfg)
	g.elect(next.id)
	g.accepts(next, "b")

	g.isolate(old.id, false)
	old.until("the old master follows", func() bool { return len(g.members()) == 2 })
	g.has(old, "a", "b")
	if a := g.sendTo(old, "refused"); a.Code != protocol.ServiceNotAvailable {
		t.Errorf("send to a follower: %s %s", protocol.ResponseName(a.Code), a.Remark)
	}
	g.accepts(next, "c")
	g.has(old, "a", "b", "c")
	if got := bootTime(); got != booted {
		t.Errorf("bootTimestamp has changed from %s to %s, although the process was not restarted", booted, got)
	}
	old.stop()
	next.stop()
	sameLogs(t, &next.running, &old.running)
}

// A message becomes due while the master is cut off from the others. The master stores it once, although nobody confirms it for some time.
func TestIsolatedMasterDeliversOnce(t *testing.T) {
	g := startReplicas(t, 2)
	master, other := g.replicas[0], g.replicas[1]
	g.accepts(master, "a")
	master.send(g.topic, "delayed", props("DELAY=1"))
	g.isolate(master.id, true)
	other.stop()
	master.until("the master has given up to wait", func() bool {
		return g.stored(master, "delayed") > 2 || strings.Contains(master.log.String(), "wait for the slaves")
	})
	g.isolate(master.id, false)
	g.accepts(master, "b")
	if all := g.bodies(master); !slices.Equal(all, []string{"a", "delayed", "b"}) {
		t.Errorf("consumers get %v", all)
	}
}

// A transaction is committed at a master that is cut off from the others. The next master does not have the commit. So the old one must
// accept it again when it becomes the master once more.
func TestUnconfirmedCommitIsRepeated(t *testing.T) {
	g := startReplicas(t, 2)
	old, next := g.replicas[0], g.replicas[1]
	h := old.sendHalf(g.topic, "P", "committed", "UNIQ_KEY=K")
	if err := old.server.ChangeSettings([]config.KV{{Key: "slaveTimeout", Value: "100"}}); err != nil {
		t.Fatal(err)
	}
	g.isolate(old.id, true)
	next.stop()
	if a := old.endTransaction(h, commit, nil); a.Code == protocol.Success {
		t.Error("the commit is acknowledged although no other broker has it")
	}
	next = startReplica(t, g.testController, next.cfg)
	g.elect(next.id)
	g.accepts(next, "a")
	g.isolate(old.id, false)
	next.until("the old master follows", func() bool { return len(g.members()) == 2 })
	next.stop()
	g.elect(old.id)
	g.accepts(old, "b")
	if a := old.endTransaction(h, commit, ext{"fromTransactionCheck": true}); a.Code != protocol.Success {
		t.Errorf("the commit is refused: %s %s", protocol.ResponseName(a.Code), a.Remark)
	}
	g.has(old, "a", "b", "committed")
}

// Changes of the progress of groups are not acknowledged by a master that is cut off from the others: the next one does not have them.
func TestResetAtIsolatedMaster(t *testing.T) {
	g := startReplicas(t, 2)
	master, other := g.replicas[0], g.replicas[1]
	for _, group := range []string{"G", "H"} {
		if err := master.server.Broker().groups.Update(protocol.NewSubscriptionGroupConfig(group)); err != nil {
			t.Fatal(err)
		}
	}
	g.accepts(master, "a")
	master.success(protocol.UpdateConsumerOffset, ext{"consumerGroup": "G", "topic": g.topic, "queueId": 0, "commitOffset": 1})
	if err := master.server.ChangeSettings([]config.KV{{Key: "slaveTimeout", Value: "100"}}); err != nil {
		t.Fatal(err)
	}
	g.isolate(master.id, true)
	other.stop()
	if a := master.reset(g.topic, "G", ext{"queueId": 0, "offset": 0}); a.Code == protocol.Success {
		t.Error("a reset is acknowledged although no other broker has it")
	}
	if a := master.call(protocol.CloneGroupOffset, ext{"srcGroup": "G", "destGroup": "H", "topic": g.topic, "offline": true}); a.Code == protocol.Success {
		t.Error("copied offsets are acknowledged although no other broker has them")
	}
	g.isolate(master.id, false)
	g.accepts(master, "b")
	if a := master.reset(g.topic, "G", ext{"queueId": 0, "offset": 0}); a.Code != protocol.Success {
		t.Errorf("the reset is refused: %s", a.Remark)
	}
}

// The master has lost its disk and starts again. Clients with an old route still ask it for the offsets of groups. It must not respond that
// there are none: the groups would continue at the end of the queues.
func TestOffsetsAtEmptyReplica(t *testing.T) {
	c := startController(t)
	r := startReplica(t, c, testConfig(t))
	query := ext{"consumerGroup": "G", "topic": "T", "queueId": 0}
	if a := r.call(protocol.QueryConsumerOffset, query); a.Code != protocol.ServiceNotAvailable {
		t.Errorf("response %s %q", protocol.ResponseName(a.Code), a.Remark)
	}
	c.elect(r.id)
	r.until("the master responds that there is no offset", func() bool { return r.call(protocol.QueryConsumerOffset, query).Code == protocol.QueryNotFound })
}

// The first master of a group is killed soon after the others have joined it. When it is elected again, it has the offsets and the queue locks
// that it has acknowledged.
func TestFirstMasterIsKilled(t *testing.T) {
	g := startReplicas(t, 2)
	master := g.replicas[0]
	if err := master.server.Broker().groups.Update(protocol.NewSubscriptionGroupConfig("G")); err != nil {
		t.Fatal(err)
	}
	g.accepts(master, "a")
	master.success(protocol.UpdateConsumerOffset, ext{"consumerGroup": "G", "topic": g.topic, "queueId": 0, "commitOffset": 1})
	if !master.lockQueue("G", "first", g.topic, 0) {
		t.Fatal("the queue is not locked")
	}
	var last []byte
	changes := 0 // the second one since the requests above certainly contains them
	master.until("the start of the recovery is behind them", func() bool {
		g.sendTo(master, "b")
		b, err := os.ReadFile(filepath.Join(master.cfg.Store.Root, "checkpoint"))
		if err == nil && !bytes.Equal(b, last) {
			last = b
			changes++
		}
		return changes > 2
	})
	killed := master.afterCrash()
	g.elect(master.id, g.replicas[1].id)
	killed.until("it is the master", func() bool { return killed.failover.accepting.Load() })
	if offset, _ := killed.offsets.Query(g.topic, "G", 0); offset != 1 {
		t.Errorf("the committed offset is %d", offset)
	}
	if killed.lockQueue("G", "second", g.topic, 0) {
		t.Error("two clients have locked the queue")
	}
}

// A single broker joins a group. While it is opened again, the cluster gets other controllers.
func TestSettingsChangeWhileOpening(t *testing.T) {
	c := startController(t)
	r := startServer(t, testConfig(t))
	alone := r.server.Broker()
	r.server.JoinGroup(nil, []string{"127.0.0.1:1"}, "")
	if err := r.server.ChangeSettings([]config.KV{{Key: "controllerAddr", Value: c.addr}}); err != nil {
		t.Fatal(err)
	}
	r.until("the broker is open again", func() bool { return r.server.Broker() != alone })
	if got := r.server.Config().Replication.Controllers; !slices.Equal(got, []string{c.addr}) {
		t.Errorf("its controllers are %v, want %s", got, c.addr)
	}
}

// Alone, a replica would accept messages that are removed when it is back in its group.
func TestReplicaIsNotStartedAlone(t *testing.T) {
	r := startReplicas(t, 1).replicas[0]
	r.stop()
	cfg := r.cfg
	cfg.Replication.Controller, cfg.Replication.Controllers = false, nil
	if b, err := Open(t.Context(), cfg, Deps{}); err == nil || !strings.Contains(err.Error(), "belongs to a group whose controllers elect the master") {
		t.Errorf("error %v", err)
		if err == nil {
			_ = b.Shutdown(t.Context())
		}
	}
	files, _ := filepath.Glob(filepath.Join(cfg.Store.Root, "config", "replica.json*"))
	for _, file := range files {
		if err := os.Remove(file); err != nil {
			t.Error(err)
		}
	}
	b, err := Open(t.Context(), cfg, Deps{})
	if err != nil {
		t.Fatalf("after it has left the group: %v", err)
	}
	if err := b.Shutdown(t.Context()); err != nil {
		t.Error(err)
	}
}

// An operator has made a broker the master that lacks an acknowledged message. The old master returns, removes it, and follows.
func TestMasterThatLacksMessages(t *testing.T) {
	g := startReplicas(t, 2)
	old, next := g.replicas[0], g.replicas[1]
	g.accepts(old, "a")
	g.has(next, "a")
	next.stop()
	old.until("the master is alone in the in-sync set", func() bool { return len(g.members()) == 1 })
	g.accepts(old, "lost")
	g.has(old, "a", "lost")
	old.stop()

	next = startReplica(t, g.testController, next.cfg)
	g.elect(next.id)
	g.accepts(next, "b")
	old = startReplica(t, g.testController, old.cfg)
	next.until("the old master is in the in-sync set", func() bool { return len(g.members()) == 2 })
	g.accepts(next, "c")
	g.has(old, "a", "b", "c")
	old.stop()
	next.stop()
	sameLogs(t, &next.running, &old.running)
}

// A master fails before the deletion of a topic is confirmed. The next one removes its queues, although the others confirm the deletion late.
func TestDeletionIsConfirmedLate(t *testing.T) {
	g := startReplicas(t, 3)
	old, next, third := g.replicas[0], g.replicas[1], g.replicas[2]
	g.accepts(old, "a")
	g.has(next, "a")
	for _, r := range g.replicas[:2] {
		if err := r.server.ChangeSettings([]config.KV{{Key: "slaveTimeout", Value: "100"}}); err != nil {
			t.Fatal(err)
		}
	}
	g.hold(true)
	third.stop()
	if a := old.call(protocol.DeleteTopicInBroker, ext{"topic": g.topic}); a.Code == protocol.Success {
		t.Error("the deletion is acknowledged although one broker does not have it")
	}
	next.until("the next master has the deletion", func() bool {
		return next.server.Broker().store.LogEnd() == old.server.Broker().store.LogEnd()
	})
	old.stop()
	g.elect(next.id, third.id)
	other := &replicaGroup{topic: "other"}
	next.until("the next master does not wait any longer", func() bool {
		return next.server.Broker().isMaster() && !other.create(next) && !other.create(next)
	})
	g.hold(false)
	next.until("the queues are removed", func() bool { return len(next.server.Broker().store.Queues()) == 0 })
}

// The log is read from the disk, and nobody was elected while all replicas were down.
func TestAllReplicasRestart(t *testing.T) {
	g := startReplicas(t, 3)
	g.accepts(g.replicas[0], "a")
	for _, r := range g.replicas {
		r.stop()
	}
	for i, r := range g.replicas {
		g.replicas[i] = startReplica(t, g.testController, r.cfg)
	}
	g.elect(2, 1, 3)
	g.accepts(g.replicas[1], "b")
	for _, r := range g.replicas {
		g.has(r, "a", "b")
	}
}

// All replicas lose power. The next master does not know from its disk how far its log was readable, so the queue of delayed messages is short
// until another replica has confirmed the log. Messages that were delivered before are not delivered again.
func TestDelayedMessagesAfterPowerCut(t *testing.T) {
	g := startReplicas(t, 2, syncFlush)
	other, next := g.replicas[0], g.replicas[1]
	g.accepts(other, "a")
	g.has(next, "a")
	checkpoint := filepath.Join(next.cfg.Store.Root, "checkpoint")
	before, err := os.ReadFile(checkpoint)
	if err != nil {
		t.Fatal(err)
	}
	other.send(g.topic, "delayed", props("DELAY=1"))
	other.until("the message is delivered", func() bool { return len(g.bodies(other)) == 2 })
	end := other.server.Broker().store.LogEnd()
	other.send(g.topic, "timed", props("TIMER_DELAY_MS=100"))
	next.until("the replica knows that both were delivered", func() bool {
		b := next.server.Broker()
		p := b.state.progressOfTimers()
		return b.delay.Offset(1) == 1 && p != nil && p.LogOffset > end
	})
	g.hold(true)
	other.stop()
	next.stop()
	for path, content := range map[string][]byte{checkpoint: before, filepath.Join(next.cfg.Store.Root, "abort"): nil} {
		if err := os.WriteFile(path, content, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	next = startReplica(t, g.testController, next.cfg)
	g.elect(next.id, other.id)
	next.until("it is the master", func() bool { return next.server.Broker().failover.accepting.Load() })
	startReplica(t, g.testController, other.cfg)
	g.hold(false)
	g.accepts(next, "b")
	next.send(g.topic, "delayed later", props("DELAY=1"))
	g.has(next, "a", "delayed", "timed", "b", "delayed later")
}

// damageLog changes the first byte of a text in the first log file of a replica.
func damageLog(t *testing.T, r *replica, text string) {
	t.Helper()
	flipInRecord(t, r, text, beforeBody)
}

// A message is damaged everywhere, and consumers have skipped it. Later the next one is damaged, only at the master. A new replica copies that
// from the master all the same.
func TestDamageBehindALostMessage(t *testing.T) {
	g := startReplicas(t, 2)
	for _, body := range []string{"first message", "second message", "third message", "fourth message"} {
		g.accepts(g.replicas[0], body)
	}
	for i, r := range g.replicas {
		r.stop()
		damageLog(t, r, "second message")
		g.replicas[i] = startReplica(t, g.testController, r.cfg)
	}
	g.elect(1, 2)
	master := g.replicas[0]
	g.has(master, "first message", "third message", "fourth message")
	damageLog(t, master, "third message")
	cfg := testConfig(t)
	cfg.Replication.Timeout = testTimeout
	next := startReplica(t, g.testController, cfg)
	master.until("the new replica is in the in-sync set", func() bool { return len(g.members()) == 3 })
	g.has(next, "first message", "third message", "fourth message")
	g.has(master, "first message", "third message", "fourth message")
}

// A client ends transactions at offsets where no message begins. The master does not take that for damage, which it would look for at the
// other brokers, and store that they have no copy.
func TestTransactionAtAWrongOffset(t *testing.T) {
	g := startReplicas(t, 2)
	master := g.replicas[0]
	g.accepts(master, "first message")
	for at := range master.server.Broker().store.Readable() {
		a := master.call(protocol.EndTransaction, ext{"producerGroup": "p", "tranStateTableOffset": 0, "commitLogOffset": at, "commitOrRollback": 8})
		if a.Code != protocol.SystemError {
			t.Fatalf("offset %d: code %d %s", at, a.Code, a.Remark)
		}
	}
	if _, err := os.Stat(lostPartsPath(&master.cfg)); !os.IsNotExist(err) {
		t.Errorf("the broker has stored that parts of its log are lost: %v", err)
	}
}

// A slave asks for damage at offsets within undamaged messages. The master does not take them for lost.
func TestDamagedLogAtAWrongOffset(t *testing.T) {
	g := startReplicas(t, 2)
	alone := start(t)
	alone.send(alone.topic(), "first message", nil)
	g.accepts(g.replicas[0], "first message")
	for _, master := range []struct {
		*running
		end int64
	}{{&g.replicas[0].running, g.replicas[0].server.Broker().store.Readable()}, {alone, alone.Broker.store.Readable()}} {
		for at := range master.end {
			var d protocol.DamagedLog
			if err := javajson.Unmarshal(master.success(protocol.GetDamagedLog, ext{"offset": at}).Body, &d); err != nil {
				t.Fatal(err)
			}
			if d.Offset != at || len(d.Data) > 0 {
				t.Fatalf("%d bytes are damaged at %d", len(d.Data), at)
			}
		}
		if _, err := os.Stat(lostPartsPath(&master.cfg)); !os.IsNotExist(err) {
			t.Errorf("the broker has stored that parts of its log are lost: %v", err)
		}
		if strings.Contains(master.log.String(), "messages are lost") {
			t.Errorf("the log says that messages are lost:\n%s", master.log)
		}
	}
}

// A follower compares the end of its log with that of the master, which is damaged. The master gets the message from the follower.
func TestFollowerOfADamagedMaster(t *testing.T) {
	g := startReplicas(t, 2)
	for _, body := range []string{"first message", "second message", "third message"} {
		g.accepts(g.replicas[0], body)
	}
	for i, r := range g.replicas {
		r.stop()
		g.replicas[i] = startReplica(t, g.testController, r.cfg) // it has the messages on disk only
	}
	g.elect(1)
	master := g.replicas[0]
	master.until("the follower is in the in-sync set", func() bool { return len(g.members()) == 2 })
	g.replicas[1].stop()
	master.until("the follower has left the in-sync set", func() bool { return len(g.members()) == 1 })
	damageLog(t, master, "second message")
	g.replicas[1] = startReplica(t, g.testController, g.replicas[1].cfg)
	master.until("the follower is back in the in-sync set", func() bool { return len(g.members()) == 2 })
	for _, r := range g.replicas {
		g.has(r, "first message", "second message", "third message")
		r.stop()
	}
	sameLogs(t, &master.running, &g.replicas[1].running)
}

// The same message is damaged in both logs, but not the same byte.
func TestLogsAreDamagedDifferently(t *testing.T) {
	g := startReplicas(t, 2)
	for _, body := range []string{"first message", "second message", "third message"} {
		g.accepts(g.replicas[0], body)
	}
	for i, text := range []string{"second message", "cond message"} {
		g.replicas[i].stop()
		damageLog(t, g.replicas[i], text)
		g.replicas[i] = startReplica(t, g.testController, g.replicas[i].cfg)
	}
	g.elect(1)
	g.replicas[0].until("the follower is in the in-sync set", func() bool { return len(g.members()) == 2 })
	g.accepts(g.replicas[0], "fourth message")
	for _, r := range g.replicas {
		g.has(r, "first message", "third message", "fourth message")
	}
}

// Damage of the last messages is found after a crash. The follower copies them from the master.
func TestDamagedFollower(t *testing.T) {
	g := startReplicas(t, 2)
	master, follower := g.replicas[0], g.replicas[1]
	for _, body := range []string{"first message", "second message", "third message"} {
		g.accepts(master, body)
	}
	g.has(follower, "first message", "second message", "third message")
	follower.stop()
	master.until("the follower has left the in-sync set", func() bool { return len(g.members()) == 1 })

	damageLog(t, follower, "second message")
	if err := os.WriteFile(filepath.Join(follower.cfg.Store.Root, "abort"), nil, 0o644); err != nil { // as after a crash
		t.Fatal(err)
	}
	follower = startReplica(t, g.testController, follower.cfg)
	master.until("the follower is back in the in-sync set", func() bool { return len(g.members()) == 2 })
	g.accepts(master, "fourth message")
	g.has(follower, "first message", "second message", "third message", "fourth message")
	var epochs protocol.EpochCache
	if err := javajson.Unmarshal(follower.success(protocol.GetBrokerEpochCache, nil).Body, &epochs); err != nil {
		t.Fatal(err)
	}
	if len(epochs.Epochs) != 1 || epochs.Epochs[0] != (protocol.EpochEntry{Epoch: 1, End: epochs.LogEnd}) || epochs.LogEnd == 0 {
		t.Errorf("epochs of the follower: %+v", epochs)
	}
	master.stop()
	follower.stop()
	sameLogs(t, &master.running, &follower.running)
}

// A broker with the messages of another cluster keeps them in a directory, and copies those of the group.
func TestReplicaWithOtherMessages(t *testing.T) {
	alone := start(t)
	alone.fill(alone.topic(), 20, "")
	alone.stop()
	g := startReplicas(t, 2)
	g.accepts(g.replicas[0], "a")
	cfg := alone.cfg
	cfg.Identity.Port = 0
	third := startReplica(t, g.testController, cfg)
	g.replicas[0].until("the third replica is in the in-sync set", func() bool { return len(g.members()) == 3 })
	g.has(third, "a")
	if old, _ := filepath.Glob(filepath.Join(cfg.Store.Root, "commitlog.replaced-*", "*")); len(old) == 0 {
		t.Error("the old messages are gone")
	}
}

func TestMinInSyncReplicas(t *testing.T) {
	g := startReplicas(t, 2, func(c *Config) { c.Replication.MinInSync = 2 })
	master, follower := g.replicas[0], g.replicas[1]
	g.accepts(master, "a")
	follower.stop()
	master.until("messages are refused", func() bool { return master.trySend(g.topic, "b", nil).Code == protocol.SystemError })
	startReplica(t, g.testController, follower.cfg)
	g.accepts(master, "c")
}

// With allAckInSyncStateSet=false, a master fails that has acknowledged messages which nobody else has. It keeps them in a file when it returns,
// also if the next master has removed the messages before them meanwhile.
func TestTruncatedMessagesAreKept(t *testing.T) {
	t.Run("soon", func(t *testing.T) { testTruncatedMessagesAreKept(t, false) })
	t.Run("after a long time", func(t *testing.T) { testTruncatedMessagesAreKept(t, true) })
}

func testTruncatedMessagesAreKept(t *testing.T, long bool) {
	g := startReplicas(t, 2, removeSoon, func(c *Config) { c.Replication.AllAck, c.Replication.Replicas = false, 1 })
	old, next := g.replicas[0], g.replicas[1]
	g.accepts(old, "a")
	g.has(next, "a")
	g.hold(true)
	next.stop()
	old.until("the master does not wait", func() bool { return g.sendTo(old, "lost").Code == protocol.Success })
	g.has(old, "a", "lost")
	old.stop()
	g.hold(false)
	next = startReplica(t, g.testController, next.cfg)
	g.elect(next.id)
	g.accepts(next, "b")
	if long {
		g.removeFirst(next)
	}
	old = startReplica(t, g.testController, old.cfg)
	next.until("the old master follows", func() bool { return len(g.members()) == 2 })
	g.accepts(next, "last")
	if g.hasLast(old, next, "last"); !long {
		g.has(old, "a", "b", "last")
	}
	files, _ := filepath.Glob(filepath.Join(old.cfg.Store.Root, "truncated", "1", "*"))
	if len(files) != 1 {
		t.Fatalf("files with removed messages: %v", files)
	}
	b, err := os.ReadFile(files[0])
	if err != nil {
		t.Fatal(err)
	}
	records, err := message.DecodeAll(b)
	if err != nil || !slices.ContainsFunc(records, func(r message.Record) bool { return string(r.Body) == "lost" }) {
		t.Errorf("%s has %d records, without the removed message, %v", files[0], len(records), err)
	}
	if log := old.log.String(); !strings.Contains(log, "goddard message restore") || !strings.Contains(log, files[0]) {
		t.Error("the log of the broker does not name the file")
	}
}

// removeSoon makes a broker remove messages as soon as there are some others.
func removeSoon(c *Config) {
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
		begin, _ := master.server.Broker().store.LogRange()
		return begin > 0
	})
}

// hasLast waits until a replica has the last message of the master.
func (g *replicaGroup) hasLast(r, master *replica, body string) {
	r.Helper()
	r.until("the replica has the last message", func() bool {
		_, end := master.server.Broker().store.QueueRange(g.topic, 0)
		a := r.pull(g.topic, protocol.GroupTools, end-1, nil)
		return a.Code == protocol.Success && a.bodies() == body
	})
}

// startHanging starts a group of two replicas, of which the first one is the master. Syncs of the other one's log hang from the call of hang on,
// until release is called.
func startHanging(t *testing.T, change func(*Config)) (g *replicaGroup, hang, release func()) {
	var hangs atomic.Bool
	released := make(chan struct{})
	release = sync.OnceFunc(func() { close(released) })
	g = startWithDisk(t, 1, func(op faultfs.Op) error {
		if op.Kind == faultfs.OpSync && strings.Contains(op.Path, "commitlog") && hangs.Load() {
			<-released
		}
		return nil
	}, func(c *Config) { c.Store.Flush, c.Replication.Timeout = store.SyncFlush, testTimeout }, change)
	t.Cleanup(release)
	return g, func() { hangs.Store(true) }, release
}

// startWithDisk starts a group of two replicas. The first one is the master, and both are in the in-sync set. fail is called before each
// operation on the disk of one of them, and returns its error.
func startWithDisk(t *testing.T, replica int, fail func(faultfs.Op) error, change ...func(*Config)) *replicaGroup {
	t.Helper()
	g := &replicaGroup{testController: startController(t), topic: "T"}
	disk := faultfs.NewDisk()
	disk.FailWrites(fail)
	for i := range 2 {
		cfg := testConfig(t, change...)
		g.replicas = append(g.replicas, startReplica(t, g.testController, cfg, func(d *Deps) {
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

func syncFlush(c *Config) { c.Store.Flush = store.SyncFlush }

// The disk of a follower hangs while a message waits for it. The master continues alone, and says that there is only one copy.
func TestInSyncSetShrinksDuringSend(t *testing.T) {
	g, hang, release := startHanging(t, func(c *Config) { c.Replication.MinInSync = 2 })
	master := g.replicas[0]
	g.accepts(master, "a")
	hang()
	if a := g.sendTo(master, "b"); a.Code != protocol.SlaveNotAvailable {
		t.Errorf("while the in-sync set shrinks: %s %s", protocol.ResponseName(a.Code), a.Remark)
	}
	g.has(master, "a", "b")
	release()
	master.until("the follower is back in the in-sync set", func() bool { return len(g.members()) == 2 })
	g.accepts(master, "c")
}

// With allAckInSyncStateSet=false, the master does not wait for the others, as long as the controllers answer it.
func TestAsynchronousReplication(t *testing.T) {
	g, hang, _ := startHanging(t, func(c *Config) { c.Replication.AllAck, c.Replication.Replicas = false, 1 })
	master := g.replicas[0]
	g.accepts(master, "a")
	g.hold(true) // the in-sync set stays the same
	hang()
	master.until("the master does not wait", func() bool { return g.sendTo(master, "b").Code == protocol.Success })
	g.isolate(master.id, true)
	master.until("the lease has ended", func() bool {
		f := master.server.Broker().failover
		f.mu.Lock()
		defer f.mu.Unlock()
		return !f.replica.Leased(f.now())
	})
	if a := g.sendTo(master, "c"); a.Code != protocol.ServiceNotAvailable {
		t.Errorf("without controllers: %s %s", protocol.ResponseName(a.Code), a.Remark)
	}
	g.isolate(master.id, false)
	g.hold(false)
	g.accepts(master, "d")
}

// A master that stops makes another one the master first. Nothing is lost, and no message is stored twice.
func TestMasterResigns(t *testing.T) {
	t.Run("waits for all", func(t *testing.T) { testMasterResigns(t, true) })
	t.Run("waits for none", func(t *testing.T) { testMasterResigns(t, false) })
}

func testMasterResigns(t *testing.T, all bool) {
	g := startReplicas(t, 2, func(c *Config) { c.Replication.AllAck, c.Replication.Replicas = all, 1 })
	old, next := g.replicas[0], g.replicas[1]
	var sent []string
	for i := range 50 {
		sent = append(sent, fmt.Sprint("m", i))
		if i == 25 {
			go old.server.Leave()
		}
		g.acceptsAny(sent[i], old, next)
	}
	g.has(next, sent...)
	next.until("the other broker is the master", func() bool { return next.server.Broker().isMaster() })
}

// A planned switch does not leave behind a message that the master has accepted, but not written yet.
func TestPlannedSwitchWaitsForUnwrittenMessages(t *testing.T) {
	var slow, writing atomic.Bool
	blocked, release := context.WithCancel(t.Context())
	defer release()
	g := startWithDisk(t, 0, func(op faultfs.Op) error {
		if op.Kind == faultfs.OpWrite && strings.Contains(op.Path, "commitlog") && slow.Load() {
			writing.Store(true)
			<-blocked.Done()
		}
		return nil
	}, syncFlush)
	master := g.replicas[0]
	g.accepts(master, "a")
	b := master.server.Broker()
	slow.Store(true)
	sent := make(chan answer, 1)
	go func() { sent <- g.sendTo(master, "b") }()
	master.until("the master writes, and the slave has everything before", func() bool { return writing.Load() && b.failover.copied(0) })
	b.failover.resign(time.Millisecond, true)
	release()
	<-sent
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.resignations > 0 {
		t.Error("the master has resigned")
	}
}

// acceptsAny sends a message to the replicas in turns until one accepts it.
func (g *replicaGroup) acceptsAny(body string, replicas ...*replica) {
	replicas[0].Helper()
	replicas[0].until("a replica accepts messages", func() bool {
		return slices.ContainsFunc(replicas, func(r *replica) bool { return r.trySend(g.topic, body, nil).Code == protocol.Success })
	})
}

// The disk of the master fails once. Another broker takes over, and the old master copies what may not be on its disk.
func TestDiskOfMasterFails(t *testing.T) {
	var broken atomic.Bool
	g := startWithDisk(t, 0, func(op faultfs.Op) error {
		if op.Kind == faultfs.OpSync && strings.Contains(op.Path, "commitlog") && broken.CompareAndSwap(true, false) {
			return syscall.EIO
		}
		return nil
	}, syncFlush)
	old, next := g.replicas[0], g.replicas[1]
	g.accepts(old, "a")
	broken.Store(true)
	if a := old.trySend(g.topic, "b", nil); a.Code != protocol.ServiceNotAvailable {
		t.Errorf("while the disk fails: %s %s", protocol.ResponseName(a.Code), a.Remark)
	}
	g.accepts(next, "c")
	next.until("the old master is back in the in-sync set", func() bool { return len(g.members()) == 2 })
	g.accepts(next, "d")
	next.until("both have the same messages", func() bool {
		all := g.bodies(next)
		return slices.Equal(all, g.bodies(old)) && slices.Contains(all, "a") && slices.Contains(all, "d")
	})
}

// With ASYNC_FLUSH, the disk of a follower fails after it has confirmed messages. It opens its log without them. The controller must know, because
// the follower may be in the in-sync set.
func TestFollowerLosesMemory(t *testing.T) {
	var broken atomic.Bool
	g := startWithDisk(t, 1, func(op faultfs.Op) error {
		if op.Kind == faultfs.OpSync && strings.Contains(op.Path, "commitlog") && broken.CompareAndSwap(true, false) {
			return syscall.EIO
		}
		return nil
	}, func(c *Config) { c.Store.Flush, c.Store.Flushing.LeastPages = store.AsyncFlush, 0 })
	master, follower := g.replicas[0], g.replicas[1]
	g.accepts(master, "a")
	follower.until("it has synced its log", func() bool { return follower.server.Broker().store.Info().Flushed > 0 })
	broken.Store(true)
	g.accepts(master, "b")
	follower.until("a sync has failed", func() bool { return !broken.Load() })
	g.accepts(master, "c")
	g.registersAs(follower, protocol.SuspectMemory)
	master.until("the follower is back in the in-sync set", func() bool { return len(g.members()) == 2 })
	g.accepts(master, "d")
	g.has(follower, "a", "b", "c", "d")
}

// registersAs waits until a replica has registered as suspect for a reason.
func (g *replicaGroup) registersAs(r *replica, suspect string) {
	r.Helper()
	r.until("the replica has registered as suspect: "+suspect, func() bool {
		g.mu.Lock()
		defer g.mu.Unlock()
		return g.suspect[r.id] == suspect
	})
}

// A machine has lost power, and messages that were only in memory. Its broker is started twice before it reaches the controllers.
func TestSuspectReplicaRestarts(t *testing.T) {
	g := startReplicas(t, 2, func(c *Config) { c.Store.Flush = store.AsyncFlush })
	r := g.replicas[1]
	r.stop()
	identity, err := replication.OpenIdentity(vfs.OS, r.cfg.Store.Root, r.cfg.Identity.Cluster, r.cfg.Identity.Name)
	if err == nil {
		err = identity.Save(func(s *replication.Saved) { s.Memory, s.Boot = true, "before" })
	}
	if err != nil {
		t.Fatal(err)
	}
	alone := r.cfg
	alone.Replication.Controllers = []string{"127.0.0.1:1"}
	startServer(t, alone).stop()
	r = startReplica(t, g.testController, r.cfg)
	g.registersAs(r, protocol.SuspectMemory)
}

// The disk of a follower does not work for some time. The process goes on, because it may have other brokers and a controller.
func TestDiskOfFollowerFails(t *testing.T) {
	var broken atomic.Bool
	g := startWithDisk(t, 1, func(op faultfs.Op) error {
		if strings.Contains(op.Path, "commitlog") && broken.Load() {
			return syscall.EIO
		}
		return nil
	}, syncFlush)
	master, follower := g.replicas[0], g.replicas[1]
	broken.Store(true)
	g.accepts(master, "a")
	follower.until("the broker cannot be opened", func() bool { return strings.Contains(follower.log.String(), "the broker cannot be opened") })
	broken.Store(false)
	master.until("the follower is back in the in-sync set", func() bool { return len(g.members()) == 2 })
	g.accepts(master, "b")
	g.has(follower, "a", "b")
}

// A master whose disk is full is replaced. Its process goes on, and the broker follows when there is space again.
func TestFullDiskOfReplacedMaster(t *testing.T) {
	var full atomic.Bool
	g := startWithDisk(t, 0, func(op faultfs.Op) error {
		if op.Kind == faultfs.OpWrite && full.Load() {
			return syscall.ENOSPC
		}
		return nil
	}, syncFlush)
	old, next := g.replicas[0], g.replicas[1]
	g.accepts(old, "a")
	full.Store(true)
	g.elect(2)
	g.accepts(next, "b")
	old.until("the old master cannot follow", func() bool { return strings.Contains(old.log.String(), syscall.ENOSPC.Error()) })
	full.Store(false)
	next.until("the old master is in the in-sync set again", func() bool { return len(g.members()) == 2 })
	g.accepts(next, "c")
	g.has(old, "a", "b", "c")
	for line := range strings.Lines(old.log.String()) {
		if strings.Contains(line, "disconnected from the master") && strings.Contains(line, syscall.ENOSPC.Error()) {
			t.Errorf("it connects again at once, and logs this each time: %s", line)
		}
	}
}

// A broker that is elected while its process has no file descriptors left keeps running, and can be the master later.
func TestElectedWithoutFileDescriptors(t *testing.T) {
	t.Parallel()
	var exhausted atomic.Bool
	g := startWithDisk(t, 1, func(op faultfs.Op) error {
		if op.Kind == faultfs.OpCreate && exhausted.Load() {
			return syscall.EMFILE
		}
		return nil
	}, syncFlush)
	old, next := g.replicas[0], g.replicas[1]
	g.accepts(old, "a")
	exhausted.Store(true)
	g.elect(2)
	next.until("it cannot become the master", func() bool { return strings.Contains(next.log.String(), "opening the broker again") })
	exhausted.Store(false)
	next.until("it has registered again", func() bool {
		g.mu.Lock()
		defer g.mu.Unlock()
		return g.registrations[next.id] > 1
	})
	g.accepts(next, "b")
	g.has(old, "a", "b")
}

// Most controllers are lost, for example the leader of two. The log of a broker that starts names the remedy, but not before controllers that
// start at the same time have had time to elect a leader.
func TestStartWithoutControllers(t *testing.T) {
	cfg := testConfig(t)
	cfg.Replication.Controller, cfg.Replication.Controllers = true, []string{testport.Reserve(t)}
	began := time.Now()
	r := startServer(t, cfg)
	r.until("the remedy is logged", func() bool { return strings.Contains(r.log.String(), "goddard cluster recover") })
	if took := time.Since(began); took < reportAfter {
		t.Errorf("the remedy was logged after %v", took)
	}
}

// The disk of the only broker fails for good. It tries to find another master again and again, but logs this once.
func TestDiskOfOnlyBrokerFails(t *testing.T) {
	disk := faultfs.NewDisk()
	var broken atomic.Bool
	disk.FailWrites(func(op faultfs.Op) error {
		if op.Kind == faultfs.OpSync && strings.Contains(op.Path, "commitlog") && broken.Load() {
			return syscall.EIO
		}
		return nil
	})
	g := &replicaGroup{testController: startController(t), topic: "T"}
	cfg := testConfig(t, func(c *Config) { c.Store.Flush = store.SyncFlush })
	only := startReplica(t, g.testController, cfg, func(d *Deps) { d.FS = disk })
	g.elect(only.id)
	only.until("the replica is master", func() bool { return g.create(only) })
	broken.Store(true)
	if a := g.sendTo(only, "a"); a.Code != protocol.ServiceNotAvailable {
		t.Errorf("while the disk fails: %s %s", protocol.ResponseName(a.Code), a.Remark)
	}
	only.until("it has resigned three times", func() bool {
		g.mu.Lock()
		defer g.mu.Unlock()
		return g.resignations >= 3
	})
	for _, text := range []string{"the disk of this broker does not work", "have not elected another master"} {
		if n := strings.Count(only.log.String(), text); n != 1 {
			t.Errorf("%d log lines with %q", n, text)
		}
	}
	broken.Store(false)
	failed := only.server.Broker()
	g.elect(only.id)
	only.until("the broker is open again", func() bool { return only.server.Broker() != failed })
	g.accepts(only, "b")
}

// A port is used by one broker after the other. The first one may close it again when the next one uses it already.
func TestHeldListenerIsClosedOnce(t *testing.T) {
	port := testport.Listen(t)
	defer port.Close()
	old := newHeldListener(t.Context(), port)
	_ = old.Close()
	next := newHeldListener(t.Context(), port)
	_ = old.Close()
	conn, err := net.Dial("tcp", port.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	accepted, err := next.Accept()
	if err != nil {
		t.Fatal(err)
	}
	_ = accepted.Close()
}

// While a master stops, each request is answered, or certainly not executed.
func TestRequestsWhileMasterStops(t *testing.T) {
	g := startReplicas(t, 2)
	old, next := g.replicas[0], g.replicas[1]
	g.accepts(old, "first")
	const clients = 4
	var stored, sending sync.WaitGroup
	var acknowledged, uncertain atomic.Int64
	stored.Add(clients)
	for range clients {
		cfg := remoting.DefaultConfig()
		cfg.Language = remoting.LanguageGo
		client := remoting.NewClient(nil, nil, cfg)
		sending.Go(func() {
			defer client.Close()
			for n := 0; ; n++ {
				resp, err := client.Call(t.Context(), old.addr, &remoting.Command{Code: protocol.SendMessageV2, Fields: sendExt(g.topic, nil).fields(), Body: []byte("x")})
				switch {
				case errors.Is(err, syscall.ECONNREFUSED):
					return
				case errors.Is(err, remoting.ErrNotSent):
				case err != nil:
					t.Errorf("a request has no response: %v", err)
					return
				case resp.Code == protocol.Success:
					acknowledged.Add(1)
				case resp.Fields.Text("maybeStored") == "true": // the machine has stalled for seconds
					uncertain.Add(1)
				case resp.Code != protocol.GoAway:
					t.Errorf("code %d: %s", resp.Code, resp.Remark)
				}
				if n == 0 {
					stored.Done()
				}
			}
		})
	}
	stored.Wait()
	old.server.Leave()
	old.stop()
	sending.Wait()
	end, least := int64(0), 1+acknowledged.Load()
	next.until("all acknowledged messages can be read at the next master", func() bool {
		_, end = next.server.Broker().store.QueueRange(g.topic, 0)
		return end >= least
	})
	if end > least+uncertain.Load() {
		t.Errorf("%d messages, %d acknowledged, %d uncertain", end, least, uncertain.Load())
	}
}

// A replica returns after its master has removed the messages that it needs next.
func TestReplicaWasAwayForLong(t *testing.T) {
	g := startReplicas(t, 2, removeSoon)
	master, away := g.replicas[0], g.replicas[1]
	g.accepts(master, "first")
	g.has(away, "first")
	away.stop()
	g.removeFirst(master)
	away = startReplica(t, g.testController, away.cfg)
	master.until("the replica is back in the in-sync set", func() bool { return len(g.members()) == 2 })
	g.accepts(master, "last")
	g.hasLast(away, master, "last")
	if old, _ := filepath.Glob(filepath.Join(away.cfg.Store.Root, "*.replaced-*")); len(old) > 0 {
		t.Errorf("messages that the master has removed are kept in %v", old)
	}
}

// A broker has to copy the whole log of its master. It is killed while it removes its own. The next start continues with that.
func TestKilledWhileTheLogIsRemoved(t *testing.T) {
	var broken atomic.Bool
	disk := faultfs.NewDisk()
	disk.FailWrites(func(op faultfs.Op) error {
		if op.Kind == faultfs.OpRemove && strings.Contains(op.Path, "consumequeue") && broken.Load() {
			return syscall.EIO
		}
		return nil
	})
	g := startReplicas(t, 1)
	master := g.replicas[0]
	g.accepts(master, "a")
	cfg := testConfig(t)
	cfg.Identity.Port = 0
	follower := startReplica(t, g.testController, cfg, func(d *Deps) { d.FS = disk })
	master.until("the follower is in the in-sync set", func() bool { return len(g.members()) == 2 })
	g.has(follower, "a")
	broken.Store(true)
	_ = follower.server.Broker().failover.membership().Replace(true)
	follower.until("a part of the log is removed", func() bool { return strings.Contains(follower.log.String(), "the broker cannot be opened") })
	follower.stop()
	broken.Store(false)
	g.accepts(master, "b")
	follower = startReplica(t, g.testController, follower.cfg, func(d *Deps) { d.FS = disk })
	g.has(follower, "a", "b")
}

// The last files of a replica are missing when it starts, and its disk fails before it can say so. It says it at the next start.
func TestMissingFilesAreReported(t *testing.T) {
	var broken atomic.Bool
	disk := faultfs.NewDisk()
	disk.FailWrites(func(op faultfs.Op) error {
		if strings.Contains(op.Path, "replica.json") && broken.Load() {
			return syscall.EIO
		}
		return nil
	})
	g := startReplicas(t, 1)
	master := g.replicas[0]
	cfg := testConfig(t, func(c *Config) { c.Store.LogFileBytes = master.cfg.Store.LogFileBytes })
	cfg.Identity.Port = 0
	follower := startReplica(t, g.testController, cfg, func(d *Deps) { d.FS = disk })
	master.until("the follower is in the in-sync set", func() bool { return len(g.members()) == 2 })
	g.accepts(master, "a")
	g.has(follower, "a")
	follower.stop()
	for _, dir := range []string{"commitlog", "consumequeue"} {
		if err := disk.RemoveAll(filepath.Join(follower.cfg.Store.Root, dir)); err != nil {
			t.Fatal(err)
		}
	}
	broken.Store(true)
	failed := follower.cfg
	failed.Replication.Controller, failed.Replication.Controllers = true, []string{g.addr}
	if s, err := Open(t.Context(), failed, Deps{FS: disk}); err == nil {
		t.Error("the broker has started although its disk fails", s.Shutdown(t.Context()))
	}
	broken.Store(false)
	follower = startReplica(t, g.testController, follower.cfg, func(d *Deps) { d.FS = disk })
	g.registersAs(follower, damagedAt(0))
	master.until("the follower is back in the in-sync set", func() bool { return len(g.members()) == 2 })
	g.accepts(master, "b")
	g.has(follower, "a", "b")
}

// A single broker has continued with a damaged log, and another one replaces it later. It removes what follows the damage, to copy it again.
// Until then it must not be elected.
func TestDamagedMasterIsReplaced(t *testing.T) {
	g := startReplicas(t, 1)
	only := g.replicas[0]
	for _, body := range []string{"first message", "second message", "third message"} {
		g.accepts(only, body)
	}
	only.stop()
	damageLog(t, only, "third message")
	if err := os.WriteFile(filepath.Join(only.cfg.Store.Root, "abort"), nil, 0o644); err != nil { // as after a crash
		t.Fatal(err)
	}
	// Damage is reported if something may lack the message: here the queues, which are added again from the log.
	if err := os.RemoveAll(filepath.Join(only.cfg.Store.Root, "consumequeue")); err != nil {
		t.Fatal(err)
	}
	g.mu.Lock()
	g.set.Members = nil // it is admitted
	g.mu.Unlock()
	only = startReplica(t, g.testController, only.cfg)
	<-only.server.Broker().failover.ready
	g.elect(1)
	g.accepts(only, "fourth message")
	cfg := testConfig(t)
	cfg.Identity.Port = 0
	next := startReplica(t, g.testController, cfg)
	only.until("both are in the in-sync set", func() bool { return len(g.members()) == 2 })
	g.mu.Lock()
	g.suspect[1] = ""
	g.mu.Unlock()
	at, damaged := only.server.Broker().store.Damage()
	if !damaged {
		t.Fatal("the damage was not found")
	}
	g.elect(2, 1)
	g.registersAs(only, damagedAt(at))
	g.accepts(next, "fifth message")
	g.has(only, "first message", "second message", "fourth message", "fifth message")
}

// A follower has copied a damaged part of the log, but the next master does not have it. Other messages can follow there, which are not lost.
func TestRemovedDamageIsForgotten(t *testing.T) {
	g := startReplicas(t, 2)
	master, follower := g.replicas[0], g.replicas[1]
	old := master.server.Broker().store
	master.stop() // it writes to the log all the time
	f, end := follower.server.Broker().failover, old.LogEnd()
	follower.until("it has the whole log", func() bool { return f.b.store.LogEnd() == end })
	if err := f.lostLog.Add(replication.LogPart{Begin: end, End: end + 100}, 0); err != nil {
		t.Fatal(err)
	}
	if err := f.truncate(end); err != nil {
		t.Fatal(err)
	}
	if f.lostLog.Contains(end) {
		t.Error("messages at the offset of removed damage count as lost")
	}
}

// A broker is started again and again while no controller answers. They admit it later all the same.
func TestManyStartsWithoutControllers(t *testing.T) {
	s := &controller.State{}
	register := func(instance, previous string) error {
		return s.Apply(controller.Event{Register: &controller.Register{
			Group: "g", ID: 1, Addr: "127.0.0.1:1", Instance: instance, Previous: strings.Split(previous, ","),
		}}).Err
	}
	if err := register("admitted", ""); err != nil {
		t.Fatal(err)
	}
	starts := "admitted"
	for i := range 3000 {
		starts = appendInstance(starts, fmt.Sprint(i))
	}
	if err := register("last", starts); err != nil {
		t.Error(err)
	}
	if !strings.HasSuffix(starts, ",2998,2999") {
		t.Errorf("the last starts are missing: %s", starts)
	}
}

// A name server that is also a controller needs a long time for a registration, because the broker has many topics. It must get the
// heartbeats of the broker meanwhile: without them another broker would become the master.
func TestHeartbeatsDuringRegistration(t *testing.T) {
	heartbeats, registered := make(chan struct{}), make(chan struct{}, 1)
	c := startController(t, func(x *remoting.Exchange) bool {
		switch x.Request.Code {
		case protocol.BrokerHeartbeat:
			select {
			case heartbeats <- struct{}{}:
			default:
			}
		case protocol.RegisterBroker:
			for arrived := 0; arrived < 3 && !t.Failed(); arrived++ {
				select {
				case <-heartbeats:
				case <-time.After(testTimeout):
					t.Error("no heartbeat arrives while the broker is being registered")
				}
			}
			x.ReplyTo().Queue(&remoting.Command{})
			notify(registered)
			return true
		}
		return false
	})
	startReplica(t, c, testConfig(t, func(cfg *Config) { cfg.Names.Addrs = []string{c.addr} }))
	<-registered
}

// Whoever reaches the replication port can call itself a replica. Messages must not wait for one that the controllers do not know: they would
// refuse it as a member of the in-sync set.
func TestUnknownReplicaDelaysNothing(t *testing.T) {
	g := startReplicas(t, 1)
	f := g.replicas[0].server.Broker().failover
	g.replicas[0].until("the master knows the group", func() bool {
		f.mu.Lock()
		defer f.mu.Unlock()
		return len(f.numbers) > 0
	})
	waitsFor := func(id, registration int64) bool {
		_, end := f.b.store.LogRange()
		f.Reported(id, registration, end)
		f.mu.Lock()
		defer f.mu.Unlock()
		f.replica.Tick(f.now(), end)
		return slices.Contains(f.replica.Needed(), id)
	}
	if waitsFor(900, 1) {
		t.Error("the master waits for a replica that does not exist")
	}
	g.mu.Lock()
	g.registrations[2] = 3
	g.mu.Unlock()
	if waitsFor(2, 2) {
		t.Error("the master waits for a process that has been replaced")
	}
	g.replicas[0].until("the master waits for a replica that wants to join", func() bool { return waitsFor(2, 3) })
}

// During an upgrade, the controllers may still be of a version that does not send the registration numbers of the group.
func TestReplicaJoinsWithOldControllers(t *testing.T) {
	c := startController(t)
	c.old = true
	startReplica(t, c, testConfig(t))
	c.elect(1)
	startReplica(t, c, testConfig(t)).until("the second replica is in the in-sync set", func() bool { return len(c.members()) == 2 })
}
