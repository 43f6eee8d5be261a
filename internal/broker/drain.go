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
	// routeMargin is added to shutdownWaitTimeSeconds. It covers the time in which the name servers learn of the new
	// master, and the time of the client's query.
	routeMargin = time.Second
	// drainInterval is the time between two checks of whether a client may still have an old route.
	drainInterval = 500 * time.Millisecond
)

// Drain makes another broker of the group the master, and blocks while clients may still send to this broker because
// their routes are old. From then on until Shutdown, this broker forwards their requests to the new master. If this
// broker is no master, or if no other broker can take over, Drain returns at once and the broker works as before.
func (s *Server) Drain() {
	b := s.Broker()
	if !b.role.HandOver() {
		return
	}
	b.registrar.Stop()
	b.longPolls.endAll() // they would wait for messages that this broker no longer gets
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

// HasSlowClients reports whether Drain would wait for clients after a handover. It waits for RocketMQ's classic clients
// that are connected directly, because they refresh their routes only every 30 s, even after an error. Goddard's SDK,
// listeners and gRPC endpoints find the new master at once. A connection without heartbeats belongs to a tool.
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
