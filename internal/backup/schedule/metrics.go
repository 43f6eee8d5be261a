// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package schedule

import "github.com/prometheus/client_golang/prometheus"

// Metrics returns the metrics of a server. s is nil if the server has no backupURL; all values are 0 then.
func Metrics(s *Scheduler, cluster string) []prometheus.Collector {
	labels := prometheus.Labels{"cluster": cluster}
	orZero := func(value func() float64) func() float64 {
		if s == nil {
			return func() float64 { return 0 }
		}
		return value
	}
	return []prometheus.Collector{
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "goddard_backup_last_success_timestamp_seconds", ConstLabels: labels,
			Help: "Start time of the newest complete backup at backupURL, or 0 if no such backup is known.",
		}, orZero(func() float64 { return float64(max(s.Status().LastSuccess().Unix(), 0)) })),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "goddard_backup_interval_seconds", ConstLabels: labels,
			Help: "Time between scheduled backups, or 0 if no backups are scheduled.",
		}, orZero(func() float64 { return s.cfg.Interval.Seconds() })),
		prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "goddard_backup_failures_total", ConstLabels: labels,
			Help: "Scheduled backups, and deletions of old backups, that have failed at this server.",
		}, orZero(func() float64 { return float64(s.failures.Load()) })),
	}
}
