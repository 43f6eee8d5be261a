// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package histogram counts values in buckets, for metrics of the hot path. An observation costs two atomic additions, less
// than a histogram of the Prometheus library, and a scrape reads the counts without stopping the writers.
package histogram

import "sync/atomic"

// Bounds are the upper bounds of buckets, in ascending order. A value is in the first bucket whose bound is not smaller. One
// more bucket is for larger values.
type Bounds []int64

// maxBounds is the largest number of bounds.
const maxBounds = 15

// Histogram counts values. The zero value is ready to use. All calls must have the same bounds, at most maxBounds.
type Histogram struct {
	sum    atomic.Int64
	counts [maxBounds + 1]atomic.Int64
}

// Observe counts a value.
func (h *Histogram) Observe(bounds Bounds, v int64) { h.ObserveMany(bounds, v, 1) }

// ObserveMany counts n values with the given sum, all in the bucket of their average.
func (h *Histogram) ObserveMany(bounds Bounds, sum, n int64) {
	average, i := sum/max(n, 1), 0
	for i < len(bounds) && average > bounds[i] {
		i++
	}
	h.counts[i].Add(n)
	h.sum.Add(sum)
}

// Count returns the number of values.
func (h *Histogram) Count(bounds Bounds) (n int64) {
	for i := range len(bounds) + 1 {
		n += h.counts[i].Load()
	}
	return n
}

// Bucket returns the number of values in a bucket; i is the index of its bound.
func (h *Histogram) Bucket(i int) int64 { return h.counts[i].Load() }

// Sum returns the sum of the values.
func (h *Histogram) Sum() int64 { return h.sum.Load() }
