// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package transaction

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/store"
	_ "github.com/goddard-mq/goddard/internal/testcluster/testrun" // for the level of the disk
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	halfTopic = protocol.TopicTransHalf
	opTopic   = protocol.TopicTransOpHalf
)

// offsets are the committed offsets of the group of transactions, by topic.
type offsets map[string]int64

func (o offsets) Query(topic, group string, _ int32) (int64, bool) {
	offset, ok := o[topic]
	return offset, ok && group == protocol.GroupSysTrans
}

func (o offsets) Commit(topic, _ string, _ int32, offset int64) { o[topic] = offset }

// life is a store and its transactions, from a start to the next one.
type life struct {
	testing.TB
	disk      *faultfs.Disk
	offsets   offsets
	store     *store.Store
	manager   *Manager
	log       strings.Builder
	collected outcome
}

type outcome chan store.Appended

func (o outcome) Appended(a *store.Appended) { o <- *a }
func (o outcome) Flush()                     {}

func begin(t testing.TB, disk *faultfs.Disk, committed offsets) *life {
	t.Helper()
	l := &life{TB: t, disk: disk, offsets: committed, collected: make(outcome, 1)}
	cfg := store.DefaultConfig()
	cfg.Root, cfg.LogFileBytes, cfg.QueueFileBytes, cfg.Flush = "/data", 1<<20, 20*1000, store.AsyncFlush
	cfg.Files.TailBytes, cfg.Files.AheadBytes, cfg.Index.Enable = 1<<20, 64<<10, false
	logger := slog.New(slog.NewTextHandler(&l.log, nil))
	l.manager = New(Config{
		FS: disk, Path: "/data/config/transactions.json", Logger: logger, Offsets: committed,
		Settings:    func() Settings { return Settings{Interval: time.Second, Max: 2, Reserved: time.Hour} },
		Producers:   func(string) []group.Peer { return nil },
		CreateTopic: func() error { return nil },
		Ended:       func(Decision) {},
	})
	if err := disk.MkdirAll("/data/config"); err != nil {
		t.Fatal(err)
	}
	var err error
	l.store, err = store.Open(context.Background(), cfg, store.Deps{
		FS: disk, Logger: slog.New(slog.DiscardHandler), State: store.NoState{OnArrival: func(a store.Arrival) { l.manager.Arrived(&a) }},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.store.Close() })
	if err := l.manager.Load(l.store); err != nil {
		t.Fatal(err)
	}
	l.manager.recordEnds()
	return l
}

// kill starts again with what a killed process leaves.
func (l *life) kill() *life { return begin(l.TB, l.disk.AfterKill(), maps.Clone(l.offsets)) }

func (l *life) put(m store.Message) store.Appended {
	l.Helper()
	l.store.Append(&m, l.collected)
	l.store.Commit()
	a := <-l.collected
	if a.Status != store.OK {
		l.Fatal(a.Err)
	}
	return a
}

// half stores a half message for topic T.
func (l *life) half(id string, more ...string) store.Appended {
	l.Helper()
	return l.halfAt(0, id, more...)
}

// halfAt stores a half message that was sent at a time (ms).
func (l *life) halfAt(sent int64, id string, more ...string) store.Appended {
	l.Helper()
	p := properties(append([]string{"REAL_TOPIC", "T", "REAL_QID", "0", "PGROUP", "P", "UNIQ_KEY", id}, more...)...)
	return l.put(store.Message{Topic: halfTopic, Body: []byte(id), Properties: p, BornTimestamp: sent})
}

func properties(pairs ...string) (p []byte) {
	for i := 0; i < len(pairs); i += 2 {
		p = message.AppendProperty(p, pairs[i], pairs[i+1])
	}
	return p
}

// final returns the message that a commit of a half message delivers.
func (l *life) final(physicalOffset int64) store.Message {
	l.Helper()
	half, err := l.manager.read(new(record), physicalOffset)
	if err != nil {
		l.Fatal(err)
	}
	return half.Final("T", nil)
}

// end ends a transaction like a request of a producer.
func (l *life) end(queueOffset, physicalOffset int64, d Decision) error {
	l.Helper()
	started, _, err := l.manager.Begin(queueOffset, physicalOffset, d, nil)
	if !started {
		return err
	}
	messages := []store.Message{Op(queueOffset, l.manager.cfg.Host, nil)}
	if d == Commit {
		messages = slices.Insert(messages, 0, l.final(physicalOffset))
	}
	e := ends{manager: l.manager}
	e.append(queueOffset, messages)
	e.wait()
	return nil
}

// pending returns the queue offsets of the pending half messages.
func (l *life) pending() string {
	list := []int64{}
	l.manager.pending.each(func(h *half) {
		if h.ending == 0 {
			list = append(list, h.queueOffset)
		}
	})
	return fmt.Sprint(list)
}

// bodies returns the bodies of the messages in queue 0 of a topic.
func (l *life) bodies(topic string) string {
	l.Helper()
	list := []string{}
	_, end := l.store.QueueRange(topic, 0)
	for _, e := range l.store.Entries(topic, 0, 0, int(end)) {
		b, err := l.store.View(e.PhysicalOffset)
		if err != nil {
			l.Fatal(err)
		}
		var r message.Record
		if _, err := message.DecodeRecord(b, &r, true); err != nil {
			l.Fatal(err)
		}
		list = append(list, string(r.Body))
	}
	return fmt.Sprint(list)
}

// Stores of Java brokers, which write op messages for several transactions, and advance their offsets.
func TestStoreOfAJavaBroker(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		situation string
		halves    int
		ops       []string // their bodies
		offsets   offsets
		want      string // pending queue offsets
	}{
		{"nothing", 0, nil, nil, "[]"},
		{"none ended", 3, nil, nil, "[0 1 2]"},
		{"some ended", 6, []string{"0,1,3,", "5,"}, nil, "[2 4]"},
		{"some ended, of RocketMQ 4", 6, []string{"1", "0", "3"}, offsets{halfTopic: 2, opTopic: 2}, "[2 4 5]"},
		{"all ended", 2, []string{"1,0,"}, nil, "[]"},
		{"the first ones settled", 6, []string{"0,", "3,"}, offsets{halfTopic: 2, opTopic: 1}, "[2 4 5]"},
		{"advanced offsets and many in one op message", 22, []string{"1,2,", "15,16,20,"}, offsets{halfTopic: 14, opTopic: 1}, "[14 17 18 19 21]"},
		{"progress beyond the queue", 2, nil, offsets{halfTopic: 20, opTopic: 7}, "[]"},
		{"op messages that name nothing", 2, []string{"", "x,,-,-1,", "99999999999,9223372036854775807,9223372036854775808"}, nil, "[0 1]"},
	} {
		t.Run(c.situation, func(t *testing.T) {
			l := begin(t, faultfs.NewDisk(), offsets{})
			for i := range c.halves {
				l.half(fmt.Sprint("id", i))
			}
			for _, body := range c.ops {
				l.put(store.Message{Topic: opTopic, Body: []byte(body), Properties: opProperties})
			}
			l = begin(t, l.disk.AfterKill(), maps.Clone(c.offsets))
			if got := l.pending(); got != c.want {
				t.Errorf("pending: %s, want %s", got, c.want)
			}
		})
	}
}

// A Java broker was killed before it wrote the op messages of the last 3 s.
func TestJavaBrokerKilledAfterCommits(t *testing.T) {
	t.Parallel()
	l := begin(t, faultfs.NewDisk(), offsets{})
	first, second, third := l.half("a"), l.half("b"), l.half("c")
	l.put(store.Message{Topic: opTopic, Body: []byte("99,"), Properties: opProperties})
	l.put(l.final(second.PhysicalOffset))
	// A client can set the system flag. The prepared offset is then 0, as that of the first half message.
	l.put(store.Message{Topic: "T", Body: []byte("no half message"), SysFlag: message.TransactionCommit})
	l.put(l.final(third.PhysicalOffset))
	for range 3 {
		l.put(store.Message{Topic: "T", Body: []byte("another")})
	}
	l = l.kill()
	if got := l.pending(); got != "[0]" || first.QueueOffset != 0 {
		t.Errorf("pending: %s", got)
	}
	// The ends are on disk now, for Java brokers, too.
	if got := l.bodies(opTopic); got != "[99, 1, 2,]" {
		t.Errorf("op messages: %s", got)
	}
	if l = l.kill(); l.pending() != "[0]" || l.bodies(opTopic) != "[99, 1, 2,]" {
		t.Errorf("after another start: pending %s, op messages %s", l.pending(), l.bodies(opTopic))
	}
	if err := l.end(1, second.PhysicalOffset, Rollback); err == nil {
		t.Error("the committed transaction was rolled back")
	}
}

// A Java broker stores a half message again at each check. If it is killed before it commits its offset, both are pending.
func TestHalfMessageStoredTwice(t *testing.T) {
	t.Parallel()
	l := begin(t, faultfs.NewDisk(), offsets{})
	old := l.half("a")
	l.half("b")
	l.half("a", "TRANSACTION_CHECK_TIMES", "1")
	const sent = 1_700_000_000_000
	last := l.halfAt(sent, "a", "TRANSACTION_CHECK_TIMES", "2")
	l = l.kill()
	if got := l.pending(); got != "[1 3]" || l.bodies(opTopic) != "[2, 0,]" {
		t.Errorf("pending: %s, op messages %s", got, l.bodies(opTopic))
	}
	list, err := l.manager.List("T", "P", 0, 0)
	if err != nil || list.Total != 2 || list.Transactions[1].Checks != 2 || list.Transactions[1].StoreTimestamp != sent {
		t.Errorf("%+v, %v; the last one was sent at %d", list, err, sent)
	}
	if err := l.end(old.QueueOffset, old.PhysicalOffset, Commit); err == nil || !strings.Contains(err.Error(), "copy") {
		t.Errorf("commit of the first one: %v", err)
	}
	if err := l.end(last.QueueOffset, last.PhysicalOffset, Commit); err != nil || l.bodies("T") != "[a]" {
		t.Errorf("commit of the last one: %v, delivered %s", err, l.bodies("T"))
	}
}

// A slave becomes the master instead of a Java broker, without a restart. Its transactions are those that a restart would find.
func TestSlaveOfAJavaBroker(t *testing.T) {
	t.Parallel()
	l := begin(t, faultfs.NewDisk(), offsets{})
	l.half("given up")
	l.half("a")
	b := l.half("b")
	l.half("a", "TRANSACTION_CHECK_TIMES", "1")
	l.put(l.final(b.PhysicalOffset))
	l.offsets[halfTopic] = 1
	if err := l.manager.EndLate(); err != nil {
		t.Fatal(err)
	}
	l.manager.recordEnds()
	if got := l.pending(); got != "[3]" || l.bodies(opTopic) != "[1, 2, 0,]" {
		t.Errorf("pending: %s, op messages %s", got, l.bodies(opTopic))
	}
}

// A crash cuts the log at any byte of the message and the op message that a commit appends. The transaction has ended if the message is
// complete.
func TestCommitCutByACrash(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("opens a store for each byte of a commit")
	}
	l := begin(t, faultfs.NewDisk(), offsets{})
	l.half("other")
	h := l.half("x")
	before := l.disk.AfterKill()
	l = begin(t, before.AfterKill(), offsets{})
	from := l.store.LogEnd()
	if err := l.end(h.QueueOffset, h.PhysicalOffset, Commit); err != nil {
		t.Fatal(err)
	}
	written := make([]byte, l.store.LogEnd()-from)
	readLog(t, l.disk, written, from)
	delivered := int(l.store.Entries("T", 0, 0, 1)[0].Size)
	for n := range len(written) + 1 {
		disk := before.AfterKill()
		f, err := disk.Open("/data/commitlog/00000000000000000000", os.O_RDWR)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := f.WriteAt(written[:n], from); err != nil {
			t.Fatal(err)
		}
		_ = f.Close()
		pending, bodies, ops := "[0 1]", "[]", "[]"
		if n >= delivered {
			pending, bodies, ops = "[0]", "[x]", "[1,]"
		}
		again := begin(t, disk, offsets{})
		for range 2 {
			if again.pending() != pending || again.bodies("T") != bodies || again.bodies(opTopic) != ops {
				t.Fatalf("cut at %d of %d bytes: pending %s, delivered %s, op messages %s", n, len(written), again.pending(), again.bodies("T"), again.bodies(opTopic))
			}
			again.manager.save()
			_ = again.store.Close()
			again = again.kill()
		}
		_ = again.store.Close()
	}
}

func readLog(t *testing.T, disk *faultfs.Disk, b []byte, from int64) {
	t.Helper()
	f, err := disk.Open("/data/commitlog/00000000000000000000", os.O_RDONLY)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := f.ReadAt(b, from); err != nil {
		t.Fatal(err)
	}
}

// With one old transaction and many ended ones, a start reads only what came after the state was saved. Numbers of checks survive.
func TestStateSurvivesARestart(t *testing.T) {
	t.Parallel()
	l := begin(t, faultfs.NewDisk(), offsets{})
	old := l.half("old")
	l.manager.pending.asked(old.QueueOffset, new(unanswered), time.Now())
	l.manager.Unknown(old.QueueOffset)
	for i := range 100 {
		h := l.half(fmt.Sprint(i))
		if err := l.end(h.QueueOffset, h.PhysicalOffset, Rollback); err != nil {
			t.Fatal(err)
		}
	}
	l.manager.save()
	if l.offsets[halfTopic] != 0 || l.offsets[opTopic] != 0 {
		t.Errorf("committed offsets for a Java broker: %v", l.offsets)
	}
	l = l.kill()
	if s := l.manager.readState(); s.HalfOffset != 101 || s.OpOffset != 100 {
		t.Errorf("state %+v", s)
	}
	list, err := l.manager.List("", "", 0, 0)
	if err != nil || list.Total != 1 || list.Transactions[0].Checks != 1 || list.Transactions[0].LastAnswer != "unknown" || list.Transactions[0].LastCheck == 0 {
		t.Errorf("%+v, %v", list, err)
	}
	if err := l.end(old.QueueOffset, old.PhysicalOffset, Commit); err != nil {
		t.Fatal(err)
	}
	if l.manager.save(); l.offsets[halfTopic] != 101 || l.offsets[opTopic] != 101 {
		t.Errorf("committed offsets for a Java broker: %v", l.offsets)
	}

	// A damaged file, or one of another store, costs only the numbers of checks.
	l.half("new")
	for _, text := range []string{"{", "{}", `{"halfOffset":5000,"opOffset":0,"logOffset":0,"pending":[]}`, `{"halfOffset":5,"opOffset":0,"logOffset":0,"pending":[{"queueOffset":7}]}`} {
		disk := l.disk.AfterKill()
		f, err := disk.Open("/data/config/transactions.json", os.O_RDWR|os.O_CREATE)
		if err != nil {
			t.Fatal(err)
		}
		_ = f.Truncate(0)
		_, _ = f.WriteAt([]byte(text), 0)
		_ = f.Close()
		_ = disk.Remove("/data/config/transactions.json.bak")
		if again := begin(t, disk, maps.Clone(l.offsets)); again.pending() != "[101]" || !strings.Contains(again.log.String(), "state of transactions is not used") {
			t.Errorf("%s: pending %s, log %s", text, again.pending(), again.log.String())
		}
	}
}

// More pending transactions than the state has.
func TestManyPendingTransactions(t *testing.T) {
	t.Parallel()
	l := begin(t, faultfs.NewDisk(), offsets{})
	p := &l.manager.pending
	for i := range int64(maxSaved + 5) {
		p.addLocked(i, i, 0)
		p.opEnd = i + 1
	}
	p.halfEnd = maxSaved + 5
	if s, _, _, _ := p.state(); len(s.Pending) != maxSaved || s.HalfOffset != maxSaved || s.OpOffset != maxSaved {
		t.Errorf("%d half messages, %d, %d", len(s.Pending), s.HalfOffset, s.OpOffset)
	}
}

// Transactions end while the list is read.
func TestEndWhileListed(t *testing.T) {
	t.Parallel()
	l := begin(t, faultfs.NewDisk(), offsets{})
	p := &l.manager.pending
	const all = 3 * walkSteps
	p.mu.Lock()
	for i := range int64(all) {
		p.addLocked(i, i, 0)
	}
	p.mu.Unlock()
	var ending sync.WaitGroup
	ending.Go(func() {
		for i := range int64(all) {
			if i%100 != 0 {
				p.begin(i, i, Commit, nil)
				p.finish(i, true)
			}
		}
	})
	for {
		seen, last := 0, int64(-1)
		p.each(func(h *half) {
			if h.queueOffset <= last {
				t.Fatalf("%d after %d", h.queueOffset, last)
			}
			if last = h.queueOffset; last%100 == 0 {
				seen++
			}
		})
		if want := (all + 99) / 100; seen != want {
			t.Fatalf("%d seen, want %d", seen, want)
		}
		p.mu.Lock()
		left := len(p.halves)
		p.mu.Unlock()
		if left == (all+99)/100 {
			break
		}
	}
	ending.Wait()
}

func FuzzState(f *testing.F) {
	f.Add([]byte(`{"halfOffset":120,"opOffset":97,"logOffset":88213,"pending":[{"queueOffset":17,"opOffset":9,"checks":3,"lastCheck":1,"unknown":true}]}`))
	f.Add([]byte(`{"pending":[null]}`))
	f.Fuzz(func(t *testing.T, b []byte) {
		if s, err := decodeState(b); err == nil && (s.HalfOffset < 0 || s.OpOffset < 0) {
			t.Errorf("%+v", s)
		}
		set := endedSet{first: 5, bits: make([]uint64, 2), before: map[int64]bool{}}
		eachEnded(b, set.add)
		eachEnded(b, func(offset int64) {
			if offset < 5+128 && !set.has(offset) {
				t.Errorf("%d is missing", offset)
			}
		})
	})
}
