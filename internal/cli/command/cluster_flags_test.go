// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package command

import (
	"crypto/x509"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/transport/signing"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestInvalidCertificateIsNoAbsentServer(t *testing.T) {
	t.Parallel()
	for want, err := range map[string]error{
		"renew the certificate of the server": x509.CertificateInvalidError{Reason: x509.Expired},
		"the authority that has signed":       x509.UnknownAuthorityError{},
		"one of the alternative names":        x509.HostnameError{Certificate: &x509.Certificate{DNSNames: []string{"a"}}, Host: "b"},
		"replace the certificate":             x509.CertificateInvalidError{Reason: x509.IncompatibleUsage},
		"renew the client certificate":        errors.New("remote error: tls: expired certificate"),
	} {
		if got := new(Connection).Explain(err); !strings.Contains(got.Error(), want) {
			t.Errorf("%v, want %q", got, want)
		}
	}
}

func TestRemediesForMissingCredentials(t *testing.T) {
	t.Parallel()
	unsigned := protocol.Errorf(protocol.NoPermission, "username cannot be null.")
	if got := new(Connection).Explain(unsigned).Error(); !strings.Contains(got, "null. The brokers have access control") {
		t.Errorf("no keys: %s", got)
	}
	half := Connection{NameServers: []string{"127.0.0.1:1"}, Credentials: signing.Credentials{AccessKey: "shop"}}
	_, err := client.NewProducer(half.Option())
	if got := half.Explain(err); got == nil || !strings.Contains(got.Error(), SecretKeyVariable) {
		t.Errorf("no secret key: %v", got)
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

func TestNoAdviceAboutTLSAfterAConnectionHasWorked(t *testing.T) {
	t.Parallel()
	for err, want := range map[error]bool{remoting.ErrClosed: true, remoting.ErrInterrupted: false} {
		if got := new(Connection).Explain(err).Error(); strings.Contains(got, "TLS") != want {
			t.Errorf("%s, want advice about TLS: %t", got, want)
		}
	}
}
