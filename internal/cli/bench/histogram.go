// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package bench

import (
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// maxLatency is the longest duration that a histogram tells apart.
const maxLatency = 24 * time.Hour

// newHistogram returns a histogram of nanoseconds with an error below 1 %.
func newHistogram() *hdrhistogram.Histogram { return hdrhistogram.New(1, int64(maxLatency), 2) }

// record adds a latency. A negative one, which occurs if a clock is set back, counts as 0.
func (t *tally) record(latency time.Duration) {
	if t.latency == nil {
		t.latency = newHistogram()
	}
	_ = t.latency.RecordValue(int64(min(max(latency, 0), maxLatency))) // It fails only outside this range.
}

// addLatencies adds the latencies of o.
func (t *tally) addLatencies(o *tally) {
	if o.latency == nil {
		return
	}
	if t.latency == nil {
		t.latency = newHistogram()
	}
	t.latency.Merge(o.latency)
}
