// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package usage

import (
	"cmp"
	"slices"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/goddard-mq/goddard/internal/budget"
)

// maxSeries is the number of series of goddard_memory_held_bytes.
const maxSeries = 20

var (
	limitDesc    = prometheus.NewDesc("goddard_memory_limit_bytes", "Memory that the server may use.", nil, nil)
	capacityDesc = prometheus.NewDesc("goddard_memory_capacity_bytes",
		"Part of the memory limit that requests and responses in progress may use.",
		nil, nil)
	usedDesc = prometheus.NewDesc("goddard_memory_used_bytes", "Memory of requests and responses in progress, with socket buffers.", nil, nil)
	heldDesc = prometheus.NewDesc("goddard_memory_held_bytes",
		"Memory in use, by kind of connection and user. Only the 20 largest series are reported.",
		[]string{"kind", "user"}, nil)
	codersDesc = prometheus.NewDesc("goddard_memory_coder_bytes",
		"Memory of the coders of compressed replication. They may use 1/16 of the memory limit.", nil, nil)
	waitingDesc = prometheus.NewDesc("goddard_memory_waiting_requests", "Requests that wait for memory.", nil, nil)
	deniedDesc  = prometheus.NewDesc("goddard_memory_delayed_total", "Reservations of memory that were not granted at once.", nil, nil)
	closedDesc  = prometheus.NewDesc("goddard_memory_closed_connections_total", "Stalled connections that were closed to free memory.", nil, nil)
)

type collector struct{ budget *budget.Budget }

// Metrics returns the metrics of a budget.
func Metrics(b *budget.Budget) prometheus.Collector { return collector{b} }

func (collector) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{limitDesc, capacityDesc, usedDesc, heldDesc, codersDesc, waitingDesc, deniedDesc, closedDesc} {
		out <- d
	}
}

func (c collector) Collect(out chan<- prometheus.Metric) {
	s := c.budget.Snapshot()
	gauge := func(d *prometheus.Desc, value int64, labels ...string) {
		out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, float64(value), labels...)
	}
	gauge(limitDesc, s.Limit)
	gauge(capacityDesc, s.Capacity)
	gauge(usedDesc, s.Used)
	gauge(codersDesc, s.Coders)
	gauge(waitingDesc, int64(s.Waiting))
	out <- prometheus.MustNewConstMetric(deniedDesc, prometheus.CounterValue, float64(s.Denied))
	out <- prometheus.MustNewConstMetric(closedDesc, prometheus.CounterValue, float64(s.Evicted))
	for _, h := range largestUsers(s.Holders) {
		gauge(heldDesc, h.Bytes, h.Kind, h.User)
	}
}

// largestUsers adds up the connections with the same kind and user, and returns the largest sums.
func largestUsers(holders []budget.Holder) (sums []Holder) {
	places := map[Holder]int{}
	for _, h := range holders {
		key := Holder{Kind: h.Kind, User: strings.ToValidUTF8(h.User, "?")}
		if _, known := places[key]; !known {
			places[key], sums = len(sums), append(sums, key)
		}
		sums[places[key]].Bytes += h.Bytes
	}
	slices.SortStableFunc(sums, func(a, b Holder) int { return cmp.Compare(b.Bytes, a.Bytes) })
	return sums[:min(len(sums), maxSeries)]
}
