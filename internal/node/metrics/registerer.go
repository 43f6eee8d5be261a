// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package metrics

import (
	"maps"
	"slices"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
)

// labeling is a prometheus.Registerer that adds labels to all series. Unlike prometheus.WrapRegistererWith, it does not
// build a description for each series in each scrape, which took a third of the time. So the description of a collected
// series lacks the labels, to which only a pedantic registry objects.
type labeling struct {
	next   prometheus.Registerer
	labels prometheus.Labels
}

func (r labeling) Register(c prometheus.Collector) error { return r.next.Register(r.wrap(c)) }

func (r labeling) Unregister(c prometheus.Collector) bool { return r.next.Unregister(r.wrap(c)) }

func (r labeling) MustRegister(all ...prometheus.Collector) {
	for _, c := range all {
		r.next.MustRegister(r.wrap(c))
	}
}

func (r labeling) wrap(c prometheus.Collector) prometheus.Collector {
	wrapped := &labeledCollector{Collector: prometheus.WrapCollectorWith(r.labels, c), source: c}
	for _, name := range slices.Sorted(maps.Keys(r.labels)) {
		wrapped.labels = append(wrapped.labels, &dto.LabelPair{Name: &name, Value: new(r.labels[name])})
	}
	return wrapped
}

// labeledCollector adds labels to the series of its source. The embedded collector only describes them.
type labeledCollector struct {
	prometheus.Collector
	source prometheus.Collector
	labels []*dto.LabelPair
}

func (c *labeledCollector) Collect(out chan<- prometheus.Metric) {
	const buffered = 256 // spares a switch of goroutines for each series
	series := make(chan prometheus.Metric, buffered)
	go func() {
		defer close(series)
		c.source.Collect(series)
	}()
	for m := range series {
		out <- &labeledMetric{m, c}
	}
}

type labeledMetric struct {
	prometheus.Metric
	collector *labeledCollector
}

func (m *labeledMetric) Write(out *dto.Metric) error {
	if err := m.Metric.Write(out); err != nil {
		return err
	}
	added, own := m.collector.labels, out.Label
	all := make([]*dto.LabelPair, 0, len(added)+len(own)) // a copy: collectors keep their slices
	for _, label := range own {                           // Both lists are sorted by name.
		for len(added) > 0 && added[0].GetName() < label.GetName() {
			all = append(all, added[0])
			added = added[1:]
		}
		all = append(all, label)
	}
	out.Label = append(all, added...)
	return nil
}
