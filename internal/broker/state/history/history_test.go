// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package history

import (
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/broker/table/offset"
	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual/testterm"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const epoch = 1_800_000_000

// site is a master with its offsets, and a slave that gets its records.
type site struct {
	t       *testing.T
	second  int64 // since epoch
	first   int64 // is the oldest stored offset of each queue
	disk    vfs.FS
	offsets *offset.Table
	*History
	slave    *History
	alone    bool // The slave is not connected.
	recorded int  // bytes
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newSite(t *testing.T) *site {
	s := &site{t: t, disk: faultfs.NewDisk()}
	for _, dir := range []string{"/master", "/slave"} {
		noError(t, vfs.CreateDir(s.disk, dir))
	}
	s.openOffsets()
	s.History = s.open("/master")
	s.slave = s.open("/slave")
	s.begin()
	return s
}

// openOffsets opens an empty table.
func (s *site) openOffsets() {
	var err error
	s.offsets, err = offset.Open(offset.Options{
		FS: faultfs.NewDisk(), Path: "/offsets.json", Logger: slog.New(slog.DiscardHandler), VersionStep: func() int64 { return 500 },
	})
	noError(s.t, err)
}

func (s *site) now() time.Time { return time.Unix(epoch+s.second, 0) }

func (s *site) open(dir string) *History {
	return Open(Deps{
		Logger:     slog.New(slog.DiscardHandler),
		FS:         s.disk,
		Dir:        dir,
		Now:        s.now,
		Offsets:    s.offsets,
		HasSlaves:  func() bool { return !s.alone },
		QueueRange: func(string, int32) (int64, int64) { return s.first, 1 << 40 },
		Term: testterm.New(s.t, nil, func(_ *statelog.Kind, change []byte) error {
			s.recorded += len(change)
			noError(s.t, s.slave.apply(change, 0))
			return nil
		}).Term,
	})
}

// wait lets time pass, in which the master samples.
func (s *site) wait(seconds int64) {
	for range seconds {
		if s.second++; s.second%sampleSeconds == 0 {
			s.sample()
			s.thin()
		}
	}
}

func (s *site) pull(from, next int64) {
	s.offsets.SetPulled([]byte("T"), []byte("G"), 0, offset.Pull{From: from, Next: next, At: s.now(), By: 1})
}

func (s *site) commit(at int64) { s.offsets.Commit("T", "G", 0, at) }

func (s *site) consume(from, next int64) {
	s.pull(from, next)
	s.commit(next)
}

func (s *site) reset(to int64) {
	s.offsets.Reset("T", "G", 0, to)
	s.offsets.TakeReset([]byte("T"), []byte("G"), 0)
}

// failOver loses the open steps, and makes the slave the master.
func (s *site) failOver() {
	noError(s.t, s.save())
	dir := s.d.Dir
	s.History = s.slave
	s.slave = s.open(dir)
	page, _ := s.page("")
	noError(s.t, s.slave.restore([][]byte{page}))
	s.begin()
}

// crash is like failOver, but the new master knows only the committed offset.
func (s *site) crash() {
	at, committed := s.offsets.Query("T", "G", 0)
	s.openOffsets()
	if committed {
		s.commit(at)
	}
	s.slave.d.Offsets = s.offsets
	s.failOver()
}

// pop delivers and commits the messages up to an offset.
func (s *site) pop(topic, group string, queue int32, next int64) {
	s.offsets.SetPulled([]byte(topic), []byte(group), queue, offset.Pull{Next: next, At: s.now()})
	s.offsets.Commit(topic, group, queue, next)
}

func (s *site) query(from, until int64) protocol.QueueHistory {
	queues, err := s.During("G", time.Unix(epoch+from, 0), time.Unix(epoch+until, 0))
	noError(s.t, err)
	if len(queues) == 0 {
		return protocol.QueueHistory{Position: -1}
	}
	return queues[0]
}

func (s *site) want(from, until int64, want string) {
	s.t.Helper()
	q := s.query(from, until)
	if got := fmt.Sprintf("at %d: %v", q.Position, q.Consumed); got != want {
		s.t.Errorf("from %d until %d: %s, want %s", from, until, got, want)
	}
}

func TestSituations(t *testing.T) {
	t.Parallel()
	// Each group has consumed 100 messages in the first second. Its situation begins a minute later.
	for name, row := range map[string]struct {
		do          func(*site)
		from, until int64
		want        string
	}{
		"an idle group":            {func(*site) {}, 30, 100, "at 100: []"},
		"the first messages":       {func(*site) {}, 0, 1, "at 0: [{0 100}]"},
		"a time before the start":  {func(*site) {}, -100, -50, "at 0: []"},
		"a burst between pauses":   {func(s *site) { s.consume(100, 200); s.wait(60); s.consume(200, 250) }, 59, 62, "at 100: [{100 200}]"},
		"delivered, not committed": {func(s *site) { s.pull(100, 130) }, 60, 61, "at 100: [{100 130}]"},
		"in flight since long":     {func(s *site) { s.pull(100, 130); s.wait(600) }, 400, 410, "at 100: [{100 130}]"},
		"a skip is left out": {func(s *site) {
			s.consume(100, 110)
			s.wait(1)
			s.reset(900)
			s.consume(900, 910)
		}, 60, 62, "at 100: [{100 110} {900 910}]"},
		"just before a skip": {func(s *site) { s.wait(5); s.reset(900) }, 64, 64, "at 100: []"},
		"just after a skip":  {func(s *site) { s.wait(5); s.reset(900) }, 66, 66, "at 900: []"},
		"a reset that is made up for between two samples": {func(s *site) {
			s.wait(1)
			s.reset(20)
			s.consume(20, 100)
		}, 60, 62, "at 100: [{20 100}]"},
		"a seek that is made up for before a crash": {func(s *site) {
			s.wait(1)
			s.pull(40, 70)
			s.consume(70, 100)
			s.wait(5)
			s.crash()
		}, 61, 62, "at 40: [{40 100}]"},
		"the first pull after a crash comes late": {func(s *site) {
			s.pull(100, 130)
			s.crash()
			s.wait(90)
			s.pull(130, 140)
		}, 60, 61, "at 100: [{100 140}]"},
		"read at a slave, and committed late": {func(s *site) { s.wait(120); s.commit(200) }, 100, 101, "at 100: [{100 200}]"},
		"a client seeks back, and catches up": {func(s *site) { s.pull(40, 70); s.consume(70, 100) }, 60, 61, "at 40: [{40 100}]"},
		"a rebalance takes back a delivery":   {func(s *site) { s.pull(100, 150); s.consume(100, 110) }, 60, 61, "at 100: [{100 150}]"},
		"a failover before the sample":        {func(s *site) { s.consume(100, 200); s.wait(5); s.failOver() }, 60, 61, "at 100: [{100 200}]"},
		"a deleted topic":                     {func(s *site) { s.Component().RemoveTopic("T") }, 0, 100, "at -1: []"},
		"a deleted group":                     {func(s *site) { s.Component().RemoveGroup("G", true) }, 0, 100, "at -1: []"},
		"a deleted group with its offsets":    {func(s *site) { s.Component().RemoveGroup("G", false) }, 0, 100, "at 0: [{0 100}]"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSite(t)
			s.commit(0)
			s.consume(0, 100)
			s.wait(60)
			row.do(s)
			s.wait(60)
			s.want(row.from, row.until, row.want)

			noError(t, s.save())
			noError(t, s.slave.file.Flush())
			for _, dir := range []string{"/master", "/slave"} {
				got, _ := s.open(dir).page("")
				if want, _ := s.page(""); !slices.Equal(got, want) {
					t.Errorf("the file in %s has %v, want %v", dir, got, want)
				}
			}
		})
	}
}

// A lane has no offset until its first commit.
func TestMessagesBeforeTheFirstCommit(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.pull(500, 520)
	s.wait(5)
	s.consume(520, 530)
	s.wait(60)
	s.want(-10, 10, "at 500: [{500 530}]")
	if q := s.query(-10, 10); q.Since != 0 {
		t.Errorf("the start is known, but the history is complete since %d", q.Since)
	}

	s = newSite(t)
	s.pull(500, 520)
	s.wait(60)
	s.want(0, 10, "at 500: [{500 520}]")
	s.pull(520, 530)
	s.crash()
	s.wait(60)
	s.pull(530, 540)
	s.want(60, 61, "at 500: [{500 540}]")

	// A client that only commits does not show where it has started.
	s = newSite(t)
	s.offsets.SetPulled([]byte("T"), []byte("G"), 0, offset.Pull{From: 530, Next: 530, At: s.now(), By: 1, Commits: true, Commit: 530})
	s.commit(530)
	if q := s.query(-10, 10); q.Since != s.now().UnixMilli() {
		t.Errorf("the start is unknown, but the history is complete since %d", q.Since)
	}
}

func TestLostHistoryIsReported(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.commit(0)
	s.consume(0, 100)
	s.wait(60)
	if q := s.query(0, 60); q.Since != 0 {
		t.Errorf("a history that begins with the group is complete since %d", q.Since)
	}
	noError(t, vfs.WriteFile(s.disk, "/master/"+fileName, []byte{0x7f}))
	s.History = s.open("/master")
	s.begin()
	if q := s.query(0, 60); q.Since != s.now().UnixMilli() || len(q.Consumed) > 0 {
		t.Errorf("after damage to the file: %+v", q)
	}
}

func TestDeletedMessagesLeaveOneStep(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.commit(0)
	for at := range int64(100) {
		s.consume(at, at+1)
		s.wait(sampleSeconds)
	}
	s.first = 90
	s.wait(thinSeconds)
	s.want(0, 1, "at 0: [{0 90}]")
	s.want(95*sampleSeconds+1, 95*sampleSeconds+1, "at 95: [{95 96}]")
	if s.size() > 60 {
		t.Errorf("the steps take %d bytes", s.size())
	}

	// Without the offsets, the track stays only as long as one of its messages.
	s.offsets.Remove("T", "G")
	s.wait(thinSeconds)
	s.want(0, 1, "at 0: [{0 90}]")
	s.first = 100
	s.wait(thinSeconds)
	s.want(0, 1, "at -1: []")
}

// TestNothingIsMissed compares queries with a list of all deliveries, through resets, failovers and thinning.
func TestNothingIsMissed(t *testing.T) {
	t.Parallel()
	for seed := range uint64(10) {
		r := rand.New(rand.NewPCG(seed, 1))
		s := newSite(t)
		type delivery struct{ second, from, to int64 }
		var all []delivery
		at := int64(0)
		s.commit(0)
		for range 400 {
			switch n := r.IntN(100); {
			case n < 5:
				at = max(at+r.Int64N(2000)-1000, 0)
				s.reset(at)
			case n < 8:
				s.failOver()
			case n < 10:
				s.wait(r.Int64N(fullHorizon / 2))
			default:
				next := at + 1 + r.Int64N(50)
				s.consume(at, next)
				all = append(all, delivery{s.second, at, next})
				at = next
			}
			s.wait(r.Int64N(20))
		}
		for _, d := range all {
			q := s.query(d.second, d.second)
			if !slices.ContainsFunc(q.Consumed, func(c protocol.OffsetRange) bool { return c.First <= d.from && d.to <= c.End }) {
				t.Fatalf("seed %d: %+v lacks %+v", seed, q, d)
			}
		}
	}
}

// busyFor lets four queues move in each sample.
func (s *site) busyFor(seconds int64) {
	r := rand.New(rand.NewPCG(1, 2))
	var at [4]int64
	for end := s.second + seconds; s.second < end; s.wait(sampleSeconds) {
		for id := range at {
			s.pop("T", "G", int32(id), at[id])
			at[id] += 100 + r.Int64N(1000)
		}
		s.unrecorded = nil
	}
}

func TestSizeAndAccuracy(t *testing.T) {
	t.Parallel()
	const hour = 60 * 60
	for name, row := range map[string]struct {
		share    int             // is the number of such groups that share the memory
		accuracy map[int64]int64 // has the longest step by its age, in seconds
	}{
		"300 groups":    {300, map[int64]int64{23 * hour: 15, 47 * hour: 60, 70 * hour: 240}},
		"10,000 groups": {10_000, map[int64]int64{hour / 4: 15, hour: 240, 4 * hour: 3840}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSite(t)
			s.maxBytes = maxBytes / row.share
			s.busyFor(72 * hour)
			t.Logf("%d bytes, horizon %d s", s.size(), s.horizon)
			if s.size() > s.maxBytes {
				t.Errorf("the steps take %d bytes, want at most %d", s.size(), s.maxBytes)
			}
			for age, want := range row.accuracy {
				q := s.query(s.second-age+1, s.second-age+1)
				if got := (q.End - q.Begin) / 1000; got > want || got == 0 {
					t.Errorf("the step that is %d s old is %d s long, want at most %d", age, got, want)
				}
			}
		})
	}
}

func TestCostOfManyGroups(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	round := func(at int64, groups int) (bytes int) {
		for g := range groups {
			for id := range int32(4) {
				s.pop("orders", fmt.Sprint("billing-", g), id, at)
			}
		}
		s.recorded = 0
		s.wait(sampleSeconds)
		noError(t, s.save())
		return s.recorded
	}
	round(1_000_000, 10_000)
	if got := round(1_001_000, 10_000); got > 1<<20 {
		t.Errorf("a sample of 10,000 busy groups takes %d bytes in the log", got)
	}
	if got := round(0, 0); got != 0 {
		t.Errorf("a sample of idle groups takes %d bytes in the log", got)
	}
	if s.slave.size() != s.size() {
		t.Errorf("the slave has %d bytes, and the master %d", s.slave.size(), s.size())
	}
}

func TestPages(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	for i := range 3 { // Each track fills a page.
		s.tracks[key{group: "G", topic: "%RETRY%G", queue: int32(i)}] = &track{encoded: make([]byte, pageBytes)}
	}
	var pages [][]byte
	for after := ""; len(pages) == 0 || after != ""; {
		var page []byte
		page, after = s.page(after)
		pages = append(pages, page)
	}
	noError(t, s.slave.restore(pages))
	if len(pages) != 3 || len(s.slave.tracks) != 3 {
		t.Errorf("%d pages have %d tracks, want 3 of each", len(pages), len(s.slave.tracks))
	}
}

func FuzzEntries(f *testing.F) {
	f.Add(appendEntry(nil, nil, &entry{key: key{"G", "T", 1}, steps: appendStep(nil, step{}, restAt(epoch, 5, 9))}))
	f.Add(appendEntry(nil, nil, &entry{group: "G"}))
	f.Fuzz(func(t *testing.T, entries []byte) {
		h := &History{tracks: map[key]*track{}}
		_ = h.applyLocked(entries)
		size := 0
		for _, tr := range h.tracks {
			size += len(tr.encoded)
			thin, _ := tr.thinned(epoch, sampleSeconds, 0)
			thin.during(0, epoch)
		}
		if size != h.bytes {
			t.Errorf("the tracks have %d bytes, but %d are counted", size, h.bytes)
		}
	})
}

func TestMasterWithoutSlavesDoesNotDateASkipBack(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.alone = true
	s.commit(0)
	s.consume(0, 100)
	s.wait(60)
	s.consume(199, 200)
	s.wait(60)
	s.want(0, 1, "at 0: [{0 100}]")
}

func TestOpenMessageWidensTheResult(t *testing.T) {
	t.Parallel()
	open := step{begin: 0, end: 15, from: 0, to: 500, committed: 0, delivered: 500}
	var tr track
	tr.add(open)
	tr.add(step{begin: 90, end: 105, from: 0, to: 510, committed: 510, delivered: 510})
	for begin, want := range map[int64]string{20: "<nil>", 95: "&{0 500}", 200: "<nil>"} {
		if got := fmt.Sprint(tr.during(begin, begin+5).Early); got != want {
			t.Errorf("from second %d on: %s, want %s", begin, got, want)
		}
	}
}
