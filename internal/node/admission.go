// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

// This file applies the rules of package admission to the ports of the process.

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"time"

	"github.com/goddard-mq/goddard/internal/controller"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/admission"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
)

// balancers returns the load balancers that may send PROXY headers to the listeners, the gRPC port and the HTTP ports.
func (c *Config) balancers() []netip.Prefix {
	var list []string
	switch {
	case c.Broker != nil:
		list = c.Broker.Clients.ProxyProtocol
	case c.NameServer != nil:
		list = c.NameServer.Listen.ProxyProtocol
	case c.Proxy != nil:
		list = c.Proxy.ProxyProtocol
	}
	ranges, _ := remoting.ParseAddresses(list) // an invalid list was refused when the settings were loaded
	return ranges
}

// watchContact follows the contact of this server with its cluster, for /servingz and for the eviction of clients.
func (n *node) watchContact(c *controller.Controller) {
	if c == nil {
		return
	}
	wire := n.signedWire()
	wire.Logger = slog.New(slog.DiscardHandler)
	client := remoting.NewClient(nil, n.dialAsServer, wire)
	n.background("contact with the masters", func(ctx context.Context) error {
		n.masters.Run(ctx, c.Masters, client)
		return client.Close()
	})
	n.startEviction(c)
}

// leaderlessContact returns what this server can offer to clients without a leader of the controllers.
func (n *node) leaderlessContact() admission.Contact {
	if n.health.disk.hangs(unreadyAfterHang) != nil {
		return admission.Isolated
	}
	return n.masters.Contact()
}

// evictionInterval is the time between two checks of whether clients should move to another server.
const evictionInterval = time.Second

// startEviction closes connections while this server is cut off from its cluster or a master, or has a slow link. It
// covers the clients that use the whole cluster through this server: those of the listeners, and all gRPC and Kafka clients.
func (n *node) startEviction(c *controller.Controller) {
	if n.proxy == nil && n.kafka == nil && len(n.ports.listeners) == 0 {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	n.running.Go(func() {
		eviction := admission.NewEviction(time.Now())
		for sleep.For(ctx, evictionInterval) {
			contact := admission.Full
			if _, hasLeader := c.Masters(); !hasLeader {
				contact = n.leaderlessContact()
			} else if len(c.MissedMasters()) > 0 {
				contact = admission.Partial
			}
			openedBefore := eviction.Update(time.Now(), contact, c.HasSlowLink())
			if openedBefore.IsZero() {
				continue
			}
			n.listeners.Evict(openedBefore)
			if n.proxy != nil {
				n.proxy.Evict(openedBefore)
			}
			if n.kafka != nil {
				n.kafka.Evict(openedBefore)
			}
		}
	})
	n.stopFuncs = append(n.stopFuncs, func() error {
		cancel()
		return nil
	})
}

// useClientAddress makes the handlers of an HTTP server see the address from the PROXY header in Request.RemoteAddr.
// The server must have a ConnContext, and its connections must come from an admittingListener.
func useClientAddress(server *http.Server) {
	type clientKey struct{}
	connContext := server.ConnContext
	server.ConnContext = func(ctx context.Context, conn net.Conn) context.Context {
		return context.WithValue(connContext(ctx, conn), clientKey{}, conn)
	}
	// Package http has asked for the address before the first Read, when the PROXY header was not read yet.
	next := server.Handler
	server.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r = r.WithContext(r.Context()) // a handler must not change the request, so this makes a copy
		r.RemoteAddr = r.Context().Value(clientKey{}).(net.Conn).RemoteAddr().String()
		next.ServeHTTP(w, r)
	})
}

// admittingListener returns connections that skip their PROXY header in the first Read. The limits and timeouts of
// the HTTP server therefore apply to the header too.
type admittingListener struct {
	net.Listener
	balancers []netip.Prefix
	log       *slog.Logger
	refused   faultlog.Fault
}

func (l *admittingListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return admittedConn{Conn: admission.Accept(conn, l.balancers), listener: l}, nil
}

// admittedConn logs why its PROXY header was refused. Package http would drop that error.
type admittedConn struct {
	*admission.Conn
	listener *admittingListener
}

func (c admittedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if err != nil && admission.IsRefusal(err) {
		c.listener.refused.Failed(c.listener.log, slog.LevelWarn, "connection of an HTTP client closed",
			"addr", c.RemoteAddr().String(), "err", err)
	}
	return n, err
}
