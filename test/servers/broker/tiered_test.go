// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/disk/archive"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// tieredStore is an archive in a directory whose requests a test can disturb.
type tieredStore struct {
	archive.Bucket
	dir string

	before  atomic.Pointer[func(ctx context.Context, op, name string) error]
	corrupt atomic.Bool // Put stores other bytes
}

func newTieredStore(t *testing.T) *tieredStore { return tieredStoreAt(t, t.TempDir()) }

func tieredStoreAt(t *testing.T, dir string) *tieredStore {
	location, _ := archive.Parse("file://" + dir)
	a, err := location.Open(nil)
	if err != nil {
		t.Fatal(err)
	}
	return &tieredStore{Bucket: a.Bucket(), dir: dir}
}

func (s *tieredStore) use(d *broker.Deps) { d.Archive = archive.New(s, "the test archive") }

func (s *tieredStore) disturb(f func(ctx context.Context, op, name string) error) { s.before.Store(&f) }

func (s *tieredStore) check(ctx context.Context, op, name string) error {
	if f := s.before.Load(); f != nil && *f != nil {
		return (*f)(ctx, op, name)
	}
	return nil
}

func (s *tieredStore) Put(ctx context.Context, name string, data []byte) error {
	if err := s.check(ctx, "put", name); err != nil {
		return err
	}
	if s.corrupt.Load() && archive.HasHash(name) {
		data = bytes.ToUpper(data)
	}
	return s.Bucket.Put(ctx, name, data)
}

func (s *tieredStore) Get(ctx context.Context, name string, offset, size int64) (io.ReadCloser, error) {
	if err := s.check(ctx, "get", name); err != nil {
		return nil, err
	}
	return s.Bucket.Get(ctx, name, offset, size)
}

func (s *tieredStore) objects(topic string) []string {
	paths, _ := filepath.Glob(filepath.Join(s.dir, "tier", "*", topic, "0*"))
	return paths
}

func smallTieredFiles(c *broker.Config) {
	c.Store.LogFileBytes, c.Store.Files.TailBytes = 64<<10, 0
	c.Store.Retention.Interval, c.Store.Retention.LogPause, c.Store.Retention.BatchMax = time.Millisecond, 0, 100
	c.Tier.Delay, c.Tier.ObjectBytes = 20*time.Millisecond, 50<<10
}

func tieredTopic(queues int32, attributes ...string) func(*protocol.TopicConfig) {
	return func(c *protocol.TopicConfig) {
		c.ReadQueueNums, c.WriteQueueNums, c.Attributes = queues, queues, map[string]string{"tiered.local.time": "0"}
		for pair := range slices.Chunk(attributes, 2) {
			c.Attributes[pair[0]] = pair[1]
		}
	}
}

// sendKeyed sends messages of 1,000 bytes to the first queues in turns. Message n has the key kn, and the tag even or odd.
func (r *running) sendKeyed(topic string, queues, from, to int) {
	r.Helper()
	for n := from; n < to; n++ {
		properties := fmt.Sprintf("KEYS\x01k%d all\x02TAGS\x01%s\x02", n, []string{"even", "odd"}[n/queues%2])
		r.send(topic, fmt.Sprintf("%-1000d", n), ext{"e": n % queues, "i": properties})
	}
}

// readRecords returns the records of a queue from offset 0 on. It repeats pulls that fail.
func (r *running) readRecords(topic string, queue int, more ext) (all []message.Record) {
	r.Helper()
	offset := int64(0)
	r.until("the queue is read", func() bool {
		for {
			e := ext{"queueId": queue}
			maps.Copy(e, more)
			switch a := r.pull(topic, protocol.GroupTools, offset, e); a.Code {
			case protocol.Success, protocol.PullRetryImmediately:
				all = append(all, a.records()...)
				offset, _ = strconv.ParseInt(a.ext("nextBeginOffset"), 10, 64)
			case protocol.PullOffsetMoved:
				r.Fatalf("the consumer is moved from offset %d to %s", offset, a.ext("nextBeginOffset"))
			default:
				return a.Code == protocol.PullNotFound
			}
		}
	})
	return all
}

// hasKeyed checks that a topic has the messages of sendKeyed.
func (r *running) hasKeyed(topic string, queues, count int) {
	r.Helper()
	for q := range queues {
		all := r.readRecords(topic, q, nil)
		if len(all) != count/queues {
			r.Fatalf("queue %d has %d messages, want %d", q, len(all), count/queues)
		}
		for i, m := range all {
			if got := strings.TrimSpace(string(m.Body)); got != strconv.Itoa(i*queues+q) || m.QueueOffset != int64(i) {
				r.Fatalf("message %d of queue %d is %s, at offset %d", i, q, got, m.QueueOffset)
			}
		}
	}
}

// untilArchived waits until a broker has only the last file of its log, which is not the first.
func (r *running) untilArchived(b *broker.Broker) {
	r.Helper()
	r.until("the old log files are removed", func() bool {
		begin, end := b.Probe().Store.LogRange()
		return begin > 0 && end-begin <= r.cfg.Store.LogFileBytes
	})
}

func TestClientsReadTieredMessagesAsBefore(t *testing.T) {
	t.Parallel()
	tiers := newTieredStore(t)
	var clock atomic.Int64 // store times differ, and some are equal
	began := time.Now().Add(-time.Hour)
	withClock := func(d *broker.Deps) {
		d.Clock = func() (time.Time, time.Duration) {
			passed := time.Duration(clock.Load()) * time.Millisecond
			return began.Add(passed), passed
		}
	}
	cfg := testConfig(t, smallTieredFiles, func(c *broker.Config) { c.Filter.Properties = true })
	r := startWith(t, cfg, tiers.use, withClock)
	topic, other, group := r.topic(tieredTopic(3, "tiered.local.time", "1")), r.topic(tieredTopic(1)), r.group()
	batches := r.topic(tieredTopic(1, "queue.type", "BatchCQ"))
	r.sendBatch(batches, "abc", "")
	r.sendBatch(batches, "de", "")
	for n := 0; n < 300; n += 6 {
		r.sendKeyed(topic, 3, n, n+6)
		r.sendKeyed(other, 1, n/6, n/6+1)
		clock.Add(10)
	}
	type search struct {
		ms       int64
		boundary string
	}
	offsetAt := func(s search) string {
		return r.success(protocol.SearchOffsetByTimestamp, ext{"topic": topic, "queueId": 1, "timestamp": s.ms, "boundaryType": s.boundary}).ext("offset")
	}
	offsets := map[search]string{}
	for ms := began.UnixMilli() - 10; ms < began.UnixMilli()+520; ms += 5 {
		for _, s := range []search{{ms, "lower"}, {ms, "upper"}} {
			offsets[s] = offsetAt(s)
		}
	}
	first, newest := r.first(topic, 0), r.query(topic, "all", ext{"maxNum": 60}).Body
	batched := r.readRecords(batches, 0, nil)
	clock.Add(time.Minute.Milliseconds())
	r.until("all is uploaded", func() bool { st, _ := r.Probe().Tier.Status(); return st.Pending == 0 })
	if begin, _ := r.Probe().Store.LogRange(); begin > 0 {
		t.Fatal("log files were removed before the local time of the topic had passed")
	}
	clock.Add(time.Hour.Milliseconds())
	r.untilArchived(r.Broker)
	r.stop()
	r = startWith(t, cfg, tiers.use, withClock)

	tiers.disturb(func(_ context.Context, _, name string) error {
		if strings.Contains(name, other) {
			t.Errorf("a consumer of %s downloads %s", topic, name)
		}
		return nil
	})
	r.hasKeyed(topic, 3, 300)
	tiers.disturb(nil)
	for _, filter := range []ext{{"subscription": "odd"}, {"subscription": "TAGS = 'odd'", "expressionType": "SQL92"}} {
		if got := r.readRecords(topic, 2, filter); len(got) != 50 || got[0].QueueOffset != 1 {
			t.Errorf("%v selects %d messages", filter, len(got))
		}
	}
	if got := r.readRecords(batches, 0, nil); len(got) != len(batched) || !bytes.Equal(got[len(got)-1].Body, batched[len(got)-1].Body) {
		t.Errorf("the batch queue has %d records, want %d", len(got), len(batched))
	}
	for s, want := range offsets {
		if got := offsetAt(s); got != want {
			t.Errorf("offset at %d ms (%s) is %s, it was %s", s.ms-began.UnixMilli(), s.boundary, got, want)
		}
	}
	r.success(protocol.GetMinOffset, ext{"topic": topic, "queueId": 0}).offset("0")
	if got := r.success(protocol.GetEarliestMsgStoreTime, ext{"topic": topic, "queueId": 0}).ext("timestamp"); got != fmt.Sprint(first.StoreTimestamp) {
		t.Errorf("the earliest time is %s, want %d", got, first.StoreTimestamp)
	}
	r.reset(topic, group, ext{"timestamp": began.UnixMilli() + 15}).is(protocol.Success, "")
	r.committed(topic, group, 1, nil).offset("4")
	if got := r.query(topic, "k7", nil).records(); len(got) != 1 || got[0].QueueOffset != 2 {
		t.Errorf("%d messages have the key k7", len(got))
	}
	if a := r.query(topic, "all", ext{"maxNum": 60}); !bytes.Equal(a.Body, newest) {
		t.Errorf("the newest messages with a key are %d others than before", len(a.records()))
	}
	if a := r.query(topic, "k7", ext{"beginTimestamp": began.UnixMilli() + 11}); a.Code != protocol.QueryNotFound {
		t.Errorf("outside the time range: code %d", a.Code)
	}
	if got := r.success(protocol.ViewMessageByID, ext{"offset": first.PhysicalOffset}).records(); !bytes.Equal(got[0].Body, first.Body) {
		t.Errorf("by id: %.10q", got[0].Body)
	}
	r.call(protocol.ViewMessageByID, ext{"offset": first.PhysicalOffset + 1}).is(protocol.SystemError, fmt.Sprint("can not find message by the offset, ", first.PhysicalOffset+1))
	r.sendBack(&first, group, 1, protocol.CurrentVersion, nil).is(protocol.Success, "")
	p := &popper{r, other, r.group(), nil}
	if got := p.try(ext{"maxMsgNums": 1, "initMode": 0}).records(); len(got) != 1 || got[0].QueueOffset != 0 {
		t.Errorf("POP begins with %d messages", len(got))
	}
}

func TestOnlyTieredTopicsLeaveTheLogEarly(t *testing.T) {
	t.Parallel()
	tiers := newTieredStore(t)
	r := startWith(t, testConfig(t, smallTieredFiles), tiers.use)
	tiered, plain := r.topic(tieredTopic(1, "reserve.time", "10000")), r.topic()
	r.sendKeyed(tiered, 1, 0, 100)
	r.send(plain, "stays", nil)
	r.sendKeyed(tiered, 1, 100, 300)
	r.until("the first file is removed, and all is uploaded", func() bool {
		begin, _ := r.Probe().Store.LogRange()
		st, _ := r.Probe().Tier.Status()
		return begin > 0 && st.Pending == 0
	})
	if got := r.readRecords(plain, 0, nil); len(got) != 1 {
		t.Errorf("the other topic has %d messages", len(got))
	}
	// Without tiering, reserve.time would keep the whole log.
	r.set(func(c *broker.Config) { c.Store.Retention.Reserved = 0 })
	if err := r.Probe().ApplySettings(); err != nil {
		t.Fatal(err)
	}
	r.Probe().Store.CleanLog()
	r.untilArchived(r.Broker)
	r.hasKeyed(tiered, 1, 300)
}

func TestTieredObjectsExpireAndGoWithTheirTopic(t *testing.T) {
	t.Parallel()
	tiers := newTieredStore(t)
	var later atomic.Int64
	began := time.Now()
	r := startWith(t, testConfig(t, smallTieredFiles), tiers.use, func(d *broker.Deps) {
		d.Clock = func() (time.Time, time.Duration) {
			passed := time.Since(began) + time.Duration(later.Load())
			return began.Add(passed), passed
		}
	})
	short, endless := r.topic(tieredTopic(1, "reserve.time", "2")), r.topic(tieredTopic(1))
	r.sendKeyed(short, 1, 0, 100)
	r.sendKeyed(endless, 1, 0, 100)
	r.until("all is uploaded", func() bool { st, _ := r.Probe().Tier.Status(); return st.Pending == 0 })
	old := tiers.objects(short)
	later.Add(int64(90 * time.Minute))
	r.sendKeyed(short, 1, 100, 200)
	r.untilArchived(r.Broker)
	r.hasKeyed(short, 1, 200)
	later.Add(int64(time.Hour))
	r.until("the old objects are deleted", func() bool { return !slices.Contains(tiers.objects(short), old[len(old)-1]) })
	if a := r.pull(short, protocol.GroupTools, 0, nil); a.Code != protocol.PullOffsetMoved || a.ext("nextBeginOffset") != "100" {
		t.Errorf("pull of an expired message: code %d, next offset %s", a.Code, a.ext("nextBeginOffset"))
	}
	r.hasKeyed(endless, 1, 100)

	r.success(protocol.DeleteTopicInBroker, ext{"topic": endless})
	r.topic(tieredTopic(1), func(c *protocol.TopicConfig) { c.TopicName = endless })
	r.hasKeyed(endless, 1, 0)
	r.until("the objects of the deleted topic are deleted", func() bool { return len(tiers.objects(endless)) == 0 })
	if got := r.pull(short, protocol.GroupTools, 100, nil).records(); len(got) == 0 || got[0].QueueOffset != 100 {
		t.Errorf("%d messages are left in the other topic", len(got))
	}
}

// usedDisk is a disk of which only the log takes space.
type usedDisk struct {
	vfs.FS
	root string
}

func (d usedDisk) Usage(string) (vfs.Usage, error) {
	const files = 10
	entries, _ := os.ReadDir(filepath.Join(d.root, "commitlog"))
	total := int64(max(files, len(entries))) << 16 // Each removal frees space, also after too much was written.
	free := total - int64(len(entries))<<16
	return vfs.Usage{Total: total, Free: free, Available: free}, nil
}

func TestFailingTieredStoreLosesNothing(t *testing.T) {
	virtual.Test(t, testFailingTieredStoreLosesNothing)
}

func testFailingTieredStoreLosesNothing(t *testing.T) {
	tiers, g := newTieredStore(t), &replicaGroup{testController: startController(t), topic: "T"}
	tiers.corrupt.Store(true)
	for range 2 {
		cfg := testConfig(t, smallTieredFiles, neverCompress)
		g.replicas = append(g.replicas, startReplica(t, g.testController, cfg, tiers.use, func(d *broker.Deps) { d.FS = usedDisk{vfs.OS, cfg.Store.Root} }))
	}
	r := g.leadTiered()
	r.sendKeyed(g.topic, 1, 0, 100)
	r.until("the upload is found to be damaged", func() bool { return strings.Contains(r.log.String(), "differs from what was just uploaded") })

	tiers.disturb(func(context.Context, string, string) error { return errors.New("the service is down") })
	count := 100
	r.until("messages are refused with the cause", func() bool {
		body := fmt.Sprint(count)
		if count < 130 { // these fill the disk, however slow the machine is
			body += strings.Repeat(" ", 20_000)
		}
		a := r.trySend(g.topic, body, nil)
		if a.Code == protocol.Success {
			count++
		}
		return strings.Contains(a.Remark, "disk is") && strings.Contains(a.Remark, "tiered topic T are not uploaded") && strings.Contains(a.Remark, "the service is down")
	})
	r.hasKeyed(g.topic, 1, count)
	for _, replica := range g.replicas {
		if begin, _ := replica.server.Broker().Probe().Store.LogRange(); begin > 0 {
			t.Fatalf("replica %d has removed log files", replica.id)
		}
	}
	if r.series("goddard_tier_upload_overdue_seconds")[""] <= 0 || r.series("goddard_tier_pending_messages")[""] != float64(count) {
		t.Errorf("the metrics do not show the lag: %v", r.series("goddard_tier_pending_messages"))
	}

	// The catalog can be changed although the disk is full.
	tiers.corrupt.Store(false)
	tiers.disturb(nil)
	r.until("messages are accepted again", func() bool { return r.Probe().Store.Writable() == nil })
	r.hasKeyed(g.topic, 1, count)
}

// leadTiered makes the first replica the master, with a tiered topic.
func (g *replicaGroup) leadTiered() *running {
	g.elect(1)
	r := &g.replicas[0].running
	r.until("the first replica is master", func() bool { return g.create(g.replicas[0]) })
	r.until("all replicas are in sync", func() bool { return len(g.members()) == len(g.replicas) })
	r.Broker = g.replicas[0].server.Broker()
	if err := r.Probe().Format.Raise(dataformat.Reversible); err != nil { // the controller of the test reports no formats
		r.Fatal(err)
	}
	r.success(protocol.UpdateAndCreateTopic, ext{
		"topic": g.topic, "defaultTopic": protocol.TopicDefault, "readQueueNums": 2, "writeQueueNums": 2, "perm": 6, "topicFilterType": "SINGLE_TAG",
		"topicSysFlag": 0, "order": false, "attributes": "+tiered.local.time=0",
	})
	return r
}

func TestConsumersWaitForTieredStore(t *testing.T) { virtual.Test(t, testConsumersWaitForTieredStore) }

func testConsumersWaitForTieredStore(t *testing.T) {
	tiers := newTieredStore(t)
	r := startWith(t, testConfig(t, smallTieredFiles), tiers.use)
	topic, group := r.topic(tieredTopic(1)), r.group()
	r.sendKeyed(topic, 1, 0, 300)
	r.untilArchived(r.Broker)

	// More pulls than the pool has goroutines meet a store that does not answer. Only some of them wait.
	tiers.disturb(func(ctx context.Context, _, _ string) error { <-ctx.Done(); return ctx.Err() })
	codes := make(chan int32, 100)
	var pulling sync.WaitGroup
	for range cap(codes) {
		pulling.Go(func() {
			resp, err := r.client.Call(t.Context(), r.addr, &remoting.Command{Code: protocol.PullMessage, Fields: pullExt(topic, group, 0, nil).fields()})
			if err != nil {
				t.Error(err)
				resp = new(remoting.Command)
			}
			codes <- resp.Code
		})
	}
	r.sendKeyed(topic, 1, 300, 301)
	if got := r.pull(topic, group, 300, nil).records(); len(got) != 1 {
		t.Errorf("%d local messages are read", len(got))
	}
	if got := r.query(topic, "k300", nil).records(); len(got) != 1 {
		t.Errorf("%d local messages are found by key", len(got))
	}
	pulling.Wait()
	for range cap(codes) {
		if code := <-codes; code != protocol.SystemError {
			t.Fatalf("pull of an archived message: code %d", code)
		}
	}
	r.stop()

	tiers.disturb(nil)
	damaged := tiers.objects(topic)[0]
	content, err := os.ReadFile(damaged)
	if err != nil {
		t.Fatal(err)
	}
	flipped := slices.Clone(content)
	flipped[40] ^= 1 // in the first block of records
	if err := os.WriteFile(damaged, flipped, 0o600); err != nil {
		t.Fatal(err)
	}
	r = startWith(t, r.cfg, tiers.use)
	for what, ask := range map[string]func() answer{
		"pull":  func() answer { return r.pull(topic, group, 0, nil) },
		"pop":   func() answer { return (&popper{r, topic, group, nil}).try(ext{"initMode": 0}) },
		"query": func() answer { return r.query(topic, "k0", nil) },
	} {
		r.until(what+" names the damaged object", func() bool {
			a := ask()
			if a.Code != protocol.SystemError {
				t.Fatalf("%s: code %d", what, a.Code)
			}
			return strings.Contains(a.Remark, filepath.Base(damaged)+" in the test archive is damaged")
		})
	}
	if err := os.WriteFile(damaged, content, 0o600); err != nil {
		t.Fatal(err)
	}
	r.hasKeyed(topic, 1, 301)
}

func TestTieredTopicWithoutStoreKeepsTheLog(t *testing.T) {
	t.Parallel()
	r := start(t, smallTieredFiles, func(c *broker.Config) { c.Store.Retention.ReservedBytes = 1 })
	topic := r.topic(tieredTopic(1))
	r.sendKeyed(topic, 1, 0, 150)
	r.until("retention gives up", func() bool { return strings.Contains(r.log.String(), "tieredStoreURL is not set") })
	r.hasKeyed(topic, 1, 150)
	if a := r.call(protocol.UpdateBrokerConfig, nil, []byte("tieredStoreURL=file://"+t.TempDir())...); a.Code == protocol.Success {
		t.Error("a request has set the place to which the broker writes")
	}
}
