// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package brokermetrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/goddard-mq/goddard/internal/observe/promhistogram"
	"github.com/goddard-mq/goddard/internal/store"
)

// storeMetrics lists the metrics that are computed from store.Info at each scrape.
var storeMetrics = []struct {
	desc  *prometheus.Desc
	kind  prometheus.ValueType
	value func(*store.Info) float64
}{
	{
		storageDesc("rocketmq_storage_size_bytes",
			"Used space of the file system of the commit log."),
		prometheus.GaugeValue,
		func(i *store.Info) float64 { return i.DiskUsedRatio * float64(i.DiskTotal) },
	},
	{
		storeDesc("goddard_store_log_bytes",
			"Size of the commit log without compression."),
		prometheus.GaugeValue,
		func(i *store.Info) float64 { return float64(i.LogMax - i.LogMin) },
	},
	{
		storageDesc("rocketmq_storage_flush_behind_bytes",
			"Bytes of the commit log that are written but not synced."),
		prometheus.GaugeValue,
		func(i *store.Info) float64 { return float64(i.LogMax - i.Flushed) },
	},
	{
		storageDesc("rocketmq_storage_dispatch_behind_bytes",
			"Bytes of the commit log that are not in the consume queues yet."),
		prometheus.GaugeValue,
		func(i *store.Info) float64 { return float64(i.DispatchBehind) },
	},
	{
		storageDesc("rocketmq_storage_message_reserve_time_milliseconds",
			"Age of the oldest message."),
		prometheus.GaugeValue,
		oldestAge,
	},
	{
		storeDesc("goddard_store_index_behind_bytes",
			"Bytes of the commit log that are not in the key index yet."),
		prometheus.GaugeValue,
		func(i *store.Info) float64 { return float64(i.IndexBehind) },
	},
	{
		storeDesc("goddard_store_appended_messages_total",
			"Appended messages."),
		prometheus.CounterValue,
		func(i *store.Info) float64 { return float64(i.Appended) },
	},
	{
		storeDesc("goddard_store_appended_bytes_total",
			"Bytes of appended messages."),
		prometheus.CounterValue,
		func(i *store.Info) float64 { return float64(i.AppendedBytes) },
	},
	{
		storeDesc("goddard_store_refused_appends_total",
			"Refused messages."),
		prometheus.CounterValue,
		func(i *store.Info) float64 { return float64(i.Failed) },
	},
	{
		storeDesc("goddard_store_reads_total",
			"Reads of consume queues."),
		prometheus.CounterValue,
		func(i *store.Info) float64 { return float64(i.Gets) },
	},
	{
		storeDesc("goddard_store_read_messages_total",
			"Messages read by consumers."),
		prometheus.CounterValue,
		func(i *store.Info) float64 { return float64(i.Transferred) },
	},
	{
		storeDesc("goddard_store_damaged_reads_total",
			"Damaged messages and consume queue entries that reads skipped."),
		prometheus.CounterValue,
		func(i *store.Info) float64 { return float64(i.Damaged) },
	},
	{
		storeDesc("goddard_store_repairs_total",
			"Damaged places in the commit log, the consume queues and the key index that reads or scrubbing have repaired."),
		prometheus.CounterValue,
		func(i *store.Info) float64 { return float64(i.Repairs) },
	},
	{
		storeDesc("goddard_store_disk_used_ratio",
			"Used part of the commit log's file system, 0 to 1."),
		prometheus.GaugeValue,
		func(i *store.Info) float64 { return i.DiskUsedRatio },
	},
	{
		storeDesc("goddard_store_writable",
			"1 if messages are accepted, 0 if they are refused. With controllers, the value is also 0"+
				" at a master that is cut off or lacks replicas, and at a slave without a master."),
		prometheus.GaugeValue,
		func(i *store.Info) float64 {
			if i.Writable != nil {
				return 0
			}
			return 1
		},
	},
}

// oldestAge returns the age of the oldest message in milliseconds, or 0 if there is none.
func oldestAge(i *store.Info) float64 {
	if i.EarliestTimestamp < 0 {
		return 0
	}
	return float64(time.Since(time.UnixMilli(i.EarliestTimestamp)).Milliseconds())
}

func storeDesc(name, help string) *prometheus.Desc { return prometheus.NewDesc(name, help, nil, nil) }

// storageDesc returns the description of a metric with the labels that RocketMQ puts on its storage metrics.
func storageDesc(name, help string) *prometheus.Desc {
	return prometheus.NewDesc(name, help, nil, prometheus.Labels{"storage_type": "local", "storage_medium": "disk"})
}

var (
	diskFull = storeDesc("goddard_store_disk_full_seconds", "Time until messages are refused because the disk is full, "+
		"if its usage increases as in the last hour. Absent if it does not increase.")
	logSaved        = storeDesc("goddard_store_log_saved_bytes", "Disk space that the compression of the commit log saves.")
	compressedFiles = storeDesc("goddard_store_log_compressed_files", "Number of compressed files in the commit log.")
	appendTime      = storeDesc("goddard_store_append_seconds",
		"Histogram of the time from appending a message until it is flushed and replicated as the"+
			" settings require.")
	syncTime = storeDesc("goddard_store_fsync_seconds", "Histogram of the durations of fsync calls for the commit log.")
)

// storeCollector is a prometheus.Collector for a store.
type storeCollector struct{ s *store.Store }

func (c storeCollector) Describe(out chan<- *prometheus.Desc) {
	for _, m := range storeMetrics {
		out <- m.desc
	}
	out <- diskFull
	out <- logSaved
	out <- compressedFiles
	out <- appendTime
	out <- syncTime
}

func (c storeCollector) Collect(out chan<- prometheus.Metric) {
	info := c.s.Info()
	info.Writable = c.s.SendRefusal()
	for _, m := range storeMetrics {
		out <- prometheus.MustNewConstMetric(m.desc, m.kind, m.value(&info))
	}
	if info.DiskFullIn >= 0 {
		out <- prometheus.MustNewConstMetric(diskFull, prometheus.GaugeValue, info.DiskFullIn.Seconds())
	}
	sizes := c.s.LogSizes()
	out <- gaugeOf(logSaved, sizes.Saved())
	out <- gaugeOf(compressedFiles, int64(sizes.Compressed))
	appends, syncs := c.s.Durations()
	out <- promhistogram.Metric(appends.Counts, appends.Bounds, float64(time.Second), appendTime)
	out <- promhistogram.Metric(syncs.Counts, syncs.Bounds, float64(time.Second), syncTime)
}
