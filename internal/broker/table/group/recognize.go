// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package group

import (
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// This file recognizes a member that is away by its pulls and sends, which carry no client id. Only a connection
// without a heartbeat is examined, and its first heartbeat replaces the result.

// resembles reports whether c has the host, the user and the software of the member.
func (e *entry) resembles(c Client) bool {
	if e.Relayed || e.isProxy() {
		return false
	}
	sameSoftware := e.Language == c.Language && e.Version == c.Version
	return sameSoftware && e.User == c.User && hostOf(e.Addr) == hostOf(c.Conn.RemoteAddr())
}

func hostOf(addr string) string { return addr[:max(strings.LastIndexByte(addr, ':'), 0)] }

// Confirmed reports whether a connection has joined a group with a heartbeat.
func (m *Members) Confirmed(conn Peer) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	groups := m.conns[conn]
	return groups != nil && groups.confirmed
}

// idOn returns the client id of a group's member on a connection, or "".
func (m *Members) idOn(k groupKey, conn Peer) (id string) {
	m.withGroup(k, func(members map[Peer]*member, _ bool) {
		if c := members[conn]; c != nil {
			id = c.ID
		}
	})
	return id
}

// RecognizeConsumer connects the sender of a pull with a member that is away, and reports whether it has done so.
// Exactly one member must resemble c, and have the pull's version of the subscription. c has no ID.
func (m *Members) RecognizeConsumer(c Client, pull *protocol.PullRequest, now time.Time) (recognized bool) {
	k := groupKey{name: string(pull.Group)}
	isPulled := func(s *protocol.SubscriptionData) bool {
		return s.SubVersion == pull.SubVersion && s.Topic == string(pull.Topic)
	}
	m.withAway(k, func(clients map[string]*awayPeer) {
		if m.idOn(k, c.Conn) != "" {
			return
		}
		var found *awayPeer
		for _, p := range clients {
			if !p.resembles(c) || !slices.ContainsFunc(p.Subscriptions, isPulled) {
				continue
			}
			if found != nil {
				return
			}
			found = p
		}
		if found != nil {
			m.connectLocked(found, c.Conn, now)
			recognized = true
		}
	})
	return recognized
}

// AwaitsProducer reports whether a member of a producer group is away that resembles c.
func (m *Members) AwaitsProducer(c Client, group string) (awaits bool) {
	m.withAway(groupKey{name: group, producers: true}, func(clients map[string]*awayPeer) {
		for _, p := range clients {
			if p.resembles(c) {
				awaits = true
				return
			}
		}
	})
	return awaits
}

// RecognizeProducer adds the sender of a message to its producer group. AwaitsProducer must have returned true.
//
// Only the request of a request-reply call names its sender, in c.ID. Any other sender joins with its address as its
// id. It can then check the group's transactions, but never gets the replies of another client.
func (m *Members) RecognizeProducer(c Client, group string, now time.Time) {
	k := groupKey{name: group, producers: true}
	m.withAway(k, func(clients map[string]*awayPeer) {
		if p := clients[c.ID]; p != nil && p.resembles(c) {
			m.connectLocked(p, c.Conn, now)
		}
	})
	if m.idOn(k, c.Conn) == "" {
		c.ID = c.Conn.RemoteAddr()
		c.Unconfirmed = true
		m.JoinProducer(c, group, now)
	}
}
