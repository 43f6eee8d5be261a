// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package tlsconfig

import (
	"crypto/x509"
	"slices"
	"testing"

	"github.com/goddard-mq/goddard/internal/testcluster/testcert"
)

func TestUnnamed(t *testing.T) {
	t.Parallel()
	addrs := []string{"mq4:10911", "A.pods.example:10911", "10.0.0.1:9880", ""}
	for _, row := range []struct{ names, want []string }{
		{[]string{"mq4", "*.pods.example"}, []string{"10.0.0.1"}},
		{[]string{"mq1"}, []string{"10.0.0.1", "a.pods.example", "mq4"}},
		{nil, nil},
	} {
		pair := testcert.Authority(t).Sign(t, &x509.Certificate{DNSNames: row.names})
		if got := open(Settings{ServerCert: pair.CertFile, ServerKey: pair.KeyFile}).Unnamed(addrs); !slices.Equal(got, row.want) {
			t.Errorf("a certificate for %q does not name %q, want %q", row.names, got, row.want)
		}
	}
}

func TestExtraNames(t *testing.T) {
	t.Parallel()
	s := Settings{Mode: "enforcing", Names: " mq.example, 10.0.0.10;*.mq.svc # the balancer"}
	if got := open(s).cfg.Settings.ExtraNames(); !slices.Equal(got, []string{"mq.example", "10.0.0.10", "*.mq.svc"}) {
		t.Errorf("the names are %q", got)
	}
	for _, s.Names = range []string{"größe", "a..b", "0.0.0.0", "a/b"} {
		_, err := Open(Config{Settings: s})
		checkError(t, err, "tls.server.extraNames")
	}
}
