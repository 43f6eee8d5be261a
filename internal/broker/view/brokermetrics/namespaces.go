// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package brokermetrics

import (
	"cmp"
	"maps"
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/namespaceusage"
)

// namespaceLabel is not called "namespace", because Prometheus gives that label to the targets in Kubernetes.
const namespaceLabel = "goddard_namespace"

// namespaceMetrics returns a collector for the usage of namespaces. Only a master has values, so that a sum counts one replica.
func (src *Sources) namespaceMetrics(limit *seriesLimit) prometheus.Collector {
	s := new(scraped)
	stored := s.describe("goddard_namespace_stored_bytes",
		"Uncompressed size of the messages of a namespace at this master, including those that wait for their time.", namespaceLabel)
	most := s.describe("goddard_namespace_stored_limit_bytes", "Limit on the stored bytes of a namespace in the whole cluster.", namespaceLabel)
	ofTopic := s.describe("goddard_topic_stored_bytes",
		"Part of goddard_namespace_stored_bytes that a topic has, for the 500 largest topics.", namespaceLabel, "topic")
	messagesIn := s.describe("goddard_namespace_messages_in_total", "Messages that became readable in a namespace.", namespaceLabel)
	bytesIn := s.describe("goddard_namespace_bytes_in_total", "Bytes of the messages that became readable in a namespace.", namespaceLabel)
	messagesOut := s.describe("goddard_namespace_messages_out_total", "Messages of a namespace that consumers received.", namespaceLabel)
	bytesOut := s.describe("goddard_namespace_bytes_out_total", "Bytes of the messages of a namespace that consumers received.", namespaceLabel)
	s.collect = func(out chan<- prometheus.Metric) {
		if !src.Role.IsMaster() {
			return
		}
		m := src.Budget.Meter.Measure(namespaceusage.MaxAge)
		for _, name := range atMost(limit, slices.Collect(maps.Keys(m.Namespaces)), func(name string) [2]string { return [2]string{name} }) {
			out <- gaugeOf(stored, m.Namespaces[name].StoredBytes, name)
			out <- counterOf(messagesIn, m.Traffic[name].MessagesIn, name)
			out <- counterOf(bytesIn, m.Traffic[name].BytesIn, name)
			out <- counterOf(messagesOut, m.Traffic[name].MessagesOut, name)
			out <- counterOf(bytesOut, m.Traffic[name].BytesOut, name)
			if bytes := src.Budget.Limits.MaxStored(name); bytes > 0 {
				out <- gaugeOf(most, bytes, name)
			}
		}
		type sized struct {
			topic string
			bytes int64
		}
		var topics []sized
		for name, u := range m.Topics {
			if u.StoredBytes > 0 {
				topics = append(topics, sized{name, u.StoredBytes})
			}
		}
		slices.SortFunc(topics, func(a, b sized) int { return cmp.Or(cmp.Compare(b.bytes, a.bytes), cmp.Compare(a.topic, b.topic)) })
		for _, t := range topics[:min(len(topics), maxDetailed, limit.max())] {
			out <- gaugeOf(ofTopic, t.bytes, namespace.OfName(t.topic), t.topic)
		}
	}
	return s
}
