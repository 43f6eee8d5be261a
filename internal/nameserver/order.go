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
// they are. The same holds for a group that is closed for writes, by the topic's permission or by WIPE_WRITE_PERM_OF_BROKER. Only a drained
// group gives up its keys, which its master permits (package lossguard). While all groups take sends, the route is that of RocketMQ.

// setOrderLocked stores how many queues for writing a group has registered of a topic, if that is ordered. The group has queues of the topic.
func (t *routeTable) setOrderLocked(g *brokerGroup, c *protocol.TopicConfig) {
	name, queues := g.data.BrokerName, int32(0)
	ordered := attr.RouteKeepsQueues(c)
	if ordered && (protocol.CanWrite(c.Perm) || !g.drained) {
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

// keepOrderLocked adds an orderTopicConf to the route of an ordered topic that lacks a master or is closed at some of its groups, unless
// it has a configured one.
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
	var open, closed bool
	for _, q := range r.QueueDatas {
		switch g := t.brokers[q.BrokerName]; {
		case g.data.Master() == "" && g.ordered[topic] > 0: // the route may have lost the permission, for an acting master
			queues[q.BrokerName], incomplete = g.ordered[topic], true
		case g.data.Master() != "" && protocol.CanWrite(q.Perm) && q.WriteQueueNums > 0:
			queues[q.BrokerName], open = q.WriteQueueNums, true
		case g.ordered[topic] > 0:
			queues[q.BrokerName], closed = g.ordered[topic], true
		}
	}
	total := 0
	for _, n := range queues {
		total += int(n)
	}
	if (incomplete || (open && closed)) && total <= protocol.MaxQueues {
		r.OrderTopicConf = protocol.FormatOrderConf(queues)
	}
}

// needsDefinitionLocked reports whether the metadata decides how many queues a broker group has of a topic. It does not
// if the group has registered the topic, or was drained when it went down: a broker's own settings can do that.
func (t *routeTable) needsDefinitionLocked(topic, group string) bool {
	if g := t.brokers[group]; g != nil && g.topics[topic] != nil {
		return false
	}
	n, known := t.lost[group].queues[topic]
	return !known || n > 0
}
