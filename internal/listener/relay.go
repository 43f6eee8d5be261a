// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package listener

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/transport/response"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// The part of a peer that relays to another process.

const (
	// relayTimeout only frees the memory of requests that get no response. Clients have their own timeouts.
	relayTimeout = 15 * time.Minute
	pushTimeout  = time.Minute // for the client's response to a request of a broker
	// closeGrace is how long a former master may still answer. Its long polls then fail, and clients repeat them.
	closeGrace = 500 * time.Millisecond
	// forwardGrace replaces closeGrace if the former master responds. That broker may have forwarded requests to the new
	// master, and their responses may contain leased messages.
	forwardGrace = 3 * time.Second
)

// barrier is a request that servers refuse at once. Its response proves that the server has read all earlier requests.
var barrier = &remoting.Command{Code: protocol.OpenTunnel}

// endLongPolls makes a former master answer the long polls of a connection, so that the client repeats them at once.
var endLongPolls = &remoting.Command{Code: protocol.EndLongPolls}

// clientLeft announces to a broker that the client has ended its connection or its use of that broker, and that the listener has not failed.
var clientLeft = &remoting.Command{
	Code:   protocol.EndLongPolls,
	Header: header.Of(protocol.EndLongPollsHeader{ClientLeft: true}),
}

// dial opens the connection, and declares whose requests it carries.
func (p *peer) dial() error {
	s, client := p.session.server, p.session.conn
	ctx, cancel := context.WithTimeout(p.valid, dialTimeout)
	defer cancel()
	defer context.AfterFunc(s.relaying, cancel)()
	nc, err := s.d.Dial(ctx, p.addr)
	if err != nil {
		return err
	}
	if p.relay, err = s.relays.Relay(nc, client, p, p.invalidate); err != nil {
		return errStopping
	}
	// Before the first request is relayed, tell the other server who the client is (DECLARE_ORIGIN). From then on, the
	// connection has only the rights of that client. Without this step, the requests would seem to come from the server
	// that runs the listener.
	o := client.Origin()
	declare := &remoting.Command{Code: protocol.DeclareOrigin, Header: header.Of(&protocol.OriginHeader{
		Addr: o.Addr.String(), Local: o.Local, HasKey: o.HasKey, CertUser: o.CertUser, Relay: s.id,
	})}
	resp, err := response.Check(p.relay.Call(ctx, s.d.Sign(declare)))
	if err == nil {
		p.unguarded = s.nameServer == nil && s.d.Gate.Enforces() && resp.Fields.Text(protocol.EnforcesField) == ""
		return nil
	}
	_ = p.relay.Close() // it would give the client the rights and the address of this server
	if protocol.CodeOf(err) == protocol.RequestCodeNotSupported {
		return fmt.Errorf("%s runs RocketMQ or a release without listeners: upgrade that server", p.addr)
	}
	return err
}

// forward queues a request for the server.
func (p *peer) forward(x *remoting.Exchange) {
	s, req, reply := p.session, &x.Request, x.ReplyTo()
	if p.unguarded {
		if err := s.checkUnguarded(req, p.addr); err != nil {
			reply.Queue(router.RefusalOf(err))
			return
		}
	}
	memory, ok := s.reserveCopy(x)
	if !ok {
		return
	}
	defer memory.Release() // the connection counts the request from now on
	if !p.identified.Swap(true) {
		s.identify(req)
	}
	s.server.metrics.relayed.Inc()
	if req.IsOneway() {
		if err := p.relay.Oneway(req); err != nil {
			p.fail(reply, err)
		}
		return
	}
	again := p.keepForRepeat(x)
	p.relay.Queue(req, relayTimeout, func(resp *remoting.Command, err error) {
		switch {
		case again.settle(resp, err):
		case err == nil && resp.Code != protocol.GoAway:
			reply.Queue(resp)
		default:
			p.fail(reply, err)
		}
	})
}

// fail answers a request that the server has not answered. err is nil after GO_AWAY, which must not reach the client: it would give up its
// connection to all groups.
func (p *peer) fail(reply remoting.ReplyTo, err error) {
	s := p.session
	switch {
	case errors.Is(err, remoting.ErrTooLarge):
		reply.Send(router.RefusalOf(err))
	case errors.Is(err, remoting.ErrPeerSlow):
		reply.Send(router.RefusalOf(s.server.unavailable("the server at %s reads the requests of this connection too slowly", p.addr)))
	case notExecuted(err):
		p.invalidate()
		reply.Send(router.RefusalOf(s.server.unavailable("the server at %s takes no more requests", p.addr)))
	case s.tunnel.Load() == p: // commands tell a refusal from a lost connection
		_ = s.conn.Close()
	default:
		resp := router.RefusalOf(s.server.unavailable("the connection to the server at %s was lost: it may have executed the request", p.addr))
		resp.Header = &protocol.SendResponse{Refused: true, MaybeStored: true}
		reply.Send(resp)
	}
}

// ServeCommand passes a request of the broker to the client (remoting.Handler). If the client does not respond, neither does the listener.
func (p *peer) ServeCommand(x *remoting.Exchange) {
	client, reply := p.session.conn, x.ReplyTo()
	if x.Request.Code == protocol.GetServerIdentity { // the broker tests whether this server still runs
		reply.Send(&remoting.Command{})
		return
	}
	if x.Request.IsOneway() {
		_ = client.Oneway(&x.Request) // it fails only if the client is gone or reads nothing
		return
	}
	client.Go(&x.Request, pushTimeout, func(resp *remoting.Command, err error) {
		if err != nil {
			reply.Skip()
		} else {
			reply.Send(resp)
		}
	})
}

// closeRelay closes the connection soon. The last requests of a client are often oneway commits, which have to arrive first.
func (p *peer) closeRelay() {
	if p.session.conn.Closed() || p.left.Load() {
		_ = p.relay.Oneway(clientLeft) // if it fails, the broker keeps the member a little longer
		p.relay.Go(barrier, dialTimeout, func(*remoting.Command, error) { _ = p.relay.Close() })
	} else if !p.relay.Closed() {
		closing := time.AfterFunc(closeGrace, func() {
			// A send that a broken link has held back must not arrive after the sends that follow it at the new master.
			p.relay.DiscardUnsentOnClose()
			_ = p.relay.Close()
		})
		p.relay.Go(endLongPolls, closeGrace, func(resp *remoting.Command, err error) {
			if err == nil && resp.Code == protocol.Success {
				closing.Reset(forwardGrace)
			}
		})
	}
}
