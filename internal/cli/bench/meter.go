// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package bench

import (
	"context"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"github.com/goddard-mq/goddard/internal/sleep"
)

// tally holds the counters of an interval.
type tally struct {
	latency  *hdrhistogram.Histogram // nil without a latency
	messages int64                   // successful messages
	bytes    int64
	requests int64           // requests with a response
	failures map[int32]int64 // failed messages by response code
	refusal  string          // remark of the first failure
	lost     int64           // messages without a response, because of a lost connection or the end of the run
	empty    int64           // pulls without messages
	breaks   int64           // lost connections
}

func (t *tally) add(o *tally) {
	t.addLatencies(o)
	t.messages += o.messages
	t.bytes += o.bytes
	t.addFailures(o)
}

// addFailures adds the counters that also count outside the measured time.
func (t *tally) addFailures(o *tally) {
	t.requests += o.requests
	t.lost += o.lost
	t.empty += o.empty
	t.breaks += o.breaks
	for code, n := range o.failures {
		t.fail(code, n, o.refusal)
	}
}

func (t *tally) fail(code int32, n int64, text string) {
	if t.failures == nil {
		t.failures = map[int32]int64{}
	}
	t.failures[code] += n
	if t.refusal == "" {
		t.refusal = text
	}
}

func (t *tally) failed() int64 {
	var n int64
	for _, k := range t.failures {
		n += k
	}
	return n
}

// maxRecorders limits the memory: a recorder has about 40 KiB. Further connections
// share recorders.
const maxRecorders = 64

// recorder collects the counters of one or several connections. The meter reads it
// once per interval.
type recorder struct {
	mu  sync.Mutex
	now *tally
}

func newRecorders(connections int) []*recorder {
	out := make([]*recorder, min(connections, maxRecorders))
	for i := range out {
		out[i] = &recorder{now: new(tally)}
	}
	return out
}

func (r *recorder) record(f func(t *tally)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f(r.now)
}

// meter adds up the recorders after each interval and prints a progress line.
type meter struct {
	target    *Target
	recorders []*recorder
	out       io.Writer
	spare     *tally // replaces the tally of the next recorder

	total   tally
	seconds float64 // measured time
}

func newMeter(t *Target, recorders []*recorder, out io.Writer) *meter {
	return &meter{target: t, recorders: recorders, out: out, spare: new(tally)}
}

// collect returns the counters since the last call.
func (m *meter) collect() *tally {
	sum := new(tally)
	for _, r := range m.recorders {
		r.mu.Lock()
		got := r.now
		r.now = m.spare
		r.mu.Unlock()
		sum.add(got)
		*got = tally{}
		m.spare = got
	}
	return sum
}

// run measures until the end of the duration or until ctx is cancelled, and then
// calls stop. During the warm-up it counts only failures and lost messages.
func (m *meter) run(ctx context.Context, stop func()) {
	defer stop()
	start := time.Now()
	begin := start.Add(m.target.WarmUp)
	var end time.Time
	if m.target.Duration > 0 {
		end = begin.Add(m.target.Duration)
	}
	last := start
	for {
		next, warm := m.nextMark(last, begin, end)
		sleep.For(ctx, time.Until(next))
		now := time.Now()
		sum := m.collect()
		m.print(now.Sub(start), now.Sub(last), sum, warm)
		if warm {
			m.total.addFailures(sum)
		} else {
			m.total.add(sum)
			m.seconds += now.Sub(last).Seconds()
		}
		last = now
		if ctx.Err() != nil || !end.IsZero() && !now.Before(end) {
			return
		}
	}
}

// nextMark returns the end of the current interval: the next progress line, the end
// of the warm-up or the end of the run. warm reports whether it is in the warm-up.
func (m *meter) nextMark(last, begin, end time.Time) (next time.Time, warm bool) {
	step := m.target.Progress
	if step <= 0 {
		step = time.Second
	}
	next = last.Add(step)
	if warm = last.Before(begin); warm && next.After(begin) {
		next = begin
	}
	if !end.IsZero() && next.After(end) {
		next = end
	}
	return next, warm
}

// finish adds the responses after the end of the measurement. Their latencies count,
// because the requests were sent in the measured time and may be the slowest. The
// messages do not count, because the time does not.
func (m *meter) finish() {
	rest := m.collect()
	m.total.addLatencies(rest)
	m.total.addFailures(rest)
}

func (m *meter) print(at, took time.Duration, t *tally, warm bool) {
	if m.target.Progress <= 0 || took < m.target.Progress/10 {
		return
	}
	s := took.Seconds()
	line := fmt.Sprintf("%6.1fs %10.0f msg/s %8.1f MB/s", at.Seconds(), float64(t.messages)/s, float64(t.bytes)/s/1e6)
	if l := latencyOf(t.latency); l != nil {
		line += fmt.Sprintf("  p50 %.2f ms  p99 %.2f ms  max %.2f ms", l.P50, l.P99, l.Max)
	}
	if n := t.failed() + t.lost; n > 0 {
		line += fmt.Sprintf("  failed %d", n)
	}
	if warm {
		line += "  (warm-up)"
	}
	_, _ = fmt.Fprintln(m.out, line)
}
