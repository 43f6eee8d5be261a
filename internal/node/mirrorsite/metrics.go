// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package mirrorsite

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Metrics is the collector for the copies of a server. For promoted groups it has only the conflict.
type Metrics func() protocol.MirrorStatus

var (
	mirrorLagBytes = prometheus.NewDesc("goddard_mirror_lag_bytes",
		"Bytes of the log and of tiered objects that this server of a mirror lacked when the source last answered.", []string{"cluster", "node_id"}, nil)
	mirrorLagSeconds = prometheus.NewDesc("goddard_mirror_lag_seconds",
		"How far this server of a mirror is behind the source; absent while unknown. The lag "+
			"grows while the source does not answer.",
		[]string{"cluster", "node_id"}, nil)
	mirrorState = prometheus.NewDesc("goddard_mirror_state",
		"1 for the current state of a mirrored broker group that is not promoted: connecting, "+
			"copying, following or stopped.",
		[]string{"cluster", "node_id", "state"}, nil)
	mirrorConflict = prometheus.NewDesc("goddard_mirror_conflict",
		"1 while both a promoted broker group and its source cluster (--mirror) accept messages; "+
			"otherwise absent.",
		[]string{"cluster", "node_id"}, nil)
	mirrorFault = prometheus.NewDesc("goddard_mirror_fault",
		"1 if this server of a mirror cannot copy the list of broker groups, the users or the settings.", nil, nil)
)

// Describe implements prometheus.Collector.
func (Metrics) Describe(to chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{mirrorLagBytes, mirrorLagSeconds, mirrorState, mirrorFault, mirrorConflict} {
		to <- d
	}
}

// Collect implements prometheus.Collector.
func (status Metrics) Collect(to chan<- prometheus.Metric) {
	gauge := func(d *prometheus.Desc, value float64, labels ...string) {
		if m, err := prometheus.NewConstMetric(d, prometheus.GaugeValue, value, labels...); err == nil { // the source chooses the names
			to <- m
		}
	}
	oneIf := map[bool]float64{true: 1}
	s := status()
	follows := len(s.Source) > 0 && len(s.Groups) == 0
	for _, g := range s.Groups {
		if g.Conflict != "" {
			gauge(mirrorConflict, 1, g.Cluster, g.Name)
		}
		if g.State == protocol.MirrorPromoted {
			continue
		}
		follows = true
		gauge(mirrorLagBytes, float64(g.LagBytes), g.Cluster, g.Name)
		if g.CompleteUntil > 0 {
			gauge(mirrorLagSeconds, float64(g.LagMillis)/1000, g.Cluster, g.Name)
		}
		for _, state := range []string{protocol.MirrorConnecting, protocol.MirrorCopying, protocol.MirrorFollowing, protocol.MirrorStopped} {
			gauge(mirrorState, oneIf[g.State == state], g.Cluster, g.Name, state)
		}
	}
	if follows {
		gauge(mirrorFault, oneIf[s.Fault != ""])
	}
}
