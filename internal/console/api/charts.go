// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package api

import (
	"time"

	"github.com/goddard-mq/goddard/internal/console/apierror"
	"github.com/goddard-mq/goddard/internal/console/display"
	"github.com/goddard-mq/goddard/internal/console/watch"
)

// ChartQuery selects the period of charts.
type ChartQuery struct {
	Range string    `json:"range" enum:"1h|6h|24h|14d" doc:"length of the period that the charts cover; ignored with since; default: 1h"`
	Since time.Time `json:"since" doc:"beginning of the period that the charts cover; they reach back at most 14 days"`
	Until time.Time `json:"until" doc:"end of the period that the charts cover; default: now"`
}

// Span returns the part of the history that the query selects, or an error if the history has nothing of that period.
func (q ChartQuery) Span() (watch.Span, error) {
	preset := watch.SpanOf(q.Range)
	if q.Since.IsZero() && q.Until.IsZero() {
		return preset, nil
	}
	now := time.Now()
	if q.Until.IsZero() || q.Until.After(now) {
		q.Until = now
	}
	if q.Since.IsZero() {
		q.Since = q.Until.Add(-preset.Length())
	}
	switch {
	case q.Since.After(now):
		return preset, apierror.Invalid("the period begins in the future: choose an earlier time for since")
	case now.Sub(q.Until) >= watch.HistoryLength:
		return preset, apierror.Invalid("charts reach back only 14 days: choose a later time for until")
	}
	return watch.SpanBetween(q.Since, q.Until, now), nil
}

// NewChart returns a chart with series of the history. lines are pairs of a name and a key in the history.
func (c *Call) NewChart(title string, u display.Unit, s watch.Span, lines ...string) display.Chart {
	now := time.Now()
	ch := display.Chart{Title: title, Unit: u, Start: s.Start(now), Step: s.Step}
	for i := 0; i < len(lines); i += 2 {
		key := c.Snap.Cluster + "/" + lines[i+1]
		values := c.History.Read(key, s.Since(c.Shared.NamespaceDeletedAt(watch.NamespaceOf(lines[i+1]))), now)
		line := display.Series{Name: lines[i], Values: make([]display.Point, len(values)), Now: display.Point(c.History.Newest(key, now))}
		for j, v := range values {
			line.Values[j] = display.Point(v)
		}
		ch.Series = append(ch.Series, line)
	}
	return ch
}
