// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package promhistogram

import (
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/goddard-mq/goddard/internal/observe/histogram"
)

type collector struct {
	desc *prometheus.Desc
	h    *histogram.Histogram
}

var bounds = histogram.Bounds{int64(time.Millisecond), int64(time.Second)}

func (c collector) Describe(out chan<- *prometheus.Desc) { out <- c.desc }
func (c collector) Collect(out chan<- prometheus.Metric) {
	out <- Metric(c.h, bounds, 1e6, c.desc, "send")
}

func TestHistogram(t *testing.T) {
	t.Parallel()
	var h histogram.Histogram
	for _, took := range []time.Duration{0, time.Millisecond, time.Millisecond + 1, time.Second, time.Minute} {
		h.Observe(bounds, int64(took))
	}
	h.ObserveMany(bounds, int64(6*time.Millisecond), 3)
	if n := h.Count(bounds); n != 8 {
		t.Errorf("%d values, want 8", n)
	}
	const want = `
# HELP took Time.
# TYPE took histogram
took_bucket{request="send",le="1"} 2
took_bucket{request="send",le="1000"} 7
took_bucket{request="send",le="+Inf"} 8
took_sum{request="send"} 61008.000001
took_count{request="send"} 8
`
	c := collector{prometheus.NewDesc("took", "Time.", []string{"request"}, nil), &h}
	if err := testutil.CollectAndCompare(c, strings.NewReader(want)); err != nil {
		t.Error(err)
	}
}
