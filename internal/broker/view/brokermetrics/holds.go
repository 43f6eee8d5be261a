// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package brokermetrics

import (
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// holdMetrics returns how much space the largest holds take.
func (src *Sources) holdMetrics(limit *seriesLimit) prometheus.Collector {
	s := &scraped{}
	bytes := s.describe("goddard_broker_log_hold_bytes",
		"Space that retention keeps for the unread messages or dead letters of a group in a topic: their own size, "+
			"or where messages cannot move, the log from the oldest one on.",
		"consumer_group", "topic")
	own := s.describe("goddard_broker_backlog_bytes",
		"Estimated size of the unread messages or dead letters of a group in a topic, in the log and in segments.",
		"consumer_group", "topic")
	ratio := s.describe("goddard_broker_log_hold_ratio",
		"Part of their space that the unread messages of a group in a topic hold. Sends are refused at 1.",
		"consumer_group", "topic")
	s.collect = func(out chan<- prometheus.Metric) {
		holds := slices.Clone(src.Holds())
		slices.SortStableFunc(holds, func(a, b protocol.LogHold) int { return b.Percent - a.Percent })
		holds = holds[:min(len(holds), limit.max(), maxDetailed)]
		slices.SortFunc(holds, func(a, b protocol.LogHold) int {
			return consumerLabels{group: a.Group, topic: a.Topic}.compare(consumerLabels{group: b.Group, topic: b.Topic})
		})
		for _, h := range holds {
			out <- gaugeOf(bytes, h.LogBytes, h.Group, h.Topic)
			out <- gaugeOf(own, h.Bytes, h.Group, h.Topic)
			out <- gaugeOf(ratio, float64(h.Percent)/100, h.Group, h.Topic)
		}
	}
	return s
}

// segmentMetrics describes the messages that have outlived the log, and the topics that are refused for their backlogs.
func (src *Sources) segmentMetrics() prometheus.Collector {
	s := &scraped{}
	files := s.describe("goddard_broker_segment_files", "Number of segments, the files with wanted messages that have outlived the log.")
	bytes := s.describe("goddard_broker_segment_bytes", "Size of all segments on disk.")
	saved := s.describe("goddard_broker_segment_saved_bytes", "Disk space that the compression of segments saves.")
	written := s.describe("goddard_broker_segment_written_bytes_total",
		"Bytes written to segments, by source: log (moved), segment (rewritten) or broker (fetched).", "source")
	damaged := s.describe("goddard_broker_segment_damaged_blocks_total", "Blocks of segments that could not be read.")
	incomplete := s.describe("goddard_broker_segment_incomplete_queues", "Queues of which this broker lacks moved messages.")
	refused := s.describe("goddard_broker_topic_refused",
		"1 while the master refuses sends to a topic, because the messages that it must keep fill the disk. Absent otherwise.", "topic")
	s.collect = func(out chan<- prometheus.Metric) {
		status := src.Tier.Segments.Status()
		out <- gaugeOf(files, status.Files)
		out <- gaugeOf(bytes, status.Bytes)
		out <- gaugeOf(saved, status.SavedBytes())
		out <- counterOf(written, status.MovedBytes, "log")
		out <- counterOf(written, status.RewrittenBytes, "segment")
		out <- counterOf(written, status.FetchedBytes, "broker")
		out <- counterOf(damaged, status.DamagedBlocks)
		out <- gaugeOf(incomplete, status.IncompleteQueues)
		for topic := range src.Tier.Segments.Verdict().Refused {
			out <- gaugeOf(refused, 1, topic)
		}
	}
	return s
}
