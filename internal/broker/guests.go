// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

import (
	"context"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/handler"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Guests serves connections that a listener of this process has accepted, as if they had come to the main port.
type Guests struct{ b *Broker }

// Guests returns the Guests of the present broker.
func (s *Server) Guests() Guests { return Guests{s.Broker()} }

// ServeCommand implements remoting.Handler. The broker does not close its store during the call.
func (g Guests) ServeCommand(x *remoting.Exchange) {
	if !g.b.background.Begin() {
		x.ReplyTo().Queue(handler.Refusal(protocol.ServiceNotAvailable, "shutting down"))
		return
	}
	defer g.b.background.Done()
	g.b.ports.main.ServeCommand(x)
}

// Commit writes the messages of a batch of requests.
func (g Guests) Commit() {
	if g.b.background.Begin() {
		defer g.b.background.Done()
		g.b.store.Commit()
	}
}

// Disconnect removes a client from its groups. If its connection is still open, its held pulls are answered as usual.
func (g Guests) Disconnect(conn *remoting.Conn) {
	if !g.b.background.Begin() {
		return
	}
	defer g.b.background.Done()
	if conn.Closed() {
		g.b.pendingPulls.DropConn(conn.ID())
	}
	g.b.connections.Disconnect(conn)
}

// IsMaster reports whether the broker stores sends itself now.
func (g Guests) IsMaster() bool { return g.b.role.Serves(router.SettledMaster) }

// Serving ends when the broker begins to stop, or to open again.
func (g Guests) Serving() context.Context { return g.b.background.Ending() }
