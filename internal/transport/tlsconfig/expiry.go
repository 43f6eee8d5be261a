// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package tlsconfig

import (
	"crypto/tls"
	"errors"
	"fmt"
	"time"
)

// expiresSoon is the time before the end of a certificate from which there is a warning.
const expiresSoon = 7 * 24 * time.Hour

// FirstExpiry returns when the first certificate from a file expires, or the zero time if there is none.
func (e *Endpoint) FirstExpiry() (first time.Time) {
	for _, w := range e.pairs {
		if pair := w.get(); pair != nil && (first.IsZero() || pair.Leaf.NotAfter.Before(first)) {
			first = pair.Leaf.NotAfter
		}
	}
	return first
}

// Expiries returns when the certificates expire, by their use. The use of the cluster's CA is "ca".
func (e *Endpoint) Expiries() map[string]time.Time {
	ends := map[string]time.Time{}
	for use, w := range e.pairs {
		if pair := w.get(); pair != nil {
			ends[use] = pair.Leaf.NotAfter
		}
	}
	if end := e.AuthorityEnd(); !end.IsZero() {
		ends["ca"] = end
	}
	return ends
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
