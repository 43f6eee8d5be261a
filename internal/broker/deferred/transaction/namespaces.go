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
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// separates reports whether the members of a producer group may be in another namespace than a topic.
func (m *Manager) separates(producerGroup, topic string) bool {
	if m.cfg.Namespaces == nil || !m.cfg.Namespaces() {
		return false
	}
	own := namespace.OfName(producerGroup)
	return own == "" || own != namespace.OfName(topic)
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
		known := m.senders.namespacesOf(p, a.group)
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

// checkNamespace returns an error if a producer is known to be in another namespace than a topic. A former master of an
// earlier release may have asked it.
func (m *Manager) checkNamespace(conn Conn, producerGroup, topic string) error {
	if !m.separates(producerGroup, topic) {
		return nil
	}
	known := m.senders.namespacesOf(conn, producerGroup)
	if len(known) == 0 || slices.Contains(known, namespace.OfName(topic)) {
		return nil
	}
	return protocol.Errorf(protocol.NoPermission,
		"the transaction belongs to another namespace than this producer: name the producer group NAMESPACE%%GROUP")
}
