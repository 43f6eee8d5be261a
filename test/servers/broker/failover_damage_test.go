// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

import (
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/broker/replica/replication"
	"github.com/goddard-mq/goddard/internal/broker/replica/role"
	"github.com/goddard-mq/goddard/internal/broker/state/inventory"
	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// damageLog changes the first byte of a text in the first log file of a replica.
func damageLog(t *testing.T, r *replica, text string) {
	t.Helper()
	flipInRecord(t, r, text, beforeBody)
}

// A message is damaged everywhere, and consumers have skipped it. Later the next one is damaged, only at the master. A new replica copies that
// from the master all the same.
func TestDamageBehindALostMessage(t *testing.T) { virtual.Test(t, testDamageBehindALostMessage) }

func testDamageBehindALostMessage(t *testing.T) {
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
	next := startReplica(t, g.testController, cfg)
	master.until("the new replica is in the in-sync set", func() bool { return len(g.members()) == 3 })
	g.has(next, "first message", "third message", "fourth message")
	g.has(master, "first message", "third message", "fourth message")
}

// A client ends transactions at offsets where no message begins. The master does not take that for damage, which it would look for at the
// other brokers, and store that they have no copy.
func TestTransactionAtAWrongOffset(t *testing.T) { virtual.Test(t, testTransactionAtAWrongOffset) }

func testTransactionAtAWrongOffset(t *testing.T) {
	g := startReplicas(t, 2)
	master := g.replicas[0]
	g.accepts(master, "first message")
	for at := range master.server.Broker().Probe().Store.Readable() {
		a := master.call(protocol.EndTransaction, ext{"producerGroup": "p", "tranStateTableOffset": 0, "commitLogOffset": at, "commitOrRollback": 8})
		if a.Code != protocol.SystemError {
			t.Fatalf("offset %d: code %d %s", at, a.Code, a.Remark)
		}
	}
	if _, err := os.Stat(role.LostPartsPath(master.cfg.Store.Root)); !os.IsNotExist(err) {
		t.Errorf("the broker has stored that parts of its log are lost: %v", err)
	}
}

// A slave asks for damage at offsets within undamaged messages. The master does not take them for lost.
func TestDamagedLogAtAWrongOffset(t *testing.T) { virtual.Test(t, testDamagedLogAtAWrongOffset) }

func testDamagedLogAtAWrongOffset(t *testing.T) {
	g := startReplicas(t, 2)
	alone := start(t)
	alone.send(alone.topic(), "first message", nil)
	g.accepts(g.replicas[0], "first message")
	for _, master := range []struct {
		*running
		end int64
	}{{&g.replicas[0].running, g.replicas[0].server.Broker().Probe().Store.Readable()}, {alone, alone.Probe().Store.Readable()}} {
		for at := range master.end {
			var d protocol.DamagedLog
			if err := javajson.Unmarshal(master.success(protocol.GetDamagedLog, ext{"offset": at}).Body, &d); err != nil {
				t.Fatal(err)
			}
			if d.Offset != at || len(d.Data) > 0 {
				t.Fatalf("%d bytes are damaged at %d", len(d.Data), at)
			}
		}
		if _, err := os.Stat(role.LostPartsPath(master.cfg.Store.Root)); !os.IsNotExist(err) {
			t.Errorf("the broker has stored that parts of its log are lost: %v", err)
		}
		if strings.Contains(master.log.String(), "messages are lost") {
			t.Errorf("the log says that messages are lost:\n%s", master.log)
		}
	}
}

// A follower compares the end of its log with that of the master, which is damaged. The master gets the message from the follower.
func TestFollowerOfADamagedMaster(t *testing.T) { virtual.Test(t, testFollowerOfADamagedMaster) }

func testFollowerOfADamagedMaster(t *testing.T) {
	g := startReplicas(t, 2)
	for _, body := range []string{"first message", "second message", "third message"} {
		g.accepts(g.replicas[0], body)
	}
	master := g.restart()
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
func TestLogsAreDamagedDifferently(t *testing.T) { virtual.Test(t, testLogsAreDamagedDifferently) }

func testLogsAreDamagedDifferently(t *testing.T) {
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
func TestDamagedFollower(t *testing.T) { virtual.Test(t, testDamagedFollower) }

func testDamagedFollower(t *testing.T) {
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
	t.Parallel()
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

// With ASYNC_FLUSH, the disk of a follower fails after it has confirmed messages. It opens its log without them. The controller must know, because
// the follower may be in the in-sync set.
func TestFollowerLosesMemory(t *testing.T) {
	t.Parallel()
	var broken atomic.Bool
	g := startWithDisk(t, 1, func(op faultfs.Op) error {
		if op.Kind == faultfs.OpSync && strings.Contains(op.Path, "commitlog") && broken.CompareAndSwap(true, false) {
			return syscall.EIO
		}
		return nil
	}, func(c *broker.Config) { c.Store.Flush, c.Store.Flushing.LeastPages = store.AsyncFlush, 0 })
	master, follower := g.replicas[0], g.replicas[1]
	g.accepts(master, "a")
	follower.until("it has synced its log", func() bool { return follower.server.Broker().Probe().Store.Info().Flushed > 0 })
	broken.Store(true)
	g.accepts(master, "b")
	follower.until("a sync has failed", func() bool { return !broken.Load() })
	g.accepts(master, "c")
	g.registersAs(follower, protocol.SuspectMemory)
	master.until("the follower is back in the in-sync set", func() bool { return len(g.members()) == 2 })
	g.accepts(master, "d")
	g.has(follower, "a", "b", "c", "d")
}

// A machine has lost power, and messages that were only in memory. Its broker is started twice before it reaches the controllers.
func TestSuspectReplicaRestarts(t *testing.T) {
	t.Parallel()
	g := startReplicas(t, 2, func(c *broker.Config) { c.Store.Flush = store.AsyncFlush })
	r := g.replicas[1]
	r.stop()
	files, err := inventory.Open(vfs.OS, r.cfg.Store.Root, inventory.Options{})
	r.noError(err)
	identity, err := replication.OpenIdentity(files, r.cfg.Store.Root, r.cfg.Identity.Cluster, r.cfg.Identity.Name)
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

// The last files of a replica are missing when it starts, and its disk fails before it can say so. It says it at the next start.
func TestMissingFilesAreReported(t *testing.T) {
	t.Parallel()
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
	cfg := testConfig(t, func(c *broker.Config) { c.Store.LogFileBytes = master.cfg.Store.LogFileBytes })
	cfg.Identity.Port = 0
	follower := startReplica(t, g.testController, cfg, func(d *broker.Deps) { d.FS = disk })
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
	if s, err := broker.Open(t.Context(), failed, broker.Deps{FS: disk}); err == nil {
		t.Error("the broker has started although its disk fails", s.Shutdown(t.Context()))
	}
	broken.Store(false)
	follower = startReplica(t, g.testController, follower.cfg, func(d *broker.Deps) { d.FS = disk })
	g.registersAs(follower, protocol.SuspectDamageAt(0))
	// Opening the broker again closes its connections.
	follower.until("the follower is open again, and copies the log", func() bool { return follower.server.Broker().Probe().Store.LogEnd() > 0 })
	master.until("the follower is back in the in-sync set", func() bool { return len(g.members()) == 2 })
	g.accepts(master, "b")
	g.has(follower, "a", "b")
}

// A single broker has continued with a damaged log, and another one replaces it later. It removes what follows the damage, to copy it again.
// Until then it must not be elected.
func TestDamagedMasterIsReplaced(t *testing.T) { virtual.Test(t, testDamagedMasterIsReplaced) }

func testDamagedMasterIsReplaced(t *testing.T) {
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
	<-only.server.Broker().Probe().Role.Probe().Admitted()
	g.elect(1)
	g.accepts(only, "fourth message")
	cfg := testConfig(t)
	cfg.Identity.Port = 0
	next := startReplica(t, g.testController, cfg)
	only.until("both are in the in-sync set", func() bool { return len(g.members()) == 2 })
	g.mu.Lock()
	g.suspect[1] = ""
	g.mu.Unlock()
	at, damaged := only.server.Broker().Probe().Store.Damage()
	if !damaged {
		t.Fatal("the damage was not found")
	}
	g.elect(2, 1)
	g.registersAs(only, protocol.SuspectDamageAt(at))
	only.until("the broker is open again, without the damage", func() bool { _, damaged := only.server.Broker().Probe().Store.Damage(); return !damaged })
	g.accepts(next, "fifth message")
	g.has(only, "first message", "second message", "fourth message", "fifth message")
}

// A follower has copied a damaged part of the log, but the next master does not have it. Other messages can follow there, which are not lost.
func TestRemovedDamageIsForgotten(t *testing.T) {
	t.Parallel()
	g := startReplicas(t, 2)
	master, follower := g.replicas[0], g.replicas[1]
	master.stop() // It writes to the log all the time, and its last record need not reach the follower.
	follower.until("it copies no more", func() bool { return strings.Contains(follower.log.String(), "disconnected from the master") })
	b := follower.server.Broker()
	f, end := b.Probe().Role.Probe().Membership(), b.Probe().Store.LogEnd()
	if err := f.Lost.Add(replication.LogPart{Begin: end, End: end + 100}, 0); err != nil {
		t.Fatal(err)
	}
	if err := f.Truncate(end); err != nil {
		t.Fatal(err)
	}
	if f.Lost.Contains(end) {
		t.Error("messages at the offset of removed damage count as lost")
	}
}

// A rebuild finds the messages of a deleted topic in the log. The broker has no master from which it could learn that.
func TestRebuildAtOnlyReplicaRestoresNoDeletedTopic(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		g := startReplicas(t, 1)
		only := g.replicas[0]
		g.accepts(only, "deleted")
		only.send("kept", "message", nil)
		only.success(protocol.DeleteTopicInBroker, ext{"topic": g.topic})
		only.stop()
		only.noError(os.RemoveAll(filepath.Join(only.cfg.Store.Root, "consumequeue")))

		only = g.restart()
		only.until("the topic is created again", func() bool { return g.create(only) })
		g.accepts(only, "new")
		g.has(only, "new")
		if _, end := only.server.Broker().Probe().Store.QueueRange("kept", 0); end != 1 {
			t.Errorf("the other topic has %d messages, want 1", end)
		}
	})
}
