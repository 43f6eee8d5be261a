// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/broker/consume/pop"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// inFlight leaves a consumer with b acknowledged, a and c in flight, and d not popped. check goes on at another broker.
func inFlight(p *popper) (check func(r *running)) {
	p.Helper()
	p.sends("a b c d")
	list := p.gets("a b c")
	p.ack(list[1])
	list[2] = p.hide(list[2], longInvisible)
	ordered := &popper{p.running, p.topicName, name("G"), ext{"order": true}}
	locked := ordered.gets("a")
	return func(r *running) {
		r.Helper()
		p, ordered := p.at(r), ordered.at(r)
		p.hasOffset(0)
		p.ack(p.gets("d")[0], list[0])
		p.hasOffset(2)
		p.hide(list[2], 0)
		p.ack(p.gets("c")...)
		p.gets("")
		ordered.gets("")
		ordered.ack(locked...)
		ordered.gets("b c d")
	}
}

func TestPopSurvivesRestartAndCrash(t *testing.T) {
	t.Parallel()
	r := start(t)
	check := inFlight(r.popper())
	check(r.afterCrash())
	r.stop()
	r = startWith(t, r.cfg)
	second := inFlight(r.popper())
	r = r.afterCrash()
	check(r)
	second(r)
}

func TestPopSurvivesFailover(t *testing.T) { virtual.Test(t, testPopSurvivesFailover) }

func testPopSurvivesFailover(t *testing.T) {
	g := startReplicas(t, 2)
	master, follower := g.replicas[0], g.replicas[1]
	p := &popper{running: &master.running, topicName: g.topic, groupName: "G"}
	if a := p.try(nil); a.Code != protocol.ServiceNotAvailable { // the controller of the test does not report the formats of brokers
		t.Fatalf("before all brokers are known to understand the records: code %d %s", a.Code, a.Remark)
	}
	if err := master.server.Broker().Probe().Format.Raise(dataformat.Reversible); err != nil {
		t.Fatal(err)
	}
	check := inFlight(p)
	late := startReplica(t, g.testController, testConfig(t)) // it gets the state as a copy
	master.until("all replicas are in the in-sync set", func() bool { return len(g.members()) == 3 })
	master.stop()
	for _, r := range []*replica{follower, late} {
		r.until("the replica has the leases", func() bool {
			got, _ := r.server.Broker().Pop().Progress("G", g.topic, 0)
			return got == pop.Progress{Cursor: 3, InFlight: 2}
		})
	}
	g.elect(late.id, follower.id, late.id)
	late.until("the replica is the master", func() bool { return g.create(late) })
	check(&follower.running) // it forwards the requests
}

func TestPopWithDamagedState(t *testing.T) {
	t.Parallel()
	p := start(t).popper()
	p.sends("a b c")
	list := p.gets("a b c")
	p.ack(list[0], list[2])
	p.stop()
	path := filepath.Join(p.cfg.Store.Root, "config", "popState.bin")
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	content[len(content)-6]++
	p.loseDuplicates()
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
	p = p.at(startWith(t, p.cfg))
	p.gets("b c")
	if !strings.Contains(p.log.String(), "a state file is damaged") {
		t.Error("the damage is not logged")
	}
}

func TestPopWithLostState(t *testing.T) {
	t.Parallel()
	p := start(t).popper()
	p.sends("a b c d")
	list := p.gets("a b c")
	p.ack(list[0], list[2])
	p.stop()
	p.noError(os.Remove(filepath.Join(p.cfg.Store.Root, "config", "popState.bin")))
	p.loseDuplicates()
	p = p.at(startWith(t, p.cfg))
	p.untilLogged("popState.bin is missing")
	list = p.gets("b c d")
	p.stop()
	p = p.at(startWith(t, p.cfg))
	p.gets("")
	p.ack(list...)
	p.hasOffset(4)
	if strings.Contains(p.log.String(), "popState.bin") {
		t.Error("the loss is reported again")
	}
}

// The log must not get a cursor without the leases of a record that has failed.
func TestPopWhileTheDiskIsFull(t *testing.T) {
	t.Parallel()
	disk, cfg, full := diskThatFills(t)
	on := func(d *broker.Deps) { d.FS = disk }
	p := startWith(t, cfg, on).popper()
	p.sends("a b c")
	first := p.gets("a")[0]
	full.Store(true)
	if a := p.try(ext{"maxMsgNums": 1}); a.Code != protocol.ServiceNotAvailable {
		t.Fatalf("pop: code %d %s", a.Code, a.Remark)
	}
	p.refuses(protocol.AckMessage, p.handleExt(first.Handle, nil), protocol.ServiceNotAvailable)
	full.Store(false)
	p.until("the ack succeeds", func() bool {
		return p.call(protocol.AckMessage, p.handleExt(first.Handle, nil)).Code == protocol.Success
	})
	disk.CutPowerAt(disk.Ops())
	p.stop()
	disk = disk.AfterPowerCut(1)
	p = p.at(startWith(t, cfg, on))
	p.readable(protocol.RetriedV1.Topic(p.groupName, p.topicName), 0, 1)
	list := p.take(nil)
	if got := poppedBodies(list); got != "b c" && got != "c b" || list[0].ReconsumeTimes+list[1].ReconsumeTimes != 0 {
		t.Errorf("popped %q: %+v", got, list)
	}
}

// A master that can commit nothing may have been replaced, so it must not confirm the ack of a lease that it does not know.
func TestPopAckWithoutLeaseNeedsACommittedRecord(t *testing.T) {
	t.Parallel()
	disk, cfg, full := diskThatFills(t)
	p := startWith(t, cfg, func(d *broker.Deps) { d.FS = disk }).popper()
	p.sends("a b")
	ofSuccessor := p.gets("a")[0].Handle
	ofSuccessor.Offset++
	full.Store(true)
	p.refuses(protocol.AckMessage, p.handleExt(ofSuccessor, nil), protocol.ServiceNotAvailable)
	full.Store(false)
	p.until("pops are served again", func() bool { return p.try(nil).Code == protocol.Success })
}

func TestPopAfterRetentionHasRemovedAMessage(t *testing.T) {
	virtual.Test(t, testPopAfterRetentionHasRemovedAMessage)
}

func testPopAfterRetentionHasRemovedAMessage(t *testing.T) {
	p := start(t, func(c *broker.Config) { c.Store.LogFileBytes = 64 << 10 }).popper()
	ordered := &popper{p.running, p.topicName, p.group(), ext{"order": true}}
	p.sends("old")
	leased, locked := p.gets("old")[0], ordered.gets("old")[0]
	filler := p.topic()
	p.set(func(c *broker.Config) { c.Store.Retention.Reserved = 0 })
	if err := p.Probe().Store.Reconfigure(p.Config().Store); err != nil {
		t.Fatal(err)
	}
	p.until("the message is removed", func() bool {
		p.send(filler, strings.Repeat("x", 20_000), nil)
		if err := p.Probe().Offsets.Flush(); err != nil {
			t.Fatal(err)
		}
		p.success(protocol.DeleteExpiredCommitLog, nil)
		first, _ := p.Probe().Store.QueueRange(p.topicName, 0)
		return first == 1
	})
	if err := p.Probe().Store.Reconfigure(p.cfg.Store); err != nil {
		t.Fatal(err)
	}
	p.sends("new")
	p.ack(p.gets("new")...)
	p.hide(leased, 0)
	p.until("the lease is removed", func() bool { at, _ := p.Probe().Offsets.Query(p.topicName, p.groupName, 0); return at == 2 })
	p.gets("")
	ordered.hide(locked, 0)
	if m := ordered.gets("new")[0]; m.Redeliveries != 0 {
		t.Errorf("the next message has %d redeliveries", m.Redeliveries)
	}
}

// appendWaiter waits for an append.
type appendWaiter chan store.Status

func (w appendWaiter) Appended(a *store.Appended) { w <- a.Status }

func (appendWaiter) Flush() {}

func TestPopImportsCheckpointsOfJava(t *testing.T) {
	t.Parallel()
	c := newClock()
	p := startWith(t, testConfig(t), c.set).popper()
	p.sends("a b c d e f")
	p.Probe().Offsets.Commit(p.topicName, p.groupName, 0, 5)
	revive := protocol.TopicRevivePrefix + p.cfg.Identity.Cluster
	write := func(tag string, popTime int64, fields string) {
		body := fmt.Sprintf(`{"c":%q,"t":%q,"q":0,"so":0,"pt":%d,"bn":"broker-a",%s}`, p.groupName, p.topicName, popTime, fields)
		stored := make(appendWaiter, 1)
		p.Probe().Store.Append(&store.Message{Topic: revive, QueueID: 3, Body: []byte(body), Properties: propertyText("TAGS=" + tag)}, stored)
		if p.Probe().Store.Commit(); <-stored != store.OK {
			t.Fatal("the entry is not stored")
		}
	}
	now := time.Now().UnixMilli()
	write("ck", now+1, `"it":600000,"n":1,"d":[4]`) // the invisible time of e was changed
	write("ck", now, `"it":600000,"n":5,"bm":1,"d":[0,1,2,3,4],"ro":0,"rp":"0"`)
	write("ack", now, `"ao":4`)
	write("ck", now, `"n":{`)
	write("bAck", now, `"aol":[2]`)
	write("ack", now, `"ao":3`)
	p.until("the entries are imported", func() bool { at, _ := p.Probe().Offsets.Query(revive, "CID_RMQ_SYS_REVIVE_GROUP", 3); return at == 6 })
	p.hasOffset(1)
	p.ack(p.gets("f")...)
	p.stop()
	if err := os.MkdirAll(filepath.Join(p.cfg.Store.Root, "kvStore", "db"), 0o700); err != nil {
		t.Fatal(err)
	}
	c.pass(time.Hour)
	p = p.at(startWith(t, p.cfg, c.set))
	p.gets("b e")
	p.gets("")
	if !strings.Contains(p.log.String(), "mqadmin exportPopRecord") {
		t.Error("the state in RocksDB is not reported")
	}
}

// diskThatFills returns a disk that refuses writes to the log while the flag is set, and the settings of a broker on that disk.
func diskThatFills(t *testing.T) (*faultfs.Disk, broker.Config, *atomic.Bool) {
	disk := faultfs.NewDisk()
	var full atomic.Bool
	disk.FailWrites(func(op faultfs.Op) error {
		if full.Load() && op.Kind == faultfs.OpWrite && strings.Contains(op.Path, "commitlog") {
			return syscall.ENOSPC
		}
		return nil
	})
	cfg := testConfig(t, syncFlush)
	cfg.Store.Root, cfg.Store.LogFileBytes, cfg.Store.Retention.Interval = "/data", 1<<20, 50*time.Millisecond
	return disk, cfg, &full
}
