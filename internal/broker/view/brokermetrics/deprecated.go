// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package brokermetrics

import (
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/goddard-mq/goddard/internal/observe/histogram"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// deprecatedMetrics returns a collector for the metrics that have been replaced. They keep the labels and meanings that
// they had in earlier releases.
func (src *Sources) deprecatedMetrics(served *Requests) prometheus.Collector {
	s := new(scraped)
	requests := s.describe("goddard_broker_requests_total",
		"Deprecated: use rocketmq_rpc_latency_milliseconds_count. Responses to requests. Sends "+
			"and long polls that are answered later count as deferred.",
		"request_code", "response_code")
	sends := s.describe("goddard_broker_sends_total",
		"Deprecated: use rocketmq_rpc_latency_milliseconds_count. Appends of messages and batches.", "status")
	pulled := s.describe("goddard_broker_pulled_messages_total",
		"Deprecated: use rocketmq_messages_out_total. Messages that consumers received.")
	pulledBytes := s.describe("goddard_broker_pulled_bytes_total",
		"Deprecated: use rocketmq_throughput_out_total. Bytes of messages that consumers received.")
	s.collect = func(c chan<- prometheus.Metric) {
		for code, r := range served.routes {
			for name, n := range r.byResponse(code) {
				c <- counterOf(requests, n, r.request, name)
			}
		}
		totals := src.Stats.Lifetime()
		for status := range totals.Sends {
			c <- counterOf(sends, totals.Sends[status].Load(), store.Status(status).String())
		}
		c <- counterOf(pulled, totals.Pulled.Load())
		c <- counterOf(pulledBytes, totals.PulledInBytes.Load())
	}
	return s
}

// byResponse returns the number of responses to one request code. The key is the value of the label response_code in
// goddard_broker_requests_total.
func (r *Route) byResponse(request int32) map[string]int64 {
	isSend := request == protocol.SendMessage || request == protocol.SendMessageV2 ||
		request == protocol.SendBatchMessage
	counts := map[string]int64{}
	add := func(kind response, h *histogram.Histogram) {
		name := strings.ToLower(protocol.ResponseName(kind.code))
		switch {
		case kind.held, isSend && kind.code == protocol.Success:
			name = "deferred"
		case kind.code == otherCode:
			name = "other"
		}
		if n := h.Count(latencyBounds); n > 0 {
			counts[name] += n
		}
	}
	add(response{}, &r.success)
	r.others.Range(func(kind, h any) bool {
		add(kind.(response), h.(*histogram.Histogram))
		return true
	})
	return counts
}
