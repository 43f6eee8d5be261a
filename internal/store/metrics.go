// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/goddard-mq/goddard/internal/store/commitlog"
)

// metrics lists the metrics that are computed from Info at each collection. A metric that RocketMQ also has keeps its
// RocketMQ name.
var metrics = []struct {
	desc  *prometheus.Desc
	kind  prometheus.ValueType
	value func(*Info) float64
}{
	{
		storage("rocketmq_storage_size_bytes",
			"Used space of the file system of the commit log."),
		prometheus.GaugeValue,
		func(i *Info) float64 { return i.DiskUsedRatio * float64(i.DiskTotal) },
	},
	{
		desc("goddard_store_log_bytes",
			"Size of the commit log."),
		prometheus.GaugeValue,
		func(i *Info) float64 { return float64(i.LogMax - i.LogMin) },
	},
	{
		storage("rocketmq_storage_flush_behind_bytes",
			"Bytes of the commit log that are written but not synced."),
		prometheus.GaugeValue,
		func(i *Info) float64 { return float64(i.LogMax - i.Flushed) },
	},
	{
		storage("rocketmq_storage_dispatch_behind_bytes",
			"Bytes of the commit log that are not in the consume queues yet."),
		prometheus.GaugeValue,
		func(i *Info) float64 { return float64(i.DispatchBehind) },
	},
	{
		storage("rocketmq_storage_message_reserve_time_milliseconds",
			"Age of the oldest message."),
		prometheus.GaugeValue,
		oldestAge,
	},
	{
		desc("goddard_store_index_behind_bytes",
			"Bytes of the commit log that are not in the key index yet."),
		prometheus.GaugeValue,
		func(i *Info) float64 { return float64(i.IndexBehind) },
	},
	{
		desc("goddard_store_appended_messages_total",
			"Appended messages."),
		prometheus.CounterValue,
		func(i *Info) float64 { return float64(i.Appended) },
	},
	{
		desc("goddard_store_appended_bytes_total",
			"Bytes of appended messages."),
		prometheus.CounterValue,
		func(i *Info) float64 { return float64(i.AppendedBytes) },
	},
	{
		desc("goddard_store_refused_appends_total",
			"Refused messages."),
		prometheus.CounterValue,
		func(i *Info) float64 { return float64(i.Failed) },
	},
	{
		desc("goddard_store_reads_total",
			"Reads of consume queues."),
		prometheus.CounterValue,
		func(i *Info) float64 { return float64(i.Gets) },
	},
	{
		desc("goddard_store_read_messages_total",
			"Messages read by consumers."),
		prometheus.CounterValue,
		func(i *Info) float64 { return float64(i.Transferred) },
	},
	{
		desc("goddard_store_damaged_reads_total",
			"Damaged messages and consume queue entries that reads skipped."),
		prometheus.CounterValue,
		func(i *Info) float64 { return float64(i.Damaged) },
	},
	{
		desc("goddard_store_repairs_total",
			"Damaged places in the commit log, the consume queues and the key index that reads or scrubbing have repaired."),
		prometheus.CounterValue,
		func(i *Info) float64 { return float64(i.Repairs) },
	},
	{
		desc("goddard_store_disk_used_ratio",
			"Used part of the commit log's file system, 0 to 1."),
		prometheus.GaugeValue,
		func(i *Info) float64 { return i.DiskUsedRatio },
	},
	{
		desc("goddard_store_writable",
			"1 if messages are accepted, 0 if they are refused. With controllers, the value is also 0"+
				" at a master that is cut off or lacks replicas, and at a slave without a master."),
		prometheus.GaugeValue,
		func(i *Info) float64 {
			if i.Writable != nil {
				return 0
			}
			return 1
		},
	},
}

// oldestAge returns the age of the oldest message in milliseconds, or 0 if there is none.
func oldestAge(i *Info) float64 {
	if i.EarliestTimestamp < 0 {
		return 0
	}
	return float64(time.Since(time.UnixMilli(i.EarliestTimestamp)).Milliseconds())
}

func desc(name, help string) *prometheus.Desc { return prometheus.NewDesc(name, help, nil, nil) }

// storage returns the description of a metric with the labels that RocketMQ puts on its storage metrics.
func storage(name, help string) *prometheus.Desc {
	return prometheus.NewDesc(name, help, nil, prometheus.Labels{"storage_type": "local", "storage_medium": "disk"})
}

var (
	diskFull = desc("goddard_store_disk_full_seconds", "Time until messages are refused because the disk is full, "+
		"if its usage increases as in the last hour. Absent if it does not increase.")
	appendTime = desc("goddard_store_append_seconds",
		"Histogram of the time from appending a message until it is flushed and replicated as the"+
			" settings require.")
	syncTime = desc("goddard_store_fsync_seconds", "Histogram of the durations of fsync calls for the commit log.")
)

// collector is a prometheus.Collector for a store.
type collector struct{ s *Store }

func (c collector) Describe(out chan<- *prometheus.Desc) {
	for _, m := range metrics {
		out <- m.desc
	}
	out <- diskFull
	out <- appendTime
	out <- syncTime
}

func (c collector) Collect(out chan<- prometheus.Metric) {
	info := c.s.Info()
	info.Writable = c.s.SendRefusal()
	for _, m := range metrics {
		out <- prometheus.MustNewConstMetric(m.desc, m.kind, m.value(&info))
	}
	if info.DiskFullIn >= 0 {
		out <- prometheus.MustNewConstMetric(diskFull, prometheus.GaugeValue, info.DiskFullIn.Seconds())
	}
	stats := &c.s.log.Stats
	out <- stats.PutTimes.Metric(commitlog.PutBounds, float64(time.Second), appendTime)
	out <- stats.Syncs.Metric(commitlog.SyncBounds, float64(time.Second), syncTime)
}

func (s *Store) register() {
	if s.deps.Metrics == nil {
		return
	}
	if err := s.deps.Metrics.Register(collector{s}); err != nil {
		s.deps.Logger.Warn("cannot register the metrics of the store", "err", err)
	}
}

func (s *Store) unregister() {
	if s.deps.Metrics != nil {
		s.deps.Metrics.Unregister(collector{s})
	}
}
