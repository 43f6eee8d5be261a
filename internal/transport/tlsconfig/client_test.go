// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package tlsconfig

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/testcluster/testcert"
)

func TestClientDialerFollowsItsAuthorities(t *testing.T) {
	t.Parallel()
	old, next := testcert.Authority(t), testcert.Authority(t)
	cert, own := next.Sign(t, &x509.Certificate{IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}}), next.Client(t, "mirror")
	source := httptest.NewUnstartedServer(http.NotFoundHandler())
	source.TLS = &tls.Config{Certificates: []tls.Certificate{must(tls.LoadX509KeyPair(cert.CertFile, cert.KeyFile))}}
	source.StartTLS()
	defer source.Close()
	file, e := write(t, "", must(os.ReadFile(old.CertFile))), must(Open(Config{Interval: time.Nanosecond}))
	dial := must(e.ClientDialer(Dialer(nil), Client{CAFile: file, CertFile: own.CertFile, KeyFile: own.KeyFile}, "mirror"))
	for i, step := range []struct {
		content []byte
		trusted bool
	}{{must(os.ReadFile(old.CertFile)), false}, {must(os.ReadFile(next.CertFile)), true}, {[]byte("half written"), true}, {must(os.ReadFile(old.CertFile)), false}} {
		write(t, file, step.content)
		conn, err := dial(t.Context(), source.Listener.Addr().String())
		if err == nil {
			_ = conn.Close()
		}
		if (err == nil) != step.trusted {
			t.Errorf("step %d: %v, want trusted = %t", i, err, step.trusted)
		}
	}
	if e.pairs["mirror"].get() == nil {
		t.Error("the expiry of the client certificate is not watched")
	}
}

func TestCommandsFollowTheirCAFile(t *testing.T) {
	t.Parallel()
	old, next := testcert.Authority(t), testcert.Authority(t)
	synctest.Test(t, func(t *testing.T) {
		file := write(t, "", must(os.ReadFile(old.CertFile)))
		current := must(Client{CAFile: file}.Watch())
		write(t, file, must(os.ReadFile(next.CertFile)))
		time.Sleep(time.Second)
		if !current().RootCAs.Equal(must(Client{CAFile: next.CertFile}.Config()).RootCAs) {
			t.Error("the configuration has the old authorities")
		}
	})
}
