// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package router

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/transport/signing"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Names in the certificates of clients. Every other name stands for the user with that name.
const (
	withKey        = "cluster key"
	withRetiredKey = "retired key"
)

// namedKey is a cluster key that recognizes a certificate by its name.
type namedKey struct{ requiredKey }

func nameIn(certs []*x509.Certificate) string {
	if len(certs) == 0 {
		return ""
	}
	return certs[0].Subject.CommonName
}

func (namedKey) In(certs []*x509.Certificate) bool      { return nameIn(certs) == withKey }
func (namedKey) Retired(certs []*x509.Certificate) bool { return nameIn(certs) == withRetiredKey }

func selfSigned(t *testing.T, name string) tls.Certificate {
	public, private, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		Subject:     pkix.Name{CommonName: name},
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		NotAfter:    time.Now().Add(24 * time.Hour),
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	if err != nil {
		t.Fatal(err)
	}
	leaf, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: private, Leaf: leaf}
}

// Codes of the routes of a guardedServer.
const (
	codeOpen int32 = 9001 + iota
	codeKnown
	codeSend
	codeGet
	codeList
	codeInternal
	codeManage
	codeLasting
	codeLastingAtMaster
	codePoll
)

// allow returns an entry that allows actions on one resource.
func allow(actions auth.Actions, kind auth.Kind, name string) auth.Entry {
	return auth.Entry{Actions: actions, Resource: auth.Resource{Kind: kind, Name: name, Prefix: name == ""}}
}

// gateWithUsers returns a gate with an administrator, root, and a user, shop, who may only send to the topic orders.
func gateWithUsers(cfg auth.Config) Gate {
	keys := []auth.Key{{Secret: "secret"}}
	guard := auth.NewGuard(cfg)
	guard.SetUsers([]auth.User{
		{Name: "root", Keys: keys, Role: auth.Admin},
		{Name: withKey, Role: auth.Admin}, // the certificate of a server must never stand for this user
		{Name: "shop", Keys: keys, Entries: []auth.Entry{allow(auth.Pub, auth.Topic, "orders")}},
	})
	return Gate{Key: namedKey{}, Guard: guard, CertUser: nameIn}
}

// guardedServer is a server on loopback whose handlers respond with a description of the caller.
type guardedServer struct {
	t     *testing.T
	addr  string
	roots *x509.CertPool
	// remote makes new connections seem to come from another machine.
	remote atomic.Bool
	last   atomic.Pointer[remoting.Conn] // the server's side of the connection of the last request that was served
}

func startGuarded(t *testing.T, g Gate) *guardedServer {
	s := &guardedServer{t: t, roots: x509.NewCertPool()}
	describe := func(x *remoting.Exchange) (*remoting.Command, error) {
		s.last.Store(x.Conn)
		c := g.Caller(x)
		text := fmt.Sprintf("user=%s addr=%s key=%t relayed=%t", c.User, c.Addr.Addr(), c.HasKey, c.Relayed)
		return &remoting.Command{Remark: text}, nil
	}
	topic := []string{"topic"}
	routes := []Route{
		{Code: codeOpen, Access: Open.On(Cluster)},
		{Code: codeKnown, Access: Known.On(Cluster)},
		{Code: codeSend, Access: Pub.On(Topic), Rights: Rights{Topic: topic}},
		{Code: codeGet, Access: Get.On(Cluster)},
		{Code: codeList, Access: List.On(Topic)},
		{Code: codeInternal, Access: Internal.On(Cluster)},
		{Code: codeManage, Access: Manage.On(Cluster)},
		{Code: codeLasting, Access: Pub.On(Topic), Rights: Rights{Topic: topic, Lasts: Session}},
		{Code: codeLastingAtMaster, Access: Pub.On(Topic).AtMaster(), Rights: Rights{Topic: topic, Lasts: Session}},
		{Code: codePoll, Access: Pub.On(Topic).AtMaster(), Rights: Rights{Topic: topic, Lasts: LongPoll}},
		{Code: protocol.ControllerElectMaster, Access: Internal.On(Cluster)},
		{Code: protocol.RelayConsumers, Access: Open.On(Cluster)},
	}
	for i := range routes {
		routes[i].Handle = describe
	}

	own := selfSigned(t, "server")
	s.roots.AddCert(own.Leaf)
	cfg := remoting.DefaultConfig()
	cfg.TLS = &tls.Config{Certificates: []tls.Certificate{own}, ClientAuth: tls.RequestClientCert}
	server := remoting.NewServer(New(Config{Gate: g}, append(routes, g.OriginRoute())), cfg)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s.addr = l.Addr().String()
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_ = server.Serve(disguisingListener{l, &s.remote})
	}()
	t.Cleanup(func() {
		_ = server.Close()
		<-ended
	})
	return s
}

// disguisingListener reports another address for the clients that connect while remote is set.
type disguisingListener struct {
	net.Listener
	remote *atomic.Bool
}

func (l disguisingListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err == nil && l.remote.Load() {
		conn = remoteConn{conn}
	}
	return conn, err
}

type remoteConn struct{ net.Conn }

func (remoteConn) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(192, 0, 2, 9), Port: 5000} }

// guardedClient is one connection to a guardedServer.
type guardedClient struct {
	t    *testing.T
	conn *remoting.Conn
}

// connect opens a connection. The client presents a certificate with the name, unless the name is empty.
func (s *guardedServer) connect(name string) guardedClient {
	cfg := remoting.DefaultConfig()
	if name != "" {
		cfg.TLS = &tls.Config{
			RootCAs:      s.roots,
			ServerName:   "127.0.0.1",
			Certificates: []tls.Certificate{selfSigned(s.t, name)},
		}
	}
	conns := remoting.NewClient(nil, nil, cfg)
	s.t.Cleanup(func() { _ = conns.Close() })
	conn, err := conns.Conn(s.t.Context(), s.addr)
	if err != nil {
		s.t.Fatal(err)
	}
	return guardedClient{s.t, conn}
}

// refused is the result of a request that gets NO_PERMISSION.
const refused = "refused"

// expect sends a request. want is refused, or words that the successful response must contain.
func (c guardedClient) expect(situation string, req *remoting.Command, want string) *remoting.Command {
	c.t.Helper()
	resp, err := c.conn.CallUntil(c.t.Context(), time.Now().Add(patience), req)
	if err != nil {
		c.t.Fatalf("%s: %v", situation, err)
	}
	ok := resp.Code == protocol.NoPermission
	if want != refused {
		missing := func(word string) bool { return !slices.Contains(strings.Fields(resp.Remark), word) }
		ok = resp.Code == protocol.Success && !slices.ContainsFunc(strings.Fields(want), missing)
	}
	if !ok {
		c.t.Errorf("%s: got %d %q, want %q", situation, resp.Code, resp.Remark, want)
	}
	return resp
}

// command returns a request with fields of the form KEY=VALUE.
func command(code int32, fields ...string) *remoting.Command {
	req := &remoting.Command{Code: code}
	for _, field := range fields {
		key, value, _ := strings.Cut(field, "=")
		req.Fields.Add(key, value)
	}
	return req
}

func signedBy(user string, req *remoting.Command) *remoting.Command {
	keys := signing.Credentials{AccessKey: user, SecretKey: "secret"}
	return keys.Sign(req)
}

// marked returns a request as a replica of an earlier release forwards it: with the mark, but without the caller.
func marked(req *remoting.Command) *remoting.Command {
	req.Remark = ForwardedMark
	return req
}

// forwardedFor returns a request as a replica forwards it for a caller.
func forwardedFor(c Caller, req *remoting.Command) *remoting.Command {
	c.Addr = netip.MustParseAddrPort("192.0.2.1:5000")
	c.CarryIn(marked(req))
	return req
}

func sendTo(topic string) *remoting.Command { return command(codeSend, "topic="+topic) }

func TestWhoIsAdmitted(t *testing.T) {
	t.Parallel()
	s := startGuarded(t, gateWithUsers(auth.Config{}))
	claims := func() *remoting.Command { // fields that a client has made up
		req := command(codeOpen)
		req.Fields = Caller{Addr: netip.MustParseAddrPort("192.0.2.1:5000"), HasKey: true, User: "root"}.Carry(nil)
		return req
	}
	unmarked := forwardedFor(Caller{}, signedBy("shop", sendTo("orders")))
	unmarked.Remark = ""
	unmarkedAnonymous := forwardedFor(Caller{}, sendTo("orders"))
	unmarkedAnonymous.Remark = ""
	flagOnly := marked(command(codeOpen))
	flagOnly.Flag = forwardedFor(Caller{}, command(codeOpen)).Flag
	withClaims := forwardedFor(Caller{}, command(codeOpen))
	withClaims.Fields = Caller{}.Carry(claims().Fields)

	clients := map[string]guardedClient{}
	for _, name := range []string{"", withKey, "shop", "root", "stranger"} {
		clients[name] = s.connect(name)
	}
	for _, row := range []struct {
		situation   string
		certificate string
		req         *remoting.Command
		want        string
	}{
		{"a user with the right", "", signedBy("shop", sendTo("orders")), "user=shop addr=127.0.0.1 key=false"},
		{"an open request after a signed one", "", command(codeOpen), "user="},
		{"a user without the right", "", signedBy("shop", sendTo("salaries")), refused},
		{"no signature", "", sendTo("orders"), refused},
		{"any user", "", signedBy("shop", command(codeKnown)), "user=shop"},
		{"no user where any would do", "", command(codeKnown), refused},
		{"a query without a user", "", command(codeGet), refused},
		{"a user who manages users", "", signedBy("shop", command(codeManage)), refused},
		{"an administrator who manages users", "", signedBy("root", command(codeManage)), "user=root"},
		{"an administrator without the cluster key", "", signedBy("root", command(codeInternal)), refused},
		{"a server", withKey, command(codeInternal), "user= key=true"},
		{"a server is no user of a certificate", withKey, sendTo("salaries"), "user= key=true"},

		{"the user of a certificate", "shop", sendTo("orders"), "user=shop key=false"},
		{"a certificate without the right", "shop", sendTo("salaries"), refused},
		{"a certificate of no user", "stranger", command(codeKnown), refused},
		{"a signature counts before a certificate", "root", signedBy("shop", sendTo("salaries")), refused},
		{"the certificate of a replica is not its client's", "root", marked(sendTo("orders")), refused},

		{"a client that names a caller", "", claims(), "user= addr=127.0.0.1 key=false"},
		{"a certificate that names a caller", "shop", claims(), "user= addr=127.0.0.1 key=false"},
		{"a client that imitates a replica", "", forwardedFor(Caller{User: "root"}, sendTo("orders")), refused},
		{"an old replica with the claims of a client", withKey, marked(claims()), "user= key=false relayed=true"},
		{"an old replica lends its key to nobody", withKey, marked(command(codeInternal)), refused},
		{"a flag without a caller", withKey, flagOnly, "addr=127.0.0.1 key=false relayed=true"},
		{"a replica without the key", "", forwardedFor(Caller{}, signedBy("shop", sendTo("orders"))), "user=shop"},

		{"a forwarded user", withKey, forwardedFor(Caller{User: "shop"}, sendTo("orders")),
			"user=shop addr=192.0.2.1 key=false relayed=false"},
		{"a forwarded user without the right", withKey, forwardedFor(Caller{User: "shop"}, sendTo("salaries")), refused},
		{"a forwarded stranger", withKey, forwardedFor(Caller{}, sendTo("orders")), refused},
		{"a forwarded server", withKey, forwardedFor(Caller{HasKey: true}, command(codeInternal)), "key=true"},
		{"forwarded twice", withKey, forwardedFor(Caller{Relayed: true}, command(codeOpen)), "relayed=true"},
		{"a forwarded user of an open request", withKey, forwardedFor(Caller{User: "shop"}, command(codeOpen)), "user=shop"},
		{"a replica drops the claims of its client", withKey, withClaims, "user= key=false"},
		{"a named caller with a signature", withKey, unmarked, "user=shop addr=192.0.2.1 key=false"},
		{"a named caller without a signature", withKey, unmarkedAnonymous, refused},
	} {
		clients[row.certificate].expect(row.situation, row.req, row.want)
	}
}

func TestOpenQueries(t *testing.T) {
	t.Parallel()
	g := gateWithUsers(auth.Config{})
	g.OpenQueries = true
	c := startGuarded(t, g).connect("")
	for _, code := range []int32{codeKnown, codeGet, codeList} {
		c.expect(fmt.Sprint("query ", code), command(code), "user=")
	}
	c.expect("a send", sendTo("orders"), refused)
	c.expect("a request about users", command(codeManage), refused)
}

func TestExemptRequests(t *testing.T) {
	t.Parallel()
	anonymous := []string{fmt.Sprint(codeGet), fmt.Sprint(codeInternal), fmt.Sprint(codeManage)}
	g := gateWithUsers(auth.Config{Anonymous: anonymous, Unchecked: append(anonymous, fmt.Sprint(codeSend))})
	g.Key = nil
	g.CertUser = nil
	s := startGuarded(t, g)
	c := s.connect("")
	c.expect("an anonymous request", command(codeGet), "user=")
	c.expect("an unchecked request of a user", signedBy("shop", sendTo("salaries")), "user=shop")
	c.expect("an unchecked request without a user", sendTo("salaries"), refused)
	c.expect("requests of servers are never exempt", signedBy("shop", command(codeInternal)), refused)
	c.expect("requests about users are never exempt", signedBy("shop", command(codeManage)), refused)
	c.expect("without a cluster key, an administrator is a server", signedBy("root", command(codeInternal)), "user=root")
	s.connect("root").expect("certificates stand for no user", command(codeKnown), refused)
}

func TestRetiredKeyEndsTheConnection(t *testing.T) {
	t.Parallel()
	s := startGuarded(t, Gate{Key: namedKey{}})
	conn := s.connect(withRetiredKey).conn
	if resp, err := conn.CallUntil(t.Context(), time.Now().Add(patience), command(codeOpen)); err == nil {
		t.Errorf("the connection is still open, and has the response %d %q", resp.Code, resp.Remark)
	}
	if s.last.Load() != nil {
		t.Error("the request was served")
	}
}

func TestLostRightClosesOnlyTheConnectionOfTheClient(t *testing.T) {
	t.Parallel()
	by := func(code int32) *remoting.Command { return signedBy("shop", command(code, "topic=orders")) }
	named := forwardedFor(Caller{}, by(codeLasting))
	named.Remark = ""
	for _, row := range []struct {
		situation   string
		certificate string
		req         *remoting.Command
		closed      bool
	}{
		{"a request that lasts", "", by(codeLasting), true},
		{"a request that lasts at the master", "", by(codeLastingAtMaster), true},
		{"a request that does not last", "", by(codeSend), false},
		{"a client that imitates a replica", "", marked(by(codeLasting)), true},
		{"a client that imitates a replica at the master", "", marked(by(codeLastingAtMaster)), true},
		{"a long poll", "", by(codePoll), true},
		{"a forwarded long poll", "", marked(by(codePoll)), false},
		{"a server that names the caller", withKey, named, false},
	} {
		g := gateWithUsers(auth.Config{})
		s := startGuarded(t, g)
		s.connect(row.certificate).expect(row.situation, row.req, "user=shop")
		g.Guard.SetUsers(nil)
		if closed := s.last.Load().Closed(); closed != row.closed {
			t.Errorf("%s: closed is %t", row.situation, closed)
		}
	}
}

func declare(h protocol.OriginHeader) *remoting.Command {
	h.Addr = "192.0.2.1:5000"
	return &remoting.Command{Code: protocol.DeclareOrigin, Header: header.Of(&h)}
}

func TestRelayHasOnlyTheRightsOfItsClient(t *testing.T) {
	t.Parallel()
	s := startGuarded(t, gateWithUsers(auth.Config{}))
	relayFor := func(h protocol.OriginHeader) guardedClient {
		c := s.connect(withKey)
		if resp := c.expect("the declaration", declare(h), ""); resp.Fields.Text(protocol.EnforcesField) == "" {
			t.Error("the server does not report that it enforces access control")
		}
		return c
	}

	c := relayFor(protocol.OriginHeader{CertUser: "shop"})
	c.expect("the client's right", sendTo("orders"), "user=shop addr=192.0.2.1 key=false relayed=false")
	if s.last.Load().IsLocal() {
		t.Error("a remote client counts as local")
	}
	c.expect("the server's right", sendTo("salaries"), refused)
	c.expect("an election", command(protocol.ControllerElectMaster), refused)
	c.expect("a second declaration", declare(protocol.OriginHeader{HasKey: true}), refused)
	relayFor(protocol.OriginHeader{}).expect("a client without a user", sendTo("orders"), refused)

	c = relayFor(protocol.OriginHeader{HasKey: true, Local: true})
	c.expect("a command with the key", command(protocol.ControllerElectMaster), "key=true")
	if !s.last.Load().IsLocal() {
		t.Error("a local client counts as remote")
	}
	c.expect("a request between servers", command(codeInternal), refused)
	c.expect("relayed consumers", command(protocol.RelayConsumers), refused)
	c.expect("a forwarded request", marked(command(codeOpen)), refused)

	s.connect("").expect("a declaration without the key", signedBy("root", declare(protocol.OriginHeader{})), refused)
	resp, err := s.connect(withKey).conn.Call(t.Context(), command(protocol.DeclareOrigin, "addr=nowhere"))
	if err != nil || resp.Code != protocol.InvalidParameter {
		t.Errorf("an invalid address: %+v, %v", resp, err)
	}

	s.remote.Store(true)
	relayFor(protocol.OriginHeader{Local: true}).expect("a client on the relay's machine", command(codeOpen), "")
	if s.last.Load().IsLocal() {
		t.Error("a client on the machine of a remote relay counts as local")
	}
}

// In log-only mode, everybody can declare an origin. The declaration must not give more rights than the sender has.
func TestUnprovenRelayGainsNothing(t *testing.T) {
	t.Parallel()
	g := gateWithUsers(auth.Config{LogOnly: true})
	g.Key = nil
	c := startGuarded(t, g).connect("")
	resp := c.expect("the declaration", declare(protocol.OriginHeader{HasKey: true, CertUser: "root"}), "")
	if resp.Fields.Text(protocol.EnforcesField) != "" || (Gate{}).Enforces() {
		t.Error("the server claims to enforce access control")
	}
	c.expect("a send", sendTo("orders"), "user= key=false relayed=true")
	c.expect("a request about users", command(codeManage), refused)
}

func TestOriginOfConnection(t *testing.T) {
	t.Parallel()
	g := gateWithUsers(auth.Config{})
	s := startGuarded(t, g)
	for certificate, want := range map[string]remoting.Origin{"": {}, "shop": {CertUser: "shop"}, withKey: {HasKey: true}} {
		s.connect(certificate).expect(certificate, command(codeOpen), "")
		conn := s.last.Load()
		want.Addr = conn.RemoteAddrPort()
		want.Local = true
		if got := g.OriginOf(conn); got != want {
			t.Errorf("certificate %q: got %+v, want %+v", certificate, got, want)
		}
		if (Gate{}).OriginOf(conn).HasKey {
			t.Errorf("certificate %q has the key of a cluster without a key", certificate)
		}
	}
}

func TestServerSignsOnlyItsOwnRequests(t *testing.T) {
	t.Parallel()
	if Signer(signing.Credentials{}) != nil {
		t.Error("a server without credentials signs")
	}
	sign := Signer(signing.Credentials{AccessKey: "root", SecretKey: "secret"})
	c := startGuarded(t, gateWithUsers(auth.Config{})).connect("")
	c.expect("its own request", sign(signedBy("shop", sendTo("salaries"))), "user=root")
	c.expect("a forwarded request", sign(marked(signedBy("shop", sendTo("salaries")))), refused)

	keys := signing.Credentials{AccessKey: "shop", SecretKey: "secret", SecurityToken: "token"}
	if sign(keys.Sign(sendTo("orders"))).Fields.Text(protocol.FieldSecurityToken) != "" {
		t.Error("the server passes on the token of a client")
	}
	if fields := WithoutSignature(keys.Sign(sendTo("orders")).Fields); len(fields) != 1 || fields.Text("topic") != "orders" {
		t.Errorf("the fields without the signature are %q", fields)
	}
}
