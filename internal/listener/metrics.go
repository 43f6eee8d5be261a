// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package listener

import (
	"errors"

	"github.com/prometheus/client_golang/prometheus"
)

// metrics counts the requests of all listeners of a process that no broker in the process has served.
type metrics struct {
	relayed, unnamed, unavailable prometheus.Counter
}

func (m *metrics) register(r prometheus.Registerer, listeners []*Listener) error {
	requests := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "goddard_listener_requests_total", Help: "Requests that listeners have relayed to another server, or could not relay.",
	}, []string{"result"})
	m.relayed, m.unnamed, m.unavailable = requests.WithLabelValues("relayed"), requests.WithLabelValues("unnamed"), requests.WithLabelValues("unavailable")
	err := r.Register(requests)
	for _, l := range listeners {
		err = errors.Join(err, r.Register(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name:        "goddard_listener_connections",
			Help:        "Connections to a listener that use the classic remoting protocol.",
			ConstLabels: prometheus.Labels{"listener": l.cfg.Name},
		}, func() float64 { return float64(l.sessions.Load()) })))
	}
	return err
}
