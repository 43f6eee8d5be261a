// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package tier

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Status describes the tiered storage of a broker.
type Status struct {
	Objects, Bytes int64         // in the catalog
	Pending        int64         // messages of tiered topics that are not uploaded
	Lag            time.Duration // age of the oldest of them
	// Overdue is for how long an upload has been due without one succeeding, or by how much Lag exceeds tieredUploadDelay.
	Overdue time.Duration
	Fault   error // why they are not uploaded, if that is known
}

// Status returns the status. used is false if the broker has neither an archive, nor tiered topics, nor objects. It may read the disk.
func (t *Tier) Status() (st Status, used bool) {
	s, c := t.store.Load(), t.catalog.Load()
	if s == nil || t.d.Archive == nil && c.place == "" && len(t.Topics()) == 0 {
		return st, false
	}
	for _, a := range c.topics {
		for _, o := range a.objects {
			st.Objects, st.Bytes = st.Objects+1, st.Bytes+o.Size
		}
	}
	for _, b := range t.backlogs(s, c) {
		if st.Pending += b.messages; b.oldest > 0 {
			st.Lag = max(st.Lag, s.Now().Sub(time.UnixMilli(b.oldest)))
		}
	}
	if st.Pending == 0 {
		return st, true
	}
	st.Overdue, st.Fault = max(st.Lag-t.d.Config().Delay, 0), t.fault()
	if since := t.uploads.waiting.Load(); since != nil {
		st.Overdue = max(st.Overdue, time.Since(*since))
	} else if t.d.Archive == nil {
		st.Overdue = st.Lag
	}
	return st, true
}

// Use reports whether the catalog has objects, and whether the broker has an archive from which to read them.
func (t *Tier) Use() (needed, configured bool) {
	for _, a := range t.catalog.Load().topics {
		needed = needed || len(a.objects) > 0
	}
	return needed, t.d.Archive != nil
}

// metric is a value that a Tier exports.
type metric struct {
	desc  *prometheus.Desc
	kind  prometheus.ValueType
	value func(*Tier, *Status) float64
}

func newMetric(name string, kind prometheus.ValueType, help string, value func(*Tier, *Status) float64) metric {
	return metric{prometheus.NewDesc(name, help, nil, nil), kind, value}
}

var metrics = []metric{
	newMetric("goddard_tier_objects", prometheus.GaugeValue, "Objects of the broker group in the tiered store.",
		func(_ *Tier, s *Status) float64 { return float64(s.Objects) }),
	newMetric("goddard_tier_stored_bytes", prometheus.GaugeValue, "Size of the objects of the broker group in the tiered store.",
		func(_ *Tier, s *Status) float64 { return float64(s.Bytes) }),
	newMetric("goddard_tier_pending_messages", prometheus.GaugeValue, "Messages of tiered topics that are not uploaded.",
		func(_ *Tier, s *Status) float64 { return float64(s.Pending) }),
	newMetric("goddard_tier_upload_lag_seconds", prometheus.GaugeValue, "Age of the oldest message that is not uploaded.",
		func(_ *Tier, s *Status) float64 { return s.Lag.Seconds() }),
	newMetric("goddard_tier_upload_overdue_seconds", prometheus.GaugeValue,
		"How long uploads to the tiered store have been overdue.",
		func(_ *Tier, s *Status) float64 { return s.Overdue.Seconds() }),
	newMetric("goddard_tier_uploaded_bytes_total", prometheus.CounterValue, "Bytes that were uploaded and verified.",
		func(t *Tier, _ *Status) float64 { return float64(t.uploads.bytes.Load()) }),
	newMetric("goddard_tier_upload_failures_total", prometheus.CounterValue, "Rounds of uploads and deletions that have failed.",
		func(t *Tier, _ *Status) float64 { return float64(t.uploads.failures.Load()) }),
	newMetric("goddard_tier_downloaded_bytes_total", prometheus.CounterValue, "Bytes that were downloaded for consumers and queries.",
		func(t *Tier, _ *Status) float64 { return float64(t.reads.bytes.Load()) }),
	newMetric("goddard_tier_download_failures_total", prometheus.CounterValue,
		"Downloads from the tiered store that have failed or returned damaged data.",
		func(t *Tier, _ *Status) float64 { return float64(t.reads.failures.Load()) }),
}

// Describe implements prometheus.Collector.
func (t *Tier) Describe(out chan<- *prometheus.Desc) {
	for _, m := range metrics {
		out <- m.desc
	}
}

// Collect implements prometheus.Collector.
func (t *Tier) Collect(out chan<- prometheus.Metric) {
	st, _ := t.Status()
	for _, m := range metrics {
		out <- prometheus.MustNewConstMetric(m.desc, m.kind, m.value(t, &st))
	}
}
