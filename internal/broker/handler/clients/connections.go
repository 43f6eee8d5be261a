// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clients

import (
	"log/slog"
	"time"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Connections decides what becomes of a member when its connection ends, and recognizes the member on its next
// connection. Its methods do not block.
type Connections struct {
	Logger     *slog.Logger
	Background *background.Group
	Members    *group.Members
	Filters    *group.Filters
	IsMaster   func() bool

	mu vsync.Mutex
	// moves holds the connections whose end a listener has announced. The value is true if the client moves to another
	// server, and false if it has left.
	moves map[*remoting.Conn]bool
	// gateways holds the watched processes by their ids. See gateways.go.
	gateways map[string]*gateway
	watched  map[*remoting.Conn]*gateway
}

// noteEnding records what a listener has announced about the client of a connection.
func (c *Connections) noteEnding(conn *remoting.Conn, h protocol.EndLongPollsHeader) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if conn.Closed() || (!h.ClientMoves && !h.ClientLeft) {
		return
	}
	if c.moves == nil {
		c.moves = map[*remoting.Conn]bool{}
	}
	c.moves[conn] = c.moves[conn] || h.ClientMoves
}

// Disconnect is called when a connection has ended.
func (c *Connections) Disconnect(conn *remoting.Conn) {
	c.mu.Lock()
	moves, announced := c.moves[conn]
	delete(c.moves, conn)
	c.unwatchLocked(conn)
	c.mu.Unlock()
	origin := conn.Origin()
	// The broker itself closes a connection whose user has lost a right.
	listenerFailed := origin != nil && origin.Relay != "" && !announced && !conn.ClosedHere()
	switch peer := (ConnPeer{conn}); {
	case c.IsMaster() && (moves || listenerFailed):
		c.Members.Detach(peer, time.Now())
	case origin != nil || c.Members.Copies().Wanted():
		c.Members.Remember(peer, time.Now())
	default:
		c.Members.Disconnect(peer)
	}
}

// mayBeAway reports whether a request can come from a member that is away, and that will not send a heartbeat soon.
func (c *Connections) mayBeAway(x *remoting.Exchange) bool {
	if !c.Members.AnyAway() || router.IsForwarded(&x.Request) || x.Conn.PeerIsGoddard() {
		return false
	}
	return !c.Members.Confirmed(ConnPeer{x.Conn})
}

// recognizeConsumer is called for each pull, after its rights were checked.
func (c *Connections) recognizeConsumer(x *remoting.Exchange, pull *protocol.PullRequest) {
	if !c.mayBeAway(x) || !c.Members.RecognizeConsumer(clientOf(x, ""), pull, x.Arrived) {
		return
	}
	name := string(pull.Group)
	namespace.EditPushes(x, name)
	c.Filters.Follow(name)
	c.watch(x.Conn, "")
}

// SendJoins returns router.Rights.Joins for the sends that have their producer group in the given header field.
func (c *Connections) SendJoins(field string) func(*remoting.Exchange) bool {
	return func(x *remoting.Exchange) bool {
		return c.mayBeAway(x) && c.Members.AwaitsProducer(clientOf(x, ""), x.Request.Fields.Text(field))
	}
}

// recognizeProducer is called for each send, after its rights were checked.
func (c *Connections) recognizeProducer(x *remoting.Exchange, send *protocol.SendRequest) {
	if !c.mayBeAway(x) {
		return
	}
	id, _ := message.FindProperty(send.Properties, message.PropReplyTo)
	client, name := clientOf(x, string(id)), string(send.ProducerGroup)
	if c.Members.AwaitsProducer(client, name) {
		namespace.EditPushes(x, name)
		c.Members.RecognizeProducer(client, name, x.Arrived)
		c.watch(x.Conn, "")
	}
}
