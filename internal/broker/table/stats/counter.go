// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package stats

import (
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// counter is a sum, the number of additions to it, and samples of both.
type counter struct {
	value, times atomic.Int64
	// Guarded by Set.mu.
	minute, hour, day window
	taken             int64 // is the value at the last call of Set.TakeTraffic
}

func (c *counter) add(n int64) { c.addMany(n, 1) }

// addMany makes several additions with the given sum.
func (c *counter) addMany(sum, times int64) {
	c.value.Add(sum)
	c.times.Add(times)
}

// Samples in each window: the first and the last lie a minute, an hour and a day apart.
const (
	minuteSamples = 7
	hourSamples   = 7
	daySamples    = 25
)

// window holds the latest samples, oldest first.
type window []sample

type sample struct {
	at           int64 // ns
	value, times int64
}

// take appends a sample and drops the oldest above the limit. Before the first sample of a counter it inserts one of 0, one
// step earlier.
func (w window) take(s sample, step time.Duration, limit int) window {
	if len(w) == 0 {
		w = append(w, sample{at: s.at - int64(step)})
	}
	w = append(w, s)
	if len(w) > limit {
		w = append(w[:0], w[len(w)-limit:]...)
	}
	return w
}

// item returns the sum, the rate per second and the average addition within the window.
func (w window) item() protocol.BrokerStatsItem {
	if len(w) == 0 {
		return protocol.BrokerStatsItem{}
	}
	first, last := w[0], w[len(w)-1]
	i := protocol.BrokerStatsItem{Sum: last.value - first.value}
	if d := time.Duration(last.at - first.at); d > 0 {
		i.Tps = float64(i.Sum) / d.Seconds()
	}
	if times := last.times - first.times; times > 0 {
		i.AvgPt = float64(i.Sum) / float64(times)
	}
	return i
}
