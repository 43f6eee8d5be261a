// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package nameserver

// A client in RocketMQ's zone mode names its zone in each request for a route. RocketMQ then hides the broker groups of
// other zones, also from consumers. In Goddard, masters move between zones, so some queues would have no reader. The
// route therefore keeps all groups, and only those of other zones lose the permission to write.

import (
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/wire/attr"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// preferredZone returns the zone to which the sends of a client should keep, or "".
func (h *topicHandler) preferredZone(q *protocol.RouteRequest) string {
	// Producers use the route of the template for new topics, which would exist only in the zone of their first producer.
	if !q.ZoneMode || q.Topic == protocol.TopicDefault {
		return ""
	}
	if _, listed := h.kv.get(protocol.NamespaceOrderTopics, q.Topic); listed {
		return ""
	}
	return strings.TrimSpace(q.ZoneName)
}

// routeInZone is like route, but only the groups whose master is in a zone are writable. ok is false if the client needs
// the usual route: the zone has no master that accepts sends, or all producers must have the same queues.
func (t *routeTable) routeInZone(name, zone string, d javajson.Dialect, o routeOptions) (body []byte, ok bool) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	p := t.topics[name]
	if p == nil || p.needsSameQueues() {
		return nil, false
	}
	if !slices.ContainsFunc(p.queues, func(q brokerQueues) bool { return q.group.leadsIn(zone) && q.writable() }) {
		return nil, false
	}
	r := t.assembleLocked(name, p, o)
	t.keepOrderLocked(name, r, o)
	if r.OrderTopicConf != "" {
		return nil, false
	}
	for i := range r.QueueDatas {
		if q := &r.QueueDatas[i]; !t.brokers[q.BrokerName].leadsIn(zone) {
			q.Perm &^= protocol.PermWrite
		}
	}
	return t.encodeRouteLocked(r, d), true
}

// leadsIn reports whether the group has a master in a zone. As in RocketMQ, the case of the name does not matter.
func (g *brokerGroup) leadsIn(zone string) bool {
	return g.data.Master() != "" && strings.EqualFold(g.data.ZoneName, zone)
}

func (q *brokerQueues) writable() bool { return protocol.CanWrite(q.Perm) && q.WriteQueueNums > 0 }

// needsSameQueues reports whether the producers of all zones must have the same list of queues.
func (p *topic) needsSameQueues() bool {
	return len(p.mappings) > 0 || slices.ContainsFunc(p.queues, func(q brokerQueues) bool { return q.keysStay })
}

// setKeysStayLocked stores whether the keys of a topic must stay in their queues. The group has queues of the topic.
func (t *routeTable) setKeysStayLocked(g *brokerGroup, c *protocol.TopicConfig) {
	p := t.topics[c.TopicName]
	i, _ := p.find(g.data.BrokerName)
	why := attr.DependsOnKeyPlaces(c, attr.KeyUse{ReadInOrder: c.Attributes[attr.ReadInOrder] != ""})
	// A window without keys also needs a repeated message to reach the same group, wherever its master is now.
	p.queues[i].keysStay = why != attr.KeysMayMove || protocol.DedupOf(c.Attributes).On()
}

// setZoneLocked stores the zone of a group's master. Slaves are in other zones, and do not change it.
func (t *routeTable) setZoneLocked(g *brokerGroup, r *registration) {
	if r.id == protocol.MasterID && g.data.ZoneName != r.zone {
		g.data.ZoneName = r.zone
		t.brokerChangedLocked(g)
	}
}
