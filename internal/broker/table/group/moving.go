// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package group

// This file keeps a client in its consumer groups while the client moves from a stopping server to another one. During
// that time, the member's connection is closed.

import (
	"maps"
	"slices"
	"time"
)

// DisconnectAfter is like Disconnect, but the client stays in each consumer group until it joins that group on another
// connection, or until delay has passed. The client leaves its producer groups at once, because producers are members
// only to receive requests.
func (m *Members) DisconnectAfter(conn Peer, delay time.Duration) {
	var consumers []*consumerGroup
	var producers []*producerGroup
	m.mu.Lock()
	if groups := m.conns[conn]; groups != nil {
		consumers = slices.Collect(maps.Keys(groups.consumers))
		producers = slices.Collect(maps.Keys(groups.producers))
	}
	m.mu.Unlock()
	for _, g := range producers {
		m.expectProducer(g.clientID(conn), delay)
		g.leave(m, conn)
	}
	for _, g := range consumers {
		if g.hasArrived(conn) {
			m.Leave(conn, g.name)
		}
	}
	if len(consumers) > 0 {
		time.AfterFunc(delay, func() { m.Disconnect(conn) })
	}
}

// hasArrived reports whether the client of a connection is already a member on a newer connection.
func (g *consumerGroup) hasArrived(conn Peer) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	old := g.members[conn]
	if old == nil {
		return false
	}
	newest, _ := g.view.Load().Find(old.ID)
	return newest.Conn != conn
}

// LeaveClosed removes a client's closed connections from a consumer group. See DisconnectAfter.
func (m *Members) LeaveClosed(clientID, group string) {
	consumers := m.Consumers(group)
	if consumers == nil {
		return
	}
	for _, c := range consumers.Members[consumers.indexOf(clientID):] {
		if c.ID != clientID {
			return
		}
		if c.Conn.Closed() {
			m.Leave(c.Conn, group)
		}
	}
}

// clientID returns the client id of the member on a connection, or "".
func (g *producerGroup) clientID(conn Peer) string {
	g.mu.Lock()
	defer g.mu.Unlock()
	if p := g.members[conn]; p != nil {
		return p.ID
	}
	return ""
}

// expectProducer records that a producer is moving to another server. The record is removed after the given delay.
func (m *Members) expectProducer(clientID string, delay time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	// Each call starts its own timer, so several timers can run for one producer. Count them, and let the last one
	// remove the producer from the map.
	m.reconnecting[clientID]++
	time.AfterFunc(delay, func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.reconnecting[clientID]--
		if m.reconnecting[clientID] == 0 {
			delete(m.reconnecting, clientID)
		}
	})
}

// ProducerMoves reports whether a producer has left a stopping server, and has not sent a heartbeat through another
// server yet.
func (m *Members) ProducerMoves(clientID []byte) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.reconnecting[string(clientID)] > 0 && m.producing[string(clientID)] == nil
}
