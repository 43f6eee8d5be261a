// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/store/retention"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// handClock is a clock that tests set.
type handClock struct {
	mu     sync.Mutex
	day    time.Time
	steady time.Duration
}

func newHandClock() *handClock {
	return &handClock{day: time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)}
}

func (c *handClock) read() (time.Time, time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.day, c.steady
}

// pass advances the clock.
func (c *handClock) pass(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.day, c.steady = c.day.Add(d), c.steady+d
}

// set changes the time of day only.
func (c *handClock) set(by time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.day = c.day.Add(by)
}

func by(c *handClock) func(*Deps) { return func(d *Deps) { d.Clock = c.read } }

// aged fills some files of the log in each hour and gives the number of messages.
func aged(t *testing.T, s *Store, clock *handClock, hours int) int {
	t.Helper()
	n := 0
	for range hours {
		for range 60 { // some two files
			put(t, s, msg("T", 0, strings.Repeat("b", 2000)))
			n++
		}
		clock.pass(time.Hour)
	}
	return n
}

func (c *handClock) rounds(t *testing.T, s *Store) {
	t.Helper()
	for range 5 {
		s.cleaner.Clean(t.Context())
		c.pass(10 * time.Second)
	}
}

// A clock that is wrong, in whatever way, costs no message that is not old enough, and does not end retention.
func TestWrongClock(t *testing.T) {
	t.Parallel()
	const reserved = 72 * time.Hour
	begin := func(t *testing.T) (*handClock, *faultfs.Disk, Config, *Store) {
		clock, disk, cfg := newHandClock(), faultfs.NewDisk(), hourly("/store", reserved)
		return clock, disk, cfg, open(t, cfg, on(disk), by(clock))
	}
	low := func(s *Store) int64 { low, _ := s.QueueRange("T", 0); return low }
	stays := func(t *testing.T, s *Store, what string) {
		t.Helper()
		if got := low(s); got != 0 {
			t.Fatalf("%s: the first %d messages are gone", what, got)
		}
	}
	goes := func(t *testing.T, s *Store, clock *handClock, least, most int, what string) {
		t.Helper()
		clock.rounds(t, s)
		if got := low(s); got < int64(least) || got > int64(most) {
			t.Fatalf("%s: the first %d messages are gone, want %d to %d", what, got, least, most)
		}
	}
	t.Run("ahead for a while", func(t *testing.T) {
		clock, _, _, s := begin(t)
		n := aged(t, s, clock, 10)
		clock.rounds(t, s)
		clock.set(1000 * time.Hour)
		clock.rounds(t, s)
		stays(t, s, "ahead")
		n += aged(t, s, clock, 5)
		clock.rounds(t, s)
		clock.set(-1000 * time.Hour)
		clock.rounds(t, s)
		stays(t, s, "put right")
		clock.pass(reserved - 6*time.Hour)
		m := aged(t, s, clock, 1)
		clock.rounds(t, s)
		goes(t, s, clock, n-12*60-60, n, "66 hours later")
		clock.pass(reserved)
		goes(t, s, clock, n, n+m, "three more days later")
	})
	t.Run("ahead for good", func(t *testing.T) {
		clock, _, _, s := begin(t)
		n := aged(t, s, clock, 10)
		clock.rounds(t, s)
		clock.set(1000 * time.Hour)
		clock.rounds(t, s)
		stays(t, s, "ahead")
		clock.pass(retention.JumpAcceptedAfter - time.Hour)
		clock.rounds(t, s)
		stays(t, s, "before it is believed")
		clock.pass(time.Hour)
		goes(t, s, clock, n-60, n, "when it is believed")
	})
	t.Run("stopped for a short while", func(t *testing.T) {
		clock, disk, cfg, s := begin(t)
		n := aged(t, s, clock, 10)
		clock.pass(reserved - 90*time.Minute) // without a message: that does not count against the clock
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		clock.pass(30 * time.Second)
		s = open(t, cfg, on(disk), by(clock))
		goes(t, s, clock, n-120, n-60, "after the start")
	})
	t.Run("ahead at a start", func(t *testing.T) {
		clock, disk, cfg, s := begin(t)
		n := aged(t, s, clock, 10)
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		clock.set(1000 * time.Hour)
		s = open(t, cfg, on(disk), by(clock))
		clock.rounds(t, s)
		stays(t, s, "after the start")
		clock.pass(retention.JumpAcceptedAfter)
		goes(t, s, clock, n-60, n, "when it is believed")
	})
	t.Run("somebody asks for it at once", func(t *testing.T) {
		clock, disk, cfg, s := begin(t)
		n := aged(t, s, clock, 10)
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		clock.set(1000 * time.Hour)
		s = open(t, cfg, on(disk), by(clock))
		s.CleanLog()
		goes(t, s, clock, n-60, n, "asked")
	})
	t.Run("set back for good", func(t *testing.T) {
		clock, _, _, s := begin(t)
		n := aged(t, s, clock, 10)
		clock.set(-10000 * time.Hour)
		clock.rounds(t, s)
		n += aged(t, s, clock, 2)
		clock.rounds(t, s)
		stays(t, s, "set back")
		clock.pass(reserved - 3*time.Hour)
		clock.rounds(t, s)
		stays(t, s, "three days after it was set back, almost")
		clock.pass(3 * time.Hour)
		goes(t, s, clock, n-120, n, "three days after it was set back")
	})
	t.Run("far behind for a while", func(t *testing.T) {
		clock, disk, cfg, s := begin(t)
		first := aged(t, s, clock, 10)
		clock.set(-500000 * time.Hour)
		behind := aged(t, s, clock, 10)
		clock.rounds(t, s)
		clock.set(500000 * time.Hour)
		after := aged(t, s, clock, 10)
		clock.pass(retention.JumpAcceptedAfter)
		clock.rounds(t, s)
		stays(t, s, "put right")
		clock.pass(reserved - retention.JumpAcceptedAfter - 20*time.Hour)
		goes(t, s, clock, 60, first, "three days after the first messages") // and a restart on the way
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		s = open(t, cfg, on(disk), by(clock))
		// How old those are that came when the clock was behind is not known: as young as those that came after.
		goes(t, s, clock, first-60, first+60, "after a restart")
		clock.pass(9 * time.Hour)
		goes(t, s, clock, first-60, first+60, "nine hours later")
		clock.pass(2 * time.Hour)
		goes(t, s, clock, first+behind-60, first+behind+120, "eleven hours later")
		clock.pass(reserved)
		goes(t, s, clock, first+behind+after-60, first+behind+after, "days later")
	})
}

// A clock that is ahead must be there for 12 hours of running before it costs a message, however often the broker stops or
// dies meanwhile, and whatever it stores with wrong times.
func TestClockAheadOverRestarts(t *testing.T) {
	t.Parallel()
	const reserved = 72 * time.Hour
	remove := func(t *testing.T, disk *faultfs.Disk, cfg Config) {
		if err := disk.Remove(cfg.retentionPath()); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct {
		situation string
		ahead     time.Duration
		change    func(t *testing.T, disk *faultfs.Disk, cfg Config) // before the first start with the wrong clock, and after it
	}{
		{"clock ahead", 40 * 24 * time.Hour, nil},
		{"down for long", 100 * time.Hour, nil},
		{"retention.json lost, or of another broker's store", 40 * 24 * time.Hour, remove},
		{"retention.json damaged", 40 * 24 * time.Hour, func(t *testing.T, disk *faultfs.Disk, cfg Config) {
			f, err := disk.Open(cfg.retentionPath(), os.O_RDWR)
			if err != nil {
				t.Fatal(err)
			}
			if _, err := f.WriteAt(make([]byte, 10), 0); errors.Join(err, f.Close()) != nil {
				t.Fatal(err)
			}
		}},
	} {
		for _, kill := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, killed=%v", c.situation, kill), func(t *testing.T) {
				clock, disk, cfg := newHandClock(), faultfs.NewDisk(), hourly("/store", reserved)
				s := open(t, cfg, on(disk), by(clock))
				n := int64(aged(t, s, clock, 10))
				restart := func(between func()) {
					t.Helper()
					if kill {
						disk = disk.AfterKill()
					}
					if err := s.Close(); err != nil && !kill {
						t.Fatal(err)
					}
					between()
					s = open(t, cfg, on(disk), by(clock))
				}
				clock.rounds(t, s)
				restart(func() {
					clock.set(c.ahead)
					if c.change != nil {
						c.change(t, disk, cfg)
					}
				})
				low := func() int64 { low, _ := s.QueueRange("T", 0); return low }
				for i := range 3 { // 9 hours
					put(t, s, msg("T", 0, strings.Repeat("b", 2000)))
					for range 18 {
						clock.rounds(t, s)
						clock.pass(10 * time.Minute)
					}
					if low() != 0 {
						t.Fatalf("start %d: the first %d messages are gone", i, low())
					}
					restart(func() { clock.pass(5 * time.Minute) })
				}
				clock.rounds(t, s)
				if low() != 0 {
					t.Fatalf("after 9 hours: the first %d messages are gone", low())
				}
				for range 24 { // a killed broker may have lost ten minutes each time
					clock.pass(10 * time.Minute)
					clock.rounds(t, s)
				}
				if got := low(); got < n-60 || got > n {
					t.Fatalf("when the clock is believed: the first %d of %d messages are gone", got, n)
				}
			})
		}
	}
}

// A store that began with a clock that was ahead keeps its messages when the clock is put right, and gets rid of them when
// younger ones are old enough.
func TestClockAheadAtTheFirstStart(t *testing.T) {
	t.Parallel()
	clock, disk, cfg := newHandClock(), faultfs.NewDisk(), hourly("/store", 72*time.Hour)
	clock.set(40 * 24 * time.Hour)
	s := open(t, cfg, on(disk), by(clock))
	n := aged(t, s, clock, 10)
	clock.rounds(t, s)
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	clock.set(-40 * 24 * time.Hour)
	s = open(t, cfg, on(disk), by(clock))
	n += aged(t, s, clock, 2)
	clock.pass(60 * time.Hour)
	clock.rounds(t, s)
	if low, _ := s.QueueRange("T", 0); low != 0 {
		t.Fatalf("the first %d messages are gone", low)
	}
	clock.pass(13 * time.Hour)
	clock.rounds(t, s)
	if low, _ := s.QueueRange("T", 0); low < int64(n-120) {
		t.Fatalf("days later only the first %d messages are gone", low)
	}
}

// Messages are found by their times, read and recovered whatever the clock did while they were stored.
func TestReadsAfterClockChanges(t *testing.T) {
	t.Parallel()
	clock, disk, cfg := newHandClock(), faultfs.NewDisk(), hourly("/store", 1000*time.Hour)
	s := open(t, cfg, on(disk), by(clock))
	var times []int64
	send := func(n int) {
		for range n {
			times = append(times, put(t, s, msg("T", 0, fmt.Sprint(len(times)), message.PropKeys, fmt.Sprint("k", len(times))))[0].StoreTimestamp)
			clock.pass(time.Second)
		}
	}
	send(40)
	clock.set(-20 * time.Second) // the next twenty have times that were there already
	send(30)
	clock.set(-time.Hour)
	send(20) // the first file of the queue ends here
	clock.set(2 * time.Hour)
	send(150)
	first := func(ms int64) int64 {
		if i := slices.IndexFunc(times, func(at int64) bool { return at >= ms }); i >= 0 {
			return int64(i)
		}
		return int64(len(times))
	}
	late := func(times []int64, ms int64) int {
		if i := slices.IndexFunc(times, func(at int64) bool { return at < ms }); i >= 0 {
			return i
		}
		return len(times)
	}
	check := func(when string) {
		t.Helper()
		for _, at := range times {
			for _, ms := range []int64{at - 1, at, at + 1} {
				got, want := s.OffsetByTime("T", 0, ms, false), first(ms)
				// Of several places that would do it is the first, but for stretches of a few messages, which it may miss.
				fits := got >= want && (got == int64(len(times)) || times[got] >= ms) && (got == 0 || times[got-1] < ms)
				if got != want && !(fits && late(times[want:], ms) < 100/16) {
					t.Fatalf("%s: offset at %d is %d, want %d", when, ms-times[0], got, want)
				}
				if up := s.OffsetByTime("T", 0, ms, true); up < 0 || up >= int64(len(times)) {
					t.Fatalf("%s: upper offset at %d is %d", when, ms-times[0], up)
				}
			}
		}
		for i, at := range times {
			if res, err := s.Query(t.Context(), "T", fmt.Sprint("k", i), 32, at-1000, at+1000); err != nil || res.Count != 1 {
				t.Fatalf("%s: query of message %d, stored at %d: %d messages, %v", when, i, at-times[0], res.Count, err)
			}
		}
		var got []int64
		for _, r := range readAll(t, s, "T", 0, 0) {
			got = append(got, r.StoreTimestamp)
		}
		if diff := cmp.Diff(times, got); diff != "" {
			t.Fatalf("%s: %s", when, diff)
		}
	}
	check("running")
	disk = disk.AfterKill()
	s.Close()
	clock.set(-time.Hour)
	s = open(t, cfg, on(disk), by(clock))
	check("after a kill")
	send(20)
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	s = open(t, cfg, on(disk), by(clock))
	check("after a stop")
}

// Transactions and records of replication read the clock while messages are removed.
func TestClockIsReadByManyGoroutines(t *testing.T) {
	t.Parallel()
	clock := newHandClock()
	s := open(t, hourly("/store", time.Hour), on(faultfs.NewDisk()), by(clock))
	var readers sync.WaitGroup
	for range 4 {
		readers.Go(func() {
			for range 100 {
				clock.set(time.Millisecond)
				s.Now()
			}
		})
	}
	clock.rounds(t, s)
	readers.Wait()
}
