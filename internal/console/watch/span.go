// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package watch

import "time"

// HistoryLength is how far back the history reaches.
const HistoryLength = 14 * 24 * time.Hour

// minPoints is the least number of points of a chart.
const minPoints = 3

// Span is a part of the history that a chart shows.
type Span struct {
	Name string
	Step int64 // s, of a point in the chart; a multiple of the ring's step

	ring  int
	n     int64     // number of points
	start time.Time // of the first point; zero if the span ends now
	since time.Time // cells that begin earlier are not read
}

// Since returns the same span without the values from before a time.
func (s Span) Since(t time.Time) Span {
	s.since = t
	return s
}

// SpanOf returns the span with a name, which ends now. The default is the last hour.
func SpanOf(name string) Span {
	switch name {
	case "6h":
		return Span{Name: name, ring: 1, Step: 60, n: 360}
	case "24h":
		return Span{Name: name, ring: 2, Step: 300, n: 288}
	case "14d":
		return Span{Name: name, ring: 3, Step: 3600, n: 336}
	}
	return Span{Name: "1h", ring: 0, Step: 20, n: 180}
}

// SpanBetween returns the span that covers a period, in the finest resolution that still has its beginning. It leaves
// out what is in the future or older than the history, and extends a period that has fewer than minPoints.
func SpanBetween(since, until, now time.Time) Span {
	var s Span
	var oldest, newest int64 // numbers of the cells that the ring has
	for i, r := range rings {
		s.ring, s.Step = i, r.step
		newest = now.Unix() / r.step
		oldest = newest - r.cells + 1
		if since.Unix()/r.step >= oldest {
			break
		}
	}
	first := min(max(since.Unix()/s.Step, oldest), newest-minPoints+1)
	last := min(max((until.Unix()-1)/s.Step, first+minPoints-1), newest)
	s.n = last - first + 1
	s.start = time.Unix(first*s.Step, 0)
	s.Name = s.Length().String()
	return s
}

// Length returns the time that all points cover.
func (s Span) Length() time.Duration { return time.Duration(s.n*s.Step) * time.Second }

// Start returns the time of the first point.
func (s Span) Start(now time.Time) time.Time {
	if !s.start.IsZero() {
		return s.start
	}
	return time.Unix((now.Unix()/s.Step-s.n+1)*s.Step, 0)
}
