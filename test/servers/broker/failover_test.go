// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/replica/replication"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/testcluster/testport"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// A master that is cut off from the others acknowledges nothing. When it returns, it removes what the others do not have, and follows.
func TestIsolatedMaster(t *testing.T) { virtual.Test(t, testIsolatedMaster) }

func testIsolatedMaster(t *testing.T) {
	g := startReplicas(t, 2, func(c *broker.Config) { c.Store.Flush = store.SyncFlush })
	old, next := g.replicas[0], g.replicas[1]
	g.accepts(old, "a")
	g.has(next, "a")
	bootTime := func() string {
		var kv protocol.KVTable
		old.success(protocol.GetBrokerRuntimeInfo, nil).decode(&kv)
		return kv.Table["bootTimestamp"]
	}
	booted := bootTime()

	const group = protocol.GroupTools
	held := old.held(g.topic, group, 1, long, nil)
	old.until("the pull is held", func() bool { return old.server.Broker().Probe().PendingPulls.Held() == 1 })

	g.isolate(old.id, true)
	next.stop() // its reports end, too
	if a := <-held; a.Code != protocol.ServiceNotAvailable {
		t.Errorf("pull that was held: %s %s", protocol.ResponseName(a.Code), a.Remark)
	}
	for _, offset := range []int64{1, 50} { // the consumer may have been at the next master already, and must not go back
		if a := <-old.held(g.topic, group, offset, long, nil); a.Code != protocol.ServiceNotAvailable {
			t.Errorf("new pull at offset %d: %s %s", offset, protocol.ResponseName(a.Code), a.Remark)
		}
	}
	if a := <-old.held(g.topic, group, 0, long, nil); a.Code != protocol.Success {
		t.Errorf("pull of a stored message: %s %s", protocol.ResponseName(a.Code), a.Remark)
	}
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
func TestIsolatedMasterDeliversOnce(t *testing.T) { virtual.Test(t, testIsolatedMasterDeliversOnce) }

func testIsolatedMasterDeliversOnce(t *testing.T) {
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

// The gRPC endpoint reads a half message before it ends the transaction. A former master may have forwarded the send,
// and not have the message yet. If it said that there is none, the commit would fail.
func TestOnlyTheMasterSaysConclusivelyThatAMessageIsMissing(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		g := startReplicas(t, 2)
		master, follower := g.replicas[0], g.replicas[1]
		g.accepts(master, "a")
		for _, c := range []struct {
			at         *replica
			conclusive bool
			want       int32
		}{
			{master, true, protocol.SystemError},
			{follower, true, protocol.ServiceNotAvailable},
			{follower, false, protocol.SystemError},
		} {
			a := c.at.call(protocol.ViewMessageByID, ext{"offset": 1 << 20, "conclusive": c.conclusive})
			if a.Code != c.want {
				t.Errorf("broker %d, conclusive %t: %s %s", c.at.id, c.conclusive, protocol.ResponseName(a.Code), a.Remark)
			}
		}
	})
}

// A transaction is committed at a master that is cut off from the others. The next master does not have the commit. So the old one must
// accept it again when it becomes the master once more.
func TestUnconfirmedCommitIsRepeated(t *testing.T) { virtual.Test(t, testUnconfirmedCommitIsRepeated) }

func testUnconfirmedCommitIsRepeated(t *testing.T) {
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
func TestResetAtIsolatedMaster(t *testing.T) { virtual.Test(t, testResetAtIsolatedMaster) }

func testResetAtIsolatedMaster(t *testing.T) {
	g := startReplicas(t, 2)
	master, other := g.replicas[0], g.replicas[1]
	for _, group := range []string{"G", "H"} {
		if err := master.server.Broker().Probe().Groups.Update(protocol.NewSubscriptionGroupConfig(group)); err != nil {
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
	t.Parallel()
	c := startController(t)
	r := startReplica(t, c, testConfig(t))
	query := ext{"consumerGroup": "G", "topic": "T", "queueId": 0}
	if a := r.call(protocol.QueryConsumerOffset, query); a.Code != protocol.ServiceNotAvailable {
		t.Errorf("response %s %q", protocol.ResponseName(a.Code), a.Remark)
	}
	const java49 = 407 // It takes any error for a missing offset.
	a := r.callAs(java49, &remoting.Command{Code: protocol.QueryConsumerOffset, Fields: query.fields()})
	if a.Code != protocol.Success || len(a.Fields) > 0 {
		t.Errorf("Java 4.9 gets %s with the fields %q", protocol.ResponseName(a.Code), a.Fields)
	}
	c.elect(r.id)
	r.until("the master responds that there is no offset", func() bool { return r.call(protocol.QueryConsumerOffset, query).Code == protocol.QueryNotFound })
}

// The first master of a group is killed soon after the others have joined it. When it is elected again, it has the offsets and the queue locks
// that it has acknowledged.
func TestFirstMasterIsKilled(t *testing.T) { virtual.Test(t, testFirstMasterIsKilled) }

func testFirstMasterIsKilled(t *testing.T) {
	g := startReplicas(t, 2)
	master := g.replicas[0]
	if err := master.server.Broker().Probe().Groups.Update(protocol.NewSubscriptionGroupConfig("G")); err != nil {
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
	killed.until("it is the master", func() bool { return killed.Probe().Role.Leads() })
	if offset, _ := killed.Probe().Offsets.Query(g.topic, "G", 0); offset != 1 {
		t.Errorf("the committed offset is %d", offset)
	}
	if killed.lockQueue("G", "second", g.topic, 0) {
		t.Error("two clients have locked the queue")
	}
}

// A single broker joins a group. While it is opened again, the cluster gets other controllers.
func TestSettingsChangeWhileOpening(t *testing.T) {
	t.Parallel()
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
	t.Parallel()
	r := startReplicas(t, 1).replicas[0]
	r.stop()
	cfg := r.cfg
	cfg.Replication.Controller, cfg.Replication.Controllers = false, nil
	if b, err := broker.Open(t.Context(), cfg, broker.Deps{}); err == nil || !strings.Contains(err.Error(), "belongs to a group whose controllers elect the master") {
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
	b, err := broker.Open(t.Context(), cfg, broker.Deps{})
	if err != nil {
		t.Fatalf("after it has left the group: %v", err)
	}
	if err := b.Shutdown(t.Context()); err != nil {
		t.Error(err)
	}
}

// An operator has made a broker the master that lacks an acknowledged message. The old master returns, removes it, and follows.
func TestMasterThatLacksMessages(t *testing.T) { virtual.Test(t, testMasterThatLacksMessages) }

func testMasterThatLacksMessages(t *testing.T) {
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
	next.server.Broker().Probe().State.Barrier(func(error) {}) // a state record, as the master writes some at intervals
	next.stop()
	sameLogs(t, &next.running, &old.running)
}

// A master fails before the deletion of a topic is confirmed. The next one removes its queues, although the others confirm the deletion late.
func TestDeletionIsConfirmedLate(t *testing.T) { virtual.Test(t, testDeletionIsConfirmedLate) }

func testDeletionIsConfirmedLate(t *testing.T) {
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
		return next.server.Broker().Probe().Store.LogEnd() == old.server.Broker().Probe().Store.LogEnd()
	})
	old.stop()
	g.elect(next.id, third.id)
	other := &replicaGroup{topic: "other"}
	next.until("the next master does not wait any longer", func() bool {
		return next.server.Broker().Probe().Role.IsMaster() && !other.create(next) && !other.create(next)
	})
	g.hold(false)
	next.until("the queues are removed", func() bool { return len(next.server.Broker().Probe().Store.Queues()) == 0 })
}

func TestMinInSyncReplicas(t *testing.T) {
	t.Parallel()
	g := startReplicas(t, 2, func(c *broker.Config) { c.Replication.MinInSync = 2 })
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
	t.Parallel()
	t.Run("soon", func(t *testing.T) { testTruncatedMessagesAreKept(t, false) })
	t.Run("after a long time", func(t *testing.T) { testTruncatedMessagesAreKept(t, true) })
}

func testTruncatedMessagesAreKept(t *testing.T, long bool) {
	g := startReplicas(t, 2, removeSoon, func(c *broker.Config) { c.Replication.AllAck, c.Replication.Replicas = false, 1 })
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

// The disk of a follower hangs while a message waits for it. The master continues alone, and says that there is only one copy.
func TestInSyncSetShrinksDuringSend(t *testing.T) {
	t.Parallel()
	g, hang, release := startHanging(t, func(c *broker.Config) {
		answeringStatuses(c)
		c.Replication.MinInSync = 2
	})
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
	t.Parallel()
	g, hang, _ := startHanging(t, func(c *broker.Config) { c.Replication.AllAck, c.Replication.Replicas = false, 1 })
	master := g.replicas[0]
	g.accepts(master, "a")
	g.hold(true) // the in-sync set stays the same
	hang()
	master.until("the master does not wait", func() bool { return g.sendTo(master, "b").Code == protocol.Success })
	g.isolate(master.id, true)
	master.until("the lease has ended", func() (ended bool) {
		master.server.Broker().Probe().Role.Probe().Inspect(func(r *replication.Replica, now time.Duration, _ map[int64]int64) { ended = !r.Leased(now) })
		return ended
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
	t.Parallel()
	t.Run("waits for all", func(t *testing.T) { testMasterResigns(t, true) })
	t.Run("waits for none", func(t *testing.T) { testMasterResigns(t, false) })
}

func testMasterResigns(t *testing.T, all bool) {
	g := startReplicas(t, 2, func(c *broker.Config) { c.Replication.AllAck, c.Replication.Replicas = all, 1 })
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
	next.until("the other broker is the master", func() bool { return next.server.Broker().Probe().Role.IsMaster() })
}

// A planned switch does not leave behind a message that the master has accepted, but not written yet.
func TestPlannedSwitchWaitsForUnwrittenMessages(t *testing.T) {
	t.Parallel()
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
	master.until("the master writes, and the slave has everything before", func() bool { return writing.Load() && b.Probe().Role.Probe().Copied() })
	b.Probe().Role.Probe().HandOver(time.Millisecond)
	release()
	<-sent
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.resignations > 0 {
		t.Error("the master has resigned")
	}
}

// Most controllers are lost, for example the leader of two. The log of a broker that starts names the remedy, but not before controllers that
// start at the same time have had time to elect a leader.
func TestStartWithoutControllers(t *testing.T) {
	t.Parallel()
	cfg := testConfig(t)
	cfg.Replication.Controller, cfg.Replication.Controllers = true, []string{testport.Reserve(t)}
	began := time.Now()
	r := startServer(t, cfg)
	r.until("the remedy is logged", func() bool { return strings.Contains(r.log.String(), "goddard cluster recover") })
	if took := time.Since(began); took < testTimings.Report {
		t.Errorf("the remedy was logged after %v", took)
	}
}

// While a master stops, each request is answered, or certainly not executed.
func TestRequestsWhileMasterStops(t *testing.T) {
	t.Parallel()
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
		_, end = next.server.Broker().Probe().Store.QueueRange(g.topic, 0)
		return end >= least
	})
	if end > least+uncertain.Load() {
		t.Errorf("%d messages, %d acknowledged, %d uncertain", end, least, uncertain.Load())
	}
}

// A replica returns after its master has removed the messages that it needs next.
func TestReplicaWasAwayForLong(t *testing.T) { virtual.Test(t, testReplicaWasAwayForLong) }

func testReplicaWasAwayForLong(t *testing.T) {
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

// A name server that is also a controller needs a long time for a registration, because the broker has many topics. It must get the
// heartbeats of the broker meanwhile: without them another broker would become the master.
func TestHeartbeatsDuringRegistration(t *testing.T) {
	t.Parallel()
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
			background.Notify(registered)
			return true
		}
		return false
	})
	startReplica(t, c, testConfig(t, func(cfg *broker.Config) { cfg.Names.Addrs = []string{c.addr} }))
	<-registered
}

// Whoever reaches the replication port can call itself a replica. Messages must not wait for one that the controllers do not know: they would
// refuse it as a member of the in-sync set.
func TestUnknownReplicaDelaysNothing(t *testing.T) {
	t.Parallel()
	g := startReplicas(t, 1)
	b := g.replicas[0].server.Broker()
	f := b.Probe().Role.Probe()
	g.replicas[0].until("the master knows the group", func() (known bool) {
		f.Inspect(func(_ *replication.Replica, _ time.Duration, numbers map[int64]int64) { known = len(numbers) > 0 })
		return known
	})
	waitsFor := func(id, registration int64) (needed bool) {
		_, end := b.Probe().Store.LogRange()
		f.Reported(id, registration, end)
		f.Inspect(func(r *replication.Replica, now time.Duration, _ map[int64]int64) {
			r.Tick(now, end)
			needed = slices.Contains(r.Needed(), id)
		})
		return needed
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
	t.Parallel()
	c := startController(t)
	c.old = true
	startReplica(t, c, testConfig(t))
	c.elect(1)
	startReplica(t, c, testConfig(t)).until("the second replica is in the in-sync set", func() bool { return len(c.members()) == 2 })
}
