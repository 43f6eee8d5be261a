// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package nameserver

import (
	"github.com/prometheus/client_golang/prometheus"
)

// metrics contains the metrics of one name server. RocketMQ's name server has no metrics.
type metrics struct {
	// registrations has the label "result", with the values ok, stale, refused and bad.
	registrations *prometheus.CounterVec
	// replacements has the label "other", which names the property that differs: address, name or id.
	replacements *prometheus.CounterVec
	// unregistrations has the label "cause", with the values requested, closed and expired.
	unregistrations *prometheus.CounterVec
	// routes has the label "result", with the values found, unknown and not_ready.
	routes    *prometheus.CounterVec
	encodings prometheus.Counter
	// pushes has the label "result", with the values sent, failed and dropped.
	pushes *prometheus.CounterVec
}

func newMetrics(reg prometheus.Registerer, t *routeTable) (*metrics, error) {
	counter := func(name, help, label string) *prometheus.CounterVec {
		return prometheus.NewCounterVec(prometheus.CounterOpts{
			Namespace: "goddard", Subsystem: "nameserver", Name: name, Help: help,
		}, []string{label})
	}
	gauge := func(name, help string, value func() int) prometheus.GaugeFunc {
		return prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Namespace: "goddard", Subsystem: "nameserver", Name: name, Help: help,
		}, func() float64 { return float64(value()) })
	}
	m := &metrics{
		registrations: counter("registrations_total", "Broker registrations received.", "result"),
		replacements: counter("replacements_total",
			"Live broker registrations that were replaced by a registration with another address, "+
				"name or id.",
			"other"),
		unregistrations: counter("unregistrations_total", "Broker registrations that ended.", "cause"),
		routes:          counter("route_requests_total", "Route requests answered.", "result"),
		encodings: prometheus.NewCounter(prometheus.CounterOpts{
			Namespace: "goddard", Subsystem: "nameserver", Name: "route_encodings_total",
			Help: "Routes encoded because the topic or its brokers changed.",
		}),
		pushes: counter("min_id_pushes_total",
			"Notifications to brokers that the smallest broker id of their broker name changed.", "result"),
	}
	if reg == nil {
		return m, nil
	}
	for _, c := range []prometheus.Collector{
		m.registrations, m.replacements, m.unregistrations, m.routes, m.encodings, m.pushes,
		gauge("topics", "Topics with a route.", func() int { topics, _ := t.sizes(); return topics }),
		gauge("brokers", "Live broker processes.", func() int { _, brokers := t.sizes(); return brokers }),
	} {
		if err := reg.Register(c); err != nil {
			return nil, err
		}
	}
	return m, nil
}
