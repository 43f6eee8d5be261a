// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package auth

import "github.com/prometheus/client_golang/prometheus"

var refusalsDesc = prometheus.NewDesc("goddard_access_refusals_total", "Requests that access control has refused, or would have refused in log-only mode.", nil, nil)

// Describe implements prometheus.Collector.
func (*Guard) Describe(to chan<- *prometheus.Desc) { to <- refusalsDesc }

// Collect implements prometheus.Collector.
func (g *Guard) Collect(to chan<- prometheus.Metric) {
	to <- prometheus.MustNewConstMetric(refusalsDesc, prometheus.CounterValue, float64(g.refused.Load()))
}
