// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package timer

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/deferred/redelivery"
	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/disk/segment"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/store/timerfile"
	_ "github.com/goddard-mq/goddard/internal/testcluster/testrun" // for the level of the disk
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// bench is a scheduler with a real store on a simulated disk and a clock that can be set.
type bench struct {
	t     testing.TB
	disk  *faultfs.Disk
	ahead atomic.Int64 // of the clock, ns
	cfg   Config
	flush store.FlushDiskType

	noIndex bool // the store has no key index
	faults  faults

	resume     *Progress // of the last master, for the next start
	searchFrom int64     // physical offset from which on the log has the deliveries of earlier masters

	store     *store.Store
	faulty    *faultyStore
	scheduler *Scheduler
	cancel    context.CancelFunc
	running   sync.WaitGroup
	log       strings.Builder
}

func newBench(t testing.TB, change ...func(*bench)) *bench {
	b := &bench{t: t, disk: faultfs.NewDisk(), flush: store.SyncFlush, searchFrom: math.MaxInt64}
	b.cfg = Config{
		Root: "/store", Precision: 1000, FileBytes: 100_000, RollWindow: func() int64 { return 3600 },
		FlushInterval: func() time.Duration { return time.Second }, Now: b.now,
	}
	for _, f := range change {
		f(b)
	}
	b.start()
	return b
}

func (b *bench) now() time.Time { return time.Now().Add(time.Duration(b.ahead.Load())) }

// advance changes the clock.
func (b *bench) advance(by time.Duration) { b.ahead.Add(int64(by)) }

func (b *bench) start() {
	b.t.Helper()
	logger := slog.New(slog.NewTextHandler(&b.log, &slog.HandlerOptions{Level: slog.LevelWarn}))
	cfg := store.DefaultConfig()
	cfg.Root, cfg.LogFileBytes, cfg.Flush = b.cfg.Root, 4<<20, b.flush
	cfg.Index.Enable = !b.noIndex
	b.cfg.FS, b.cfg.Logger = b.disk, logger
	s := New(b.cfg)
	began := time.Now()
	var err error
	if b.store, err = store.Open(context.Background(), cfg, store.Deps{
		FS: b.disk, Logger: logger, Clock: func() (time.Time, time.Duration) { return b.now(), time.Since(began) },
		State: store.NoState{OnArrival: func(a store.Arrival) {
			if a.Topic == protocol.TopicWheelTimer {
				s.Arrived()
			}
		}},
	}); err != nil {
		b.t.Fatal(err)
	}
	b.faulty = &faultyStore{Store: b.store, faults: &b.faults}
	before, err := redelivery.FindDelivered(b.t.Context(), b.store, min(b.searchFrom, b.store.LogEnd()), b.store.LogEnd())
	if err != nil {
		b.t.Fatal(err)
	}
	if err := s.Open(b.faulty, b.resume, func(context.Context) redelivery.Delivered { return before }); err != nil {
		b.t.Fatal(err)
	}
	b.resume = nil
	var ctx context.Context
	ctx, b.cancel = context.WithCancel(context.Background())
	b.scheduler = s
	b.running.Go(func() { _ = s.Run(ctx) })
}

func (b *bench) stop() {
	b.cancel()
	b.running.Wait()
	_ = errors.Join(b.scheduler.Close(), b.store.Close())
}

// restart stops the broker, or continues with the disk as it is after a kill or a power failure.
func (b *bench) restart(disk *faultfs.Disk) {
	b.stop()
	b.disk = disk
	b.start()
}

// failOver continues as a slave with the same log does, to which the master has sent a progress.
func (b *bench) failOver(p Progress) {
	b.resume, b.searchFrom = &p, min(b.searchFrom, p.LogOffset)
	b.restart(b.disk)
}

func (b *bench) append(m *store.Message) store.Appended {
	result := make(chan store.Appended, 1)
	b.store.Append(m, outcome{result: result})
	b.store.Commit()
	return <-result
}

// timed returns a timed message for the topic T as a broker stores it.
func (b *bench) timed(body string, due time.Time) store.Message {
	p := message.AppendProperties(nil, map[string]string{
		message.PropTimerOutMs: strconv.FormatInt(SlotOf(due.UnixMilli(), b.cfg.Precision), 10),
		message.PropRealTopic:  "T", message.PropRealQueueID: "0", message.PropUniqueKey: body,
	})
	return store.Message{Topic: protocol.TopicWheelTimer, Body: []byte(body), Properties: p, PreparedOffset: due.UnixMilli()}
}

// send stores a timed message and returns its recall handle.
func (b *bench) send(body string, due time.Time) protocol.RecallHandle {
	b.t.Helper()
	m := b.timed(body, due)
	if a := b.append(&m); a.Status != store.OK {
		b.t.Fatalf("send: %v %v", a.Status, a.Err)
	}
	return protocol.RecallHandle{Topic: "T", Broker: "b", DeliverAt: SlotOf(due.UnixMilli(), b.cfg.Precision) + 1, ID: body}
}

func (b *bench) cancelMessage(h protocol.RecallHandle) error {
	return b.scheduler.Cancel(context.Background(), h, "p", store.Message{BornTimestamp: b.now().UnixMilli()})
}

// delivered returns the messages of T, with the time of their delivery.
func (b *bench) delivered() (bodies []string, at []time.Time) {
	b.t.Helper()
	for offset := int64(0); ; offset++ {
		for _, e := range b.store.Entries("T", 0, offset, 1) {
			record, err := b.store.View(e.PhysicalOffset)
			if err != nil {
				b.t.Fatal(err)
			}
			var r message.Record
			if _, err := message.DecodeRecord(record, &r, true); err != nil {
				b.t.Fatal(err)
			}
			bodies, at = append(bodies, string(r.Body)), append(at, time.UnixMilli(r.StoreTimestamp))
		}
		if len(bodies) <= int(offset) {
			return bodies, at
		}
	}
}

func (b *bench) want(bodies string) {
	b.t.Helper()
	synctest.Wait()
	if got, _ := b.delivered(); strings.Join(got, " ") != bodies {
		b.t.Errorf("delivered %q, want %q", got, bodies)
	}
}

// faults are the messages that cannot be read or stored now.
type faults struct {
	unreadable sync.Map    // by physical offset
	refused    sync.Map    // by body
	noScans    atomic.Bool // EachRecord fails
	slow       atomic.Bool // ReadProperties takes some time, and Query takes longer
}

func (f *faults) clear() {
	f.unreadable.Clear()
	f.refused.Clear()
	f.noScans.Store(false)
}

// faultyStore is a store that cannot read or store some messages.
type faultyStore struct {
	*store.Store
	*faults
	reads atomic.Int64 // of properties
}

var errUnreadable = errors.New("too many open files")

func (s *faultyStore) ReadProperties(buffer []byte, physical int64, r *message.Record) ([]byte, error) {
	s.reads.Add(1)
	if s.slow.Load() {
		time.Sleep(time.Millisecond)
	}
	if _, ok := s.unreadable.Load(physical); ok {
		return buffer, errUnreadable
	}
	return s.Store.ReadProperties(buffer, physical, r)
}

func (s *faultyStore) ReadRecord(dst []byte, physical int64, r *message.Record) ([]byte, error) {
	if _, ok := s.unreadable.Load(physical); ok {
		return nil, errUnreadable
	}
	return s.Store.ReadRecord(dst, physical, r)
}

func (s *faultyStore) Append(m *store.Message, w store.Waiter) {
	if _, ok := s.refused.Load(string(m.Body)); ok {
		w.Appended(&store.Appended{Status: store.ServiceNotAvailable, Err: errors.New("cannot create a directory")})
		w.Flush()
		return
	}
	s.Store.Append(m, w)
}

// physical returns the physical offset of a message in rmq_sys_wheel_timer.
func (b *bench) physical(queueOffset int64) int64 {
	return b.store.Entries(protocol.TopicWheelTimer, 0, queueOffset, 1)[0].PhysicalOffset
}

func TestDeliveryToTheMillisecond(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t)
		defer func() { b.stop() }()
		start := b.now()
		var want []string
		for _, ms := range []int{1, 500, 999, 1000, 1001, 1500, 2000, 3001, 3600, 60_000} {
			b.send(fmt.Sprint(ms), start.Add(time.Duration(ms)*time.Millisecond))
			want = append(want, fmt.Sprint(ms))
		}
		time.Sleep(2 * time.Minute)
		b.want(strings.Join(want, " "))
		bodies, at := b.delivered()
		for i, body := range bodies {
			if got := fmt.Sprint(at[i].Sub(start).Milliseconds()); got != body {
				t.Errorf("message %s was delivered after %s ms", body, got)
			}
		}
	})
}

// A message that is due while another one is delivered, or while nothing else is pending, does not wait for anything.
func TestDueWhileDown(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t)
		defer func() { b.stop() }()
		start := b.now()
		for _, s := range []int{1, 2, 3, 10} {
			b.send(fmt.Sprint(s), start.Add(time.Duration(s)*time.Second))
		}
		time.Sleep(1500 * time.Millisecond)
		b.want("1")
		b.stop()
		time.Sleep(4 * time.Second)
		b.start()
		time.Sleep(redelivery.FirstDelivery - time.Millisecond)
		b.want("1")
		time.Sleep(2 * time.Millisecond)
		b.want("1 2 3")
		time.Sleep(5 * time.Second)
		b.want("1 2 3 10")
		if n := b.scheduler.Counts(); len(n) > 0 {
			time.Sleep(time.Second)
			if n := b.scheduler.Counts(); len(n) > 0 {
				t.Errorf("%v are pending", n)
			}
		}
	})
}

// A stop in the middle of a batch must not repeat the messages that were delivered, or lose the others.
func TestStopWhileDelivering(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var checked atomic.Int64
		b := newBench(t, func(b *bench) {
			b.cfg.TopicExists = func(string, int64) bool {
				if checked.Add(1) == 3 {
					b.cancel()
				}
				return true
			}
		})
		defer func() { b.stop() }()
		const count = 10
		result := make(chan store.Appended, count)
		for i := range count { // all are late, and are stored together
			m := b.timed(strconv.Itoa(i), b.now().Add(-time.Millisecond))
			b.store.Append(&m, outcome{result: result})
		}
		b.store.Commit()
		synctest.Wait()
		if got, _ := b.delivered(); len(got) == 0 || len(got) == count {
			t.Errorf("delivered %q before the stop, want a part of the messages", got)
		}
		b.restart(b.disk)
		time.Sleep(time.Minute)
		got, _ := b.delivered()
		slices.Sort(got)
		if text := strings.Join(got, " "); text != "0 1 2 3 4 5 6 7 8 9" {
			t.Errorf("delivered %q, want each message once", text)
		}
	})
}

// A message that cannot be read or stored is delivered later. It does not stop the others, also if the broker is restarted.
func TestFaultsOfOneMessage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t)
		defer func() { b.stop() }()
		for i := range 4 {
			b.send(fmt.Sprint(i), b.now().Add(time.Second))
		}
		synctest.Wait()
		b.faults.unreadable.Store(b.physical(1), true)
		b.faults.refused.Store("2", true)
		time.Sleep(time.Second)
		b.want("0 3")
		b.faults.clear()
		b.restart(b.disk.AfterKill())
		time.Sleep(unreadableWait - 2*time.Millisecond)
		b.want("0 3")
		time.Sleep(2 * time.Millisecond)
		b.want("0 3 1 2")
		time.Sleep(time.Minute)
		b.want("0 3 1 2")
	})
}

// A message whose properties are as long as possible is delivered, also if it is stored again before and others are due at the same time.
func TestLongestProperties(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t, func(b *bench) { b.cfg.RollWindow = func() int64 { return 4 } })
		defer func() { b.stop() }()
		due := b.now().Add(20 * time.Second)
		p := message.AppendProperties(nil, map[string]string{
			message.PropTimerOutMs: strconv.FormatInt(SlotOf(due.UnixMilli(), b.cfg.Precision), 10), message.PropRealTopic: "T",
			message.PropRealQueueID: "0", message.PropUniqueKey: "long",
		})
		p = message.AppendProperty(p, "own", strings.Repeat("x", message.MaxProperties-len(p)-len("own")-2))
		b.append(&store.Message{Topic: protocol.TopicWheelTimer, Body: []byte("long"), Properties: p, PreparedOffset: due.UnixMilli()})
		b.send("short", due)
		time.Sleep(20*time.Second - time.Millisecond)
		b.want("")
		time.Sleep(time.Millisecond)
		b.want("short long")
	})
}

// A message that is due in a year is stored again every two days, so that the log files before can be removed.
func TestDueInAYear(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t, func(b *bench) { b.cfg.RollWindow = func() int64 { return 2 * 24 * 3600 } })
		defer func() { b.stop() }()
		const day = 24 * time.Hour
		due := b.now().Add(365 * day)
		b.send("kept", due)
		handle := b.send("cancelled", due)
		last := int64(0)
		for d := range 364 {
			b.advance(day)
			time.Sleep(clockCheck + time.Millisecond)
			if d%100 == 99 {
				b.stop()
				b.start()
			}
			if d == 200 {
				if err := b.cancelMessage(handle); err != nil {
					t.Fatal(err)
				}
			}
			if d%4 == 3 {
				if first := b.scheduler.FirstUndelivered(); first <= last {
					t.Fatalf("day %d: log files from %d on are kept, as %d days ago", d, first, 4)
				} else {
					last = first
				}
			}
		}
		b.want("")
		b.advance(due.Sub(b.now()) - 10*time.Second)
		time.Sleep(9 * time.Second)
		b.want("")
		time.Sleep(time.Second)
		b.want("kept")
		if _, at := b.delivered(); at[0].Before(due) {
			t.Errorf("delivered at %v, due at %v", at[0], due)
		}
	})
}

func TestMessagesOfADeletedTopicAreNotPending(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t, func(b *bench) {
			b.cfg.TopicExists = func(_ string, physical int64) bool { return physical > 0 }
		})
		defer b.stop()
		ofDeletedTopic := b.send("old", b.now().Add(time.Minute))
		ofNewTopic := b.send("new", b.now().Add(2*time.Minute))
		list, more, err := b.scheduler.List(t.Context(), "", 0, 0, 1)
		if err != nil || more || len(list) != 1 || list[0].UniqueID != ofNewTopic.ID {
			t.Errorf("the list is %+v (more: %v, error: %v), want only the message of the new topic", list, more, err)
		}
		for h, want := range map[protocol.RecallHandle]int{ofDeletedTopic: 0, ofNewTopic: 1} {
			if found, ok := b.scheduler.Lookup(t.Context(), h); !ok || len(found) != want {
				t.Errorf("%s: found %+v (known: %v), want %d", h.ID, found, ok, want)
			}
		}
	})
}

// A list contains the messages that were rolled at their due time, also those that a Java broker rolled.
func TestListOfRolledMessages(t *testing.T) {
	t.Parallel()
	for _, java := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			b := newBench(t)
			defer func() { b.stop() }()
			begin := b.now()
			for _, due := range []time.Duration{50 * time.Hour, 3 * time.Hour, 70 * time.Hour, time.Minute} {
				b.send(due.String(), begin.Add(due))
			}
			if java {
				b.asJava()
			}
			for _, c := range []struct {
				from time.Duration
				want string
			}{{0, "1m0s 3h0m0s 50h0m0s 70h0m0s"}, {2 * time.Hour, "3h0m0s 50h0m0s 70h0m0s"}, {60 * time.Hour, "70h0m0s"}, {71 * time.Hour, ""}} {
				var got []string
				from, offset := begin.Add(c.from).UnixMilli(), int64(0)
				for more := true; more; { // in parts, as tools do
					var list []Pending
					var err error
					if list, more, err = b.scheduler.List(t.Context(), "T", from, offset, 1); err != nil {
						t.Fatal(err)
					}
					for _, p := range list {
						got, from, offset = append(got, p.UniqueID), p.Due, p.PhysicalOffset+1
					}
				}
				if got := strings.Join(got, " "); got != c.want {
					t.Errorf("java=%t, due after %s: %q, want %q", java, c.from, got, c.want)
				}
			}
		})
	}
}

// asJava restarts the broker with a timer log as a Java broker writes it: without the exact due times.
func (b *bench) asJava() {
	b.t.Helper()
	if _, _, err := b.scheduler.List(b.t.Context(), "", 0, 0, 1); err != nil { // waits until all messages are added
		b.t.Fatal(err)
	}
	b.stop()
	f, err := b.disk.Open("/store/timerlog/"+segment.Name(0), os.O_RDWR)
	if err != nil {
		b.t.Fatal(err)
	}
	for at := int64(0); at < 4*timerfile.UnitSize; at += timerfile.UnitSize {
		if _, err := f.WriteAt(make([]byte, 8), at+timerfile.UnitSize-8); err != nil {
			b.t.Fatal(err)
		}
	}
	if err := f.Close(); err != nil {
		b.t.Fatal(err)
	}
	b.start()
}

// When the clock is changed, messages are delivered at the new time.
func TestClockChanges(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t, func(b *bench) { b.cfg.RollWindow = func() int64 { return 2 * 24 * 3600 } })
		defer func() { b.stop() }()
		at := func(body string, after time.Duration) { b.send(body, b.now().Add(after)) }
		at("a", 10*time.Second)
		at("b", 2*time.Hour)
		at("c", 50*time.Hour) // rolled
		b.advance(3 * time.Hour)
		time.Sleep(clockCheck)
		b.want("a b")
		b.advance(-3 * time.Hour)
		at("h", 3*time.Hour)
		at("e", 5*time.Second)
		at("d", 10*time.Second)
		time.Sleep(4 * time.Second)
		b.want("a b")
		time.Sleep(time.Second)
		b.want("a b e")
		b.restart(b.disk.AfterKill())
		at("g", time.Hour)
		at("f", 6*time.Second)
		time.Sleep(5 * time.Second)
		b.want("a b e d")
		time.Sleep(time.Second)
		b.want("a b e d f")
		b.advance(time.Hour)
		time.Sleep(clockCheck)
		b.want("a b e d f g")
		b.advance(2 * time.Hour)
		time.Sleep(clockCheck)
		b.want("a b e d f g h")
		b.advance(50 * time.Hour)
		time.Sleep(clockCheck)
		b.want("a b e d f g h c")
	})
}

// Messages can also be cancelled if the store has no key index, and if they were rolled and are due while the broker is down.
// Without a key index, overdue messages are delivered after the index of timed messages was lost, except for the cancelled ones. The broker
// does not search among all others for the cancellation of each.
func TestOverdueWithoutIndexes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t, func(b *bench) { b.noIndex = true })
		defer func() { b.stop() }()
		const n = 1000
		due := b.now().Add(time.Minute)
		for range n {
			b.send("x", due)
		}
		if err := b.cancelMessage(b.send("cancelled", due)); err != nil {
			t.Fatal(err)
		}
		b.stop()
		if err := errors.Join(b.disk.RemoveAll("/store/timerlog"), b.disk.Remove("/store/timerwheel")); err != nil {
			t.Fatal(err)
		}
		b.advance(time.Hour)
		b.start()
		time.Sleep(time.Minute)
		b.want(strings.TrimSpace(strings.Repeat("x ", n)))
		if reads := b.faulty.reads.Load(); reads > 10*n {
			t.Errorf("%d reads for %d messages", reads, n)
		}
	})
}

// A request to cancel a message does not wait longer than its client if the timer log cannot be read.
func TestCancelWhileTheIndexIsUnreadable(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t)
		defer func() { b.stop() }()
		handle := b.send("x", b.now().Truncate(time.Second).Add(9900*time.Millisecond))
		synctest.Wait()
		b.disk.FailReads(func(op faultfs.Op) error {
			if op.Kind == faultfs.OpRead && strings.Contains(op.Path, "timerlog") {
				return errors.New("input/output error")
			}
			return nil
		})
		time.Sleep(time.Until(b.now().Truncate(time.Second).Add(8500 * time.Millisecond)))
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		if err := b.scheduler.Cancel(ctx, handle, "p", store.Message{}); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("cancel: %v", err)
		}
		b.disk.FailReads(nil)
		time.Sleep(time.Minute)
		b.want("x")
	})
}

func TestDueAndBehind(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t)
		defer func() { b.stop() }()
		begin := b.now().Truncate(time.Second)
		b.send("soon", begin.Add(5*time.Second))
		b.send("late", begin.Add(6*time.Second))
		b.send("later", begin.Add(2*time.Minute))
		if err := b.cancelMessage(b.send("cancelled", begin.Add(2*time.Minute))); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if got := b.scheduler.Due([]time.Duration{5 * time.Second, time.Minute, time.Hour, 2 * time.Hour}); !slices.Equal(got, []int64{1, 1, 1, 0}) {
			t.Errorf("messages that are due soon: %v", got)
		}
		b.disk.FailReads(func(op faultfs.Op) error {
			if op.Kind == faultfs.OpRead && strings.Contains(op.Path, "timerlog") {
				return errors.New("input/output error")
			}
			return nil
		})
		time.Sleep(time.Until(begin.Add(20 * time.Second)))
		if got := b.scheduler.Behind(); got != 15*time.Second {
			t.Errorf("the first message should have been delivered 15 s ago, not %v", got)
		}
		b.disk.FailReads(nil)
		time.Sleep(20 * time.Second)
		b.want("soon late")
		if got := b.scheduler.Behind(); got != 0 {
			t.Errorf("nothing is due, but the delivery is %v behind", got)
		}
	})
}

func TestCancelWithoutKeyIndex(t *testing.T) {
	t.Parallel()
	testCancel(t, true)
}
func TestCancelWithKeyIndex(t *testing.T) {
	t.Parallel()
	testCancel(t, false)
}

func testCancel(t *testing.T, noIndex bool) {
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t, func(b *bench) { b.noIndex = noIndex })
		defer func() { b.stop() }()
		soon := b.send("soon", b.now().Add(5*time.Second))
		b.send("other", b.now().Add(5*time.Second))
		rolled := b.send("rolled", b.now().Add(3*time.Hour))
		b.advance(2 * time.Second) // the cancellation is rolled into a later slot than the message
		for range 2 {
			for _, h := range []protocol.RecallHandle{soon, rolled} {
				if err := b.cancelMessage(h); err != nil && !errors.Is(err, ErrCancelled) {
					t.Errorf("cancel %s: %v", h.ID, err)
				}
			}
		}
		unknown := soon
		unknown.ID = "unknown"
		if err := b.cancelMessage(unknown); !errors.Is(err, ErrNotFound) {
			t.Errorf("unknown message: %v", err)
		}
		b.advance(4 * time.Hour)
		time.Sleep(2 * clockCheck)
		b.want("other")
	})
}

// A request to cancel an unknown message does not read the messages that are due at the same time, if the key index has them.
func TestCancelUnknownAmongMany(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t)
		defer func() { b.stop() }()
		due := b.now().Add(time.Hour)
		var h protocol.RecallHandle
		for range 100 {
			h = b.send("x", due)
		}
		synctest.Wait()
		h.ID = "unknown"
		before := b.faulty.reads.Load()
		if err := b.cancelMessage(h); !errors.Is(err, ErrNotFound) {
			t.Errorf("cancel: %v", err)
		}
		if reads := b.faulty.reads.Load() - before; reads > 0 {
			t.Errorf("%d messages were read", reads)
		}
	})
}
