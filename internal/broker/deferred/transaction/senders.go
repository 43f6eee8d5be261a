// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package transaction

// Two services may have the same producer group by mistake. A service that is asked about a transaction of the other one
// does not find it in its database, and rolls it back. So the broker learns from the half messages on each connection
// which topics it serves, and asks those producers first that are most likely to know the outcome.

import (
	"log/slog"
	"net/netip"
	"slices"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Conn is the connection of a producer. Its ID is that of the producer's group.Peer.
type Conn interface {
	ID() uint64
	Closed() bool
}

// These limits bound the memory for one connection. Half messages beyond them are not recorded.
const (
	maxUses      = 1024 // pairs of a producer group and a namespace
	maxTopics    = 1024 // pairs of a producer group and a topic
	maxGroupName = 255  // bytes, which is also the limit of RocketMQ's clients
)

// senders records to which topics each connection has sent half messages.
type senders struct {
	mu     vsync.Mutex
	byConn map[uint64]*sender
	// inNamespace is the set of the producer groups in which a connection has sent to a topic with a namespace.
	inNamespace map[string]bool

	waiting, overruled faultlog.Fault
}

type sender struct {
	conn         Conn
	byGroup      map[string]*use
	uses, topics int
}

// use is what a connection has sent in one producer group.
type use struct {
	topics map[string]bool
	// namespaces has "" for the topics without a namespace. It is empty unless Manager.separates applies.
	namespaces []string
}

// NoteSender records that a connection sends a half message. conn is nil for an endpoint in this process.
func (m *Manager) NoteSender(conn Conn, producerGroup []byte, topic string) {
	if conn == nil || len(producerGroup) > maxGroupName {
		return
	}
	separates := m.separates(string(producerGroup), topic)
	s := &m.senders
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.byConn[conn.ID()]
	if c == nil {
		c = &sender{conn: conn, byGroup: map[string]*use{}}
		s.byConn[conn.ID()] = c
	}
	u := c.byGroup[string(producerGroup)]
	if u == nil {
		if len(c.byGroup) >= maxUses {
			return
		}
		u = &use{topics: map[string]bool{}}
		c.byGroup[string(producerGroup)] = u
	}
	if !u.topics[topic] && c.topics < maxTopics {
		u.topics[topic] = true
		c.topics++
	}
	name := namespace.OfName(topic)
	if !separates || c.uses >= maxUses || slices.Contains(u.namespaces, name) {
		return
	}
	c.uses++
	u.namespaces = append(u.namespaces, name)
	if name != "" {
		s.inNamespace[string(producerGroup)] = true
	}
}

// forgetClosed removes what is recorded about closed connections.
func (s *senders) forgetClosed() {
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.inNamespace)
	for id, c := range s.byConn {
		if c.conn.Closed() {
			delete(s.byConn, id)
			continue
		}
		for producerGroup, u := range c.byGroup {
			if slices.ContainsFunc(u.namespaces, func(name string) bool { return name != "" }) {
				s.inNamespace[producerGroup] = true
			}
		}
	}
}

// namespacesOf returns the namespaces to which a connection has sent in a producer group. The caller must not modify them.
func (s *senders) namespacesOf(conn Conn, producerGroup string) []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c := s.byConn[conn.ID()]; c != nil && c.byGroup[producerGroup] != nil {
		return c.byGroup[producerGroup].namespaces
	}
	return nil
}

// closeness says how likely a producer knows the outcome of a transaction. The lowest value is the most likely.
type closeness int

const (
	itsSender      closeness = iota // the half message has come from this connection
	sendsTopic                      // the producer has sent other half messages to the topic
	onSendersHost                   // it has sent none at all, and may be the sender on a new connection
	sendsNothing                    // it has sent none at all, for example because it has just started
	sendsElsewhere                  // it has sent half messages only to other topics
)

// closenessTo returns what the half messages of a connection say about it: sendsTopic, sendsNothing or sendsElsewhere.
func (s *senders) closenessTo(conn Conn, producerGroup, topic string) closeness {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.byConn[conn.ID()]
	switch {
	case c == nil || c.byGroup[producerGroup] == nil:
		return sendsNothing
	case c.byGroup[producerGroup].topics[topic]:
		return sendsTopic
	case c.topics >= maxTopics:
		return sendsNothing
	}
	return sendsElsewhere
}

// closeChecks is the number of checks that go only to the closest producers. Later ones go to all members in turn,
// because those may hang, or leave the answer to a service that sends nothing.
const closeChecks = 3

// closest returns the members that may get the next check of a transaction. from is the address of its sender, and
// checks the number of its earlier checks.
func (m *Manager) closest(a *about, from netip.AddrPort, checks int32, members []group.Peer) []group.Peer {
	if len(members) < 2 || checks >= closeChecks {
		return members
	}
	ranks := make([]closeness, len(members))
	for i, p := range members {
		ranks[i] = m.senders.closenessTo(p, a.group, a.topic)
		switch addr, _ := netip.ParseAddrPort(p.RemoteAddr()); {
		case addr == from && checks == 0:
			ranks[i] = itsSender
		case addr.Addr() == from.Addr() && ranks[i] == sendsNothing:
			ranks[i] = onSendersHost
		}
	}
	best := slices.Min(ranks)
	var list []group.Peer
	for i, p := range members {
		if ranks[i] == best {
			list = append(list, p)
		}
	}
	return list
}

// AdmitAnswer returns an error if a producer must not end a transaction with its answer to a check. conn may be nil.
//
// A producer that sends only to other topics may commit, because it has found the transaction in its database. Its
// rollback only says that it has not.
func (m *Manager) AdmitAnswer(conn Conn, half *Half, d Decision) error {
	if conn == nil {
		return nil
	}
	producerGroup, topic := string(half.Group), string(half.Topic)
	if err := m.checkNamespace(conn, producerGroup, topic); err != nil {
		return err
	}
	if d != Rollback || m.senders.closenessTo(conn, producerGroup, topic) != sendsElsewhere {
		return nil
	}
	m.Unknown(half.Record.QueueOffset)
	m.senders.overruled.Failed(m.cfg.Logger, slog.LevelWarn,
		"a rollback is ignored, because its producer sends only to other topics: give each service its own producer group",
		"topic", topic, "group", producerGroup)
	return protocol.Errorf(protocol.NoPermission,
		"this producer has sent no transaction to topic %s, so it cannot roll one back: give each service its own producer group", topic)
}
