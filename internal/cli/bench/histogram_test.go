// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package bench

import (
	"math"
	"testing"
	"time"
)

func TestLatenciesOfSeveralTallies(t *testing.T) {
	t.Parallel()
	var sum, short, extreme tally
	sum.add(&short)
	if got := latencyOf(sum.latency); got != nil {
		t.Errorf("without latencies: %+v", got)
	}
	for i := range 100 {
		short.record(time.Duration(i+1) * time.Millisecond)
	}
	extreme.record(-time.Second)
	extreme.record(math.MaxInt64)
	sum.add(&short)
	sum.add(&extreme)
	got := latencyOf(sum.latency)
	if got.Count != 102 || got.Min != 0 || math.Abs(got.P50-50) > 0.5 || got.Max < float64(maxLatency.Milliseconds()) {
		t.Errorf("%+v", got)
	}
}
