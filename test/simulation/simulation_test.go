// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package simulation

import (
	"flag"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
)

var (
	seed     = flag.Uint64("seed", 0, "run only the history with this seed, and print it")
	duration = flag.Duration("duration", 0, "run histories with new seeds for this time")
)

const steps = 300 // of a history, before everything is repaired

// run runs the history of a seed. It returns the rule that was broken, or "".
func run(seed uint64, m mistake, trace *strings.Builder) (broken string) {
	w := newWorld(seed, m)
	w.trace = trace
	defer func() {
		if v, ok := recover().(violation); ok {
			broken = string(v)
		}
	}()
	for _, b := range w.brokers {
		w.start(b)
	}
	for range w.rng.IntN(12) { // the faults begin before the first election, or later
		w.round()
	}
	for range steps {
		w.step()
		if w.lossy {
			return ""
		}
	}
	w.checkLogs()
	if m.name == "" {
		w.repair()
	}
	return ""
}

// The numbers of histories without the build tag testall. The tests with that tag continue with the next seeds.
const (
	quickHistories          = 2_500
	quickHistoriesWithMoves = 500
)

func TestHistories(t *testing.T) {
	t.Parallel()
	runHistories(t, run, 1, testrun.Cases(quickHistories, quickHistories))
}

// history is run or runMoves.
type history func(seed uint64, m mistake, trace *strings.Builder) (broken string)

// runHistories runs count histories from the seed first on, or the histories that the flags choose.
func runHistories(t *testing.T, run history, first uint64, count int) {
	if *seed != 0 {
		var trace strings.Builder
		broken := run(*seed, mistake{}, &trace)
		t.Logf("history %d:\n%s", *seed, trace.String())
		if broken != "" {
			t.Fatal(broken)
		}
		return
	}
	most := uint64(count)
	end := time.Now().Add(time.Hour)
	if *duration > 0 {
		first, most, end = uint64(time.Now().UnixNano()), 1<<62, time.Now().Add(*duration)
	}
	began := time.Now()
	var next atomic.Uint64
	var running sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		running.Go(func() {
			for time.Now().Before(end) && !t.Failed() {
				n := next.Add(1) - 1
				if n >= most {
					return
				}
				if broken := run(first+n, mistake{}, nil); broken != "" {
					t.Errorf("history %d: %s\nprint it with: go test -tags testall ./test/simulation -run '%s$' -v -seed %d", first+n, broken, t.Name(), first+n)
				}
			}
		})
	}
	running.Wait()
	t.Logf("%d histories in %v", min(next.Load(), most), time.Since(began).Round(time.Millisecond))
}

// Each mistake breaks a rule that some history notices.
func TestMistakesAreFound(t *testing.T) {
	t.Parallel()
	findMistakes(t, run, mistakes)
}

func findMistakes(t *testing.T, run history, mistakes []mistake) {
	for _, m := range mistakes {
		t.Run(m.name, func(t *testing.T) {
			t.Parallel()
			const seeds = 100_000
			for i := range uint64(seeds) {
				seed := (m.noticedBy-1+i)%seeds + 1
				if broken := run(seed, m, nil); broken != "" {
					var trace strings.Builder
					run(seed, m, &trace)
					t.Logf("history %d: %s\n%s", seed, broken, trace.String())
					return
				}
			}
			t.Error("no history notices it")
		})
	}
}
