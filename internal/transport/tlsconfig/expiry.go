// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package tlsconfig

import (
	"crypto/tls"
	"errors"
	"fmt"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// expiresSoon is the time before the end of a certificate from which there is a warning.
const expiresSoon = 7 * 24 * time.Hour

var expiryDesc = prometheus.NewDesc("goddard_tls_certificate_expiry_timestamp_seconds",
	"When a certificate from a file or the cluster's CA expires, in seconds since 1970. use is server, client, grpc, mirror, remote or ca.",
	[]string{"use"}, nil)

// FirstExpiry returns when the first certificate from a file expires, or the zero time if there is none.
func (e *Endpoint) FirstExpiry() (first time.Time) {
	for _, w := range e.pairs {
		if pair := w.get(); pair != nil && (first.IsZero() || pair.Leaf.NotAfter.Before(first)) {
			first = pair.Leaf.NotAfter
		}
	}
	return first
}

// Describe implements prometheus.Collector.
func (e *Endpoint) Describe(to chan<- *prometheus.Desc) { to <- expiryDesc }

// Collect implements prometheus.Collector.
func (e *Endpoint) Collect(to chan<- prometheus.Metric) {
	for use, w := range e.pairs {
		if pair := w.get(); pair != nil {
			to <- prometheus.MustNewConstMetric(expiryDesc, prometheus.GaugeValue, float64(pair.Leaf.NotAfter.Unix()), use)
		}
	}
	if end := e.AuthorityEnd(); !end.IsZero() {
		to <- prometheus.MustNewConstMetric(expiryDesc, prometheus.GaugeValue, float64(end.Unix()), "ca")
	}
}

// expiryWarnings returns the warnings for Open. Later ones are logged when the files are read again.
func (e *Endpoint) expiryWarnings() (list []string) {
	for _, w := range []*watched[tls.Certificate]{e.serverPair, e.clientPair, e.grpcPair} {
		if warning := w.newWarning(); warning != "" {
			list = append(list, warning)
		}
	}
	return list
}

// expiryWarning returns a warning about a certificate that is not valid now or expires soon, otherwise "".
func expiryWarning(pair *tls.Certificate) string {
	switch now, begin, end := time.Now(), pair.Leaf.NotBefore, pair.Leaf.NotAfter; {
	case now.Before(begin):
		return fmt.Sprintf("the certificate is not valid before %s: check the clock", begin.Format(time.RFC3339))
	case now.After(end):
		return fmt.Sprintf("the certificate has expired at %s: replace the files", end.Format(time.RFC3339))
	case end.Sub(now) < expiresSoon:
		return fmt.Sprintf("the certificate expires at %s: replace the files", end.Format(time.RFC3339))
	}
	return ""
}

// keepValid returns an error if a certificate that is not valid now would replace a valid one.
func keepValid(current, next *tls.Certificate) error {
	now := time.Now()
	valid := func(pair *tls.Certificate) bool {
		return !now.Before(pair.Leaf.NotBefore) && !now.After(pair.Leaf.NotAfter)
	}
	if valid(current) && !valid(next) {
		return errors.New(expiryWarning(next))
	}
	return nil
}
