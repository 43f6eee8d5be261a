// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package lagtrend

import (
	"testing"
	"time"
)

func TestTrend(t *testing.T) {
	t.Parallel()
	type rate func(second int64) int64
	steady := func(n int64) rate { return func(int64) int64 { return n } }
	during := func(from, to, n, otherwise int64) rate {
		return func(second int64) int64 {
			if from <= second && second < to {
				return n
			}
			return otherwise
		}
	}
	for _, row := range []struct {
		name     string
		backlog  int64
		in, out  rate  // out is what the group is able to consume
		from, to int64 // the first and the last second with the verdict
	}{
		{"2 of 20", 0, steady(20), steady(2), 120, 600},
		{"2 of 20 until members are added", 0, steady(20), during(0, 300, 2, 100), 120, 329},
		{"keeps up", 0, steady(20), steady(20), 0, 0},
		{"keeps a constant distance", 9000, steady(20), steady(20), 0, 0},
		{"catches up", 9000, steady(20), steady(25), 0, 0},
		{"a burst of a minute", 0, during(100, 160, 500, 10), steady(20), 0, 0},
		{"a pause of 45 seconds", 0, steady(20), during(110, 155, 0, 25), 0, 0},
		{"keeps up with rising traffic", 0, func(s int64) int64 { return s * s }, steady(1e6), 0, 0},
		{"consumes nothing", 0, steady(20), steady(0), 0, 0},
		{"offsets are reset again and again", 0, steady(20), func(s int64) int64 { return 2 - 100*(s%90/89) }, 0, 0},
	} {
		var trend Trend
		var consumed, committed, from, to int64
		end := row.backlog
		for second := range int64(601) {
			end += row.in(second)
			consumed = min(consumed+row.out(second), end)
			if second%7 == 0 {
				committed = consumed
			}
			if now := time.Unix(second, 0); trend.Due(now, DefaultWindow) {
				trend.Add(Reading{At: now, Consumed: committed, Lag: end - committed})
			}
			growth, behind := trend.FallsBehind()
			if !behind {
				continue
			}
			if from == 0 {
				from = second
			}
			to = second
			if growth.In != 20 || growth.Out < 1.5 || growth.Out > 2.5 {
				t.Fatalf("%s, second %d: %+v", row.name, second, growth)
			}
		}
		if from != row.from || to != row.to {
			t.Errorf("%s: falls behind from second %d to %d, want %d to %d", row.name, from, to, row.from, row.to)
		}
	}
}
