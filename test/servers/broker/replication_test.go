// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/broker/brokerconfig"
	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/testcluster/testport"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// startMaster runs a broker that accepts slaves.
func startMaster(t testing.TB, change ...func(*broker.Config)) *running {
	t.Helper()
	return startWith(t, testConfig(t, change...), func(d *broker.Deps) { d.Slaves = testport.Listen(t) })
}

// startSlave runs a slave of a master.
func startSlave(t testing.TB, master *running, change ...func(*broker.Config)) *running {
	t.Helper()
	r := start(t, append([]func(*broker.Config){func(c *broker.Config) { c.Identity.Role, c.Identity.ID = brokerconfig.Slave, 1 }}, change...)...)
	r.follow(master)
	return r
}

// follow sets the master of a slave, as the response of a name server does.
func (r *running) follow(master *running) {
	r.Probe().Role.MasterFound(master.addr, master.slaves.Addr().String())
}

// copied waits until a slave has the tables of a master, and everything that the master has written.
func (r *running) copied(master *running) {
	r.Helper()
	r.until("the slave has the tables", r.Probe().State.Copied)
	_, end := master.Probe().Store.LogRange()
	r.until(fmt.Sprintf("the slave has the log up to %d", end), func() bool {
		_, at := r.Probe().Store.LogRange()
		return at >= end
	})
}

// sameLogs compares the log files of a stopped master and its stopped slave byte by byte. The master writes state records at any time, so
// the slave may lack those that follow the last message.
func sameLogs(t testing.TB, a, b *running) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(a.cfg.Store.Root, "commitlog", "*"))
	if err != nil || len(files) == 0 {
		t.Fatalf("log files %v, %v", files, err)
	}
	for _, file := range files {
		want, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		got, err := os.ReadFile(filepath.Join(b.cfg.Store.Root, "commitlog", filepath.Base(file)))
		if err != nil {
			t.Fatal(err)
		}
		want = withoutLaterState(want, len(bytes.TrimRight(got, "\x00")))
		if got, want = bytes.TrimRight(got, "\x00"), bytes.TrimRight(want, "\x00"); !bytes.Equal(got, want) {
			at := 0
			for at < min(len(got), len(want)) && got[at] == want[at] {
				at++
			}
			t.Errorf("%s differs from byte %d on:\n%.400q, want\n%.400q", filepath.Base(file), at, got[at:], want[at:])
		}
	}
}

// withoutLaterState returns a log file without the records that begin at a position or later, if all of them are state records.
func withoutLaterState(file []byte, from int) []byte {
	end, used := len(file), len(bytes.TrimRight(file, "\x00"))
	for at := 0; at < used; {
		var r message.Record
		size, err := message.DecodeRecord(file[at:], &r, false)
		if err != nil || at >= from && !store.IsState(&r) {
			return file
		}
		if at >= from {
			end = min(end, at)
		}
		at += size
	}
	return file[:end]
}

func TestSlaveCopiesMaster(t *testing.T) {
	t.Parallel()
	small := func(c *broker.Config) { c.Store.LogFileBytes = 64 << 10 }
	master := startMaster(t, small)
	topic, group := master.topic(), master.group()
	body := string(bytes.Repeat([]byte("x"), 1000))
	for range 200 {
		master.send(topic, body, nil)
	}
	master.success(protocol.UpdateConsumerOffset, ext{"topic": topic, "consumerGroup": group, "queueId": 0, "commitOffset": 77})
	slave := startSlave(t, master, small)
	for range 50 {
		master.send(topic, body, nil)
	}
	slave.copied(master)
	slave.readable(topic, 0, 250)
	slave.until("the slave has the tables", func() bool {
		at, ok := slave.Probe().Offsets.Query(topic, group, 0)
		return ok && at == 77 && slave.Probe().Topics.Get(topic) != nil && slave.Probe().Groups.Get(group) != nil
	})

	if a := slave.trySend(topic, "refused", nil); a.Code != protocol.SystemBusy {
		t.Errorf("send to the slave: %s %s", protocol.ResponseName(a.Code), a.Remark)
	}
	var status protocol.HAStatus
	if err := javajson.Unmarshal(master.success(protocol.GetBrokerHAStatus, nil).Body, &status); err != nil {
		t.Fatal(err)
	}
	if !status.Master || len(status.Connections) != 1 || status.InSyncSlaves != 1 {
		t.Errorf("status of the master: %+v", status)
	}

	// Consumers continue at the slave while the master is down, and after a restart of the slave.
	master.stop()
	if a := slave.pull(topic, group, 249, nil); a.Code != protocol.Success || a.bodies() != body {
		t.Errorf("pull from the slave: %s %s", protocol.ResponseName(a.Code), a.Remark)
	}
	slave.stop()
	sameLogs(t, master, slave)
	again := startWith(t, slave.cfg)
	if a := again.pull(topic, group, 249, nil); a.Code != protocol.Success || a.bodies() != body {
		t.Errorf("pull after a restart: %s %s", protocol.ResponseName(a.Code), a.Remark)
	}
}

// The master registers after its slave. The slave finds it with the next attempt, not with the one after it.
func TestSlaveStartsFirst(t *testing.T) { virtual.Test(t, testSlaveStartsFirst) }

func testSlaveStartsFirst(t *testing.T) {
	names := startNames(t, nil)
	slave := start(t, func(c *broker.Config) {
		c.Identity.Role, c.Identity.ID = brokerconfig.Slave, 1
		c.Names.Addrs = []string{names.addr}
	})
	slave.until("the slave has found no master", func() bool { return strings.Contains(slave.log.String(), "no name server has a master") })
	master := startMaster(t)
	names.mu.Lock()
	names.master = protocol.RegisterBrokerResponse{MasterAddr: master.addr, HAServerAddr: master.slaves.Addr().String()}
	names.mu.Unlock()
	slave.copied(master)
	if want := `msg="copying the log of the master" broker=broker-a master=` + master.slaves.Addr().String(); !strings.Contains(slave.log.String(), want) {
		t.Errorf("the slave does not copy the master that the name server has: %s", want)
	}
}

// A slave whose disk has failed does not connect again: it would report messages to the master that are not on its disk.
func TestSlaveWithFailedSync(t *testing.T) {
	t.Parallel()
	master := startMaster(t)
	topic := master.topic()
	disk := faultfs.NewDisk()
	slave := startWith(t, testConfig(t, syncFlush, func(c *broker.Config) { c.Identity.Role, c.Identity.ID = brokerconfig.Slave, 1 }), func(d *broker.Deps) { d.FS = disk })
	slave.follow(master)
	master.send(topic, "copied", nil)
	slave.copied(master)
	var failed atomic.Bool
	disk.FailWrites(func(op faultfs.Op) error {
		if op.Kind == faultfs.OpSync && strings.Contains(op.Path, "commitlog") && failed.CompareAndSwap(false, true) {
			return faultfs.ErrPowerCut // startWith accepts this error
		}
		return nil
	})
	master.send(topic, "not on the disk of the slave", nil)
	slave.until("the log of the slave has failed", func() bool { return slave.Probe().Store.Disk().Failed() != nil })
	if origin, err := slave.Probe().Role.Probe().FindMaster(t.Context()); !errors.Is(err, faultfs.ErrPowerCut) {
		t.Errorf("the slave copies %+v again: %v", origin, err)
	}
}

// The log of a master without a controller is damaged. A slave copies it as it is, and delivers the other messages.
func TestSlaveCopiesDamagedMaster(t *testing.T) { virtual.Test(t, testSlaveCopiesDamagedMaster) }

func testSlaveCopiesDamagedMaster(t *testing.T) {
	master := startMaster(t)
	topic := master.topic()
	for _, body := range []string{"one", "damaged", "three"} {
		master.send(topic, body, nil)
	}
	master.stop()
	path := filepath.Join(master.cfg.Store.Root, "commitlog", fmt.Sprintf("%020d", 0))
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	b[bytes.Index(b, []byte("damaged"))]++
	if err := os.WriteFile(path, b, 0o644); err != nil {
		t.Fatal(err)
	}
	master = startWith(t, master.cfg, func(d *broker.Deps) { d.Slaves = testport.Listen(t) })
	slave := startSlave(t, master)
	slave.copied(master)
	slave.readable(topic, 0, 3)
	for offset, want := range []string{"one", "three", "three"} { // the damaged message is skipped
		got := ""
		for at := int64(offset); got == "" && at < 3; at++ {
			if a := slave.pull(topic, protocol.GroupTools, at, nil); a.Code == protocol.Success {
				got = string(a.records()[0].Body)
			}
		}
		if got != want {
			t.Errorf("from offset %d on, the slave delivers %q, want %q", offset, got, want)
		}
	}
	master.stop()
	slave.stop()
	sameLogs(t, master, slave)
}

// An empty slave gets everything that its master still has.
func TestMasterHasRemovedFiles(t *testing.T) { virtual.Test(t, testMasterHasRemovedFiles) }

func testMasterHasRemovedFiles(t *testing.T) {
	small := func(c *broker.Config) { c.Store.LogFileBytes = 64 << 10 }
	master := startMaster(t, small, func(c *broker.Config) {
		c.Store.Retention.Reserved, c.Store.Retention.Interval = 0, 100*time.Millisecond
	})
	topic, group := master.topic(), master.group()
	body := string(bytes.Repeat([]byte("x"), 1000))
	for range 300 {
		master.send(topic, body, ext{"i": string(propertyText("KEYS=k"))})
	}
	master.until("the first files are removed", func() bool {
		master.success(protocol.DeleteExpiredCommitLog, nil)
		begin, _ := master.Probe().Store.LogRange()
		return begin > 0
	})
	slave := startSlave(t, master, small)
	slave.copied(master)
	first, end := master.Probe().Store.QueueRange(topic, 0)
	check := func(r *running) {
		t.Helper()
		r.readable(topic, 0, end)
		if got, _ := r.Probe().Store.QueueRange(topic, 0); got == 0 || got > first { // lower if the master has removed more meanwhile
			t.Errorf("the queue begins at %d, at the master at %d", got, first)
		}
		r.until("the slave has the tables", func() bool { return r.Probe().Topics.Get(topic) != nil })
		if a := r.pull(topic, group, first, nil); a.Code != protocol.Success || len(a.records()) == 0 {
			t.Errorf("pull of the first message: %s %s", protocol.ResponseName(a.Code), a.Remark)
		}
	}
	check(slave)
	slave.stop()
	check(startWith(t, slave.cfg))
}

// A slave that meets another master, for example one that has lost its disk, keeps its messages and topics.
func TestOtherMaster(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name     string
		messages int // at the other master
	}{
		{"with a shorter log", 1},
		{"with a longer log", 50},
	} {
		virtual.Run(t, tt.name, func(t *testing.T) {
			master, other := startMaster(t), startMaster(t)
			topic := master.topic()
			master.fill(topic, 20, "")
			other.fill(other.topic(), tt.messages, "")
			slave := startSlave(t, master)
			slave.copied(master)
			slave.until("the slave has the topic", func() bool { return slave.Probe().Topics.Get(topic) != nil })
			master.stop() // until then, the master can add state records to the log
			slave.until("the copy has ended", func() bool { return strings.Contains(slave.log.String(), "the log of the master is not copied") })
			_, end := slave.Probe().Store.LogRange()

			slave.follow(other)
			slave.until("the difference is logged", func() bool {
				return strings.Contains(slave.log.String(), "messages that its master does not have")
			})
			if _, now := slave.Probe().Store.LogRange(); now != end || slave.Probe().Topics.Get(topic) == nil {
				t.Errorf("the log ends at %d, want %d; topic %v", now, end, slave.Probe().Topics.Get(topic))
			}
			slave.until("the slave is not ready", func() bool { return len(slave.Unready()) > 0 }) // while it does not try again
		})
	}
}

// A broker whose log has files of another size copies nothing: the others could not copy its log if it became the master.
func TestOtherFileSize(t *testing.T) {
	t.Parallel()
	refused := func(t *testing.T, r *running, log *store.Store) {
		t.Helper()
		r.until("the reason is logged", func() bool { return strings.Contains(r.log.String(), "mappedFileSizeCommitLog is") })
		if begin, end := log.LogRange(); begin != end {
			t.Errorf("the broker has copied the log from %d to %d", begin, end)
		}
	}
	larger := func(c *broker.Config) { c.Store.LogFileBytes *= 2 }
	t.Run("slave of a master", func(t *testing.T) {
		master := startMaster(t)
		master.fill(master.topic(), 1, "")
		slave := start(t, larger, func(c *broker.Config) { c.Identity.Role, c.Identity.ID = brokerconfig.Slave, 1 })
		slave.until("another reason is logged first", func() bool { return strings.Contains(slave.log.String(), "no name server has a master") })
		slave.follow(master)
		refused(t, slave, slave.Probe().Store)
	})
	t.Run("group with a controller", func(t *testing.T) {
		g := startReplicas(t, 2)
		third := startReplica(t, g.testController, testConfig(t, larger))
		refused(t, &third.running, third.server.Broker().Probe().Store)
		if members := g.members(); len(members) != 2 {
			t.Errorf("the in-sync set is %v", members)
		}
	})
}

// What the sender is told by a SYNC_MASTER, and that the message is stored in any case.
func TestSyncMaster(t *testing.T) {
	t.Parallel()
	for _, flush := range []store.FlushDiskType{store.AsyncFlush, store.SyncFlush} {
		t.Run(fmt.Sprint(flush), func(t *testing.T) {
			master := startMaster(t, func(c *broker.Config) {
				c.Identity.Role, c.Store.Flush = brokerconfig.SyncMaster, flush
			})
			topic := master.topic()
			if a := master.trySend(topic, "a", nil); a.Code != protocol.SlaveNotAvailable || a.ext("queueOffset") != "0" {
				t.Errorf("without a slave: %s %s", protocol.ResponseName(a.Code), a.Remark)
			}
			slave := startSlave(t, master, func(c *broker.Config) { c.Store.Flush = flush })
			master.until("the slave is connected", func() bool {
				return master.trySend(topic, "b", nil).Code == protocol.Success
			})
			_, end := master.Probe().Store.QueueRange(topic, 0)
			if _, at := slave.Probe().Store.QueueRange(topic, 0); at != end {
				t.Errorf("acknowledged with %d messages at the slave, want %d", at, end)
			}
		})
	}
}

// A slave has a message before the master makes it readable. A consumer that got it there must not be sent back by the master.
func TestConsumerIsAheadOfTheMaster(t *testing.T) {
	t.Parallel()
	master := startMaster(t)
	topic, group := master.topic(), master.group()
	master.Probe().Role.Probe().SetRelease(store.Release{Wait: true, Keep: true}) // as if it waited for the slave
	defer master.Probe().Role.Probe().SetRelease(store.Release{})
	master.dial(nil).Go(&remoting.Command{Code: protocol.SendMessageV2, Fields: sendExt(topic, nil).fields(), Body: []byte("a")}, testTimeout, func(*remoting.Command, error) {})
	master.until("the message is in the log", func() bool { return master.Probe().Store.NextOffset(topic, 0) == 1 })
	if a := master.pull(topic, group, 1, nil); a.Code != protocol.PullNotFound || a.ext("nextBeginOffset") != "1" || a.ext("maxOffset") != "0" {
		t.Errorf("pull behind the message: %s", status(a))
	}
	if a := master.pull(topic, group, 2, nil); a.Code != protocol.PullOffsetMoved {
		t.Errorf("pull of an offset that no message has: %s", status(a))
	}
}

// A slave that is connected, but confirms nothing. The messages are stored and delivered all the same.
func TestFrozenSlave(t *testing.T) {
	t.Parallel()
	master := startMaster(t, allowingNoWait, func(c *broker.Config) {
		c.Identity.Role, c.Replication.Timeout = brokerconfig.SyncMaster, 10*time.Millisecond
	})
	topic := master.topic()
	frozen, err := net.Dial("tcp", master.slaves.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer frozen.Close()
	if _, err := frozen.Write(make([]byte, 8)); err != nil {
		t.Fatal(err)
	}
	master.until("sends wait for the slave", func() bool {
		a := master.trySend(topic, "a", nil)
		return a.Code == protocol.FlushSlaveTimeout && a.ext("msgId") != ""
	})
	_, end := master.Probe().Store.QueueRange(topic, 0)
	if a := master.trySend(topic, "b", props("WAIT=false")); a.Code != protocol.Success {
		t.Errorf("with WAIT=false: %s %s", protocol.ResponseName(a.Code), a.Remark)
	}
	master.readable(topic, 0, end+1)
}

// A slave that lags must not change the offsets of consumers.
func TestSlaveKeepsOffsets(t *testing.T) {
	t.Parallel()
	master := startMaster(t)
	topic, group := master.topic(), master.group()
	master.fill(topic, 3, "")
	slave := startSlave(t, master)
	slave.readable(topic, 0, 3)
	slave.until("the slave has the tables", func() bool { return slave.Probe().Topics.Get(topic) != nil })
	if a := slave.pull(topic, group, 100, nil); a.Code != protocol.PullNotFound || a.ext("nextBeginOffset") != "100" || a.ext("suggestWhichBrokerId") != "0" {
		t.Errorf("beyond the end: %s, next %s, broker %s", protocol.ResponseName(a.Code), a.ext("nextBeginOffset"), a.ext("suggestWhichBrokerId"))
	}
	slave.set(func(c *broker.Config) { c.Replication.CheckOffsets = true })
	if a := slave.pull(topic, group, 100, nil); a.Code != protocol.PullOffsetMoved || a.ext("nextBeginOffset") != "3" {
		t.Errorf("with offsetCheckInSlave: %s, next %s", protocol.ResponseName(a.Code), a.ext("nextBeginOffset"))
	}
}

// The master deletes a topic and creates it again, while the slave is connected or not. The slave has the new messages and offsets only.
func TestSlaveOfRecreatedTopic(t *testing.T) {
	t.Parallel()
	for _, connected := range []bool{true, false} {
		t.Run(fmt.Sprint("connected ", connected), func(t *testing.T) {
			master := startMaster(t)
			group := master.group()
			topic := master.topic(func(c *protocol.TopicConfig) { c.ReadQueueNums, c.WriteQueueNums = 2, 2 })
			config := master.Probe().Topics.Get(topic).TopicConfig
			master.fill(topic, 6, "")
			master.send(topic, "old", ext{"e": 1})
			master.commit(topic, group, 0, 6)
			slave := startSlave(t, master)
			slave.until("the slave has the offset", func() bool {
				at, ok := slave.Probe().Offsets.Query(topic, group, 0)
				return ok && at == 6
			})
			if !connected {
				slave.stop()
			}
			master.success(protocol.DeleteTopicInBroker, ext{"topic": topic})
			if _, err := master.Probe().Topics.Update(&config, nil); err != nil {
				t.Fatal(err)
			}
			master.fill(topic, 3, "")
			if !connected {
				slave = startWith(t, slave.cfg)
				slave.follow(master)
			}
			slave.copied(master)
			slave.Probe().State.CheckMaster()
			slave.until("the slave has only what the master has", func() bool {
				_, first := slave.Probe().Store.QueueRange(topic, 0)
				_, second := slave.Probe().Store.QueueRange(topic, 1)
				committed, _ := slave.Probe().Offsets.Query(topic, group, 0) // the master has the start of the new topic
				return first == 3 && second == 0 && committed == 0 && slave.Probe().Topics.Get(topic) != nil
			})
			if got := slave.pull(topic, group, 0, nil).bodies(); got != "m0 m1 m2" {
				t.Errorf("the slave returns %q", got)
			}
		})
	}
}

// A slave that is connected, but copies nothing, stops counting when it is too far behind. Sends do not wait for it any longer.
func TestStuckSlaveIsTooFarBehind(t *testing.T) {
	t.Parallel()
	master := startMaster(t, func(c *broker.Config) {
		c.Identity.Role, c.Replication.Timeout, c.Replication.MaxGap = brokerconfig.SyncMaster, 10*time.Millisecond, 1000
	})
	topic := master.topic()
	stuck, err := net.Dial("tcp", master.slaves.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer stuck.Close()
	master.until("sends do not wait for the slave", func() bool {
		if _, err := stuck.Write(make([]byte, 8)); err != nil {
			t.Fatal(err)
		}
		a := master.trySend(topic, strings.Repeat("x", 100), nil)
		_, end := master.Probe().Store.LogRange()
		return end > 2000 && a.Code == protocol.SlaveNotAvailable
	})
}

// A slave gets the messages of deleted topics with the log. It must not keep their queues.
func TestNewSlaveRemovesQueuesOfDeletedTopics(t *testing.T) {
	t.Parallel()
	master := startMaster(t)
	deleted, topic := master.topic(), master.topic()
	master.fill(deleted, 3, "")
	master.fill(topic, 3, "")
	master.success(protocol.DeleteTopicInBroker, ext{"topic": deleted})
	slave := startSlave(t, master)
	slave.copied(master)
	slave.Probe().State.CheckMaster()
	slave.until("only the queue of the other topic is left", func() bool {
		queues := slave.Probe().Store.Queues()
		return len(queues) == 1 && queues[0].Topic == topic
	})
}

// changingMaster passes requests to a master. Before each request for a part of the topics or groups, it changes these tables.
type changingMaster struct {
	*running
	change func()
}

func (m *changingMaster) ServeCommand(x *remoting.Exchange) {
	if x.Request.Code == protocol.GetAllTopicConfig || x.Request.Code == protocol.GetAllSubscriptionGroupConfig {
		m.change()
	}
	a := m.callAt(m.addr, &remoting.Command{Code: x.Request.Code, Fields: x.Request.Fields, Body: x.Request.Body})
	x.ReplyTo().Queue(&remoting.Command{Code: a.Code, Remark: a.Remark, Fields: a.Fields, Body: a.Body})
}

// startProxy runs a changingMaster and returns its address.
func startProxy(t testing.TB, master *running, change func()) (addr string) {
	proxy := remoting.NewServer(&changingMaster{master, change}, remoting.DefaultConfig())
	l := testport.Listen(t)
	served := make(chan error, 1)
	go func() { served <- proxy.Serve(l) }()
	t.Cleanup(func() {
		_ = proxy.Close()
		<-served
	})
	return l.Addr().String()
}

// A slave applies the deletions of topics, and what follows in the log, without waiting for its disk: there may be thousands.
func TestSlaveDeletesTopicsWithoutWaiting(t *testing.T) {
	t.Parallel()
	var hangs atomic.Bool
	released := make(chan struct{})
	disk := &syncWatcher{FS: faultfs.NewDisk(), part: "topics.json", before: func() {
		if hangs.Load() {
			<-released
		}
	}}
	master := startMaster(t)
	slave := startWith(t, testConfig(t, syncFlush, func(c *broker.Config) { c.Identity.Role, c.Identity.ID = brokerconfig.Slave, 1 }), func(d *broker.Deps) { d.FS = disk })
	defer close(released)
	slave.follow(master)
	deleted := master.topic()
	slave.copied(master)
	slave.until("the slave has the topic", func() bool { return slave.Probe().Topics.Get(deleted) != nil })
	hangs.Store(true)
	master.success(protocol.DeleteTopicInBroker, ext{"topic": deleted})
	next := master.topic()
	slave.until("the slave has the next topic", func() bool { return slave.Probe().Topics.Get(next) != nil && slave.Probe().Topics.Get(deleted) == nil })
}
