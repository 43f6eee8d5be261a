// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// This file prepares a planned stop of the broker. A master first hands its role over to another broker, if it can. It
// then forwards requests to that new master, until the clients have had time to switch to it.

package broker

import (
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/handler/clients"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// routeMargin is added to the setting shutdownWaitTimeSeconds when Drain waits for clients. The extra time lets the
	// name servers learn of the new master, and lets a client's request for the new route complete.
	routeMargin = time.Second
	// drainInterval is the pause between two calls of HasSlowClients, while Drain waits for clients to move to the new
	// master.
	drainInterval = 500 * time.Millisecond
)

// Drain prepares a planned stop. It hands the master role over to another broker of the broker group. From then on,
// this broker forwards its clients' requests to the new master. Drain blocks until the clients have had time to refresh
// their routes and find the new master.
//
// If this broker is a slave, or no other broker takes over, Drain returns without waiting for clients. The broker then
// serves them as before.
//
// In every case, Drain announces the stop to the controllers, if there are any. In elections, they then prefer other
// brokers that are equally suitable.
func (s *Server) Drain() {
	b := s.Broker()
	if !b.role.HandOver() {
		return
	}
	b.registrar.Stop()
	// End the waiting long polls. New messages go to the new master, so these requests would wait in vain.
	b.longPolls.EndAll()
	if !s.HasSlowClients() {
		return
	}
	defer b.relayChecks()()
	wait := b.cfg.Load().Stop.Wait + routeMargin
	b.log.Info("forwarding requests to the new master until clients have refreshed their routes; "+
		"shutdownWaitTimeSeconds limits the wait", "max_wait", wait)
	for end := time.Now().Add(wait); time.Now().Before(end) && s.HasSlowClients(); {
		time.Sleep(min(drainInterval, time.Until(end)))
	}
}

// HasSlowClients reports whether this broker has clients that are slow to find a new master, so that Drain must wait
// for them. The result is false if shutdownWaitTimeSeconds is 0, or if this broker has not been the master since it was
// opened.
func (s *Server) HasSlowClients() (found bool) {
	b := s.Broker()
	// Despite its name, IsMaster reports whether this broker has been the master at any time since it was opened. So it
	// is still true when Drain calls HasSlowClients, after handing the master role to another broker.
	if b.cfg.Load().Stop.Wait == 0 || !b.role.IsMaster() {
		return false
	}
	// Tools do not count. They send no heartbeats, so they are not in b.members.
	b.members.Each(func(c group.Client) { found = found || isSlowClient(c) })
	return found
}

// isSlowClient reports whether c is slow to find a new master. RocketMQ's own clients are slow if they connect directly
// with the remoting protocol. They refresh their routes only every 30 s, even after an error.
//
// These clients are not slow:
//   - Goddard's SDK, which finds the new master at once.
//   - Clients of the gRPC endpoint, or of a listener (an extra port that an operator has opened for clients). A Goddard
//     server forwards their requests, and finds the new master at once.
func isSlowClient(c group.Client) bool {
	conn, classic := c.Conn.(clients.ConnPeer)
	if !classic || strings.HasPrefix(c.ID, protocol.ProxyClientPrefix) {
		return false
	}
	return conn.Origin() == nil && !conn.PeerIsGoddard()
}
