// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cli_test

import (
	"crypto/tls"
	"io"
	"net/http"
	"strings"
	"testing"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"

	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/servercmd"
	"github.com/goddard-mq/goddard/internal/testcluster/testcert"
	"github.com/goddard-mq/goddard/internal/transport/tlsconfig"
)

// mutualTLS has the certificates of a cluster that requires them.
type mutualTLS struct{ ca, server, client *testcert.Pair }

func newMutualTLS(t *testing.T) mutualTLS {
	ca := testcert.Authority(t)
	return mutualTLS{ca, ca.Server(t, "server"), ca.Client(t, "alice")}
}

func (m mutualTLS) flags(args ...string) []string {
	for _, s := range []string{
		"server.mode=enforcing", "server.certPath=" + m.server.CertFile, "server.keyPath=" + m.server.KeyFile,
		"server.need.client.auth=require", "server.authClient=true", "server.trustCertPath=" + m.ca.CertFile,
		"client.authServer=true", "client.trustCertPath=" + m.ca.CertFile,
	} {
		args = append(args, "--set", "tls."+s)
	}
	return args
}

func (m mutualTLS) environ() []string {
	return []string{command.TLSCAVariable + "=" + m.ca.CertFile, command.TLSCertVariable + "=" + m.client.CertFile, command.TLSKeyVariable + "=" + m.client.KeyFile}
}

func (m mutualTLS) config(t *testing.T, client *testcert.Pair) *tls.Config {
	c, err := tlsconfig.Client{CAFile: m.ca.CertFile, CertFile: client.CertFile, KeyFile: client.KeyFile}.Config()
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// succeeds runs a command line, and checks that its output has a text.
func succeeds(t *testing.T, environ []string, want string, args ...string) {
	t.Helper()
	if code, out, errOut := runProgram(t, environ, args...); code != 0 || !strings.Contains(out, want) {
		t.Fatalf("%q: code %d, want %q in the output:\n%s%s", args, code, want, out, errOut)
	}
}

func TestMutualTLSOnAllPorts(t *testing.T) {
	t.Parallel()
	m := newMutualTLS(t)
	p := start(t, quiet(t, m.flags("server")...)...)
	n := "-n" + p.says["name server"]
	succeeds(t, m.environ(), "", "topic", "create", "orders", n)

	t.Run("commands", func(t *testing.T) {
		succeeds(t, m.environ(), "orders", "mqadmin", "topicList", "-n", p.says["name server"])
		succeeds(t, m.environ(), "", "bench", "produce", "orders", "--duration", "50ms", "--rate", "100", "--warm-up", "0s", "--connections", "1", n)
		home := []string{"XDG_CONFIG_HOME=" + t.TempDir(), "HOME=" + t.TempDir()}
		succeeds(t, home, "", "context", "set", "c", n, "--tls-ca-file", m.ca.CertFile, "--tls-cert-file", m.client.CertFile, "--tls-key-file", m.client.KeyFile)
		succeeds(t, home, "", "produce", "orders", "hello")
		for remedy, environ := range map[string][]string{
			command.TLSVariable + "=true": nil, command.TLSCAVariable: {command.TLSVariable + "=true"}, command.TLSCertVariable: m.environ()[:1],
			command.TLSServerNameVariable: append(m.environ(), command.TLSServerNameVariable+"=other"),
		} {
			if code, _, errOut := runProgram(t, environ, "topic", "list", n); code != 1 || !strings.Contains(errOut, remedy) {
				t.Errorf("with %q: code %d, want %s in %q", environ, code, remedy, errOut)
			}
		}
	})

	t.Run("HTTP", func(t *testing.T) {
		_, password, _ := strings.Cut(p.says[servercmd.LoginLine], "password ")
		ask := func(c *tls.Config, url string, login bool) (int, string) {
			client := http.Client{Transport: &http.Transport{TLSClientConfig: c, DisableKeepAlives: true}, Timeout: patience,
				CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
			req, _ := http.NewRequest(http.MethodGet, url, nil)
			if login {
				req.SetBasicAuth("admin", strings.Fields(password)[0])
			}
			resp, err := client.Do(req)
			if err != nil {
				return 0, err.Error()
			}
			defer func() { _ = resp.Body.Close() }()
			body, _ := io.ReadAll(resp.Body)
			return resp.StatusCode, resp.Header.Get("Location") + string(body)
		}
		plain, secure, trusted := "http://"+p.says["http"], p.says["console"], m.config(t, m.client)
		for _, row := range []struct {
			config *tls.Config
			url    string
			login  bool
			status int
			text   string
		}{
			{nil, plain + "/healthz", false, 200, ""},
			{nil, plain + "/metrics", false, 307, secure + "/metrics"},
			{nil, plain + "/api/v1/topics/orders", true, 403, "https://"},
			{m.config(t, &testcert.Pair{}), secure + "/metrics", false, 0, ""},
			{trusted, secure + "/metrics", false, 200, "goddard_tls_certificate_expiry_timestamp_seconds"},
			{trusted, secure + "/api/v1/topics/orders", true, 200, "orders"},
		} {
			if status, text := ask(row.config, row.url, row.login); status != row.status || !strings.Contains(text, row.text) {
				t.Errorf("%s: status %d, %.200q; want %d, %q", row.url, status, text, row.status, row.text)
			}
		}
	})

	t.Run("gRPC", func(t *testing.T) {
		for _, addr := range []string{p.says["grpc"], p.says["name server"]} {
			for i, transport := range []credentials.TransportCredentials{
				credentials.NewTLS(m.config(t, m.client)), credentials.NewTLS(m.config(t, &testcert.Pair{})), insecure.NewCredentials(),
			} {
				conn, err := grpc.NewClient("passthrough:///"+addr, grpc.WithTransportCredentials(transport), grpc.WithNoProxy())
				if err != nil {
					t.Fatal(err)
				}
				route, err := pb.NewMessagingServiceClient(conn).QueryRoute(metadata.AppendToOutgoingContext(t.Context(), "x-mq-client-id", "c"),
					&pb.QueryRouteRequest{Topic: &pb.Resource{Name: "orders"}, Endpoints: &pb.Endpoints{
						Scheme: pb.AddressScheme_IPv4, Addresses: []*pb.Address{{Host: "127.0.0.1", Port: 1}}}})
				if i == 0 && len(route.GetMessageQueues()) == 0 || i > 0 && err == nil {
					t.Errorf("%s, client %d: %v, %v", addr, i, route, err)
				}
				_ = conn.Close()
			}
		}
	})
}
