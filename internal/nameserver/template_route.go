// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package nameserver

// This file chooses the broker groups of a topic that its first messages create.
//
// A producer that finds no route for its topic asks for the route of the template TBW102, and sends to the brokers in
// it. Each of them then creates the topic. The name server leaves only the groups for that topic in the template's
// route. RocketMQ's clients do not name the topic in that request, so it remembers which route each connection has just
// missed.

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/routing/topicplace"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// limitsTopicGroups reports whether a new topic gets only topicplace.UsualCount broker groups. That waits until no
// broker can be older than format 11: such a broker loses a reply whose requester is connected only to other groups.
func limitsTopicGroups(store *metadata.Store) bool { return store.FinishedFormat() >= dataformat.V11 }

const (
	// missedFor is how long after a missing route a request for the template is taken to be for that topic.
	missedFor = 3 * time.Second
	// maxMissed is the number of connections whose missing route is remembered.
	maxMissed = 4096
)

// templateRoutes narrows the route of the template to the broker groups of a new topic.
type templateRoutes struct {
	table    *routeTable
	metadata *metadata.Store

	mu sync.Mutex
	// missed has the last missing route of each connection, by the id of the connection.
	missed map[uint64]missedRoute
}

type missedRoute struct {
	topic string
	at    time.Time
}

// hasFewGroups reports whether a name is that of a topic that gets only some broker groups.
func hasFewGroups(topic string) bool {
	return protocol.CheckTopic(topic) == nil && !topicplace.BelongsEverywhere(topic)
}

// noteMissing records that a connection has asked for a topic without a route.
func (t *templateRoutes) noteMissing(conn uint64, topic string) {
	if !hasFewGroups(topic) {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.missed == nil || len(t.missed) >= maxMissed {
		t.missed = map[uint64]missedRoute{}
	}
	t.missed[conn] = missedRoute{topic, time.Now()}
}

// lastMissing returns the topic whose route a connection has just missed, or "".
func (t *templateRoutes) lastMissing(conn uint64) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	if last, found := t.missed[conn]; found && time.Since(last.at) < missedFor {
		return last.topic
	}
	return ""
}

// narrow returns the encoded route of the template for a connection. body is the route with all broker groups.
// named is the new topic, if the request names it.
func (t *templateRoutes) narrow(conn uint64, named string, body []byte, d javajson.Dialect) []byte {
	topic := cmp.Or(named, t.lastMissing(conn))
	if !hasFewGroups(topic) || !limitsTopicGroups(t.metadata) {
		return body
	}
	var r protocol.TopicRouteData
	if javajson.Unmarshal(body, &r) != nil || len(r.BrokerDatas) <= topicplace.UsualCount {
		return body
	}
	chosen := t.table.groupsIn(&r).Choose(topic, topicplace.UsualCount, t.holders(topic))
	dropped := map[string]bool{}
	for _, b := range r.BrokerDatas {
		if !slices.Contains(chosen, b.BrokerName) {
			dropped[b.BrokerName] = true
		}
	}
	if len(dropped) == len(r.BrokerDatas) { // All groups of the topic are down. The others tell the producer so.
		return body
	}
	dropBrokers(&r, dropped)
	return javajson.Marshal(&r, d)
}

// holders returns the broker groups to which the metadata gives a topic. They may not have registered it yet.
func (t *templateRoutes) holders(topic string) []string {
	var d metadata.Definition
	if e, exists := t.metadata.Get(metadata.Topics, topic); !exists || e.Decode(&d) != nil {
		return nil
	}
	existing := t.metadata.BrokerGroups()
	return slices.DeleteFunc(d.Groups, func(group string) bool { return existing[group] == "" })
}

// groupsIn returns the broker groups in a route. Their load is their number of topics, which needs no counting.
func (t *routeTable) groupsIn(r *protocol.TopicRouteData) topicplace.Groups {
	writable := map[string]bool{}
	for _, q := range r.QueueDatas {
		writable[q.BrokerName] = protocol.CanWrite(q.Perm) && q.WriteQueueNums > 0
	}
	t.mu.RLock()
	defer t.mu.RUnlock()
	groups := make(topicplace.Groups, len(r.BrokerDatas))
	for i, b := range r.BrokerDatas {
		groups[i] = topicplace.Group{
			Name:   b.BrokerName,
			Rack:   b.ZoneName,
			Closed: b.Master() == "" || !writable[b.BrokerName],
		}
		if g := t.brokers[b.BrokerName]; g != nil {
			groups[i].Load = int64(len(g.topics))
		}
	}
	return groups
}
