// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package watch

import (
	"log/slog"
	"math"
	"testing"
	"time"
)

func TestTrend(t *testing.T) {
	t.Parallel()
	h, err := OpenHistory(t.TempDir(), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = h.Close() }()
	begin := time.Unix(1_800_000_000, 0)
	for _, row := range []struct {
		name     string
		step     time.Duration
		samples  int
		value    func(seconds float64) float64
		want     float64
		wantOver time.Duration
	}{
		{"too new", time.Minute, 3, func(s float64) float64 { return s }, 0, 0},
		{"new", time.Minute, 11, func(s float64) float64 { return 5 * s }, 5, 10 * time.Minute},
		{"shrinks", time.Hour, 49, func(s float64) float64 { return 1e6 - 2*s }, -2, 48 * time.Hour},
		{"expires each night", time.Hour, 336, func(s float64) float64 { return 1e6 + math.Mod(s, 86400) }, 0, 335 * time.Hour},
	} {
		var now time.Time
		for i := range row.samples {
			now = begin.Add(time.Duration(i) * row.step)
			h.add(row.name, time.Time{}, now, row.value(now.Sub(begin).Seconds()))
		}
		if got, over := h.Trend(row.name, time.Time{}, now); math.Abs(got-row.want) > 0.01 || over != row.wantOver {
			t.Errorf("%s: %g a second over %s, want %g over %s", row.name, got, over, row.want, row.wantOver)
		}
	}
	if _, over := h.Trend("shrinks", begin.Add(40*time.Hour), begin.Add(48*time.Hour)); over != 8*time.Hour {
		t.Errorf("8 hours after a deletion, the trend covers %s", over)
	}
	for series, want := range map[string]string{SeriesStored + "media": "media", SeriesTopic + "media%clips": "media", SeriesTopic + "media": ""} {
		if got := NamespaceOf(series); got != want {
			t.Errorf("%s is in the namespace %q, want %q", series, got, want)
		}
	}
}
