// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package listener

import (
	"net/netip"
	"runtime"
	"sync"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// port serves one socket of a listener.
type port struct {
	socket
	server   *Server
	listener *Listener
	conns    *remoting.Server
	sessions sync.Map // *session by *remoting.Conn
}

// As at the port of a broker.
const (
	maxEventLoops  = 16
	eventLoopsFrom = 16 // connections
)

func newPort(s *Server, l *Listener, socket socket) *port {
	p, wire := &port{socket: socket, server: s, listener: l}, s.d.Wire
	wire.Logger, wire.AfterBatch, wire.ConnClosed = s.d.Logger, s.batch.flush, p.closed
	wire.Sign = s.checks.note // sees the requests of all brokers to clients
	wire.EditRequest = p.editPush
	wire.EventLoops, wire.EventLoopsFrom = min(runtime.GOMAXPROCS(0), maxEventLoops), eventLoopsFrom
	p.conns = remoting.NewServer(p, wire)
	return p
}

// ServeCommand implements remoting.Handler. The first request creates the session: only then are the PROXY header and the certificates known.
func (p *port) ServeCommand(x *remoting.Exchange) {
	x.Observer, x.User = nil, "" // a router has set them for the previous request
	x.Editor = nil
	if x.Request.Code == protocol.EndLongPolls { // brokers would take it for a request of this listener
		x.ReplyTo().Send(router.RefusalOf(protocol.Errorf(protocol.NoPermission,
			"END_LONG_POLLS is a request between servers, which a listener does not serve")))
		return
	}
	if known, ok := p.sessions.Load(x.Conn); ok {
		known.(*session).serve(x)
		return
	}
	x.Conn.SetOrigin(p.server.d.Gate.OriginOf(x.Conn))
	s := &session{port: p, conn: x.Conn, links: map[string]*link{}}
	local, _ := netip.ParseAddrPort(x.Conn.LocalAddr()) // invalid for a network without IP addresses
	s.localIP = local.Addr()
	// With further ports, the pulls and the commits of a client use different connections.
	if len(p.listener.sockets) == 1 && router.IsJava4(&x.Request) {
		s.lostPulls = newLostPulls(x.Conn)
	}
	p.sessions.Store(x.Conn, s)
	p.listener.sessions.Add(1)
	if x.Request.Code == protocol.OpenTunnel {
		s.openTunnel(x)
	} else {
		s.serve(x)
	}
}

// IsControl implements remoting.ControlHandler: a large heartbeat may use the reserve of the memory budget.
func (p *port) IsControl(code int32) bool { return code == protocol.HeartBeat }

func (p *port) closed(conn *remoting.Conn, _ error) {
	if s, ok := p.sessions.LoadAndDelete(conn); ok {
		p.listener.sessions.Add(-1)
		s.(*session).close()
	}
}
