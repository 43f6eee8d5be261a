// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package nameserver

// A name server has no setting for namespaces. It follows the brokers, which report enableNamespaces when they
// register. A broker without the setting would mix the messages of all namespaces, so a client that names a namespace
// gets no route that leads to such a broker.

import (
	"log/slog"
	"strconv"
	"strings"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// namespaceMode returns namespace.On if any live broker keeps namespaces apart.
func (t *routeTable) namespaceMode() namespace.Mode { return t.namespaceModeOf("") }

// namespaceModeOf is like namespaceMode for the brokers of one cluster. The name "" stands for all clusters.
func (t *routeTable) namespaceModeOf(cluster string) namespace.Mode {
	t.mu.RLock()
	defer t.mu.RUnlock()
	mode := namespace.Unknown
	for key, l := range t.live {
		if l.namespaces && (cluster == "" || key.cluster == cluster) {
			return namespace.On
		}
		mode = namespace.Off
	}
	return mode
}

// namespaceSetting returns the response to a request with namespace.QueryField.
func (t *routeTable) namespaceSetting(cluster string) (*remoting.Command, error) {
	mode := t.namespaceModeOf(cluster)
	if mode == namespace.Unknown {
		return nil, protocol.Errorf(protocol.SystemError, "no broker is registered")
	}
	resp := &remoting.Command{Code: protocol.Success}
	resp.Fields.Add(namespace.QueryField, strconv.FormatBool(mode == namespace.On))
	return resp, nil
}

// reportNamespaces marks the response to a broker if any broker of its cluster keeps namespaces apart.
func (t *routeTable) reportNamespaces(resp *remoting.Command, cluster string) {
	if t.namespaceModeOf(cluster) == namespace.On {
		resp.Fields.Add(namespace.QueryField, "true")
	}
}

// checkNamespaces returns an error if a broker of the topic does not keep namespaces apart.
func (t *routeTable) checkNamespaces(name string) error {
	t.mu.RLock()
	defer t.mu.RUnlock()
	p := t.topics[name]
	if p == nil {
		return nil
	}
	for _, q := range p.queues {
		for _, addr := range q.group.data.BrokerAddrs {
			if l := t.live[brokerKey{q.group.data.Cluster, addr}]; l != nil && !l.namespaces {
				return protocol.Errorf(protocol.ServiceNotAvailable,
					"broker %s at %s would ignore the namespace of topic %s: upgrade that broker, and set %s=true on it",
					l.name, addr, name, namespace.Setting)
			}
		}
	}
	return nil
}

// warnIfMixing logs a warning if a broker registers without namespaces while other brokers have them. A Java broker
// cannot give that warning itself.
func (h *brokerHandler) warnIfMixing(r *registration) {
	if !r.namespaces && h.table.namespaceMode() == namespace.On {
		h.mixing.Failed(h.log, slog.LevelWarn,
			"a broker ignores namespaces while others keep them apart, so its server may mix their messages: "+
				"upgrade it, and set "+namespace.Setting+"=true on all brokers",
			"broker", r.name, "id", r.id, "addr", r.addr)
	}
}

// setRetryGroupsLocked stores the owners of a retry topic that a broker group has just registered.
func (t *routeTable) setRetryGroupsLocked(g *brokerGroup, c *protocol.TopicConfig) {
	if !namespace.Ambiguous(c.TopicName) {
		return
	}
	queues := t.topics[c.TopicName].queues
	for i := range queues {
		if queues[i].group == g {
			queues[i].retryGroups = c.Attributes[protocol.AttrRetryGroups]
		}
	}
}

// retryGroups implements namespace.Edge.RetryGroups.
func (t *routeTable) retryGroups(name string) (groups []string) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if p := t.topics[name]; p != nil {
		for _, q := range p.queues {
			groups = append(groups, strings.Fields(q.retryGroups)...)
		}
	}
	return groups
}
