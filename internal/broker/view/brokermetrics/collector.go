// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package brokermetrics

import "github.com/prometheus/client_golang/prometheus"

// scraped is a prometheus.Collector for metrics whose values are read during a scrape.
type scraped struct {
	constant prometheus.Labels // labels that are added to all metrics of this collector
	descs    []*prometheus.Desc
	collect  func(out chan<- prometheus.Metric)
}

func (s *scraped) Describe(out chan<- *prometheus.Desc) {
	for _, d := range s.descs {
		out <- d
	}
}

func (s *scraped) Collect(out chan<- prometheus.Metric) { s.collect(out) }

// describe adds a metric to the collector, and returns its description.
func (s *scraped) describe(name, help string, labels ...string) *prometheus.Desc {
	d := prometheus.NewDesc(name, help, labels, s.constant)
	s.descs = append(s.descs, d)
	return d
}

func gaugeOf[V int | int64 | float64](d *prometheus.Desc, v V, labels ...string) prometheus.Metric {
	return prometheus.MustNewConstMetric(d, prometheus.GaugeValue, float64(v), labels...)
}

func counterOf[V int | int64 | uint64](d *prometheus.Desc, v V, labels ...string) prometheus.Metric {
	return prometheus.MustNewConstMetric(d, prometheus.CounterValue, float64(v), labels...)
}
