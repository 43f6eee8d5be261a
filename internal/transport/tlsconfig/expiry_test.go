// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package tlsconfig

import (
	"crypto/x509"
	"log/slog"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/testcluster/testcert"
)

func TestRenewalKeepsAValidCertificate(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const day = 24 * time.Hour
		ca, start := testcert.Authority(t), time.Now()
		cert, key := write(t, "", nil), write(t, "", nil)
		install := func(from, until time.Duration) {
			pair := ca.Sign(t, &x509.Certificate{NotBefore: start.Add(from), NotAfter: start.Add(until)})
			write(t, cert, must(os.ReadFile(pair.CertFile)))
			write(t, key, must(os.ReadFile(pair.KeyFile)))
		}
		install(-day, 30*day)
		var log strings.Builder
		e := must(Open(Config{Settings: Settings{ServerCert: cert, ServerKey: key}, Logger: slog.New(slog.NewTextHandler(&log, nil))}))
		expect := func(after, until time.Duration, warning string) {
			t.Helper()
			log.Reset()
			time.Sleep(after)
			if got := must(e.certificate(nil)).Leaf.NotAfter.Sub(start); got != until {
				t.Errorf("the certificate lasts %v, want %v", got, until)
			}
			if text := log.String(); !strings.Contains(text, warning) || strings.Contains(text, "WARN") != (warning != "") {
				t.Errorf("want the warning %q in %q", warning, text)
			}
		}
		install(-2*day, -day)
		expect(time.Second, 30*day, "has expired")
		install(day, 10*day)
		expect(time.Second, 30*day, "not valid before")
		expect(day, 10*day, "")
		expect(3*day, 10*day, "expires at")
		expect(day, 10*day, "")
		expect(6*day, 10*day, "has expired")
		install(0, 12*day)
		expect(time.Second, 12*day, "expires at")
	})
}
