// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package transaction

// Some clients add their namespace to topics, but not to the producer group. Producers of several namespaces then meet
// in one group, and their heartbeats do not tell them apart. A producer that is asked about a transaction of another
// namespace does not find it in its database, and rolls it back. So the broker learns the namespaces of a connection
// from the half messages that arrive on it.
//
// Client ids and addresses are no evidence, because two environments can have the same ones.

import (
	"log/slog"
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
	maxGroupName = 255  // bytes, which is also the limit of RocketMQ's clients
)

// senders records to which namespaces each connection has sent half messages.
type senders struct {
	mu     vsync.Mutex
	byConn map[uint64]*sender
	// inNamespace is the set of the producer groups in which a connection has sent to a topic with a namespace.
	inNamespace map[string]bool
	waiting     faultlog.Fault
}

type sender struct {
	conn       Conn
	namespaces map[string][]string // by producer group; "" stands for the topics without a namespace
	uses       int
}

// separates reports whether the members of a producer group may be in another namespace than a topic.
func (m *Manager) separates(producerGroup, topic string) bool {
	if m.cfg.Namespaces == nil || !m.cfg.Namespaces() {
		return false
	}
	own := namespace.OfName(producerGroup)
	return own == "" || own != namespace.OfName(topic)
}

// NoteSender records that a connection sends a half message. conn is nil for an endpoint in this process.
func (m *Manager) NoteSender(conn Conn, producerGroup []byte, topic string) {
	if conn == nil || len(producerGroup) > maxGroupName || !m.separates(string(producerGroup), topic) {
		return
	}
	s := &m.senders
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.byConn[conn.ID()]
	if c == nil {
		c = &sender{conn: conn, namespaces: map[string][]string{}}
		s.byConn[conn.ID()] = c
	}
	name := namespace.OfName(topic)
	known := c.namespaces[string(producerGroup)]
	if c.uses >= maxUses || slices.Contains(known, name) {
		return
	}
	c.uses++
	c.namespaces[string(producerGroup)] = append(known, name)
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
		for producerGroup, names := range c.namespaces {
			if len(names) > 1 || names[0] != "" {
				s.inNamespace[producerGroup] = true
			}
		}
	}
}

// of returns the namespaces to which a connection has sent in a producer group. The caller must not modify them.
func (s *senders) of(conn Conn, producerGroup string) []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c := s.byConn[conn.ID()]; c != nil {
		return c.namespaces[producerGroup]
	}
	return nil
}

// needsEvidence reports whether a transaction must not be checked with a member that has sent nothing yet.
func (m *Manager) needsEvidence(a *about) bool {
	if !m.separates(a.group, a.topic) || a.group == a.topic { // the group of a gRPC producer is its topic
		return false
	}
	m.senders.mu.Lock()
	defer m.senders.mu.Unlock()
	return namespace.OfName(a.topic) != namespace.OfName(a.group) || m.senders.inNamespace[a.group]
}

// inNamespaceOf returns those members of a transaction's producer group that are in the namespace of its topic.
func (m *Manager) inNamespaceOf(a *about, members []group.Peer) []group.Peer {
	if len(members) == 0 || !m.separates(a.group, a.topic) {
		return members
	}
	name := namespace.OfName(a.topic)
	strict := m.needsEvidence(a)
	members = slices.DeleteFunc(slices.Clone(members), func(p group.Peer) bool {
		known := m.senders.of(p, a.group)
		// A producer that has returned without a heartbeat may have used another namespace on its former connection.
		returned := m.cfg.Confirmed != nil && !m.cfg.Confirmed(p) && a.group != a.topic
		return (strict || returned || len(known) > 0) && !slices.Contains(known, name)
	})
	if len(members) == 0 {
		m.senders.waiting.Failed(m.cfg.Logger, slog.LevelWarn,
			"a transaction is not checked until a producer of its group sends another one in the same namespace: "+
				"name the producer group NAMESPACE%GROUP to avoid this wait",
			"topic", a.topic, "group", a.group)
	}
	return members
}

// outlivesRetention reports whether a transaction is kept beyond Settings.Reserved. That is the case while its group
// has members, which the broker may have left unasked only because it did not know their namespace.
func (m *Manager) outlivesRetention(a *about) bool {
	return m.needsEvidence(a) && len(m.cfg.Producers(a.group)) > 0
}

// AdmitAnswer returns an error if the answer to a check comes from a producer that is known to be in another namespace
// than the transaction. A former master of an earlier release may have asked it. conn may be nil.
func (m *Manager) AdmitAnswer(conn Conn, half *Half) error {
	producerGroup, topic := string(half.Group), string(half.Topic)
	if conn == nil || !m.separates(producerGroup, topic) {
		return nil
	}
	known := m.senders.of(conn, producerGroup)
	if len(known) == 0 || slices.Contains(known, namespace.OfName(topic)) {
		return nil
	}
	return protocol.Errorf(protocol.NoPermission,
		"the transaction belongs to another namespace than this producer: name the producer group NAMESPACE%%GROUP")
}
