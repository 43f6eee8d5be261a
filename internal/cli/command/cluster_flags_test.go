// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package command

import (
	"crypto/x509"
	"errors"
	"slices"
	"strings"
	"testing"
)

func TestInvalidCertificateIsNoAbsentServer(t *testing.T) {
	t.Parallel()
	for want, err := range map[string]error{
		"renew the certificate of the server": x509.CertificateInvalidError{Reason: x509.Expired},
		"replace the certificate":             x509.CertificateInvalidError{Reason: x509.IncompatibleUsage},
		"renew the client certificate":        errors.New("remote error: tls: expired certificate"),
	} {
		if got := new(Connection).Explain(err); !strings.Contains(got.Error(), want) {
			t.Errorf("%v, want %q", got, want)
		}
	}
}

func TestSimilarNames(t *testing.T) {
	t.Parallel()
	names := []string{"orders", "order", "Orders-eu", "invoices", "a", "bc"}
	for name, want := range map[string][]string{
		"orders": {"orders", "order"}, "oredrs": {"orders", "order"}, "ORDERS": {"orders", "order"}, "orderz": {"orders", "order"}, "ordres-eu": {"Orders-eu"},
		"invoice": {"invoices"}, "b": nil, "x": nil, "": nil, "payments": nil,
	} {
		if got := similar(name, names); !slices.Equal(got, want) {
			t.Errorf("%q: %q, want %q", name, got, want)
		}
	}
}
