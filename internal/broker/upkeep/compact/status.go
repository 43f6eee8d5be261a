// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package compact

import "github.com/prometheus/client_golang/prometheus"

func (q *queue) size() (messages, bytes int64) {
	for _, s := range q.Segments {
		messages, bytes = messages+s.Count, bytes+s.Size
	}
	return messages, bytes
}

// Messages returns the number of messages of compacted topics, in the segments and in the log.
func (c *Compactor) Messages() (n int64) {
	for name := range c.queues() {
		low, end := c.local(name)
		if q := c.get(name); q != nil {
			messages, _ := q.size()
			n, low = n+messages, max(low, q.Next)
		}
		n += max(end-low, 0)
	}
	return n
}

// Keeping reports whether retention waits for compaction. It does not block.
func (c *Compactor) Keeping() bool { return c.keeping.Load() }

var (
	messagesDesc = prometheus.NewDesc("goddard_compacted_messages", "Messages of compacted topics that are kept outside the log.", nil, nil)
	bytesDesc    = prometheus.NewDesc("goddard_compacted_bytes", "Size of the files with compacted messages.", nil, nil)
	removedDesc  = prometheus.NewDesc("goddard_compaction_removed_messages_total", "Replaced messages and tombstones that compaction has removed.", nil, nil)
	failingDesc  = prometheus.NewDesc("goddard_compaction_failing", "1 if the last round of compaction has failed, or has found a damaged file.", nil, nil)
)

// Describe implements prometheus.Collector.
func (c *Compactor) Describe(out chan<- *prometheus.Desc) { prometheus.DescribeByCollect(c, out) }

// Collect implements prometheus.Collector.
func (c *Compactor) Collect(out chan<- prometheus.Metric) {
	var messages, bytes, failing float64
	for _, q := range c.catalog.all() {
		n, size := q.size()
		messages, bytes = messages+float64(n), bytes+float64(size)
	}
	if c.lastFault() != nil {
		failing = 1
	}
	out <- prometheus.MustNewConstMetric(messagesDesc, prometheus.GaugeValue, messages)
	out <- prometheus.MustNewConstMetric(bytesDesc, prometheus.GaugeValue, bytes)
	out <- prometheus.MustNewConstMetric(removedDesc, prometheus.CounterValue, float64(c.removed.Load()))
	out <- prometheus.MustNewConstMetric(failingDesc, prometheus.GaugeValue, failing)
}
