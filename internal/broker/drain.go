// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

// This file has the part of a planned stop during which the broker still serves its clients.

import (
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/group"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// routeMargin is how much longer than shutdownWaitTimeSeconds Drain waits for clients. In this extra time, the name
	// servers learn of the new master, and a client's request for the new route completes.
	routeMargin = time.Second
	// drainInterval is the pause between two calls of HasSlowClients, while Drain waits for clients to move to the new
	// master.
	drainInterval = 500 * time.Millisecond
)

// Drain prepares a planned stop. It hands the master role over to another broker of the broker group. From then on,
// this broker forwards its clients' requests to the new master. Drain blocks until the clients have had time to refresh
// their routes and find the new master.
//
// If this broker is not the master, or no other broker takes over, Drain does not wait for clients, and the broker
// keeps serving them. In every case, a broker with controllers asks them not to elect it.
func (s *Server) Drain() {
	b := s.Broker()
	if !b.role.HandOver() {
		return
	}
	b.registrar.Stop()
	// End the waiting long polls. New messages go to the new master, so these requests would wait in vain.
	b.longPolls.endAll()
	if !s.HasSlowClients() {
		return
	}
	wait := b.cfg.Load().Stop.Wait + routeMargin
	b.log.Info("forwarding requests to the new master until clients have refreshed their routes; "+
		"shutdownWaitTimeSeconds limits the wait", "max_wait", wait)
	for end := time.Now().Add(wait); time.Now().Before(end) && s.HasSlowClients(); {
		time.Sleep(min(drainInterval, time.Until(end)))
	}
}

// HasSlowClients reports whether this master has clients that would be slow to find a new master. Drain waits for such
// clients.
//
// The slow clients are RocketMQ's clients that connect directly to the broker with the remoting protocol. They refresh
// their routes only every 30 s, even after an error. Goddard's SDK reaches the new master at once. So do clients whose
// requests a server forwards for them, from its gRPC endpoint or from an additional client port (a listener).
// Connections without heartbeats belong to tools, and are ignored.
func (s *Server) HasSlowClients() (found bool) {
	b := s.Broker()
	if b.cfg.Load().Stop.Wait == 0 || !b.role.IsMaster() {
		return false
	}
	b.members.Each(func(c group.Client) { found = found || isSlowClient(c) })
	return found
}

func isSlowClient(c group.Client) bool {
	conn, classic := c.Conn.(connPeer)
	if !classic || strings.HasPrefix(c.ID, protocol.ProxyClientPrefix) {
		return false
	}
	return conn.Origin() == nil && !conn.PeerIsGoddard()
}
