// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && !quick

package cli_test

import (
	"fmt"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
)

// lags checks that the command line, mqadmin, a drain and the metrics count the same messages.
func (r *kindRig) lags(unread, inFlight int) {
	r.t.Helper()
	r.shows("group describe G", fmt.Sprintf(" %d messages? behind", unread))
	r.shows("group list -l", fmt.Sprintf(`\nG +\d +%d `, unread))
	plan, err := change.Make(r.t.Context(), r.conn, admin.Target{}, &change.DeleteGroup{Group: "G", Offsets: true}, change.Answer{})
	r.must(err)
	lost := int64(0)
	for _, item := range plan.Lost {
		lost += item.Count
	}
	if lost != int64(unread) {
		r.t.Fatalf("a deletion announces %+v, want %d messages", plan.Lost, unread)
	}
	r.shows("mqadmin consumerProgress -g G", fmt.Sprintf(`Diff Total: %d\n.*Inflight Total: %d\n`, unread, inFlight))
	masters, err := r.conn.Masters(r.t.Context(), admin.Target{})
	r.must(err)
	remaining, err := clusteradmin.ReadRemaining(r.t.Context(), r.conn, masters[0])
	r.must(err)
	got := [3]int{int(remaining.Unread["G"].Messages), r.metric("rocketmq_consumer_lag_messages"), r.metric("rocketmq_consumer_inflight_messages")}
	if want := [3]int{unread, unread, inFlight}; got != want {
		r.t.Fatalf("a drain, the lag metric and the in-flight metric count %v, want %v", got, want)
	}
}

// metric returns the sum of the series of group G.
func (r *kindRig) metric(name string) (sum int) {
	families, err := r.cluster.Brokers[0].Metrics.Gather()
	r.must(err)
	for _, f := range families {
		for _, m := range f.GetMetric() {
			for _, l := range m.GetLabel() {
				if f.GetName() == name && l.GetValue() == "G" {
					sum += int(m.GetGauge().GetValue())
				}
			}
		}
	}
	return sum
}
