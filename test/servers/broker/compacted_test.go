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
	"time"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func expiringAtOnce(c *broker.Config) {
	smallTieredFiles(c)
	c.Store.Retention.Reserved = 0
}

func (r *running) setAttributes(topic, attributes string) answer {
	return r.call(protocol.UpdateAndCreateTopic, ext{
		"topic": topic, "defaultTopic": protocol.TopicDefault, "readQueueNums": 1, "writeQueueNums": 1, "perm": 6, "topicFilterType": "SINGLE_TAG",
		"topicSysFlag": 0, "order": false, "attributes": attributes,
	})
}

// sendValues sends a message for each word. The first letter is the key, and a word without more is a tombstone.
func (r *running) sendValues(topic, words string) {
	r.Helper()
	for word := range strings.FieldsSeq(words) {
		key := props("KEYS=" + word[:1])
		if len(word) == 1 {
			word = ""
		}
		r.send(topic, word, key)
	}
}

// hasValues waits until a consumer gets messages, each as body@offset.
func (r *running) hasValues(topic, want string) {
	r.Helper()
	r.until("the topic has "+want, func() bool {
		var got []string
		for _, m := range r.readRecords(topic, 0, nil) {
			got = append(got, fmt.Sprintf("%s@%d", m.Body, m.QueueOffset))
		}
		return strings.Join(got, " ") == want
	})
}

func (r *running) segments() []string {
	paths, _ := filepath.Glob(filepath.Join(r.cfg.Store.Root, "compacted", "*"))
	return paths
}

const compaction = "+cleanup.policy=COMPACTION"

func TestClientsReadCompactedTopics(t *testing.T) {
	t.Parallel()
	for _, index := range []string{"files", "packed"} {
		t.Run(index, func(t *testing.T) {
			t.Parallel()
			r := start(t, expiringAtOnce, func(c *broker.Config) { c.Store.QueueIndex = index })
			r.setAttributes("T", compaction).is(protocol.Success, "")
			r.setAttributes("B", compaction+",+queue.type=BatchCQ").is(protocol.Success, "")
			r.sendValues("B", "a1 a2")
			r.sendValues("T", "a1 b1 c1 a2 d1 c e1 e")
			r.hasValues("T", "a1@0 b1@1 c1@2 a2@3 d1@4 @5 e1@6 @7")
			busy := &popper{r, "T", r.group(), ext{"initMode": 0}}
			inFlight := busy.gets("a1 b1")
			r.expireAll()
			for _, m := range inFlight {
				busy.hide(m, 0)
			}
			busy.hasOffset(2) // b1 is retried, and a1 is gone
			r.stop()

			r = startWith(t, r.cfg)
			r.sendValues("T", "d2")
			r.hasValues("T", "b1@1 a2@3 d1@4 d2@8")
			r.hasValues("B", "a2@1")
			for _, order := range []bool{false, true} {
				p := &popper{r, "T", r.group(), ext{"initMode": 0, "order": order}}
				p.ack(p.gets("b1 a2 d1")...)
				p.ack(p.gets("d2")...)
				p.hasOffset(9)
			}
			found := r.query("T", "d", nil).records()
			if len(found) != 2 || string(found[0].Body) != "d1" {
				t.Fatalf("by key: %v", found)
			}
			r.sendBack(&found[0], r.group(), 1, protocol.CurrentVersion, nil).is(protocol.Success, "")
			for ms, want := range map[int64]string{0: "1", found[0].StoreTimestamp + 1: "8", found[1].StoreTimestamp + 1: "9"} {
				r.success(protocol.SearchOffsetByTimestamp, ext{"topic": "T", "queueId": 0, "timestamp": ms}).offset(want)
			}
			group := r.group()
			r.reset("T", group, ext{"timestamp": 1}).is(protocol.Success, "")
			r.committed("T", group, 0, nil).offset("1")
			if n, kept := r.Probe().State.Pending()[protocol.PendingCompacted], r.series("goddard_compacted_messages")[""]; n != 5 || kept != 4 {
				t.Errorf("a drain waits for %d messages, and the metric is %v", n, kept)
			}

			r.success(protocol.DeleteTopicInBroker, ext{"topic": "T"})
			r.setAttributes("T", compaction).is(protocol.Success, "")
			r.hasValues("T", "")
			r.until("the segment is removed", func() bool { return len(r.segments()) == 1 })
		})
	}
}

func TestReplicasFetchCompactedMessages(t *testing.T) {
	t.Parallel()
	master := startMaster(t, expiringAtOnce)
	master.setAttributes("T", compaction).is(protocol.Success, "")
	master.sendValues("T", "a1 b1 a2 c1 c")
	master.expireAll()
	master.sendValues("T", "d1")
	slave := startSlave(t, master, expiringAtOnce)
	complete := func() {
		t.Helper()
		slave.until("the slave is complete", slave.Probe().State.Complete)
		records, _ := slave.Probe().Store.Read(nil, &store.ReadRequest{Topic: "T", MaxCount: 32})
		if got, _ := message.DecodeAll(records); len(got) != 2 || string(got[1].Body) != "a2" || got[1].QueueOffset != 2 {
			t.Fatalf("the slave has %v", got)
		}
	}
	complete()
	for _, lost := range []string{slave.segments()[0], filepath.Join(slave.cfg.Store.Root, "config", "compacted.json")} {
		slave.stop()
		slave.noError(os.Remove(lost))
		slave.loseDuplicates()
		slave = startWith(t, slave.cfg)
		if _, res := slave.Probe().Store.Read(nil, &store.ReadRequest{Topic: "T", MaxCount: 32}); res.Status != store.Unreadable || slave.Probe().State.Unapplied() == nil {
			t.Errorf("without %s, a read ends with %v, and the slave lacks: %v", lost, res.Status, slave.Probe().State.Unapplied())
		}
		slave.follow(master)
		complete()
	}

	// Damage that nobody reads is repaired, too.
	slave.stop()
	unread := slave.segments()[0]
	intact, err := os.ReadFile(unread)
	slave.noError(err)
	slave.noError(os.WriteFile(unread, make([]byte, len(intact)), 0o600))
	slave = startWith(t, slave.cfg)
	slave.follow(master)
	slave.success(protocol.StartScrub, nil)
	slave.until("the segment is fetched again", func() bool {
		content, _ := os.ReadFile(unread)
		return string(content) == string(intact)
	})

	// A master skips no message until the operator says so.
	path := master.segments()[0]
	master.noError(os.Truncate(path, 10))
	if a := master.pull("T", protocol.GroupTools, 0, nil); a.Code != protocol.SystemError || !strings.Contains(a.Remark, "damaged") {
		t.Errorf("pull: code %d, %s", a.Code, a.Remark)
	}
	master.untilSeries("goddard_compaction_failing", "", map[string]float64{"": 1})
	master.stop()
	master.noError(os.WriteFile(path+".skip", nil, 0o600))
	startWith(t, master.cfg).hasValues("T", "d1@5")
}

func TestCompactionWithOtherAttributes(t *testing.T) {
	t.Parallel()
	var later atomic.Int64
	began := time.Now()
	r := startWith(t, testConfig(t, smallTieredFiles), newTieredStore(t).use, func(d *broker.Deps) {
		d.Clock = func() (time.Time, time.Duration) {
			passed := time.Since(began) + time.Duration(later.Load())
			return began.Add(passed), passed
		}
	})
	r.setAttributes("T", compaction+",+reserve.time=1").is(protocol.Success, "")
	for _, conflict := range []string{"+tiered.local.time=0", "+message.type=LITE", "+dedup.window=1m,+dedup.by=key"} {
		for _, a := range []answer{r.setAttributes("U", compaction+","+conflict), r.setAttributes("T", conflict)} {
			if !strings.Contains(a.Remark, "cannot be combined") {
				t.Errorf("%s: code %d, %s", conflict, a.Code, a.Remark)
			}
		}
	}

	// An earlier release has accepted this topic.
	old := protocol.NewTopicConfig("Old")
	tieredTopic(1, "cleanup.policy", "COMPACTION", "reserve.time", "1")(old)
	_, err := r.Probe().Topics.Replace(map[string]*protocol.TopicConfig{"Old": old, "T": &r.Probe().Topics.Get("T").TopicConfig})
	r.noError(err)
	r.setAttributes("Old", "+trace=false").is(protocol.Success, "")
	r.sendValues("Old", "a1 b1 a2")
	r.sendValues("T", "a1 b1 a2")
	r.untilUploaded()
	later.Add(int64(2 * time.Hour))
	r.sendValues("T", "c1")
	r.hasValues("T", "b1@1 a2@2 c1@3")
	r.hasValues("Old", "b1@1 a2@2")
	r.success(protocol.ViewMessageByID, ext{"offset": r.first("T", 0).PhysicalOffset})
}

// Releases and RocketMQ check the key of single messages only.
func TestBatchWithoutKeysExpiresFromCompactedTopic(t *testing.T) {
	t.Parallel()
	r := start(t, expiringAtOnce)
	r.setAttributes("T", compaction).is(protocol.Success, "")
	r.call(protocol.SendBatchMessage, sendExt("T", ext{"m": true}), letters("ab")...).is(protocol.Success, "")
	r.sendValues("T", "c1")
	r.hasValues("T", "a@0 b@1 c1@2")
	r.expireAll()
	r.hasValues("T", "c1@2")
}

func TestCompactedTopicKeepsOlderReleasesOut(t *testing.T) {
	t.Parallel()
	master := startMaster(t)
	slave := startSlave(t, master)
	slave.until("the slave is complete", slave.Probe().State.Complete)
	if master.Probe().Format.Allows(dataformat.Reversible) {
		t.Fatal("the format has risen without a compacted topic")
	}
	master.setAttributes("T", compaction).is(protocol.Success, "")
	slave.until("both have the new format", func() bool {
		return master.Probe().Format.Allows(dataformat.Reversible) && slave.Probe().Format.Allows(dataformat.Reversible)
	})
}

func TestFullDiskLosesNoLastValue(t *testing.T) {
	t.Parallel()
	cfg := testConfig(t, smallTieredFiles, neverCompress)
	r := startWith(t, cfg, func(d *broker.Deps) { d.FS = usedDisk{vfs.OS, cfg.Store.Root} })
	blocker := filepath.Join(cfg.Store.Root, "compacted")
	r.noError(os.WriteFile(blocker, nil, 0o600))
	r.setAttributes("T", compaction).is(protocol.Success, "")
	r.sendValues("T", "a1 b1 a2")
	bulk := r.topic()
	for range 30 {
		r.trySend(bulk, strings.Repeat("x", 20_000), nil)
	}
	r.until("messages are refused with the cause", func() bool {
		return strings.Contains(r.trySend(bulk, "x", nil).Remark, "compacted topics cannot be copied")
	})
	r.hasValues("T", "a1@0 b1@1 a2@2")
	r.noError(os.Remove(blocker))
	r.hasValues("T", "b1@1 a2@2")
}

// RocketMQ 5.5.0 has written the files, with a small compactionMappedFileSize. It has compacted these messages: the key "once", then 120
// values of 17 other keys, and then one message that was still in its log.
func TestImportOfJavaCompactionLog(t *testing.T) {
	t.Parallel()
	r := start(t, expiringAtOnce)
	r.setAttributes("state", compaction).is(protocol.Success, "")
	r.sendValues("state", strings.Repeat("x1 ", 121))
	r.expireAll()
	r.sendValues("state", "y1")
	r.stop()
	root := r.cfg.Store.Root
	for _, name := range []string{"compacted", "config/compacted.json", "inventory"} {
		r.noError(os.RemoveAll(filepath.Join(root, name)))
	}
	r.noError(os.CopyFS(filepath.Join(root, "compaction", "compactionLog", "state", "0"), os.DirFS("testdata/compaction-5.5.0")))

	r = startWith(t, r.cfg)
	r.until("each key has one message", func() bool { return len(r.readRecords("state", 0, nil)) == 19 })
	first := r.first("state", 0)
	r.sendBack(&first, r.group(), 18, protocol.CurrentVersion, nil).is(protocol.Success, "")
	found := r.query("state", "once", ext{"beginTimestamp": 0, "endTimestamp": first.StoreTimestamp}).records()
	if retry := r.staged(18); string(retry.Body) != "first" || len(found) != 1 {
		t.Errorf("the retry has the body %q, and %d messages are found by key", retry.Body, len(found))
	}
}

func TestRemovedTombstonesAreNoLag(t *testing.T) {
	t.Parallel()
	r := start(t, expiringAtOnce)
	r.setAttributes("T", compaction).is(protocol.Success, "")
	r.sendValues("T", "a1 b1 b")
	group := r.group()
	r.success(protocol.UpdateConsumerOffset, ext{"topic": "T", "consumerGroup": group, "queueId": 0, "commitOffset": 1})
	hasLag := func(want int64) {
		t.Helper()
		q := r.Probe().View.Queue(group, "T", 0)
		if wire := q.Wire(); q.Unread() != want || wire.Lag() != want {
			t.Errorf("%+v, want a lag of %d", q, want)
		}
	}
	hasLag(2)
	r.expireAll()
	r.hasValues("T", "a1@0")
	hasLag(0)
	r.sendValues("T", "c1")
	hasLag(1)
}
