// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package watch

import (
	"context"
	"math"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/accessadmin"
	"github.com/goddard-mq/goddard/internal/admin/findings"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Series of the history about namespaces. They end with the name.
const (
	SeriesStored       = "stored/"
	SeriesNamespaceIn  = "namespace-in/"
	SeriesNamespaceOut = "namespace-out/"
	SeriesBytesIn      = "bytes-in/"
	SeriesBytesOut     = "bytes-out/"
)

// NamespaceOf returns the namespace that a series is about, or that has its topic or group. It returns "" for other series.
func NamespaceOf(series string) string {
	kind, name, _ := strings.Cut(series, "/")
	switch kind + "/" {
	case SeriesStored, SeriesNamespaceIn, SeriesNamespaceOut, SeriesBytesIn, SeriesBytesOut:
		return name
	}
	return namespace.OfName(name)
}

// readUsage sets the usage of the namespaces, unless a part of it is unknown. A sum that is too low would look like a trend.
func (w *ClusterWatch) readUsage(ctx context.Context, a *admin.Conn, s *Snapshot) {
	if len(s.Namespaces("")) == 0 {
		return
	}
	all, err := accessadmin.Usage(ctx, a, admin.Target{Cluster: s.Cluster}, protocol.UsageHeader{MaxAgeMs: w.Interval.Milliseconds()})
	if err == nil && !all.Partial {
		s.usage = all.Namespaces
	}
}

// storeUsage passes the usage of the namespaces to add.
func (s *Snapshot) storeUsage(add func(series string, value float64)) {
	for name, u := range s.usage {
		add(SeriesStored+name, float64(u.StoredBytes))
		add(SeriesNamespaceIn+name, u.MessagesIn)
		add(SeriesNamespaceOut+name, u.MessagesOut)
		add(SeriesBytesIn+name, u.BytesIn)
		add(SeriesBytesOut+name, u.BytesOut)
	}
}

// Room is findings.Facts.Room.
func (s *Snapshot) Room() (bytes float64, known bool) {
	return (&findings.Facts{State: s.State, Nodes: s.Nodes}).Room()
}

// minTrendPoints is the least number of points through which a trend is drawn.
const minTrendPoints = 6

// Trend returns by how much a series rises per second, and the time from its first value to its last. That time is 0 if there
// are too few values. The trend is the straight line that fits best to all values since a time.
func (h *History) Trend(name string, since, now time.Time) (perSecond float64, over time.Duration) {
	for _, length := range []string{"14d", "6h"} { // The points of the first are too far apart for a new series.
		span := SpanOf(length).Since(since)
		var n, sumX, sumY, sumXX, sumXY, first, last float64
		for i, y := range h.Read(name, span, now) {
			if math.IsNaN(y) {
				continue
			}
			last = float64(int64(i) * span.Step)
			if n == 0 {
				first = last
			}
			x := last - first
			n++
			sumX += x
			sumY += y
			sumXX += x * x
			sumXY += x * y
		}
		if n >= minTrendPoints {
			return (n*sumXY - sumX*sumY) / (n*sumXX - sumX*sumX), time.Duration(last-first) * time.Second
		}
	}
	return 0, 0
}
