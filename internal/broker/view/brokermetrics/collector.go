// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package brokermetrics

import (
	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
)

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

// sharedGauge is like the result of gaugeOf, but gauges with the same labels can share them. Building the labels takes
// most of the time and memory of gaugeOf.
type sharedGauge struct {
	desc   *prometheus.Desc
	labels []*dto.LabelPair // is a result of prometheus.MakeLabelPairs
	value  float64
	gauge  dto.Gauge
}

func sharedGaugeOf(d *prometheus.Desc, v int64, labels []*dto.LabelPair) prometheus.Metric {
	g := &sharedGauge{desc: d, labels: labels, value: float64(v)}
	g.gauge.Value = &g.value
	return g
}

func (g *sharedGauge) Desc() *prometheus.Desc { return g.desc }

func (g *sharedGauge) Write(out *dto.Metric) error {
	out.Label = g.labels
	out.Gauge = &g.gauge
	return nil
}

func counterOf[V int | int64 | uint64](d *prometheus.Desc, v V, labels ...string) prometheus.Metric {
	return prometheus.MustNewConstMetric(d, prometheus.CounterValue, float64(v), labels...)
}
