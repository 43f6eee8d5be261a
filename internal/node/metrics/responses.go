// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package metrics

import "github.com/prometheus/client_golang/prometheus"

var (
	plainResponsesDesc = prometheus.NewDesc("goddard_response_plain_bytes_total",
		"Bytes of the large responses that other servers, mirrors and backups have asked to compress, before compression.",
		nil, nil)
	sentResponsesDesc = prometheus.NewDesc("goddard_response_sent_bytes_total",
		"Bytes of the large responses that other servers, mirrors and backups have asked to compress, as they were sent.",
		nil, nil)
)

// CompressedResponses is the pair of metrics of remoting.Compression.Bytes.
type CompressedResponses func() (plain, sent uint64)

// Describe implements prometheus.Collector.
func (CompressedResponses) Describe(to chan<- *prometheus.Desc) {
	to <- plainResponsesDesc
	to <- sentResponsesDesc
}

// Collect implements prometheus.Collector.
func (bytes CompressedResponses) Collect(to chan<- prometheus.Metric) {
	plain, sent := bytes()
	to <- prometheus.MustNewConstMetric(plainResponsesDesc, prometheus.CounterValue, float64(plain))
	to <- prometheus.MustNewConstMetric(sentResponsesDesc, prometheus.CounterValue, float64(sent))
}
