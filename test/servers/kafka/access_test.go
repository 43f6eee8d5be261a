// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package kafka_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/goddard-mq/goddard/internal/testcluster/testcert"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
)

// secretKey is the secret key of all users, and the cluster key.
const secretKey = "0123456789abcdef0123456789abcdef"

// keyFile returns a new file with the cluster key.
func keyFile(t *testing.T) string {
	key := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(key, []byte(secretKey), 0o600); err != nil {
		t.Fatal(err)
	}
	return key
}

// guarded starts a cluster with access control, whose clients need no TLS. Its administrator is root.
func guarded(t *testing.T, args ...string) *site {
	args = append(args, "--set", "tls.server.allowPlainLogins=true")
	root := `initAuthenticationUser={"username":"root","password":"` + secretKey + `"}`
	s := cluster(t, append(args, "--auth", "--cluster-key-file", keyFile(t), "--set", root)...)
	time.Sleep(2 * time.Second)
	return s
}

// addUser creates a user, runs commands that give it rights, and waits until all servers know it.
func (s *site) addUser(name string, commands ...string) {
	s.t.Helper()
	if output, code := s.try(secretKey, "user", "create", name, "--secret-stdin"); code != 0 {
		s.t.Fatal(output)
	}
	for _, command := range commands {
		s.run(command)
	}
	time.Sleep(2 * time.Second)
}

func as(user string) kgo.Opt { return kgo.SASL(plain.Auth{User: user, Pass: secretKey}.AsMechanism()) }

func (w wire) logIn(user, key string) int16 {
	w.t.Helper()
	ask[*kmsg.SASLHandshakeResponse](w, &kmsg.SASLHandshakeRequest{Version: 1, Mechanism: "PLAIN"})
	return ask[*kmsg.SASLAuthenticateResponse](w, &kmsg.SASLAuthenticateRequest{SASLAuthBytes: []byte("\x00" + user + "\x00" + key)}).ErrorCode
}

// dialAs returns a connection of a user.
func (s *site) dialAs(user string) wire {
	s.t.Helper()
	w := s.dial(0)
	wantCode(s.t, "the login of "+user, w.logIn(user, secretKey), nil)
	return w
}

func (w wire) topics() string {
	w.t.Helper()
	var names []string
	for _, topic := range ask[*kmsg.MetadataResponse](w, &kmsg.MetadataRequest{Version: 8}).Topics {
		names = append(names, *topic.Topic)
	}
	return strings.Join(names, " ")
}

func (w wire) wantClosed(what string) {
	w.t.Helper()
	if resp, err := w.try(&kmsg.MetadataRequest{Version: 8}); err == nil {
		w.t.Fatalf("%s: got %+v", what, resp)
	}
}

var oneRecord = batch{producer: -1, records: []kmsg.Record{{Value: []byte("v")}}}

func TestRights(t *testing.T) { virtual.Test(t, testRights) }

func testRights(t *testing.T) {
	s := guarded(t)
	s.run("topic create orders secret -q 1")
	s.addUser("shop", "acl grant shop --produce orders")
	s.addUser("lake", "acl grant lake --consume orders --group lake")

	s.dial(0).wantClosed("without a login")
	wrong := s.dial(0)
	wantCode(t, "a wrong key", wrong.logIn("shop", "wrong"), kerr.SaslAuthenticationFailed)
	wrong.wantClosed("after a wrong key")
	wantCode(t, "an unknown user", s.dial(0).logIn("nobody", secretKey), kerr.SaslAuthenticationFailed)
	scram := ask[*kmsg.SASLHandshakeResponse](s.dial(0), &kmsg.SASLHandshakeRequest{Version: 1, Mechanism: "SCRAM-SHA-256"})
	wantCode(t, "SCRAM", scram.ErrorCode, kerr.UnsupportedSaslMechanism)

	shop, lake := s.dialAs("shop"), s.dialAs("lake")
	wantCode(t, "shop writes", shop.produce("orders", 0, oneRecord).ErrorCode, nil)
	wantCode(t, "shop writes elsewhere", shop.produce("secret", 0, oneRecord).ErrorCode, kerr.TopicAuthorizationFailed)
	wantCode(t, "shop reads", shop.fetch("orders", 0, 0)[0].ErrorCode, kerr.TopicAuthorizationFailed)
	wantCode(t, "lake writes", lake.produce("orders", 0, oneRecord).ErrorCode, kerr.TopicAuthorizationFailed)
	wantCode(t, "lake lists offsets elsewhere", lake.offset("secret", 0, -1).ErrorCode, kerr.TopicAuthorizationFailed)
	if got := lake.topics(); got != "orders" {
		t.Fatalf("lake sees the topics %q", got)
	}
	s.poll(s.client(as("lake"), kgo.ConsumeTopics("orders")), 1)

	if log := s.run("audit"); strings.Contains(log, "read queues") {
		t.Fatalf("the audit log records fetches:\n%s", log)
	}

	s.run("user delete lake --yes")
	time.Sleep(2 * time.Second)
	lake.wantClosed("after the deletion of its user")
	if log := s.run("audit --refused --via kafka --user shop"); !strings.Contains(log, "Kafka Produce") || !strings.Contains(log, "secret") {
		t.Fatalf("the audit log lacks the refusal:\n%s", log)
	}
}

func TestConfinedUserStaysInItsNamespace(t *testing.T) {
	virtual.Test(t, testConfinedUserStaysInItsNamespace)
}

func testConfinedUserStaysInItsNamespace(t *testing.T) {
	s := guarded(t)
	s.run("topic create orders blue%orders green%orders -q 1")
	s.addUser("blue", "user confine blue blue")
	blue, root := s.dialAs("blue"), s.dialAs("root")
	if got := blue.topics(); got != "orders" {
		t.Fatalf("blue sees the topics %q", got)
	}
	wantCode(t, "blue writes", blue.produce("orders", 0, oneRecord).ErrorCode, nil)
	wantCode(t, "blue names another namespace", blue.produce("green%orders", 0, oneRecord).ErrorCode, kerr.UnknownTopicOrPartition)
	for topic, want := range map[string]int64{"orders": 0, "blue%orders": 1, "green%orders": 0} {
		if got := root.offset(topic, 0, -1); got.Offset != want {
			t.Errorf("%s: got %+v, want %d records", topic, got, want)
		}
	}
}

func TestQuotasSlowClientsDown(t *testing.T) { virtual.Test(t, testQuotasSlowClientsDown) }

func testQuotasSlowClientsDown(t *testing.T) {
	s := guarded(t)
	s.run("topic create t -q 1")
	s.addUser("team", "user update team --role operator", "quota set --user team --messages 2 --read-bytes 100kB --connections 1")
	w := s.dialAs("team")
	began := time.Now()
	for range 20 {
		wantCode(t, "a send", w.produce("t", 0, batch{producer: -1, records: []kmsg.Record{{Value: make([]byte, 200_000)}}}).ErrorCode, nil)
	}
	if took := time.Since(began); took < 8*time.Second {
		t.Errorf("20 records at 2 a second take %v", took)
	}
	s.dialAs("team").wantClosed("the second connection")

	began = time.Now()
	for offset := int64(0); offset < 20; {
		var b kmsg.RecordBatch
		if got := w.fetch("t", time.Second, offset)[0]; b.ReadFrom(got.RecordBatches) == nil {
			offset += int64(b.NumRecords)
		} else {
			wantCode(t, "a fetch", got.ErrorCode, nil)
		}
	}
	if took := time.Since(began); took < 25*time.Second {
		t.Errorf("4 MB at 100 kB a second take %v", took)
	}
}

func TestTLS(t *testing.T) { virtual.Test(t, testTLS) }

func testTLS(t *testing.T) {
	ca := testcert.Authority(t)
	own, shop := ca.Server(t, "mq"), ca.Client(t, "shop")
	var args []string
	for _, setting := range []string{
		"tls.server.certPath=" + own.CertFile, "tls.server.keyPath=" + own.KeyFile, "tls.server.need.client.auth=optional",
		"tls.server.authClient=true", "tls.server.trustCertPath=" + ca.CertFile, "tls.server.userFrom=commonName",
	} {
		args = append(args, "--set", setting)
	}
	s := guarded(t, args...)
	s.run("topic create t -q 1")
	s.addUser("shop", "user update shop --role operator")
	cert, err := tls.LoadX509KeyPair(shop.CertFile, shop.KeyFile)
	if err != nil {
		t.Fatal(err)
	}
	dialer := func(certs ...tls.Certificate) kgo.Opt {
		config := &tls.Config{Certificates: certs, RootCAs: x509.NewCertPool(), ServerName: "127.0.0.1"}
		config.RootCAs.AddCert(ca.Cert)
		return kgo.Dialer(func(ctx context.Context, network, addr string) (net.Conn, error) {
			conn, err := s.process.DialContext(ctx, network, addr)
			return tls.Client(conn, config), err
		})
	}
	if err := s.client(dialer(cert)).ProduceSync(t.Context(), &kgo.Record{Topic: "t", Value: []byte("v")}).FirstErr(); err != nil {
		t.Fatal("with a certificate:", err)
	}
	s.poll(s.client(dialer(), as("shop"), kgo.ConsumeTopics("t")), 1)
}

func TestEnforcedTLS(t *testing.T) { virtual.Test(t, testEnforcedTLS) }

func testEnforcedTLS(t *testing.T) {
	s := single(t, "--set", "tls.server.mode=enforcing")
	if _, err := s.dial(0).try(&kmsg.ApiVersionsRequest{}); err == nil {
		t.Fatal("a client without TLS is served")
	}
}

func TestBadRequestsCloseOnlyTheirConnection(t *testing.T) {
	virtual.Test(t, testBadRequestsCloseOnlyTheirConnection)
}

func testBadRequestsCloseOnlyTheirConnection(t *testing.T) {
	s := single(t)
	frame := func(body string) string { return string(binary.BigEndian.AppendUint32(nil, uint32(len(body)))) + body }
	for name, sent := range map[string]string{
		"HTTP":            "GET / HTTP/1.1\r\n\r\n",
		"too large":       "\x7f\xff\xff\xff\x00\x00",
		"no header":       frame("\x00\x03"),
		"unknown request": frame("\x7f\x00\x00\x00\x00\x00\x00\x01\xff\xff"),
		"old fetch":       frame("\x00\x01\x00\x00\x00\x00\x00\x01\xff\xff"),
		"cut off":         frame("\x00\x03\x00\x08\x00\x00\x00\x01\xff\xff\x00\x00\x00\x09"),
		"never ends":      "\x00\x00\x10\x00\x00\x03",
		"silent":          "",
	} {
		w := s.dial(0)
		_ = w.SetDeadline(time.Now().Add(5 * time.Minute))
		_, _ = io.WriteString(w, sent)
		if n, err := w.Read(make([]byte, 1)); n > 0 || os.IsTimeout(err) {
			t.Errorf("%s: got %d bytes and %v, want a closed connection", name, n, err)
		}
	}
	resp, _ := s.dial(0).try(&kmsg.ApiVersionsRequest{Version: 4})
	wantCode(t, "a newer ApiVersions", resp.(*kmsg.ApiVersionsResponse).ErrorCode, kerr.UnsupportedVersion)
	s.dial(0).topics()
	if s.Servers[0].Printed("panic") {
		t.Fatal("the server has panicked")
	}
}

// Clients that stall in the middle of their requests ask for more than the memory of the server.
func TestStalledClientsStopNobody(t *testing.T) { virtual.Test(t, testStalledClientsStopNobody) }

func testStalledClientsStopNobody(t *testing.T) {
	s := single(t, "--memory", "128MiB")
	s.run("topic create t -q 1")
	for range 3 {
		s.produce(&kgo.Record{Topic: "t", Value: make([]byte, 900_000)})
	}
	for range 100 { // Each announces a request, and sends only its start.
		_, _ = io.WriteString(s.dial(0), "\x00\x40\x00\x00\x00\x00") // Produce reserves memory only as its batches arrive.
		_, _ = io.WriteString(s.dial(0), "\x00\x04\x00\x00\x00\x03") // Metadata reserves 4 MiB at once.
	}
	time.Sleep(time.Second)
	s.produce(&kgo.Record{Topic: "t", Value: make([]byte, 900_000)})
	s.read("t", 4)
	testrun.Eventually(t, "stalled connections are closed", func() bool { return s.Servers[0].Printed("connection closed to free memory") })
}

func TestNewClusterTakesKeysOnlyWithTLS(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		root := `initAuthenticationUser={"username":"root","password":"` + secretKey + `"}`
		s := cluster(t, "--auth", "--cluster-key-file", keyFile(t), "--set", root)
		time.Sleep(2 * time.Second)
		for version := range int16(2) {
			w := s.dial(0)
			resp := ask[*kmsg.SASLHandshakeResponse](w, &kmsg.SASLHandshakeRequest{Version: version, Mechanism: "PLAIN"})
			wantCode(t, "a plain handshake", resp.ErrorCode, kerr.UnsupportedSaslMechanism)
			if !strings.Contains(strings.Join(resp.SupportedMechanisms, ""), "SASL_SSL") {
				t.Errorf("the refusal names no remedy: %q", resp.SupportedMechanisms)
			}
			w.wantClosed("after a plain handshake")
		}
		keys := &kmsg.SASLAuthenticateRequest{SASLAuthBytes: []byte("\x00root\x00" + secretKey)}
		answer := ask[*kmsg.SASLAuthenticateResponse](s.dial(0), keys)
		wantCode(t, "keys without a handshake", answer.ErrorCode, kerr.SaslAuthenticationFailed)

		secured := wire{tls.Client(s.dial(0).Conn, &tls.Config{InsecureSkipVerify: true}), t}
		wantCode(t, "a login with TLS", secured.logIn("root", secretKey), nil)
	})
}

func TestClusterKeyWithoutAccessControl(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := cluster(t, "--auth=off", "--cluster-key-file", keyFile(t))
		s.run("topic create orders -q 1")
		s.produce(&kgo.Record{Topic: "orders", Value: []byte("v")})
		s.read("orders", 1)
	})
}
