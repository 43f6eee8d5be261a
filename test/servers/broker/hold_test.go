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
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/broker/brokerconfig"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/disk/segment"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/testcluster/testport"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const oneDay = 24 * time.Hour

// holding gives a broker the default holds, and lets it remove expired files at any hour.
func holding(c *broker.Config) {
	smallLogFiles(c)
	c.Store.CompressAfter = -time.Second // The tests fill disks with bodies that would shrink to nothing.
	r := &c.Store.Retention
	r.HoldUnread, r.UnreadReserved, r.Interval, r.LogPause = true, 14*oneDay, time.Second, 0
	r.DeleteWhen = "0;1;2;3;4;5;6;7;8;9;10;11;12;13;14;15;16;17;18;19;20;21;22;23"
}

// logDisk is a disk of which each log file takes 3 %.
type logDisk struct {
	vfs.FS
	root  string
	other atomic.Int64 // is the percentage that other data takes
}

func newLogDisk(cfg broker.Config) *logDisk { return &logDisk{FS: vfs.OS, root: cfg.Store.Root} }

func (d *logDisk) use(deps *broker.Deps) { deps.FS = d }

func (d *logDisk) logPercent() int64 { return 3 * logFilesIn(d.FS, d.root) }

// logFilesIn returns the number of log files that a fake disk counts: those with records, and one spare file. The
// spare file counts before it exists, because the store may create it at any later write.
func logFilesIn(fsys vfs.FS, root string) int64 {
	dir, count := filepath.Join(root, "commitlog"), int64(1)
	entries, _ := fsys.ReadDir(dir)
	for _, e := range entries {
		if hasRecords(fsys, filepath.Join(dir, e.Name())) {
			count++
		}
	}
	return count
}

// hasRecords reports whether a log file begins with the size of a record.
func hasRecords(fsys vfs.FS, path string) bool {
	f, err := fsys.Open(path, os.O_RDONLY)
	if err != nil {
		return false
	}
	defer func() { _ = f.Close() }()
	var size [4]byte
	_, err = f.ReadAt(size[:], 0)
	return err == nil && size != [4]byte{}
}

func (d *logDisk) Usage(string) (vfs.Usage, error) {
	const percent = smallLogFile / 3
	free := (100 - d.other.Load() - d.logPercent()) * percent
	return vfs.Usage{Total: 100 * percent, Free: free, Available: free}, nil
}

// fillTo adds other data up to a usage in percent, and waits for some rounds of cleaning.
func (d *logDisk) fillTo(percent int64) {
	time.Sleep(100 * time.Millisecond) // A follower may still be copying the last records.
	synctest.Wait()
	d.other.Store(percent - d.logPercent())
	time.Sleep(15 * time.Second)
}

// growLog adds enough log files that their removal would clean a full disk.
func (r *running) growLog() {
	r.Helper()
	for range 6 {
		r.startLogFile()
	}
}

func (r *running) holdsFirstFile(want bool) {
	r.Helper()
	if begin, _ := r.Probe().Store.LogRange(); (begin == 0) != want {
		r.Fatalf("the log begins at %d, and its first file is held: want %t", begin, want)
	}
}

// stoppedGroup returns a group that has consumed the first of three messages in a topic.
func (r *running) stoppedGroup(change ...func(*protocol.TopicConfig)) (topic, group string) {
	r.Helper()
	topic, group = r.topic(change...), r.group()
	r.fill(topic, 3, "")
	r.commit(topic, group, 0, 1).is(protocol.Success, "")
	return topic, group
}

func (r *running) deleteOffsets(topic, group string) answer {
	return r.call(protocol.DeleteOffsets, ext{"group": group, "topic": topic})
}

func TestFullDiskRefusesSendsForEachKindOfReader(t *testing.T) {
	t.Parallel()
	// Each function leaves an unread message in the first log file, and returns how the hold ends. Lanes and groups that
	// deliver to all are missing, because they need the data format in which messages move.
	for kind, lag := range map[string]func(r *running) (topic, group string, end func()){
		"pull": func(r *running) (string, string, func()) {
			topic, group := r.stoppedGroup()
			return topic, group, func() { r.commit(topic, group, 0, 3) }
		},
		"offsets deleted": func(r *running) (string, string, func()) {
			topic, group := r.stoppedGroup()
			return topic, group, func() { r.deleteOffsets(topic, group).is(protocol.Success, "") }
		},
		"attribute": func(r *running) (string, string, func()) {
			topic, group := r.stoppedGroup()
			return topic, group, func() {
				c := protocol.NewSubscriptionGroupConfig(group)
				c.Attributes = map[string]string{"+" + protocol.AttrHoldLog: "false"}
				r.success(protocol.UpdateAndCreateSubscriptionGroup, nil, javajson.Marshal(c, javajson.Bare)...)
			}
		},
		"pop with a retry": func(r *running) (string, string, func()) {
			p := r.popper()
			p.gets("")
			p.sends("m")
			return p.topicName, p.groupName, func() {
				p.hide(p.gets("m")[0], 0)
				p.ack(p.gets("m")...)
			}
		},
		"unread retry": func(r *running) (string, string, func()) {
			p := r.popper()
			retries := protocol.RetriedV1.Topic(p.groupName, p.topicName)
			p.fails("m", retries)
			return retries, p.groupName, func() { p.ack(p.gets("m")...) }
		},
		"lite": func(r *running) (string, string, func()) {
			c := r.manyLite(2)
			c.ack(c.next())
			return "P", "G", func() { c.ack(c.next()) }
		},
	} {
		virtual.Run(t, kind, func(t *testing.T) {
			cfg := testConfig(t, holding, lightQueues)
			disk := newLogDisk(cfg)
			upgrading(t, disk, cfg)
			r := startWith(t, cfg, disk.use)
			other := r.topic()
			topic, group, end := lag(r)
			r.growLog()
			disk.fillTo(92)
			r.holdsFirstFile(true)
			a := r.trySend(other, "refused", nil)
			if remedy := fmt.Sprintf("'goddard offset release %s'", topic); a.Code != protocol.ServiceNotAvailable ||
				!strings.Contains(a.Remark, remedy) || !strings.Contains(a.Remark, "group "+group) {
				t.Fatalf("got %d %q, want a refusal with %s", a.Code, a.Remark, remedy)
			}
			end()
			r.until("sends resume", func() bool { return r.trySend(other, "m", nil).Code == protocol.Success })
			r.holdsFirstFile(false)
		})
	}
}

func TestFullDiskRemovesWhatIsNotHeld(t *testing.T) {
	t.Parallel()
	for what, prepare := range map[string]func(r *running){
		"a topic that nobody has read": func(r *running) { r.fill(r.topic(), 3, "") },
		"a dead letter":                func(r *running) { r.deadLetter() },
		"the backlog of a deleted group": func(r *running) {
			_, group := r.stoppedGroup()
			r.success(protocol.DeleteSubscriptionGroup, ext{"groupName": group, "cleanOffset": false})
		},
		"a backlog without the setting": func(r *running) {
			r.stoppedGroup()
			r.configure("holdUnreadMessages", "false")
		},
	} {
		virtual.Run(t, what, func(t *testing.T) {
			cfg := testConfig(t, holding)
			disk := newLogDisk(cfg)
			r := startWith(t, cfg, disk.use)
			prepare(r)
			r.growLog()
			disk.fillTo(92)
			r.holdsFirstFile(false)
			r.send(r.topic(), "accepted", nil)
		})
	}
}

// deadLetter returns a group that has consumed all its messages, and has one dead letter.
func (r *running) deadLetter() (group string) {
	r.Helper()
	topic, group := r.stoppedGroup()
	r.sendBack(new(r.first(topic, 0)), group, -1, 0, nil).is(protocol.Success, "")
	r.commit(topic, group, 0, 3)
	return group
}

func TestUnreadMessagesOutlastTheDefaultRetention(t *testing.T) {
	t.Parallel()
	backlog := func(r *running) { r.stoppedGroup() }
	const lostBacklog = "messages were removed before a group had consumed them"
	for _, c := range []struct {
		what    string
		prepare func(r *running)
		days    time.Duration
		percent int64
		held    bool
		spared  bool // is true if the messages stay only where they can move, because they are few
		logged  string
	}{
		{what: "a backlog", prepare: backlog, days: 13, held: true},
		{what: "a dead letter", prepare: func(r *running) { r.deadLetter() }, days: 13, held: true},
		{what: "a backlog that is too old", prepare: backlog, days: 15, logged: lostBacklog},
		{what: "a backlog on a disk that fills up", prepare: backlog, days: 4, percent: 80, spared: true, logged: lostBacklog},
		{what: "a backlog on a full disk", prepare: backlog, days: 4, percent: 92, spared: true, logged: lostBacklog},
		{
			what: "a dead letter on a disk that fills up", prepare: func(r *running) { r.deadLetter() }, days: 4, percent: 80, spared: true,
			logged: "dead letters were removed before they were resent",
		},
		{what: "a resent dead letter", days: 4, prepare: func(r *running) {
			resent := protocol.Resends{Ranges: []protocol.ResentRange{{End: 1}}}
			r.success(protocol.AddResends, ext{"topic": protocol.DeadLetterTopic(r.deadLetter())}, javajson.Marshal(&resent, javajson.Bare)...)
		}},
		{what: "a chosen time that equals the default", days: 4, prepare: func(r *running) {
			backlog(r)
			r.configure("fileReservedTime", "72")
		}},
		{what: "a topic with its own time", days: 4, prepare: func(r *running) {
			r.stoppedGroup(func(c *protocol.TopicConfig) { c.Attributes = map[string]string{"reserve.time": "80"} })
		}},
		{what: "a size limit", spared: true, prepare: func(r *running) {
			r.configure("fileReservedBytes", fmt.Sprint(3*smallLogFile))
			backlog(r)
		}},
	} {
		run := func(t *testing.T, moves bool) *running {
			cfg, clock := testConfig(t, holding), newClock()
			disk := newLogDisk(cfg)
			if !moves {
				upgrading(t, disk, cfg)
			}
			r := startWith(t, cfg, disk.use, clock.set)
			c.prepare(r)
			r.growLog()
			clock.pass(c.days * oneDay)
			disk.fillTo(max(c.percent, 40))
			r.holdsFirstFile(c.held && !moves)
			r.send(r.topic(), "accepted", nil)
			return r
		}
		virtual.Run(t, c.what, func(t *testing.T) { run(t, false).untilLogged(c.logged) })
		virtual.Run(t, c.what+" that can move", func(t *testing.T) {
			r := run(t, true)
			kept := r.Probe().Tier.Segments.Status().Files > 0
			if kept != (c.held || c.spared) {
				t.Errorf("segments keep the messages: %t", kept)
			}
			if !kept {
				r.untilLogged(c.logged)
			}
		})
	}
}

func TestFullDiskKeepsAReserveForConsumers(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		cfg := testConfig(t, holding)
		disk := newLogDisk(cfg)
		upgrading(t, disk, cfg)
		r := startWith(t, cfg, disk.use)
		topic, group := r.stoppedGroup()
		p := r.popper()
		p.gets("")
		p.sends("m")
		r.growLog()
		disk.fillTo(93)
		r.sendBack(new(r.first(topic, 0)), group, 1, 0, ext{"maxReconsumeTimes": 16}).is(protocol.Success, "")
		r.readable(protocol.RetryTopic(group), 0, 1)
		r.send(protocol.RetryTopic(group), "sent by the consumer", nil)

		disk.fillTo(97)
		if a := r.trySend(protocol.RetryTopic(group), "m", nil); a.Code != protocol.ServiceNotAvailable {
			t.Errorf("a retry has used the last of the disk: code %d", a.Code)
		}
		p.ack(p.gets("m")...)
	})
}

func TestHoldIsReportedBeforeSendsAreRefused(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		cfg := testConfig(t, holding)
		disk := newLogDisk(cfg)
		upgrading(t, disk, cfg)
		r := startWith(t, cfg, disk.use)
		topic, group := r.stoppedGroup()
		r.growLog()
		disk.fillTo(30)
		r.waitNoFault(group)
		disk.fillTo(80)
		if f := r.waitFault(group, protocol.FaultHoldsLog); f.Waiting != 2 || !strings.Contains(f.Text, "offset delete") {
			t.Errorf("the fault is %+v", f)
		}
		var got protocol.LogHolds
		r.success(protocol.GetLogHolds, ext{"topic": topic}).decode(&got)
		if len(got.Holds) != 1 || got.UnreadHours != 14*24 || got.Holds[0].Group != group || got.Holds[0].LogBytes < 5*smallLogFile {
			t.Fatalf("the holds are %+v", got)
		}
		r.untilSeries("goddard_broker_log_hold_ratio", "consumer_group", map[string]float64{"consumer_group=" + group: float64(got.Holds[0].Percent) / 100})
	})
}

func TestHoldSurvivesARestart(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		cfg := testConfig(t, holding)
		disk := newLogDisk(cfg)
		upgrading(t, disk, cfg)
		r := startWith(t, cfg, disk.use)
		r.stoppedGroup()
		r.growLog()
		r.stop()
		disk.fillTo(92)
		r = startWith(t, r.cfg, disk.use)
		disk.fillTo(92)
		r.holdsFirstFile(true)
	})
}

func TestFixedSlaveKeepsExpiredFilesWithItsMaster(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		clock := newClock()
		masterConfig := testConfig(t, holding)
		upgrading(t, vfs.OS, masterConfig)
		master := startWith(t, masterConfig, clock.set, func(d *broker.Deps) { d.Slaves = testport.Listen(t) })
		cfg := testConfig(t, holding, func(c *broker.Config) { c.Identity.Role, c.Identity.ID = brokerconfig.Slave, 1 })
		slave := startWith(t, cfg, clock.set)
		slave.follow(master)
		topic, group := master.stoppedGroup()
		master.growLog()
		slave.copied(master)
		clock.pass(4 * oneDay)
		time.Sleep(15 * time.Second)
		slave.holdsFirstFile(true)
		master.commit(topic, group, 0, 3)
		time.Sleep(15 * time.Second)
		slave.holdsFirstFile(false)
	})
}

func TestHoldSurvivesAFailoverWithFullDisks(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		g := &replicaGroup{testController: startController(t), topic: "T"}
		var disks []*logDisk
		for range 3 {
			cfg := testConfig(t, holding)
			disks = append(disks, newLogDisk(cfg))
			g.replicas = append(g.replicas, startReplica(t, g.testController, cfg, disks[len(disks)-1].use))
		}
		g.elect(1)
		old, next := g.replicas[0], g.replicas[1]
		old.until("the first replica is master", func() bool { return g.create(old) })
		old.until("all replicas are in sync", func() bool { return len(g.members()) == 3 })
		for _, r := range g.replicas {
			r.Broker = r.server.Broker()
			r.noError(r.Probe().Format.Raise(dataformat.Reversible)) // The controller of the test reports no formats.
		}
		p := old.popper()
		p.gets("")
		p.sends("m")
		old.growLog()
		for _, d := range disks {
			d.fillTo(92)
		}
		old.stop()
		time.Sleep(15 * time.Second)
		g.elect(2, 2, 3)
		next.until("the new master names the group", func() bool { return strings.Contains(g.sendTo(next, "m").Remark, p.groupName) })
		time.Sleep(15 * time.Second)
		for _, r := range g.replicas[1:] {
			r.holdsFirstFile(true)
		}
		p = p.at(&next.running)
		p.ack(p.gets("m")...)
		g.accepts(next, "m")
		time.Sleep(15 * time.Second)
		g.replicas[2].holdsFirstFile(false)
	})
}

func TestDeletedOffsetsStayDeleted(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := start(t, smallLogFiles)
		one, all := r.popper(), r.popper(deliverToAll)
		retries := protocol.RetriedV1.Topic(one.groupName, one.topicName)
		one.fails("retried", retries)
		one.sends("leased")
		one.take(nil)
		all.begins("a@1")
		all.sends("unread")
		kept := r.topic()
		r.commit(kept, one.groupName, 0, 0)
		for _, p := range []*popper{one, all} {
			var got protocol.DeletedOffsets
			if r.deleteOffsets(p.topicName, p.groupName).decode(&got); !got.Found || got.Unread == 0 {
				t.Errorf("the result for %s is %+v", p.groupName, got)
			}
		}
		time.Sleep(5 * time.Second)
		r = r.afterCrash()
		time.Sleep(5 * time.Second)
		for _, topic := range []string{one.topicName, all.topicName} {
			if groups := r.Probe().Offsets.GroupsOf(topic); len(groups) > 0 {
				t.Errorf("%q have offsets in %s", groups, topic)
			}
		}
		r.committed(retries, one.groupName, 0, nil).offset("1")
		r.committed(kept, one.groupName, 0, ext{"setZeroIfNotFound": false}).offset("0")
	})
}

func TestOffsetsOfAGroupWithLanesAreNotDeleted(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := start(t).family(false)
		f.base.gets("")
		f.define(nil)
		for _, p := range []*popper{f.base, f.lane} {
			if a := f.deleteOffsets(p.topicName, p.groupName); a.Code != protocol.IllegalOperation {
				t.Errorf("the deletion for %s has the code %d", p.groupName, a.Code)
			}
		}
	})
}

func TestGroupCheckFindsADroppedTopic(t *testing.T) {
	t.Parallel()
	r := start(t)
	dropped, group := r.stoppedGroup()
	current := r.topic()
	r.join(r.dial(nil), "a@1", group, protocol.Clustering, subscription(t, current, "*", 1))
	var check protocol.GroupCheck
	r.success(protocol.CheckConsumerGroups, nil).decode(&check)
	if want := (protocol.DroppedTopic{Group: group, Topic: dropped, Unread: 2}); len(check.Dropped) != 1 || check.Dropped[0] != want {
		t.Errorf("the dropped topics are %+v, want %+v", check.Dropped, want)
	}
	if a := r.deleteOffsets(current, group); a.Code != protocol.IllegalOperation {
		t.Errorf("the deletion in a subscribed topic has the code %d", a.Code)
	}
	r.deleteOffsets(dropped, group).is(protocol.Success, "")
	if r.success(protocol.CheckConsumerGroups, nil).decode(&check); len(check.Dropped) > 0 {
		t.Errorf("the dropped topics are %+v", check.Dropped)
	}
}

func (r *running) configure(key, value string) {
	r.Helper()
	r.success(protocol.UpdateBrokerConfig, nil, []byte(key+"="+value)...)
}

func TestLogDiskIgnoresWhenTheSpareFileIsCreated(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		cfg := testConfig(t, holding, smallDerivedFiles)
		disk := newLogDisk(cfg)
		r := startWith(t, cfg, disk.use)
		spare := r.startLogFile() + smallLogFile
		r.stop()
		disk.fillTo(92)
		r.noError(os.WriteFile(filepath.Join(cfg.Store.Root, "commitlog", segment.Name(spare)), make([]byte, smallLogFile), 0o600))
		if u, _ := disk.Usage(""); u.Free*100 != u.Total*8 {
			t.Errorf("the usage is %+v, want 92 %%", u)
		}
	})
}
