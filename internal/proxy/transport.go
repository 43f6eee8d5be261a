// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package proxy

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"sync"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/peer"

	"github.com/goddard-mq/goddard/internal/budget/metered"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/transport/admission"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/transport/tlsconfig"
)

// transport admits the connections of gRPC clients, at the endpoint's own port and at shared ports. It accepts both TLS
// and plain text: Java and Go clients use TLS by default, but Python and Node clients do not.
type transport struct {
	endpoint  *tlsconfig.Endpoint
	tls       *tls.Config
	balancers []netip.Prefix // may send PROXY headers
	memory    *metered.Endpoint
	open      *openConns
	log       *slog.Logger
	refused   *faultlog.Fault
	storeHost func(local netip.AddrPort) netip.AddrPort // see Deps.StoreHost
}

var _ credentials.TransportCredentials = transport{}

func newTransport(balancers []netip.Prefix, d Deps, log *slog.Logger) (_ transport, err error) {
	endpoint := d.TLS
	if endpoint == nil {
		if endpoint, err = tlsconfig.Open(tlsconfig.Config{}); err != nil {
			return transport{}, err
		}
	}
	return transport{
		endpoint:  endpoint,
		tls:       endpoint.GRPCConfig(),
		balancers: balancers,
		memory:    metered.NewEndpoint(d.Memory, "grpc", log),
		open:      newOpenConns(),
		log:       log,
		refused:   new(faultlog.Fault),
		storeHost: d.StoreHost,
	}, nil
}

// ServerHandshake finds the address of the client, and starts TLS if the client does. Package grpc has set a deadline.
func (t transport) ServerHandshake(raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	client, adopted := raw.(*admission.Conn)
	if !adopted {
		client = admission.Accept(raw, t.balancers)
	}
	if err := client.Begin(); err != nil {
		if admission.IsRefusal(err) { // other errors come from port scans and TCP health checks
			t.logRefusal(client, err)
		}
		return nil, nil, err
	}
	info := &connection{
		Conn:   t.memory.Accept(t.open.add(client)),
		remote: admission.AddrPortOf(client.RemoteAddr()),
	}
	if adopted && t.storeHost != nil {
		local := admission.AddrPortOf(client.LocalAddr())
		info.storeHost = func() netip.AddrPort { return t.storeHost(local) }
	}
	var conn net.Conn
	var err error
	if remoting.LooksLikeTLS(client.Buffered()) {
		secure := tls.Server(info.Conn, t.tls)
		conn = secure
		err = secure.Handshake()
		info.user = t.endpoint.User(secure.ConnectionState().PeerCertificates)
	} else {
		conn = withoutIdleBuffer(info.Conn, client)
		err = t.endpoint.AcceptPlain(client.RemoteAddr().String())
	}
	if err != nil {
		_ = info.Close()
		t.logRefusal(client, err)
		return nil, nil, err
	}
	return conn, info, nil
}

func (t transport) logRefusal(client net.Conn, reason error) {
	t.refused.Failed(t.log, slog.LevelWarn, "connection of a gRPC client closed",
		"addr", client.RemoteAddr().String(), "err", reason)
}

func (transport) ClientHandshake(context.Context, string, net.Conn) (net.Conn, credentials.AuthInfo, error) {
	return nil, nil, errors.ErrUnsupported
}

func (transport) Info() credentials.ProtocolInfo {
	return credentials.ProtocolInfo{SecurityProtocol: "tls"}
}
func (t transport) Clone() credentials.TransportCredentials { return t }
func (transport) OverrideServerName(string) error           { return nil }

// connection holds what the calls of one connection share.
type connection struct {
	*metered.Conn
	remote netip.AddrPort // address of the client, also behind a load balancer that sends PROXY headers
	user   string         // user that the client's certificate names, or ""
	// storeHost returns the current result of Deps.StoreHost. It is nil at the endpoint's own port.
	storeHost func() netip.AddrPort
}

// AuthType implements credentials.AuthInfo.
func (*connection) AuthType() string { return "none" }

// connectionOf returns the connection of a call.
func connectionOf(ctx context.Context) *connection {
	p, _ := peer.FromContext(ctx)
	return p.AuthInfo.(*connection)
}

// adoptedConns is a listener for connections that another server has accepted.
type adoptedConns struct {
	conns   chan net.Conn
	closed  chan struct{}
	closing sync.Once
}

func newAdoptedConns() *adoptedConns {
	return &adoptedConns{conns: make(chan net.Conn), closed: make(chan struct{})}
}

func (l *adoptedConns) add(conn net.Conn) {
	select {
	case l.conns <- conn:
	case <-l.closed:
		_ = conn.Close()
	}
}

func (l *adoptedConns) Accept() (net.Conn, error) {
	select {
	case conn := <-l.conns:
		return conn, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *adoptedConns) Close() error {
	l.closing.Do(func() { close(l.closed) })
	return nil
}

func (*adoptedConns) Addr() net.Addr { return &net.TCPAddr{} }
