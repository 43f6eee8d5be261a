// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clients

import (
	"net/netip"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// A gateway is another process through which clients reach the broker: a listener or a gRPC endpoint. If its machine
// loses power, its connections stay open, and the broker would send replies and transaction checks into them for
// minutes. So the members behind a gateway count as away while the gateway does not respond.

const (
	gatewayInterval = time.Second // between two looks at a gateway
	// gatewayPatience is the number of intervals without any data after which a gateway has failed.
	gatewayPatience = 3
)

// gatewayProbe is a request that gateways answer themselves. Any response will do.
var gatewayProbe = &remoting.Command{Code: protocol.GetServerIdentity}

// gateway holds the connections of one gateway, each with the number of bytes that it had received at the last look.
type gateway struct {
	received map[*remoting.Conn]uint64
}

// gatewayID returns the id of the gateway that has opened a connection, or "" if nothing needs to be watched.
func gatewayID(conn *remoting.Conn, clientID string) string {
	if origin := conn.Origin(); origin != nil {
		return origin.Relay
	}
	if !strings.HasPrefix(clientID, protocol.ProxyClientPrefix) {
		return ""
	}
	local, _ := netip.ParseAddrPort(conn.LocalAddr())
	if local.Addr().Unmap() == conn.RemoteAddrPort().Addr().Unmap() { // it loses power together with the broker
		return ""
	}
	return clientID
}

// watch is called when the client of a connection joins a group.
func (c *Connections) watch(conn *remoting.Conn, clientID string) {
	id := gatewayID(conn, clientID)
	if id == "" {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if conn.Closed() || c.watched[conn] != nil {
		return
	}
	if c.gateways == nil {
		c.gateways = map[string]*gateway{}
		c.watched = map[*remoting.Conn]*gateway{}
	}
	g := c.gateways[id]
	if g == nil {
		if !c.Background.Begin() {
			return
		}
		g = &gateway{received: map[*remoting.Conn]uint64{}}
		c.gateways[id] = g
		go c.follow(id)
	}
	g.received[conn] = 0
	c.watched[conn] = g
}

func (c *Connections) unwatchLocked(conn *remoting.Conn) {
	if g := c.watched[conn]; g != nil {
		delete(g.received, conn)
		delete(c.watched, conn)
	}
}

// look returns the connections of a gateway, and reports whether any has received data since the last call. It forgets
// a gateway without connections.
func (c *Connections) look(id string) (conns []*remoting.Conn, heard bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	g := c.gateways[id]
	for conn, before := range g.received {
		g.received[conn] = conn.Received()
		heard = heard || g.received[conn] != before
		conns = append(conns, conn)
	}
	if len(conns) == 0 {
		delete(c.gateways, id)
	}
	return conns, heard
}

// follow watches a gateway until it has no connection, or the broker stops. It closes no connection, because the
// gateway may only be slow.
func (c *Connections) follow(id string) {
	defer c.Background.Done()
	silent := 0 // intervals
	detached := map[group.Peer]bool{}
	for sleep.For(c.Background.Ending(), gatewayInterval) {
		conns, heard := c.look(id)
		if len(conns) == 0 {
			return
		}
		if heard {
			if len(detached) > 0 {
				c.Members.Reattach(func(p group.Peer) bool { return detached[p] }, time.Now())
				clear(detached)
			}
			silent = 0
			continue
		}
		silent++
		conns[0].Go(gatewayProbe, gatewayInterval, func(*remoting.Command, error) {})
		if silent != gatewayPatience {
			continue
		}
		c.Logger.Info("a listener or gRPC endpoint does not respond, so its clients are expected at other servers",
			"connections", len(conns))
		for _, conn := range conns {
			detached[ConnPeer{conn}] = true
			c.Members.Detach(ConnPeer{conn}, time.Now())
		}
	}
}
