// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package scrub

import "github.com/prometheus/client_golang/prometheus"

var (
	repairedDesc = prometheus.NewDesc("goddard_scrub_repaired_parts_total",
		"Damaged places in any file that scrubbing has repaired.", nil, nil)
	unrepairedDesc = prometheus.NewDesc("goddard_scrub_unrepaired_parts",
		"Damaged places in any file that the last pass of scrubbing could not repair.", nil, nil)
	finishedDesc = prometheus.NewDesc("goddard_scrub_finished_timestamp_seconds",
		"Time at which the last pass of scrubbing has ended, or 0 if that pass has failed or there was none.", nil, nil)
)

// Describe implements prometheus.Collector.
func (s *Scrubber) Describe(descs chan<- *prometheus.Desc) {
	descs <- repairedDesc
	descs <- unrepairedDesc
	descs <- finishedDesc
}

// Collect implements prometheus.Collector.
func (s *Scrubber) Collect(metrics chan<- prometheus.Metric) {
	s.mu.Lock()
	repaired := s.repaired
	unrepaired := max(s.previous.Unrepaired, s.status.Unrepaired)
	finished := s.previous.FinishedAt
	if s.previous.Failure != "" {
		finished = 0
	}
	s.mu.Unlock()
	metrics <- prometheus.MustNewConstMetric(repairedDesc, prometheus.CounterValue, float64(repaired))
	metrics <- prometheus.MustNewConstMetric(unrepairedDesc, prometheus.GaugeValue, float64(unrepaired))
	metrics <- prometheus.MustNewConstMetric(finishedDesc, prometheus.GaugeValue, float64(finished)/1000)
}
