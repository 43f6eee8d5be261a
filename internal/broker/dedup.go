// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

// Deduplication windows of topics: see package dedup.

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/goddard-mq/goddard/internal/broker/produce/dedup"
	"github.com/goddard-mq/goddard/internal/store"
)

// newWindows returns the windows of the topics. clock is that of the store, or nil.
func (b *Broker) newWindows(clock store.Clock) *dedup.Windows {
	return dedup.New(dedup.Deps{
		Logger: b.log, Store: b.store, Topics: b.topics, Now: clock.Now, IsMaster: b.role.IsMaster, Pending: b.transactions.IsPending,
		Limit: func() int { return b.shares.Load().Send.DedupIDs },
	})
}

func (b *Broker) dedupMetrics(limit *seriesLimit) prometheus.Collector {
	s := &scraped{}
	duplicates := s.describe("goddard_broker_duplicate_sends_total",
		"Duplicate messages that were not stored because of their topic's deduplication window.",
		"topic")
	ids := s.describe("goddard_broker_dedup_ids", "Ids or keys that the deduplication window of a topic has in memory.", "topic")
	length := s.describe("goddard_broker_dedup_window_seconds", "Length of the deduplication window of a topic. Less than configured after it has shrunk.", "topic")
	shrinks := s.describe("goddard_broker_dedup_shrinks_total", "How often a deduplication window forgot ids early because of dedupMaxIds.", "topic")
	s.collect = func(out chan<- prometheus.Metric) {
		for _, topic := range atMost(limit, b.windows.Topics(), func(topic string) [2]string { return [2]string{topic} }) {
			if w := b.windows.Status(topic); w != nil {
				out <- counterOf(duplicates, w.Duplicates, topic)
				out <- gaugeOf(ids, w.IDs, topic)
				out <- gaugeOf(length, float64(w.EffectiveMillis)/1000, topic)
				out <- counterOf(shrinks, w.Shrinks, topic)
			}
		}
	}
	return s
}
