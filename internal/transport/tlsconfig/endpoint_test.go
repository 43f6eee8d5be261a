// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package tlsconfig

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/youmark/pkcs8"

	"github.com/goddard-mq/goddard/internal/testcluster/testcert"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func write(t *testing.T, path string, text []byte) string {
	t.Helper()
	if path == "" {
		path = filepath.Join(t.TempDir(), "file.pem")
	}
	if err := os.WriteFile(path, text, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func open(s Settings) *Endpoint { return must(Open(Config{Settings: s, Interval: time.Nanosecond})) }

// outcome is the result of a connection.
type outcome struct {
	server, user string // common name of the server; user of the client
	err          error  // of the server, or else of the client
}

type dialFunc = func(context.Context, string) (net.Conn, error)

func connect(t *testing.T, server *Endpoint, dial dialFunc) (o outcome) {
	t.Helper()
	l := must(net.Listen("tcp", "127.0.0.1:0"))
	defer l.Close()
	served := make(chan outcome)
	go func() {
		conn := tls.Server(must(l.Accept()), server.ServerConfig())
		defer conn.Close()
		err := conn.Handshake()
		served <- outcome{user: server.User(conn.ConnectionState().PeerCertificates), err: err}
		_, _ = io.Copy(io.Discard, conn)
	}()
	conn, err := dial(t.Context(), l.Addr().String())
	if o = <-served; err != nil {
		return outcome{err: err}
	}
	defer conn.Close()
	o.server = conn.(Conn).ConnectionState().PeerCertificates[0].Subject.CommonName
	return o
}

func dialer(c Client) dialFunc { return Dialer(must(c.Config())) }

func checkError(t *testing.T, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
		t.Errorf("error %v, want %q", err, want)
	}
}

func TestClientCertificates(t *testing.T) {
	t.Parallel()
	ca := testcert.Authority(t)
	alice := ca.Sign(t, &x509.Certificate{Subject: pkix.Name{CommonName: "alice"}, DNSNames: []string{"a.example"}, EmailAddresses: []string{"a@example.com"}})
	stranger, expired := testcert.Authority(t).Client(t, "alice"), ca.Sign(t, &x509.Certificate{NotAfter: time.Now().Add(-time.Hour)})
	for _, row := range []struct {
		name, need, verify, from string
		pair                     *testcert.Pair
		user, err                string
	}{
		{"required and valid", "require", "true", "commonName", alice, "alice", ""},
		{"user from a DNS name", "REQUIRE", "true", "dnsName", alice, "a.example", ""},
		{"user from an address", "optional", "true", "email", alice, "a@example.com", ""},
		{"certificate without that name", "optional", "true", "email", ca.Client(t, "bob"), "", ""},
		{"no users", "require", "true", "", alice, "", ""},
		{"required and missing", "require", "true", "", &testcert.Pair{}, "", "no certificate"},
		{"optional and missing", "optional", "true", "commonName", &testcert.Pair{}, "", ""},
		{"optional and of another authority", "optional", "true", "", stranger, "", "unknown authority"},
		{"expired", "require", "true", "", expired, "", "expired"},
		{"for servers only", "require", "true", "", ca.Server(t, "s"), "", "key usage"},
		{"required implies verified", "require", "", "", stranger, "", "unknown authority"},
		{"authorities imply verified", "optional", "", "", stranger, "", "unknown authority"},
		{"not verified by choice", "require", "false", "", stranger, "", ""},
	} {
		t.Run(row.name, func(t *testing.T) {
			server := open(Settings{ClientAuth: row.need, AuthClient: row.verify, ServerTrust: ca.CertFile, UserFrom: row.from})
			o := connect(t, server, dialer(Client{Insecure: true, CertFile: row.pair.CertFile, KeyFile: row.pair.KeyFile}))
			if checkError(t, o.err, row.err); o.err == nil && o.user != row.user {
				t.Errorf("user %q, want %q", o.user, row.user)
			}
		})
	}
}

func TestRequiredCertificatesImplyTLS(t *testing.T) {
	t.Parallel()
	trust := testcert.Authority(t).CertFile
	for mode, want := range map[string]Mode{"": Enforcing, "permissive": Permissive} {
		if got := open(Settings{Mode: mode, ClientAuth: "require", ServerTrust: trust}).Mode(); got != want {
			t.Errorf("tls.server.mode=%s: the mode is %s, want %s", mode, got, want)
		}
	}
}

func TestServersVerifyEachOther(t *testing.T) {
	t.Parallel()
	ca := testcert.Authority(t)
	pair := ca.Sign(t, &x509.Certificate{DNSNames: []string{"mq.example"}})
	server := open(Settings{ServerCert: pair.CertFile, ServerKey: pair.KeyFile})
	for _, row := range []struct {
		name string
		Settings
		err string
	}{
		{"not verified", Settings{}, ""},
		{"the authority is enough, as in RocketMQ", Settings{AuthServer: "true", ClientTrust: ca.CertFile}, ""},
		{"right name", Settings{AuthServer: "true", ClientTrust: ca.CertFile, ServerName: "mq.example"}, ""},
		{"wrong name", Settings{AuthServer: "true", ClientTrust: ca.CertFile, ServerName: "other.example"}, "not other.example"},
		{"another authority", Settings{AuthServer: "true", ClientTrust: testcert.Authority(t).CertFile}, "unknown authority"},
		{"an authority implies verified", Settings{ClientTrust: testcert.Authority(t).CertFile}, "unknown authority"},
		{"not verified by choice", Settings{AuthServer: "false", ClientTrust: testcert.Authority(t).CertFile}, ""},
		{"authorities of the system", Settings{AuthServer: "true"}, "127.0.0.1"},
		{"the same files", Settings{AuthServer: "true", ServerCert: pair.CertFile, ServerKey: pair.KeyFile}, ""},
	} {
		t.Run(row.name, func(t *testing.T) {
			row.Enable = "true"
			checkError(t, connect(t, server, open(row.Settings).Dial).err, row.err)
		})
	}
}

func TestReload(t *testing.T) {
	t.Parallel()
	ca, next := testcert.Authority(t), testcert.Authority(t)
	first, second, alice := ca.Server(t, "first"), ca.Server(t, "second"), next.Client(t, "alice")
	trust := write(t, "", must(os.ReadFile(ca.CertFile)))
	server := open(Settings{ServerCert: first.CertFile, ServerKey: first.KeyFile, ClientAuth: "optional", AuthClient: "true", ServerTrust: trust})
	cert, key := must(os.ReadFile(second.CertFile)), must(os.ReadFile(second.KeyFile))
	for _, step := range []struct {
		name, path string
		text       []byte
		want       string
	}{
		{"certificate without its key", first.CertFile, cert, "first"},
		{"chain that is cut off", first.CertFile, append(bytes.Clone(cert), cert[:100]...), "first"},
		{"key for that chain", first.KeyFile, key, "first"},
		{"empty file", first.CertFile, nil, "first"},
		{"both are new", first.CertFile, append([]byte("\ufeff"), bytes.ReplaceAll(cert, []byte("\n"), []byte("\r\n"))...), "second"},
	} {
		write(t, step.path, step.text)
		if o := connect(t, server, dialer(Client{CAFile: ca.CertFile})); o.server != step.want {
			t.Errorf("%s: certificate %q, want %q (%v)", step.name, o.server, step.want, o.err)
		}
	}
	dial := dialer(Client{CAFile: ca.CertFile, CertFile: alice.CertFile, KeyFile: alice.KeyFile})
	checkError(t, connect(t, server, dial).err, "unknown authority")
	write(t, trust, append(must(os.ReadFile(ca.CertFile)), must(os.ReadFile(next.CertFile))...))
	checkError(t, connect(t, server, dial).err, "")
}

func TestFaultsInSettings(t *testing.T) {
	t.Parallel()
	ca := testcert.Authority(t)
	pair, old := ca.Server(t, "s"), ca.Sign(t, &x509.Certificate{NotAfter: time.Now().Add(-time.Hour)})
	der := must(pkcs8.MarshalPrivateKey(pair.Key, []byte("pass # word"), nil))
	encrypted := write(t, "", pem.EncodeToMemory(&pem.Block{Type: "ENCRYPTED PRIVATE KEY", Bytes: der}))
	for _, row := range []struct {
		name string
		Settings
		err, warning string
	}{
		{"defaults", Settings{}, "", ""},
		{"mode with a comment", Settings{Mode: "Permissive#default"}, "", ""},
		{"unknown mode", Settings{Mode: "strict"}, "tls.server.mode=strict: want one of", ""},
		{"missing file, permissive", Settings{ServerCert: "gone", ServerKey: "gone"}, "", "tls.server.certPath: open gone"},
		{"missing file, enforcing", Settings{Mode: "enforcing", ServerCert: "gone", ServerKey: "gone"}, "tls.server.certPath: open gone", ""},
		{"no key", Settings{Mode: "enforcing", ServerCert: pair.CertFile}, "needed together", ""},
		{"key of another certificate", Settings{Mode: "enforcing", ServerCert: pair.CertFile, ServerKey: ca.KeyFile}, "does not match", ""},
		{"DER", Settings{Mode: "enforcing", ServerCert: write(t, "", pair.Cert.Raw), ServerKey: pair.KeyFile}, "want PEM", ""},
		{"encrypted key", Settings{Mode: "enforcing", ServerCert: pair.CertFile, ServerKey: encrypted, ServerPass: "pass # word"}, "", ""},
		{"no password", Settings{Mode: "enforcing", ServerCert: pair.CertFile, ServerKey: encrypted}, "no password", ""},
		{"wrong password", Settings{Mode: "enforcing", ServerCert: pair.CertFile, ServerKey: encrypted, ServerPass: "x"}, "check the password", ""},
		{"expired", Settings{ServerCert: old.CertFile, ServerKey: old.KeyFile}, "", "has expired"},
		{"generated certificate", Settings{Mode: "enforcing"}, "", "cannot verify this server"},
		{"any certificate", Settings{ClientAuth: "optional"}, "", "whoever has signed it"},
		{"no authorities", Settings{ClientAuth: "require"}, "needs tls.server.trustCertPath", ""},
		{"users of any certificate", Settings{ClientAuth: "require", AuthClient: "false", UserFrom: "commonName"}, "needs verified certificates", ""},
		{"certificates without TLS", Settings{Mode: "disabled", ClientAuth: "require"}, "needs TLS", ""},
	} {
		t.Run(row.name, func(t *testing.T) {
			e, err := Open(Config{Settings: row.Settings})
			if checkError(t, err, row.err); err == nil {
				if got := strings.Join(e.Warnings(), "\n"); (got == "") != (row.warning == "") || !strings.Contains(got, row.warning) {
					t.Errorf("warnings %q, want %q", got, row.warning)
				}
			}
		})
	}
}

func FuzzParsePair(f *testing.F) {
	pair := testcert.Authority(f)
	f.Add(must(os.ReadFile(pair.CertFile)), must(os.ReadFile(pair.KeyFile)))
	f.Fuzz(func(t *testing.T, cert, key []byte) {
		if pair, err := parsePair(cert, key, ""); err == nil && pair.Leaf == nil {
			t.Error("a pair without a certificate")
		}
	})
}

// Dial connects to a server as a client does, with TLS if Dials reports that.
func (e *Endpoint) Dial(ctx context.Context, addr string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	return e.Secure(ctx, conn, addr)
}
