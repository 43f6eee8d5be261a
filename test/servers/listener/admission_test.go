// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package listener_test

// The rules for admitting a client, each for classic and for gRPC clients.

import (
	"context"
	"crypto/hmac"
	"crypto/sha1"
	"crypto/tls"
	"encoding/hex"
	"errors"
	"io"
	"net"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"

	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/transport/bornhost"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/transport/signing"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// In these tests, clientHost is the load balancer, and farHost is the client behind it.
const (
	farHost     = "192.0.2.7"
	farHeader   = "PROXY TCP4 " + farHost + " 10.8.0.1 4711 9880\r\n"
	trustHeader = "proxyProtocolTrustedAddresses=" + clientHost
)

// entrance is a port together with the protocol that a client speaks there.
type entrance struct {
	name, port string
	grpc       bool
}

var (
	classicAtListener = entrance{name: "classic at a listener", port: "9880"}
	grpcAtListener    = entrance{name: "gRPC at a listener", port: "9880", grpc: true}
	grpcAtItsPort     = entrance{name: "gRPC at its own port", port: "8081", grpc: true}

	// clusterEntrances are those through which a client uses the whole cluster.
	clusterEntrances = []entrance{
		classicAtListener,
		grpcAtListener,
		grpcAtItsPort,
		{name: "gRPC at the name server", port: "9876", grpc: true},
	}
)

// approach describes how a client connects.
type approach struct {
	header string // is sent before the bytes of the client
	tls    bool
	keys   signing.Credentials
}

// visitor is a client with one connection.
type visitor struct {
	send   func() error // sends a message to the topic orders
	closed func() bool  // reports whether the server has ended the connection, or has asked the client to leave
	close  func()
}

func (s *site) visit(e entrance, how approach) *visitor {
	dial := func(ctx context.Context, addr string) (net.Conn, error) {
		conn, err := s.dial(ctx, addr)
		if err == nil && how.header != "" {
			_, err = io.WriteString(conn, how.header)
		}
		return conn, err
	}
	connect := s.visitClassic
	if e.grpc {
		connect = s.visitGRPC
	}
	v := connect("10.8.0.1:"+e.port, dial, how)
	s.t.Cleanup(v.close)
	return v
}

type dialFunc = func(context.Context, string) (net.Conn, error)

func (s *site) visitClassic(addr string, dial dialFunc, how approach) *visitor {
	conns := remoting.NewClient(nil, func(ctx context.Context, addr string) (net.Conn, error) {
		conn, err := dial(ctx, addr)
		if err != nil || !how.tls {
			return conn, err
		}
		secured := tls.Client(conn, &tls.Config{InsecureSkipVerify: true})
		return secured, secured.Handshake()
	}, remoting.DefaultConfig())
	conn, dialErr := conns.Conn(s.t.Context(), addr)
	return &visitor{
		send: func() error {
			if dialErr != nil {
				return dialErr
			}
			resp, err := conn.CallUntil(s.t.Context(), time.Now().Add(10*time.Second), how.keys.Sign(send("broker-a", "x")))
			if err == nil && resp.Code != protocol.Success {
				return errors.New(resp.Remark)
			}
			return err
		},
		closed: func() bool { return dialErr != nil || conn.Closed() },
		close:  func() { _ = conns.Close() },
	}
}

func (s *site) visitGRPC(addr string, dial dialFunc, how approach) *visitor {
	transport := insecure.NewCredentials()
	if how.tls {
		transport = credentials.NewTLS(&tls.Config{InsecureSkipVerify: true})
	}
	conn, err := grpc.NewClient("passthrough:///"+addr, grpc.WithContextDialer(dial), grpc.WithTransportCredentials(transport))
	check(s.t, err)
	const date = "20260101T000000Z"
	mac := hmac.New(sha1.New, []byte(how.keys.SecretKey))
	mac.Write([]byte(date))
	signature := "MQv2-HMAC-SHA1 Credential=" + how.keys.AccessKey + ", Signature=" + hex.EncodeToString(mac.Sum(nil))
	signed := metadata.AppendToOutgoingContext(s.t.Context(),
		"x-mq-client-id", "client-"+how.keys.AccessKey, "x-mq-date-time", date, "authorization", signature)
	message := &pb.Message{
		Topic:            &pb.Resource{Name: "orders"},
		SystemProperties: &pb.SystemProperties{MessageId: "id", MessageType: pb.MessageType_NORMAL},
		Body:             []byte("x"),
	}
	return &visitor{
		send: func() error {
			ctx, cancel := context.WithTimeout(signed, 10*time.Second)
			defer cancel()
			resp, err := pb.NewMessagingServiceClient(conn).SendMessage(ctx, &pb.SendMessageRequest{Messages: []*pb.Message{message}})
			if err == nil && resp.Status.Code != pb.Code_OK {
				return errors.New(resp.Status.Message)
			}
			return err
		},
		closed: func() bool { return conn.GetState() != connectivity.Ready },
		close:  func() { _ = conn.Close() },
	}
}

// trySend sends one message on a new connection.
func (s *site) trySend(e entrance, how approach) error {
	v := s.visit(e, how)
	defer v.close()
	return v.send()
}

// visitAll connects a client to each of the clusterEntrances, and lets it send a message.
func (s *site) visitAll() []*visitor {
	var visitors []*visitor
	for _, e := range clusterEntrances {
		v := s.visit(e, approach{})
		check(s.t, v.send())
		visitors = append(visitors, v)
	}
	return visitors
}

// wantClosed checks the connections of the result of visitAll.
func (s *site) wantClosed(visitors []*visitor, want bool, when string) {
	s.t.Helper()
	for i, v := range visitors {
		if v.closed() != want {
			s.t.Errorf("%s, %s: closed is %t", clusterEntrances[i].name, when, !want)
		}
	}
}

// probe returns the HTTP response of the current server to a request that follows a PROXY header, which may be empty.
func (s *site) probe(header, path string) string {
	conn, err := s.dial(s.t.Context(), "10.8.0.1:8080")
	check(s.t, err)
	defer conn.Close()
	_, err = io.WriteString(conn, header+"GET "+path+" HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n")
	check(s.t, err)
	response, _ := io.ReadAll(conn) // a refused connection has no response
	return string(response)
}

func (s *site) wantStatus(header, path, status string) {
	s.t.Helper()
	if got := s.probe(header, path); !strings.HasPrefix(got, "HTTP/1.1 "+status) {
		s.t.Errorf("%s after %q: want %s, got %q", path, header, status, got)
	}
}

// wantBornHost checks that the message at an offset was stored with farHost as its born host.
func (s *site) wantBornHost(w *wire, offset int) {
	s.t.Helper()
	w.want(protocol.Success, pull("broker-a", offset), string(netip.MustParseAddr(farHost).AsSlice()))
}

// The test is not parallel, because commands read their keys from the environment.
func TestAddressOfTheClientCountsBehindABalancer(t *testing.T) {
	const secret = "0123456789abcdef0123456789abcdef"
	t.Setenv("GODDARD_ACCESS_KEY", "root")
	t.Setenv("GODDARD_SECRET_KEY", secret)
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Minute) }) // for the timers of the servers
		s := startSite(t, 1, "--listener", outside, "--auth", "--set", trustHeader,
			"--set", `initAuthenticationUser={"username":"root","password":"`+secret+`"}`)
		s.run("topic create orders --queues 1")
		newUser := func(name, from string) signing.Credentials {
			_, rest, _ := strings.Cut(s.run("user create "+name+" -o json"), `"secretKey"`)
			s.run("acl grant " + name + " --produce orders --from " + from)
			return signing.Credentials{AccessKey: name, SecretKey: strings.Split(rest, `"`)[1]}
		}
		far := newUser("far", farHost)
		s.run("quota set --user far --connections 1")
		root := s.connect(balancer)
		root.keys = signing.Credentials{AccessKey: "root", SecretKey: secret}
		stored := 0
		for i, e := range clusterEntrances {
			near := newUser("near"+string(rune('a'+i)), clientHost)
			time.Sleep(time.Second)
			for _, useTLS := range []bool{false, true} {
				if s.trySend(e, approach{header: farHeader, tls: useTLS, keys: near}) == nil {
					t.Errorf("%s, TLS %t: the client has the rights of the balancer", e.name, useTLS)
				}
				how := approach{header: farHeader, tls: useTLS, keys: far}
				first := s.visit(e, how)
				if err := first.send(); err != nil {
					t.Fatalf("%s, TLS %t: the client lacks its own rights: %v", e.name, useTLS, err)
				}
				s.wantBornHost(root, stored)
				stored++
				if err := s.trySend(e, how); err == nil || !strings.Contains(err.Error(), "connections") {
					t.Errorf("%s, TLS %t: a connection beyond the quota: %v", e.name, useTLS, err)
				}
				first.close()
				time.Sleep(5 * time.Second)
			}
			if out := s.run("audit --refused --user "+near.AccessKey, farHost); strings.Contains(out, clientHost) {
				t.Errorf("%s: the audit log has the address of the balancer:\n%s", e.name, out)
			}
		}
		direct := s.connect("10.8.0.1:10911")
		direct.keys = newUser("direct", clientHost)
		time.Sleep(time.Second)
		direct.want(protocol.Success, claimingBornHost())
		root.want(protocol.Success, pull("broker-a", stored), string(netip.MustParseAddr(clientHost).AsSlice()))
	})
}

func TestRelayedMessageHasTheClientAsItsBornHost(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := startSite(t, 3, "--listener", outside, "--set", trustHeader)
		s.run("topic create orders --queues 1 -b broker-a")
		s.relayFor("broker-a")
		reader := s.connect(balancer)
		for i, e := range clusterEntrances {
			check(t, s.trySend(e, approach{header: farHeader}))
			s.wantBornHost(reader, i)
		}
		reader.want(protocol.Success, claimingBornHost())
		reader.want(protocol.Success, pull("broker-a", len(clusterEntrances)), string(netip.MustParseAddr(clientHost).AsSlice()))
	})
}

// claimingBornHost returns a send request that names farHost as its sender, as only a gRPC endpoint may.
func claimingBornHost() *remoting.Command {
	req := send("broker-a", "x")
	bornhost.Set(req, netip.MustParseAddrPort(farHost+":1"))
	return req
}

func TestSeparateProxyAcceptsHeaders(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := startSite(t, 1, "--listener", outside)
		s.run("topic create orders --queues 1")
		reader := s.connect(balancer)
		s.behind.Store(s.Start("proxy", "-n", "10.7.0.1:9876", "--listener", outside, "--set", trustHeader))
		time.Sleep(5 * time.Second)
		for i, e := range []entrance{classicAtListener, grpcAtListener, grpcAtItsPort} {
			check(t, s.trySend(e, approach{header: farHeader}))
			s.wantBornHost(reader, i)
		}
	})
}

func TestOnlyABalancerMaySendOneHeader(t *testing.T) {
	for name, tt := range map[string]struct{ setting, header, logged string }{
		"untrusted": {"proxyProtocolTrustedAddresses=10.1.0.0/16", farHeader, "proxyProtocolTrustedAddresses"},
		"second":    {trustHeader, farHeader + farHeader, "second"},
	} {
		t.Run(name, func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				s := startSite(t, 1, "--listener", outside, "--set", tt.setting)
				s.run("topic create orders")
				s.visitAll()
				for _, e := range clusterEntrances {
					if s.trySend(e, approach{header: tt.header}) == nil {
						t.Errorf("%s: the client is served", e.name)
					}
				}
				if got := s.probe(tt.header, "/readyz"); strings.Contains(got, " 200 ") {
					t.Errorf("HTTP: %s", got)
				}
				for _, text := range []string{tt.logged, "connection of a gRPC client closed", "connection of an HTTP client closed"} {
					if !s.Servers[0].Printed(text) {
						t.Errorf("the log lacks %q", text)
					}
				}
			})
		})
	}
}

func TestEnforcedTLSAppliesBehindABalancer(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := startSite(t, 1, "--listener", outside, "--set", trustHeader, "--set", "tls.server.mode=enforcing")
		secured := s.connectTLS(balancer, &tls.Config{InsecureSkipVerify: true})
		secured.want(protocol.Success, send("broker-a", "creates the topic"))
		time.Sleep(5 * time.Second)
		for _, e := range clusterEntrances {
			for _, header := range []string{"", farHeader} {
				for _, useTLS := range []bool{false, true} {
					if err := s.trySend(e, approach{header: header, tls: useTLS}); (err == nil) != useTLS {
						t.Errorf("%s, header %q, TLS %t: %v", e.name, header, useTLS, err)
					}
				}
			}
		}
		s.wantStatus(farHeader, "/servingz", "200")
		s.wantStatus(farHeader, "/metrics", "307")
	})
}

func TestHTTPPortTakesTheAddressFromTheHeader(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := startSite(t, 1, "--set", trustHeader)
		for _, header := range []string{"", farHeader, "\r\n\r\n\x00\r\nQUIT\n\x20\x00\x00\x00"} {
			s.wantStatus(header, "/readyz", "200")
			s.wantStatus(header, "/debug/pprof/cmdline", "403") // profiles are served only to the machine itself
		}
		s.wantStatus("PROXY TCP4 127.0.0.1 127.0.0.1 4711 8080\r\n", "/debug/pprof/cmdline", "200")
	})
}

func TestIsolatedServerEvictsEveryKindOfClient(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := startSite(t, 3, "--listener", outside)
		s.run("topic create orders --queues 1 -b broker-a")
		visitors := s.visitAll()
		time.Sleep(20 * time.Second)
		s.wantClosed(visitors, false, "in a healthy cluster")
		s.wantStatus("", "/servingz", "200")
		around := virtual.Around(s.Servers[0].Host)
		heal := s.Cut(func(from, to string) bool { return around(from, to) && from != clientHost && to != clientHost })
		time.Sleep(20 * time.Second)
		s.wantClosed(visitors, true, "20 s after the cut")
		s.wantStatus("", "/servingz", "503")
		heal()
		testrun.Eventually(s.t, "the server serves again", func() bool { return strings.Contains(s.probe("", "/servingz"), " 200 ") })
	})
}

func TestServerWithSlowLinkEvictsEveryKindOfClientOnce(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := startSite(t, 3, "--listener", outside)
		s.run("topic create orders --queues 1 -b broker-a")
		visitors := s.visitAll()
		defer s.Slow(virtual.Around(s.Servers[0].Host), virtual.Link{Delay: 150 * time.Millisecond})()
		time.Sleep(25 * time.Second)
		s.wantClosed(visitors, false, "before a load balancer could notice the fault")
		s.wantStatus("", "/servingz", "503")
		time.Sleep(25 * time.Second)
		s.wantClosed(visitors, true, "after 50 s")
		visitors = s.visitAll()
		time.Sleep(40 * time.Second)
		s.wantClosed(visitors, false, "after it has come back")
	})
}

func TestStoppingServerAnswersEveryKindOfClient(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := startSite(t, 3, "--listener", outside)
		s.run("topic create orders --queues 1 -b broker-a")
		s.relayFor("broker-a")
		relay := s.behind.Load()
		visitors := s.visitAll()
		// The delay keeps the sends in progress when the stop begins.
		around := virtual.Around(relay.Host)
		inCluster := func(from, to string) bool { return around(from, to) && from != clientHost && to != clientHost }
		defer s.Slow(inCluster, virtual.Link{Delay: 20 * time.Millisecond})()
		var sending sync.WaitGroup
		for i, v := range visitors {
			sending.Go(func() {
				if err := v.send(); err != nil {
					t.Errorf("%s: a send in progress fails: %v", clusterEntrances[i].name, err)
				}
			})
		}
		time.Sleep(10 * time.Millisecond)
		relay.Stop()
		sending.Wait()
		time.Sleep(time.Second)
		s.wantClosed(visitors, true, "after the stop")
	})
}
