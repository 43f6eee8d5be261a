// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package watch

import (
	"log/slog"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

// TestWriteExampleHistory writes two weeks of statistics for the screenshots of test/console.
func TestWriteExampleHistory(t *testing.T) {
	t.Parallel()
	dir := os.Getenv("CONSOLE_HISTORY")
	if dir == "" {
		t.Skip("CONSOLE_HISTORY names no directory")
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	h, err := OpenHistory(dir, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	disk, err := vfs.OS.Usage(dir)
	if err != nil {
		t.Fatal(err)
	}
	now := time.Now()
	var step time.Duration
	// The last 40 seconds are in the future. The console ignores samples before the newest one, so its charts do not show how the test
	// sends thousands of messages at its start.
	for at := now.Add(-14 * 24 * time.Hour); at.Before(now.Add(40 * time.Second)); at = at.Add(step) {
		switch ago := now.Sub(at); {
		case ago < 2*time.Hour:
			step = 20 * time.Second
		case ago < 9*time.Hour:
			step = time.Minute
		default:
			step = 5 * time.Minute
		}
		noise := func(f float64) float64 { return 1 + f*(rand.Float64()-0.5) }
		ago := now.Sub(at).Minutes()
		day := 0.65 + 0.35*math.Cos(2*math.Pi*ago/60/24) // now is the busiest time
		lag := max(0, 3000-ago*26) * noise(0.03)
		for name, v := range map[string]float64{
			SeriesIn: 85 * day * noise(0.2), SeriesOut: 100 * day * noise(0.2), SeriesHalf: 0.7 * noise(0.5), SeriesSlow: 6 * noise(0.9),
			SeriesLag: lag + 30*noise(1), SeriesDisk + "broker-a": 100*disk.Ratio() - ago/60/24, SeriesTopic + "orders": 33 * day * noise(0.25),
			SeriesUnread + "analytics": lag, SeriesGroup + "analytics": 3.3 * noise(0.2), SeriesAge + "analytics": lag / 40,
		} {
			h.add("DefaultCluster/"+name, time.Time{}, at, v)
		}
	}
	if err := h.Close(); err != nil {
		t.Fatal(err)
	}
}

func TestHistoryAveragesAndSurvivesRestart(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	open := func() *History {
		h, err := OpenHistory(dir, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		return h
	}
	start := time.Unix(1_700_000_000/3600*3600, 0)
	h := open()
	for i := range 360 { // an hour, 10 s apart
		h.add("a", time.Time{}, start.Add(time.Duration(i)*10*time.Second), float64(i))
	}
	if err := h.Close(); err != nil {
		t.Fatal(err)
	}
	h = open()
	defer func() { _ = h.Close() }()
	end := start.Add(time.Hour - time.Second)
	for _, tt := range []struct {
		span        string
		first, last float64 // first value that exists, and newest
	}{{"1h", 0.5, 358.5}, {"6h", 2.5, 356.5}, {"24h", 14.5, 344.5}, {"14d", 179.5, 179.5}} {
		points := h.Read("a", SpanOf(tt.span), end)
		i := 0
		for i < len(points)-1 && math.IsNaN(points[i]) {
			i++
		}
		if points[i] != tt.first || points[len(points)-1] != tt.last {
			t.Errorf("%s: from %v to %v, want %v to %v", tt.span, points[i], points[len(points)-1], tt.first, tt.last)
		}
	}
	// After a pause, the old values are not shown again.
	h.add("a", time.Time{}, end.Add(15*24*time.Hour), 7)
	points := h.Read("a", SpanOf("14d"), end.Add(15*24*time.Hour))
	for i, v := range points[:len(points)-1] {
		if !math.IsNaN(v) {
			t.Fatalf("point %d is %v after a pause of 15 days", i, v)
		}
	}
}

func TestDamagedHistoryStartsAgain(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, historyFile), []byte("something else entirely"), 0o600); err != nil {
		t.Fatal(err)
	}
	h, err := OpenHistory(dir, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = h.Close() }()
	if len(h.slots) != 0 {
		t.Fatalf("%d series in a damaged file", len(h.slots))
	}
	h.add("a", time.Time{}, time.Now(), 1)
	if !h.Has("a") {
		t.Fatal("the new file has no series")
	}
}

func TestSpanBetween(t *testing.T) {
	t.Parallel()
	now := time.Unix(1_700_000_000/3600*3600+5, 0)
	const day = 24 * time.Hour
	for _, tt := range []struct {
		name         string
		since, until time.Duration // before the full hour
		step, points int64
	}{
		{"the last ten minutes", 10 * time.Minute, 0, 20, 30},
		{"a moment", time.Minute, time.Minute, 20, minPoints},
		{"the present moment", 0, 0, 20, minPoints},
		{"an end in the future", time.Minute, -day, 20, 4},
		{"an hour of this morning", 5 * time.Hour, 4 * time.Hour, 60, 60},
		{"an hour of yesterday", day, day - time.Hour, 300, 12},
		{"a minute of last week", 7 * day, 7*day - time.Minute, 1800, minPoints},
		{"more than the history has", 1000 * day, -time.Second, 1800, 672},
	} {
		hour := now.Truncate(time.Hour)
		s := SpanBetween(hour.Add(-tt.since), hour.Add(-tt.until), now)
		if s.Step != tt.step || s.n != tt.points {
			t.Errorf("%s: %d points of %d s, want %d of %d s", tt.name, s.n, s.Step, tt.points, tt.step)
		}
		start := s.Start(now)
		if again := SpanBetween(start, start.Add(s.Length()), now); again != s {
			t.Errorf("%s: the period of %+v gives %+v", tt.name, s, again)
		}
	}
}
