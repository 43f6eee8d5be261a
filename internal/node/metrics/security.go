// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// AccessRefusals returns the metric of auth.Guard.RefusalCount.
func AccessRefusals(count func() int64) prometheus.Collector {
	return prometheus.NewCounterFunc(prometheus.CounterOpts{
		Name: "goddard_access_refusals_total",
		Help: "Requests that access control has refused, or would have refused in log-only mode.",
	}, func() float64 { return float64(count()) })
}

var expiryDesc = prometheus.NewDesc("goddard_tls_certificate_expiry_timestamp_seconds",
	"When a certificate from a file or the cluster's CA expires, in seconds since 1970. use is server, client, grpc, mirror, remote or ca.",
	[]string{"use"}, nil)

// CertificateExpiries is the metric of tlsconfig.Endpoint.Expiries.
type CertificateExpiries func() map[string]time.Time

// Describe implements prometheus.Collector.
func (CertificateExpiries) Describe(to chan<- *prometheus.Desc) { to <- expiryDesc }

// Collect implements prometheus.Collector.
func (expiries CertificateExpiries) Collect(to chan<- prometheus.Metric) {
	for use, end := range expiries() {
		to <- prometheus.MustNewConstMetric(expiryDesc, prometheus.GaugeValue, float64(end.Unix()), use)
	}
}
