// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package timer

import (
	"errors"
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"os"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/disk/segment"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/store/timerfile"
)

// fakeLog is a commit log in which each record has 100 bytes.
type fakeLog struct {
	records []record
	synced  int
}

type record struct {
	queued    bool  // a timed message; otherwise the delivery of one
	due       int64 // of a timed message
	delivered int   // physical offset of the message that was delivered
}

func (l *fakeLog) LogEnd() int64 { return int64(len(l.records)) * 100 }
func (l *fakeLog) Sync() error   { l.synced = len(l.records); return nil }

// queue returns the physical offsets of the timed messages.
func (l *fakeLog) queue() (physical []int64) {
	for i, r := range l.records {
		if r.queued {
			physical = append(physical, int64(i)*100)
		}
	}
	return physical
}

func (l *fakeLog) Entries(_ string, _ int32, from int64, count int) (entries []store.QueueEntry) {
	rest := l.queue()[min(int(from), len(l.queue())):]
	for _, physical := range rest[:min(count, len(rest))] {
		entries = append(entries, store.QueueEntry{PhysicalOffset: physical, Size: 100})
	}
	return entries
}

const (
	second       = 1000
	begin        = 1_700_000_000 * second
	testFileSize = 10*timerfile.UnitSize + timerfile.EndSize + 20
)

func openIndex(t testing.TB, fsys vfs.FS, l IndexStore, now *int64) *Index {
	t.Helper()
	x, err := OpenIndex(IndexConfig{
		FS: fsys, Root: "/store", Store: l, FileBytes: testFileSize,
		Now: func() time.Time { return time.UnixMilli(*now) }, Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	return x
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// slotOf returns the slot of a due time, as RocketMQ computes TIMER_OUT_MS.
func slotOf(due int64) int64 { return (due - 1) / second * second }

func newEntry(due int64, physical int64) *Entry {
	return &Entry{Slot: slotOf(due), Due: due, Physical: physical, Size: 100, TopicHash: int32(physical/100%3) + 1}
}

func TestIndex(t *testing.T) {
	t.Parallel()
	d, l := faultfs.NewDisk(), &fakeLog{records: make([]record, 1000)}
	now := int64(begin)
	x := openIndex(t, d, l, &now)
	var want [5][]Entry
	for i := range int64(50) {
		e := newEntry(begin+i%5*second+500, i*100)
		e.Delete = i == 7
		must(t, x.Add(e))
		want[i%5] = append(want[i%5], *e)
	}
	check := func() {
		t.Helper()
		for i, want := range want {
			got, err := x.Entries(begin + int64(i)*second)
			if err != nil || !slices.Equal(got, want) {
				t.Errorf("slot %d: %v, %v; want %v", i, got, err, want)
			}
		}
		if slot, ok := x.Next(begin + 3*second + 1); !ok || slot != begin+3*second {
			t.Errorf("next slot: %d, %t", slot, ok)
		}
		if slot, ok := x.Next(begin + 5*second); ok {
			t.Errorf("slot %d behind the last one", slot)
		}
	}
	check()
	if got := fmt.Sprint(x.Counts()); got != "map[1:17 2:15 3:16]" {
		t.Errorf("counts: %s", got)
	}
	state := State{QueueOffset: 50, ReadTime: begin}
	must(t, x.SetState(state))
	for range 2 {
		must(t, x.Close())
		x = openIndex(t, d, l, &now)
		check()
		if x.State() != state {
			t.Errorf("state %+v", x.State())
		}
	}

	if first := x.FirstPhysical(); first != 0 {
		t.Errorf("first message: %d", first)
	}
	state.ReadTime += 3 * second
	must(t, x.SetState(state))
	want[0], want[1], want[2] = nil, nil, nil
	check()
	if first := x.FirstPhysical(); first != 300 {
		t.Errorf("first message: %d", first)
	}
	if got := fmt.Sprint(x.Counts()); got != "map[1:7 2:7 3:6]" {
		t.Errorf("counts: %s", got)
	}

	now = state.ReadTime + 200
	late := newEntry(begin+100, 9000)
	must(t, x.Add(late))
	if late.Slot != state.ReadTime || late.Due != now {
		t.Errorf("late entry: %+v", late)
	}
	far := newEntry(begin+20*24*3600*second, 9100)
	must(t, x.Add(far))
	if !far.Roll || far.Slot > begin+15*24*3600*second {
		t.Errorf("entry that is too far ahead: %+v", far)
	}
	again := newEntry(begin+4*second, 4900)
	must(t, x.Add(again))
	if again.Position != noUnit {
		t.Errorf("added again: %+v", again)
	}

	state.ReadTime += 30 * 24 * 3600 * second
	must(t, x.SetState(state))
	must(t, x.Sync())
	if first := x.FirstPhysical(); first != math.MaxInt64 {
		t.Errorf("first message: %d", first)
	}
	if files := x.log.files.Starts(); len(files) != 1 || files[0] != 5*testFileSize {
		t.Errorf("files of the timer log: %d", files)
	}

	// After weeks without timed messages ReadTime is as old.
	now = state.ReadTime + 20*24*3600*second
	next := newEntry(now+2*24*3600*second, 9200)
	unchanged := *next
	must(t, x.Add(next))
	if unchanged.Position = next.Position; *next != unchanged {
		t.Errorf("entry after a long time: %+v, want %+v", next, unchanged)
	}
	must(t, x.SetState(state))
	if slot, ok := x.Next(state.ReadTime); !ok || slot != next.Slot {
		t.Errorf("next slot: %d, %t", slot, ok)
	}
	must(t, x.Close())
}

// Entries are complete while others are added, and while the files are synced and removed.
func TestIndexInParallel(t *testing.T) {
	t.Parallel()
	now := int64(begin)
	x := openIndex(t, faultfs.NewDisk(), &fakeLog{records: make([]record, 100)}, &now)
	var running sync.WaitGroup
	stop := make(chan struct{})
	for _, use := range []func() error{
		x.Sync,
		func() error { x.FirstPhysical(); x.Counts(); return nil },
		func() error { slot, _ := x.Next(0); _, err := x.Entries(slot); return err },
	} {
		running.Go(func() {
			for {
				select {
				case <-stop:
					return
				default:
					if err := use(); err != nil {
						t.Error(err)
						return
					}
				}
			}
		})
	}
	for i := range int64(1000) {
		slot := begin + i/10*second
		must(t, x.Add(newEntry(slot+1, i)))
		entries, err := x.Entries(slot)
		if must(t, err); int64(len(entries)) != i%10+1 || entries[i%10].Physical != i {
			t.Fatalf("entries after %d were added: %v", i+1, entries)
		}
		must(t, x.SetState(State{QueueOffset: i + 1, ReadTime: slot}))
	}
	close(stop)
	running.Wait()
	must(t, x.Close())
}

// simulation is a scheduler that uses an index. Each of its steps may end with a crash.
type simulation struct {
	t     *testing.T
	rng   *rand.Rand
	disk  *faultfs.Disk
	log   *fakeLog
	index *Index

	now     int64
	state   State
	saved   State
	tried   State       // of the last SetState, which may have failed
	repeats map[int]int // how often a message may be delivered again after a kill
	since   []int       // messages delivered since the last save
	atLeast bool        // after a power failure or damage messages may be repeated
}

func (s *simulation) produce() {
	s.log.records = append(s.log.records, record{queued: true, due: s.now + 1 + s.rng.Int64N(20*second)})
}

// follow adds messages of the queue.
func (s *simulation) follow() error {
	queue := s.log.queue()
	s.state.QueueOffset = min(s.state.QueueOffset, int64(len(queue)))
	for range s.rng.IntN(10) {
		if s.state.QueueOffset == int64(len(queue)) {
			break
		}
		physical := queue[s.state.QueueOffset]
		e := newEntry(s.log.records[physical/100].due, physical)
		if err := s.index.Add(e); err != nil {
			return err
		}
		s.state.QueueOffset++
	}
	return nil
}

// deliver delivers some messages of the next slot.
func (s *simulation) deliver() error {
	slot, ok := s.index.Next(s.state.ReadTime)
	if !ok || slot > s.now {
		return nil
	}
	if slot != s.state.ReadTime {
		s.state.ReadTime, s.state.Due, s.state.Position = slot, 0, noUnit
	}
	entries, err := s.index.Entries(slot)
	if err != nil {
		return err
	}
	slices.SortFunc(entries, func(a, b Entry) int { return compare(a.Due, a.Position, b.Due, b.Position) })
	left := s.rng.IntN(10)
	for _, e := range entries {
		if compare(e.Due, e.Position, s.state.Due, s.state.Position) <= 0 {
			continue
		}
		if left == 0 || e.Due > s.now {
			return nil
		}
		left--
		message := int(e.Physical / 100)
		s.log.records = append(s.log.records, record{delivered: message})
		s.since = append(s.since, message)
		s.state.Due, s.state.Position = e.Due, e.Position
	}
	if slot+second < s.now {
		s.state.ReadTime, s.state.Due, s.state.Position = slot+second, 0, noUnit
	}
	return nil
}

func compare(due1, position1, due2, position2 int64) int {
	if due1 != due2 {
		return int(due1 - due2)
	}
	return int(position1 - position2)
}

func (s *simulation) save() error {
	s.tried = s.state
	err := s.index.SetState(s.state)
	if err == nil {
		s.saved, s.since = s.state, nil
	}
	return err
}

// crash ends the process, by a kill or a power failure, and starts it again.
func (s *simulation) crash(power bool) {
	if power {
		s.disk = s.disk.AfterPowerCut(s.rng.Uint64())
		s.log.records = s.log.records[:s.log.synced+s.rng.IntN(len(s.log.records)-s.log.synced+1)]
		s.atLeast = true
	} else {
		s.disk = s.disk.AfterKill()
		for _, m := range s.since {
			s.repeats[m]++
		}
	}
	s.since = nil
	s.log.synced = len(s.log.records)
}

func (s *simulation) open() {
	s.index = openIndex(s.t, s.disk, s.log, &s.now)
	s.state = s.index.State()
	if !s.atLeast && s.state != s.saved && s.state != s.tried {
		s.t.Fatalf("state %+v after a kill, saved was %+v", s.state, s.saved)
	}
}

func (s *simulation) step() error {
	s.now += s.rng.Int64N(300)
	switch s.rng.IntN(12) {
	case 0, 1, 2, 3:
		s.produce()
	case 4, 5:
		return s.follow()
	case 6, 7, 8:
		return s.deliver()
	case 9:
		return s.save()
	case 10:
		return s.index.Sync()
	case 11:
		return s.log.Sync()
	}
	return nil
}

// finish delivers everything and checks that nothing is missing.
func (s *simulation) finish() {
	for s.now += 3600 * second; ; s.now += second {
		must(s.t, s.follow())
		must(s.t, s.deliver())
		if _, ok := s.index.Next(s.state.ReadTime); !ok && s.state.QueueOffset == int64(len(s.log.queue())) {
			break
		}
	}
	times := map[int]int{}
	for _, r := range s.log.records {
		if !r.queued {
			times[r.delivered]++
		}
	}
	for i, r := range s.log.records {
		if r.queued && times[i] == 0 {
			s.t.Errorf("message at %d, due %d, was not delivered", i*100, r.due-begin)
		}
		if !s.atLeast && times[i] > 1+s.repeats[i] {
			s.t.Errorf("message at %d was delivered %d times, %d more after kills are allowed", i*100, times[i], s.repeats[i])
		}
	}
}

// Nothing is lost or repeated by a kill, except what was delivered since the last SetState, and nothing is lost by a power
// failure or by damage to the files.
func TestCrashes(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		situation string
		power     bool
		damage    func(s *simulation)
		fail      float64 // probability that an operation of the disk fails
	}{
		{"killed", false, nil, 0},
		{"power failure", true, nil, 0},
		{"killed, and the disk is full at times", false, nil, 0.1},
		{"power failure, and the disk has errors", true, nil, 0.02},
		{"no wheel", false, func(s *simulation) { must(t, s.disk.Remove("/store/timerwheel")) }, 0},
		{"a page of the wheel is empty", false, func(s *simulation) {
			f, err := s.disk.Open("/store/timerwheel", 2)
			must(t, err)
			must(t, f.Zero(int64((&wheel{precision: second}).place(s.now))/pageSlots*pageSize, pageSize))
		}, 0},
		{"no timer log", false, func(s *simulation) { must(t, s.disk.RemoveAll("/store/timerlog")) }, 0},
		{"no files but the checkpoint", true, func(s *simulation) {
			must(t, s.disk.RemoveAll("/store/timerlog"))
			must(t, s.disk.RemoveAll("/store/timerwheel"))
		}, 0},
		{"a file of the timer log is truncated", false, func(s *simulation) {
			for _, start := range s.index.log.files.Starts()[:min(s.index.log.files.Len(), 1)] {
				f, err := s.disk.Open("/store/timerlog/"+segment.Name(start), 2)
				must(t, err)
				must(t, f.Truncate(100))
			}
		}, 0},
		{"no checkpoint", false, func(s *simulation) { must(t, s.disk.Remove("/store/config/timercheck")) }, 0},
	} {
		t.Run(c.situation, func(t *testing.T) {
			for seed := range seeds(5) {
				s := &simulation{t: t, rng: rand.New(rand.NewPCG(seed, 1)), disk: faultfs.NewDisk(), log: &fakeLog{}, now: begin, repeats: map[int]int{}}
				s.index = openIndex(t, s.disk, s.log, &s.now)
				s.state = s.index.State()
				s.saved = s.state
				for range 4 {
					cut := s.rng.IntN(2) == 0
					if cut && c.power {
						s.disk.CutPowerAt(s.disk.Ops() + 1 + s.rng.IntN(100))
					}
					s.disk.FailWrites(func(op faultfs.Op) error {
						if s.rng.Float64() < c.fail && (c.power || op.Kind != faultfs.OpSync) {
							return syscall.ENOSPC
						}
						return nil
					})
					for range 300 {
						if err := s.step(); errors.Is(err, faultfs.ErrPowerCut) {
							break
						} else if err != nil && c.fail == 0 {
							t.Fatal(err)
						}
					}
					s.crash(c.power)
					if c.damage != nil {
						s.atLeast = true
						c.damage(s)
					}
					s.open()
				}
				s.finish()
				if t.Failed() {
					t.Fatalf("seed %d", seed)
				}
			}
		})
	}
}

// seeds returns the number of seeds to try: n, or what GODDARD_SEEDS says.
func seeds(n uint64) uint64 {
	if many, err := strconv.ParseUint(os.Getenv("GODDARD_SEEDS"), 10, 32); err == nil {
		return many
	}
	return n
}

// benchmarkIndex returns an index with a million messages in slots over two days. One of ten is in the same slot.
func benchmarkIndex(b *testing.B) (x *Index, cfg IndexConfig, same int64) {
	b.Helper()
	l := &fakeLog{records: make([]record, 20_000_000)}
	cfg = IndexConfig{Root: b.TempDir(), Store: l, Logger: slog.New(slog.DiscardHandler)}
	x, err := OpenIndex(cfg)
	must(b, err)
	rng := rand.New(rand.NewPCG(1, 1))
	start := x.State().ReadTime
	same = start + 3600*second
	for i := range int64(1_000_000) {
		due := start + 1 + rng.Int64N(2*24*3600*second)
		if i%10 == 0 {
			due = same + 1
		}
		must(b, x.Add(newEntry(due, i*100)))
	}
	must(b, x.SetState(State{QueueOffset: 1_000_000, ReadTime: start}))
	must(b, x.Sync())
	return x, cfg, same
}

func BenchmarkIndex(b *testing.B) {
	x, cfg, same := benchmarkIndex(b)
	b.Run("Add", func(b *testing.B) {
		start, physical := x.State().ReadTime, x.last
		for i := range b.N {
			physical += 100
			must(b, x.Add(newEntry(start+1+int64(i)%(2*24*3600)*second, physical)))
		}
	})
	b.Run("SetState", func(b *testing.B) {
		s := x.State()
		for range b.N {
			must(b, x.SetState(s))
		}
	})
	b.Run("Entries of 100000", func(b *testing.B) {
		for range b.N {
			if entries, err := x.Entries(same); err != nil || len(entries) < 100_000 {
				b.Fatal(len(entries), err)
			}
		}
	})
	b.Run("Next and FirstPhysical", func(b *testing.B) {
		for range b.N {
			x.Next(same)
			x.FirstPhysical()
		}
	})
	b.Run("Counts", func(b *testing.B) {
		for range b.N {
			x.counts = nil
			x.Counts()
		}
	})
	must(b, x.Close())
	x = nil
	heap := func() uint64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return m.HeapAlloc
	}
	for _, situation := range []string{"Open", "Open without wheel"} {
		b.Run(situation, func(b *testing.B) {
			for range b.N {
				if situation != "Open" {
					b.StopTimer()
					must(b, os.Remove(cfg.Root+"/timerwheel"))
					b.StartTimer()
				}
				before := heap()
				x, err := OpenIndex(cfg)
				must(b, err)
				b.ReportMetric(float64(heap()-before)/1e6, "MB")
				must(b, x.Close())
			}
		})
	}
}

// Cancellations of unknown messages, which a Java broker stores, do not make the number of pending messages negative.
func TestCountsAreNotNegative(t *testing.T) {
	t.Parallel()
	now := int64(begin)
	x := openIndex(t, faultfs.NewDisk(), &fakeLog{}, &now)
	e := newEntry(begin+500, 0)
	e.Delete = true
	must(t, x.AddCancel(e))
	if got := x.Counts(); len(got) > 0 {
		t.Errorf("counts: %v", got)
	}
}

// A power failure has left the last bytes of a unit zero. It looks like a unit of a Java broker, but its due time would be wrong.
func TestEndOfAUnitIsLost(t *testing.T) {
	t.Parallel()
	now, disk, log := int64(begin), faultfs.NewDisk(), &fakeLog{records: []record{{queued: true}}}
	x := openIndex(t, disk, log, &now)
	must(t, x.Add(newEntry(begin+500, 0)))
	must(t, x.SetState(State{QueueOffset: 1, ReadTime: x.State().ReadTime, Position: noUnit}))
	disk = disk.AfterKill()
	f, err := disk.Open("/store/timerlog/"+segment.Name(0), 2)
	must(t, err)
	must(t, f.Zero(timerfile.UnitSize-8, 8))
	if s := openIndex(t, disk, log, &now).State(); s.QueueOffset != 0 {
		t.Errorf("the message is not added again: %+v", s)
	}
}

func (*fakeLog) ParentOf(m *store.Message) int32 { return m.QueueID }
