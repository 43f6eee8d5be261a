// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package brokermetrics

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/goddard-mq/goddard/internal/broker/table/stats"
	"github.com/goddard-mq/goddard/internal/observe/promhistogram"
)

// trafficMetrics returns a collector for the numbers and sizes of stored and delivered messages, by topic and group.
// The values come from the broker's statistics, which drop a topic or group after a day without messages.
func (src *Sources) trafficMetrics(limit *seriesLimit) prometheus.Collector {
	s := new(scraped)
	in := []string{"topic", "message_type", "is_system"}
	messagesIn := s.describe("rocketmq_messages_in_total", "Stored messages.", in...)
	bytesIn := s.describe("rocketmq_throughput_in_total", "Bytes of stored messages.", in...)
	size := s.describe("rocketmq_message_size", "Histogram of the sizes of stored messages in bytes, for the 500 topics with the most bytes.", in...)
	out := consumerLabelNames
	messagesOut := s.describe("rocketmq_messages_out_total", "Messages that consumers received.", out...)
	bytesOut := s.describe("rocketmq_throughput_out_total", "Bytes of messages that consumers received.", out...)
	dead := s.describe("rocketmq_send_to_dlq_messages_total",
		"Messages that were stored in the dead-letter topic of a group.", "topic", "consumer_group", "is_system")

	s.collect = func(c chan<- prometheus.Metric) {
		puts := atMost(limit, src.Stats.AllPuts(), func(p stats.Puts) [2]string { return [2]string{p.Topic} })
		if len(puts) > maxDetailed {
			sortByBytes(puts)
		}
		for i, p := range puts {
			system := strconv.FormatBool(src.Topics.IsSystem(p.Topic))
			for t, h := range p.Sizes {
				labels := []string{p.Topic, t.String(), system}
				c <- counterOf(messagesIn, h.Count(stats.SizeBounds), labels...)
				c <- counterOf(bytesIn, h.Sum(), labels...)
				if i < maxDetailed {
					c <- promhistogram.Metric(h, stats.SizeBounds, 1, size, labels...)
				}
			}
		}
		for name, d := range map[string]*prometheus.Desc{stats.GroupGetNums: messagesOut, stats.GroupGetSize: bytesOut} {
			sums := map[consumerLabels]int64{}
			for _, g := range src.groupCounts(limit, name) {
				sums[src.consumerLabels(g.Group, g.Topic)] += g.Value
			}
			for series, sum := range sums {
				c <- counterOf(d, sum, series.values()...)
			}
		}
		for _, g := range src.groupCounts(limit, stats.DeadNums) {
			c <- counterOf(dead, g.Value, g.Topic, g.Group, strconv.FormatBool(src.isSystem(g.Group, g.Topic)))
		}
	}
	return s
}

// sortByBytes puts the topics with the most stored bytes first.
func sortByBytes(puts []stats.Puts) {
	bytes := make(map[string]int64, len(puts)) // The histograms may change during the sort.
	for _, p := range puts {
		for _, h := range p.Sizes {
			bytes[p.Topic] += int64(h.Sum())
		}
	}
	slices.SortFunc(puts, func(a, b stats.Puts) int {
		return cmp.Or(cmp.Compare(bytes[b.Topic], bytes[a.Topic]), cmp.Compare(a.Topic, b.Topic))
	})
}

// groupCounts returns the counters with a name, for as many pairs of topic and group as limit allows.
func (src *Sources) groupCounts(limit *seriesLimit, name string) []stats.GroupCount {
	return atMost(limit, src.Stats.Groups(name), func(g stats.GroupCount) [2]string { return [2]string{g.Topic, g.Group} })
}

// transactionMetrics returns a collector for the metrics of transactions, by topic.
func (src *Sources) transactionMetrics(limit *seriesLimit) prometheus.Collector {
	s := new(scraped)
	commits := s.describe("rocketmq_commit_messages_total", "Committed transactions.", "topic")
	rollbacks := s.describe("rocketmq_rollback_messages_total", "Transactions that were rolled back.", "topic")
	took := s.describe("rocketmq_finish_message_latency_milliseconds",
		"Histogram of the time from storing a half message to its commit, in seconds. The name says milliseconds, "+
			"as in RocketMQ.", "topic")
	pending := s.describe("rocketmq_half_messages",
		"Transactions that are neither committed nor rolled back. The label topic is empty until "+
			"the broker has read the half message, which can take a while after a restart.",
		"topic")
	s.collect = func(c chan<- prometheus.Metric) {
		for _, p := range atMost(limit, src.Stats.AllPuts(), func(p stats.Puts) [2]string { return [2]string{p.Topic} }) {
			if p.Commits != nil {
				c <- counterOf(commits, p.Commits.Count(stats.CommitBounds), p.Topic)
				c <- promhistogram.Metric(p.Commits, stats.CommitBounds, 1, took, p.Topic)
			}
			if p.Rollbacks > 0 {
				c <- counterOf(rollbacks, p.Rollbacks, p.Topic)
			}
		}
		for topic, n := range src.Transactions.Topics() {
			c <- gaugeOf(pending, n, topic)
		}
	}
	return s
}

func (src *Sources) dedupMetrics(limit *seriesLimit) prometheus.Collector {
	s := &scraped{}
	duplicates := s.describe("goddard_broker_duplicate_sends_total",
		"Duplicate messages that were not stored because of their topic's deduplication window.",
		"topic")
	ids := s.describe("goddard_broker_dedup_ids", "Ids or keys that the deduplication window of a topic has in memory.", "topic")
	length := s.describe("goddard_broker_dedup_window_seconds", "Length of the deduplication window of a topic. Less than configured after it has shrunk.", "topic")
	shrinks := s.describe("goddard_broker_dedup_shrinks_total", "How often a deduplication window forgot ids early because of dedupMaxIds.", "topic")
	s.collect = func(out chan<- prometheus.Metric) {
		for _, topic := range atMost(limit, src.Windows.Topics(), func(topic string) [2]string { return [2]string{topic} }) {
			if w := src.Windows.Status(topic); w != nil {
				out <- counterOf(duplicates, w.Duplicates, topic)
				out <- gaugeOf(ids, w.IDs, topic)
				out <- gaugeOf(length, float64(w.EffectiveMillis)/1000, topic)
				out <- counterOf(shrinks, w.Shrinks, topic)
			}
		}
	}
	return s
}
