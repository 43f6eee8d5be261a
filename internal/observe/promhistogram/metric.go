// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package promhistogram converts a histogram.Histogram for Prometheus. It is a package of its own, so that packages which
// only count need not link the Prometheus library.
package promhistogram

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/goddard-mq/goddard/internal/observe/histogram"
)

// Metric returns the counts of h for Prometheus. unit is the value of the histogram that is 1 in the metric: for durations
// in nanoseconds and a metric in seconds it is 1e9.
func Metric(h *histogram.Histogram, bounds histogram.Bounds, unit float64, desc *prometheus.Desc, labels ...string) prometheus.Metric {
	buckets, count := make(map[float64]uint64, len(bounds)), uint64(0)
	for i := range len(bounds) + 1 {
		count += uint64(h.Bucket(i))
		if i < len(bounds) {
			buckets[float64(bounds[i])/unit] = count
		}
	}
	return prometheus.MustNewConstHistogram(desc, count, float64(h.Sum())/unit, buckets, labels...)
}
