// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package brokermetrics

import (
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// holdMetrics returns how much of the log each group holds.
func (src *Sources) holdMetrics(limit *seriesLimit) prometheus.Collector {
	s := &scraped{}
	bytes := s.describe("goddard_broker_log_hold_bytes",
		"Size of the log that retention keeps for the unread messages or dead letters of a group in a topic.",
		"consumer_group", "topic")
	ratio := s.describe("goddard_broker_log_hold_ratio",
		"Part of the space for the log that the unread messages of a group in a topic hold. Sends are refused at 1.",
		"consumer_group", "topic")
	s.collect = func(out chan<- prometheus.Metric) {
		name := func(h protocol.LogHold) [2]string { return [2]string{h.Topic, h.Group} }
		largestFirst := func(h protocol.LogHold) int { return -h.Percent }
		for _, h := range atMostRanked(limit, slices.Clone(src.Holds()), name, largestFirst) {
			out <- gaugeOf(bytes, h.LogBytes, h.Group, h.Topic)
			out <- gaugeOf(ratio, float64(h.Percent)/100, h.Group, h.Topic)
		}
	}
	return s
}
