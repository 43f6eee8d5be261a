// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package lagtrend

import (
	"slices"
	"time"
)

// DefaultWindow is the default time for which a lag must grow.
const DefaultWindow = 2 * time.Minute

const (
	steps            = 4
	minGrowth        = 10 // messages
	minGrowthPercent = 5  // of the messages that have arrived
	minStepPercent   = 10 // of the growth in the window
)

// Reading is the progress of a group at one time.
type Reading struct {
	At       time.Time
	Consumed int64 // running count of finished messages, with any starting value
	Lag      int64
}

func (r Reading) arrived() int64 { return r.Consumed + r.Lag }

// Growth describes how a group falls behind.
type Growth struct {
	Since   time.Time
	Lag     int64
	In, Out float64 // messages per second that arrive, and that are consumed
}

// Trend holds the recent readings of one group in one topic. The zero value has no readings.
type Trend struct {
	readings []Reading // one for each step, the oldest first
	since    time.Time // since when the lag grows; zero unless the group falls behind
}

// Due reports whether a step has passed since the last reading. It tolerates a timer that fires slightly early.
func (t *Trend) Due(now time.Time, window time.Duration) bool {
	if len(t.readings) == 0 {
		return true
	}
	step := window / steps
	return now.Sub(t.readings[len(t.readings)-1].At).Abs() >= step-step/50
}

// Add adds a reading. Call Add only if Due returns true.
func (t *Trend) Add(r Reading) {
	if n := len(t.readings); n > 0 {
		last := t.readings[n-1]
		// After a reset of the offsets or of the clock, the earlier readings cannot be compared with the new reading.
		if r.Lag == 0 || r.Consumed < last.Consumed || !r.At.After(last.At) {
			t.readings = t.readings[:0]
		} else if n > steps {
			t.readings = slices.Delete(t.readings, 0, 1)
		}
	}
	t.readings = append(t.readings, r)
	switch {
	case !t.grows():
		t.since = time.Time{}
	case t.since.IsZero() && t.growsSteadily():
		t.since = t.readings[0].At
	}
}

// grows reports whether the lag has grown in the second half of a complete window, although the group has consumed.
func (t *Trend) grows() bool {
	if len(t.readings) <= steps {
		return false
	}
	middle, last := t.readings[steps/2], t.readings[steps]
	return last.Lag > middle.Lag && last.Consumed > middle.Consumed
}

// growsSteadily reports whether the growth in a complete window is neither a burst nor noise.
func (t *Trend) growsSteadily() bool {
	first, previous, last := t.readings[0], t.readings[steps-1], t.readings[steps]
	growth := last.Lag - first.Lag
	for i := range steps {
		if t.readings[i+1].Lag-t.readings[i].Lag <= growth*minStepPercent/100 {
			return false
		}
	}
	needed := max(minGrowth, (last.arrived()-first.arrived())*minGrowthPercent/100)
	return growth >= needed && last.Lag > last.arrived()-previous.arrived()
}

// FallsBehind reports whether the group falls behind. The rates are those of the second half of the window.
func (t *Trend) FallsBehind() (Growth, bool) {
	if t.since.IsZero() {
		return Growth{}, false
	}
	middle, last := t.readings[steps/2], t.readings[steps]
	seconds := last.At.Sub(middle.At).Seconds()
	return Growth{
		Since: t.since,
		Lag:   last.Lag,
		In:    float64(last.arrived()-middle.arrived()) / seconds,
		Out:   float64(last.Consumed-middle.Consumed) / seconds,
	}, true
}
