// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package nameserver

import (
	"maps"

	"github.com/goddard-mq/goddard/internal/wire/attr"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Producers choose the queue of a key by the number of writable queues, and leave out groups without a master. So during a failover, most
// keys would move to other queues, and overtake their earlier messages. For ordered topics, the route of such a moment has an orderTopicConf
// with all queues: clients use that instead of their own list. Messages for the group fail until it has a master, and the others stay where
// they are. While all groups have a master, the route is that of RocketMQ.

// isOrdered reports whether the route of a topic keeps the queues of a group without a master. A topic with a deduplication window does not
// need that: its producers keep to one group for each key (route.Homes).
func isOrdered(c *protocol.TopicConfig) bool {
	why := attr.DependsOnKeyPlaces(c, attr.KeyUse{})
	return why != attr.KeysMayMove && why != attr.KeysDedup
}

// setOrderLocked stores how many writable queues a group has registered of a topic, if that is ordered. The group has queues of the topic.
func (t *routeTable) setOrderLocked(g *brokerGroup, c *protocol.TopicConfig) {
	name, queues := g.data.BrokerName, int32(0)
	if isOrdered(c) && protocol.CanWrite(c.Perm) {
		queues = max(c.WriteQueueNums, 0)
	}
	if _, lost := t.lost[name][c.TopicName]; !lost && g.ordered[c.TopicName] == queues {
		return
	}
	delete(t.lost[name], c.TopicName)
	delete(g.ordered, c.TopicName)
	if queues > 0 {
		g.ordered[c.TopicName] = queues
	}
	t.topics[c.TopicName].clearEncodedLocked()
}

// loseGroupLocked keeps the ordered queues of a group whose last broker is gone. Only controllers can tell whether it will return.
func (t *routeTable) loseGroupLocked(g *brokerGroup) {
	name := g.data.BrokerName
	if t.lost == nil || len(g.ordered) == 0 {
		return
	}
	if t.lost[name] == nil {
		t.lost[name] = map[string]int32{}
	}
	maps.Copy(t.lost[name], g.ordered)
}

// keepLostGroups switches loseGroupLocked on.
func (t *routeTable) keepLostGroups() {
	t.lock()
	defer t.unlock()
	t.lost = map[string]map[string]int32{}
}

// forgetLostGroups forgets the lost groups that the controllers do not know.
func (t *routeTable) forgetLostGroups(masters map[string]string) {
	var unknown []string
	t.mu.RLock()
	for name := range t.lost {
		if _, known := masters[name]; !known {
			unknown = append(unknown, name)
		}
	}
	t.mu.RUnlock()
	for _, name := range unknown {
		t.lock()
		t.forgetLostLocked(name)
		t.unlock()
	}
}

func (t *routeTable) forgetLostLocked(group string) {
	for name := range t.lost[group] {
		if p := t.topics[name]; p != nil {
			p.clearEncodedLocked()
		}
	}
	delete(t.lost, group)
}

// keepOrderLocked adds an orderTopicConf to the route of an ordered topic that lacks a master, unless it has a configured one.
func (t *routeTable) keepOrderLocked(topic string, r *protocol.TopicRouteData) {
	if r.OrderTopicConf != "" {
		return
	}
	queues, incomplete := map[string]int32{}, false
	for group, topics := range t.lost {
		if n := topics[topic]; n > 0 {
			queues[group], incomplete = n, true
		}
	}
	for _, q := range r.QueueDatas {
		switch g := t.brokers[q.BrokerName]; {
		case g.data.Master() == "" && g.ordered[topic] > 0: // the route may have lost the permission, for an acting master
			queues[q.BrokerName], incomplete = g.ordered[topic], true
		case g.data.Master() != "" && protocol.CanWrite(q.Perm) && q.WriteQueueNums > 0:
			queues[q.BrokerName] = q.WriteQueueNums
		}
	}
	total := 0
	for _, n := range queues {
		total += int(n)
	}
	if incomplete && total <= protocol.MaxQueues {
		r.OrderTopicConf = protocol.FormatOrderConf(queues)
	}
}
