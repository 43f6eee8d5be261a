// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// GET_CLOSED_ROUTES (902176, Goddard only).

package nameserver

import (
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func (h *topicHandler) closed(*remoting.Exchange) (*remoting.Command, error) {
	return &remoting.Command{Body: javajson.Marshal(h.table.closedRoutes(), javajson.Standard)}, nil
}

// closedRoutes returns what is closed for sends, by cluster.
func (t *routeTable) closedRoutes() map[string]protocol.ClosedRoutes {
	t.mu.RLock()
	defer t.mu.RUnlock()
	all := map[string]protocol.ClosedRoutes{}
	closed := map[*brokerGroup]bool{}
	hasOpen := map[string]bool{}
	for _, g := range t.brokers {
		if g.data.Master() == "" {
			continue
		}
		closed[g] = g.isClosed()
		cluster := g.data.Cluster
		hasOpen[cluster] = hasOpen[cluster] || !closed[g]
		all[cluster] = protocol.ClosedRoutes{All: !hasOpen[cluster]}
	}
	mayTakeSends := func(q brokerQueues) bool {
		isClosed, hasMaster := closed[q.group]
		return !hasMaster || (!isClosed && protocol.CanWrite(q.Perm) && q.WriteQueueNums > 0)
	}
	for name, p := range t.topics {
		if len(p.queues) == 0 || slices.ContainsFunc(p.queues, mayTakeSends) || t.ofBrokersLocked(name) {
			continue
		}
		cluster := p.queues[0].group.data.Cluster
		routes := all[cluster]
		switch {
		case routes.All:
		case slices.ContainsFunc(p.queues, func(q brokerQueues) bool { return !closed[q.group] }):
			routes.ReadOnly = withFirst(routes.ReadOnly, name)
		default:
			routes.Stranded = withFirst(routes.Stranded, name)
		}
		all[cluster] = routes
	}
	return all
}

// isClosed reports whether a broker group offers no queue for sends, whatever the settings of its topics are. The
// registration has only the result of both, so a topic shows it that each broker creates with all permissions.
func (g *brokerGroup) isClosed() bool {
	p := g.topics[protocol.TopicSelfTest]
	if p == nil {
		return false
	}
	i, found := p.find(g.data.BrokerName)
	return found && !protocol.CanWrite(p.queues[i].Perm)
}

// ofBrokersLocked reports whether brokers create a topic for themselves, so that no application sends to it.
func (t *routeTable) ofBrokersLocked(name string) bool {
	cluster := strings.TrimSuffix(name, protocol.ReplyTopic(""))
	return protocol.IsSystemTopic(name) || strings.HasPrefix(name, "RMQ_SYS_") || strings.HasPrefix(name, "%") ||
		t.brokers[name] != nil || t.clusters[cluster] != nil
}

// withFirst adds a name to a sorted list, and keeps the first protocol.MaxClosedTopics.
func withFirst(names []string, name string) []string {
	i, _ := slices.BinarySearch(names, name)
	names = slices.Insert(names, i, name)
	return names[:min(len(names), protocol.MaxClosedTopics)]
}
