// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/disk/provenance"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// joinTiered starts a replica with small log files.
func (g *replicaGroup) joinTiered(t *testing.T, change ...func(*broker.Deps)) *replica {
	cfg := testConfig(t, smallTieredFiles)
	g.replicas = append(g.replicas, startReplica(t, g.testController, cfg, change...))
	return g.replicas[len(g.replicas)-1]
}

func (r *running) untilUploaded() {
	r.Helper()
	r.until("all is uploaded", func() bool { st, _ := r.Probe().Tier.Status(); return st.Pending == 0 })
}

func (r *running) untilLogged(text string) {
	r.Helper()
	r.until("the log has "+text, func() bool { return strings.Contains(r.log.String(), text) })
}

// skippingClock returns a clock to which a test adds time.
func skippingClock(later *atomic.Int64) func(*broker.Deps) {
	began := time.Now()
	return func(d *broker.Deps) {
		d.Clock = func() (time.Time, time.Duration) {
			passed := time.Since(began) + time.Duration(later.Load())
			return began.Add(passed), passed
		}
	}
}

func TestNewReplicaKeepsTheOffsetsInArchivedQueues(t *testing.T) {
	t.Parallel()
	tiers, g := newTieredStore(t), &replicaGroup{testController: startController(t), topic: "T"}
	g.joinTiered(t, tiers.use)
	r := g.leadTiered()
	group := r.group()
	for range 3 {
		r.send(g.topic, "consumed", ext{"e": 1})
	}
	r.commit(g.topic, group, 1, 2).is(protocol.Success, "")
	r.sendKeyed(g.topic, 1, 0, 200)
	r.untilArchived(r.Broker)
	next := g.joinTiered(t, tiers.use)
	r.until("the new replica is in sync", func() bool { return len(g.members()) == 2 && next.server.Broker().Probe().State.Complete() })
	g.elect(next.id, next.id)
	next.until("the new replica is master", func() bool { return next.server.Broker().Probe().Role.Leads() })
	next.committed(g.topic, group, 1, nil).offset("2")
}

func TestReplicasWithoutTheTieredStoreKeepTheirLog(t *testing.T) {
	virtual.Test(t, testReplicasWithoutTheTieredStoreKeepTheirLog)
}

func testReplicasWithoutTheTieredStoreKeepTheirLog(t *testing.T) {
	tiers, g := newTieredStore(t), &replicaGroup{testController: startController(t), topic: "T"}
	g.joinTiered(t, tiers.use)
	other, none := g.joinTiered(t, newTieredStore(t).use), g.joinTiered(t)
	r := g.leadTiered()
	r.sendKeyed(g.topic, 1, 0, 200)
	r.untilArchived(r.Broker)
	for replica, text := range map[*replica]string{other: "is missing in the test archive", none: "tieredStoreURL is not set"} {
		replica.untilLogged(text)
		if begin, _ := replica.server.Broker().Probe().Store.LogRange(); begin > 0 {
			t.Errorf("a replica has removed log files although %s", text)
		}
	}
	late := g.joinTiered(t)
	late.untilLogged("tieredStoreURL is not set here")
	if members := g.members(); len(members) != 3 {
		t.Errorf("in sync: %v", members)
	}
}

func TestLogStaysForMissingObjectsButNotForAnOutage(t *testing.T) {
	t.Parallel()
	tiers, later := newTieredStore(t), new(atomic.Int64)
	r := startWith(t, testConfig(t, smallTieredFiles), tiers.use, skippingClock(later))
	topic := r.topic(tieredTopic(1, "tiered.local.time", "1"))
	r.sendKeyed(topic, 1, 0, 200)
	r.untilUploaded()
	object := tiers.objects(topic)[0]
	if err := os.Rename(object, object+".away"); err != nil {
		t.Fatal(err)
	}
	later.Add(int64(2 * time.Hour))
	r.untilLogged(filepath.Base(object) + " is missing")
	r.hasKeyed(topic, 1, 200)

	tiers.disturb(func(context.Context, string, string) error { return errors.New("the service is down") })
	r.untilArchived(r.Broker)
}

// The broker has the catalog of a master, and only the first part of its log.
func TestCatalogThatIsAheadOfTheLog(t *testing.T) {
	t.Parallel()
	tiers, cfg := newTieredStore(t), testConfig(t, smallTieredFiles)
	r := startWith(t, cfg) // uploads nothing, so an object will cross the end of this log
	topic, behind := r.topic(tieredTopic(2)), filepath.Join(t.TempDir(), "store")
	r.sendKeyed(topic, 2, 0, 100)
	r.stop()
	if err := os.CopyFS(behind, os.DirFS(cfg.Store.Root)); err != nil {
		t.Fatal(err)
	}
	r = startWith(t, cfg)
	for n := range 200 {
		r.send(topic, fmt.Sprintf("%-1000s", "lost"), ext{"e": n % 2, "i": "KEYS\x01lost\x02"})
	}
	r.stop()
	r = startWith(t, cfg, tiers.use)
	r.untilUploaded()
	r.stop()
	objects := tiers.objects(topic)
	if err := errors.Join(
		os.Rename(filepath.Join(cfg.Store.Root, protocol.BackupCatalogFile), filepath.Join(behind, protocol.BackupCatalogFile)),
		os.RemoveAll(cfg.Store.Root), os.Rename(behind, cfg.Store.Root),
		provenance.DeclareOriginal(vfs.OS, cfg.Store.Root),
	); err != nil {
		t.Fatal(err)
	}
	orphan := filepath.Join(filepath.Dir(objects[0]), fmt.Sprintf("%016d-%032d", 1, 0))
	if err := os.WriteFile(orphan, nil, 0o600); err != nil {
		t.Fatal(err)
	}

	r = startWith(t, cfg, tiers.use)
	r.sendKeyed(topic, 2, 100, 400)
	r.untilArchived(r.Broker)
	r.until("unused objects are deleted", func() bool { _, err := os.Stat(orphan); return err != nil })
	r.stop()
	r = startWith(t, cfg, tiers.use)
	r.hasKeyed(topic, 2, 400)
	if a := r.query(topic, "lost", nil); a.Code != protocol.QueryNotFound {
		t.Errorf("query of messages that are not in a queue: code %d", a.Code)
	}
	for _, path := range objects {
		if _, err := os.Stat(path); err != nil {
			t.Errorf("the only copy of messages is deleted: %v", err)
		}
	}
}

func TestPopStateIsSavedBeforeItsLogFileLeaves(t *testing.T) {
	t.Parallel()
	tiers := newTieredStore(t)
	r := startWith(t, testConfig(t, smallTieredFiles, func(c *broker.Config) { c.Offsets.FlushInterval = time.Hour }), tiers.use)
	p := &popper{r, r.topic(tieredTopic(1)), r.group(), nil}
	p.sends("a")
	p.gets("a")
	r.sendKeyed(p.topicName, 1, 0, 200)
	r.untilArchived(r.Broker)
	if begin, _ := r.Probe().Store.LogRange(); r.Probe().Offsets.LogOffset() < begin {
		t.Errorf("a start needs the state records from %d on, and the log begins at %d", r.Probe().Offsets.LogOffset(), begin)
	}
}

func TestTieredTopicKeepsItsDeduplicationWindow(t *testing.T) {
	t.Parallel()
	tiers, later := newTieredStore(t), new(atomic.Int64)
	r := startWith(t, testConfig(t, smallTieredFiles), tiers.use, skippingClock(later))
	topic := r.topic(tieredTopic(1, protocol.AttrDedupWindow, "1h"))
	r.sendKeyed(topic, 1, 0, 200)
	r.untilUploaded()
	if r.Probe().Tier.Releases(r.cfg.Store.LogFileBytes, 59*time.Minute) {
		t.Error("the messages of the window may leave the log")
	}
	later.Add(int64(61 * time.Minute))
	r.untilArchived(r.Broker)
}

// If each pop, and each lease that ends, waited for the store, this would take minutes.
func TestSilentTieredStoreDoesNotHoldUpPop(t *testing.T) {
	virtual.Test(t, testSilentTieredStoreDoesNotHoldUpPop)
}

func testSilentTieredStoreDoesNotHoldUpPop(t *testing.T) {
	tiers := newTieredStore(t)
	r := startWith(t, testConfig(t, smallTieredFiles), tiers.use)
	topic, waiting := r.topic(tieredTopic(1)), r.group()
	r.sendKeyed(topic, 1, 0, 100)
	old := &popper{r, topic, r.group(), nil}
	var leased []popped
	for len(leased) < 100 {
		leased = append(leased, old.take(nil)...)
	}
	r.sendKeyed(topic, 1, 100, 300)
	r.untilArchived(r.Broker)
	r.stop()
	tiers.disturb(func(ctx context.Context, _, _ string) error { <-ctx.Done(); return ctx.Err() })
	r = startWith(t, r.cfg, tiers.use) // with an empty cache

	var popping sync.WaitGroup
	for range 100 {
		popping.Go(func() {
			e := ext{"consumerGroup": waiting, "topic": topic, "queueId": 0, "maxMsgNums": 1, "invisibleTime": longInvisible, "pollTime": 0, "initMode": 0}
			resp, err := r.client.Call(t.Context(), r.addr, &remoting.Command{Code: protocol.PopMessage, Fields: e.fields()})
			if err != nil || !strings.Contains(resp.Remark, protocol.TierFetching) {
				t.Errorf("pop of an archived message: %+v, %v", resp, err)
			}
		})
	}
	popping.Wait()
	for _, m := range leased {
		old.at(r).hide(m, 1)
	}
	local := &popper{r, r.topic(), r.group(), nil}
	local.sends("a")
	local.hide(local.gets("a")[0], 100)
	local.gets("a")
}

// The documented way out of a full disk works in a broker group, too.
func TestTopicThatIsNoLongerTieredFreesTheDisk(t *testing.T) {
	virtual.Test(t, testTopicThatIsNoLongerTieredFreesTheDisk)
}

func testTopicThatIsNoLongerTieredFreesTheDisk(t *testing.T) {
	tiers, g := newTieredStore(t), &replicaGroup{testController: startController(t), topic: "T"}
	tiers.disturb(func(context.Context, string, string) error { return errors.New("the service is down") })
	for range 2 {
		cfg := testConfig(t, smallTieredFiles, neverCompress)
		g.replicas = append(g.replicas, startReplica(t, g.testController, cfg, tiers.use, func(d *broker.Deps) { d.FS = usedDisk{vfs.OS, cfg.Store.Root} }))
	}
	r := g.leadTiered()
	for range 30 { // they fill the disk
		r.trySend(g.topic, strings.Repeat(".", 20_000), nil)
	}
	r.until("messages are refused", func() bool {
		return strings.Contains(r.trySend(g.topic, ".", nil).Remark, "the service is down")
	})
	r.success(protocol.UpdateAndCreateTopic, ext{
		"topic": g.topic, "defaultTopic": protocol.TopicDefault, "readQueueNums": 2, "writeQueueNums": 2, "perm": 6, "topicFilterType": "SINGLE_TAG",
		"topicSysFlag": 0, "order": false, "attributes": "-tiered.local.time",
	})
	for _, replica := range g.replicas {
		r.until("messages are accepted again", func() bool { return replica.server.Broker().Probe().Store.Writable() == nil })
	}
}
