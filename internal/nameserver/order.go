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
	ordered := isOrdered(c)
	if ordered && protocol.CanWrite(c.Perm) {
		queues = max(c.WriteQueueNums, 0)
	}
	_, lost := t.lost[name].queues[c.TopicName]
	if before, was := g.ordered[c.TopicName]; !lost && was == ordered && before == queues {
		return
	}
	delete(t.lost[name].queues, c.TopicName)
	delete(g.ordered, c.TopicName)
	if ordered {
		g.ordered[c.TopicName] = queues
	}
	t.topics[c.TopicName].clearEncodedLocked()
}

// lostGroup describes a broker group whose brokers are all down.
type lostGroup struct {
	cluster string
	// queues holds the group's last brokerGroup.ordered.
	queues map[string]int32
}

// loseGroupLocked keeps the ordered queues of a group whose last broker is gone. Only controllers can tell whether it will return.
func (t *routeTable) loseGroupLocked(g *brokerGroup) {
	name := g.data.BrokerName
	if t.lost == nil || len(g.ordered) == 0 {
		return
	}
	queues := map[string]int32{}
	maps.Copy(queues, t.lost[name].queues)
	maps.Copy(queues, g.ordered)
	t.lost[name] = lostGroup{cluster: g.data.Cluster, queues: queues}
}

// keepLostGroups switches loseGroupLocked on.
func (t *routeTable) keepLostGroups() {
	t.lock()
	defer t.unlock()
	t.lost = map[string]lostGroup{}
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
	for name := range t.lost[group].queues {
		if p := t.topics[name]; p != nil {
			p.clearEncodedLocked()
		}
	}
	delete(t.lost, group)
}

// keepOrderLocked adds an orderTopicConf to the route of an ordered topic that lacks a master, unless it has a configured one.
func (t *routeTable) keepOrderLocked(topic string, r *protocol.TopicRouteData, o routeOptions) {
	if r.OrderTopicConf != "" {
		return
	}
	queues, incomplete := map[string]int32{}, false
	for group, lost := range t.lost {
		if n := lost.queues[topic]; n > 0 {
			queues[group], incomplete = n, true
		}
	}
	for _, q := range protocol.ParseOrderConf(o.defined) {
		if t.needsDefinitionLocked(topic, q.BrokerName) {
			queues[q.BrokerName], incomplete = q.WriteQueueNums, true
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

// needsDefinitionLocked reports whether the metadata decides how many queues a broker group has of a topic. It does not
// if the group has registered the topic, or was not writable when it went down: a broker's own settings can close it.
func (t *routeTable) needsDefinitionLocked(topic, group string) bool {
	if g := t.brokers[group]; g != nil && g.topics[topic] != nil {
		return false
	}
	n, known := t.lost[group].queues[topic]
	return !known || n > 0
}
