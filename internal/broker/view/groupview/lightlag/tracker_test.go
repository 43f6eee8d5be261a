// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package lightlag

import (
	"fmt"
	"iter"
	"math/rand/v2"
	"slices"
	"sort"
	"testing"

	"github.com/goddard-mq/goddard/internal/broker/table/offset"
)

// fixture is a tracker of queues that have 10 messages and one group each. A negative offset means none.
type fixture struct {
	*Tracker
	offsets []offset.LightOffset
	visits  int
	slave   bool
	onVisit func()
}

func newFixture(queues, groups int) *fixture {
	f := &fixture{onVisit: func() {}}
	for i := range queues {
		f.offsets = append(f.offsets, offset.LightOffset{
			Queue:     fmt.Sprintf("%%LMQ%%q%07d", i),
			Group:     fmt.Sprintf("%%LMQ%%g%d", i%groups),
			Committed: 10,
		})
	}
	f.Tracker = New(Deps{Offsets: f.from, Progress: f.progress, Leads: func() bool { return !f.slave }})
	return f
}

func (f *fixture) from(name string) iter.Seq[offset.LightOffset] {
	return func(yield func(offset.LightOffset) bool) {
		first := sort.Search(len(f.offsets), func(i int) bool { return f.offsets[i].Queue >= name })
		for _, o := range f.offsets[first:] {
			if o.Committed >= 0 && !yield(o) {
				return
			}
		}
	}
}

func (f *fixture) progress(o offset.LightOffset) Sum {
	f.visits++
	f.onVisit()
	return Sum{Queues: 1, End: 10, Unread: 10 - o.Committed}
}

func (f *fixture) commit(queue int, at int64) {
	f.offsets[queue].Committed = at
	f.Changed(f.offsets[queue].Queue)
}

func TestRefreshVisitsOnlyWhatHasChanged(t *testing.T) {
	t.Parallel()
	f := newFixture(5000, 100)
	f.Refresh()
	f.visits = 0
	f.commit(4207, 3)
	f.commit(1042, 1)
	f.Refresh()
	if got := f.Sum("%LMQ%g7"); f.visits > 2*segmentSize || got != (Sum{Queues: 50, End: 500, Unread: 7}) {
		t.Errorf("%+v after %d visits", got, f.visits)
	}
	if got, total := f.Groups(3); total != 100 || !slices.Equal(got, []string{"%LMQ%g42", "%LMQ%g7", "%LMQ%g0"}) {
		t.Errorf("groups %v of %d", got, total)
	}
	if got := f.Behind("%LMQ%g7", 5); !slices.Equal(got, []string{"%LMQ%q0004207"}) {
		t.Errorf("behind in %v", got)
	}
}

func TestSumsOfASlaveAreNotTrusted(t *testing.T) {
	t.Parallel()
	f := newFixture(50, 1)
	for i, slave := range []bool{true, true, false} {
		f.slave = slave
		f.offsets[20].Committed--
		f.Refresh()
		if got := f.Sum("%LMQ%g0").Unread; got != int64(i+1) {
			t.Errorf("refresh %d: %d unread", i, got)
		}
	}
}

// Ranges of offsets appear and vanish, also during a refresh, so that segments are split and removed.
func TestRandomChanges(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	f := newFixture(300, 1)
	for round := range 200 {
		first, at := random.IntN(200), random.Int64N(20)-10
		for i := range 100 {
			f.commit(first+i, at)
		}
		f.onVisit = func() {
			if random.IntN(20) == 0 {
				f.commit(random.IntN(300), random.Int64N(10))
			}
		}
		f.Refresh()
		f.onVisit = func() {}
		f.Refresh()
		var want Sum
		for o := range f.from("") {
			want.add(f.progress(o), 1)
		}
		if got := f.Sum("%LMQ%g0"); got != want {
			t.Fatalf("round %d: %+v, want %+v", round, got, want)
		}
	}
}

// BenchmarkMillionQueues measures a list of groups after 1,000 commits. It excludes the offset table and the store.
func BenchmarkMillionQueues(b *testing.B) {
	for _, groups := range []int{1, 1_000_000} {
		b.Run(fmt.Sprint("groups=", groups), func(b *testing.B) {
			f := newFixture(1_000_000, groups)
			f.Refresh()
			for b.Loop() {
				for range 1000 {
					f.commit(rand.IntN(len(f.offsets)), rand.Int64N(10))
				}
				f.Refresh()
				f.Groups(2000)
			}
		})
	}
}
