// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// recentQueues remembers the queues of a broker that has disappeared from a topic's route, because the broker is
// probably just restarting. It keeps them for one route refresh interval.
//
// Name servers remove a broker from the routes as soon as its connection breaks. Keeping the broker's queues avoids two
// problems:
//   - A producer would move sharding keys to other queues. Messages with the same key would lose their order.
//   - A consumer would stop pulling from the broker. After the broker's restart, the consumer would not resume before
//     the next route refresh.
//
// RocketMQ's clients behave similarly, because they notice a missing broker only at their next periodic refresh.
type recentQueues struct {
	keep time.Duration // how long the queues of a broker are kept after it disappears from the route

	// mu guards topics.
	mu     sync.Mutex
	topics map[string]*topicQueues
}

type topicQueues struct {
	route *route.Route // the topic's most recent route
	all   []protocol.MessageQueue
	// lost maps a broker's name to the time at which the broker disappeared from the route. The client keeps using that
	// broker's queues for a while, in case it is only restarting. After that, the entry is removed.
	lost map[string]time.Time
}

func newRecentQueues(keep time.Duration) *recentQueues {
	return &recentQueues{keep: keep, topics: map[string]*topicQueues{}}
}

// extend returns the queues of a topic that the client should use now, in sorted order. These are the given queues,
// which come from the route r, plus the queues of brokers that have recently disappeared from the route.
//
// The result is remembered for later calls, so the caller must not change it.
func (c *recentQueues) extend(r *route.Route, queues []protocol.MessageQueue, now time.Time) []protocol.MessageQueue {
	expired := func(lostAt time.Time) bool { return now.Sub(lostAt) >= c.keep }
	c.mu.Lock()
	defer c.mu.Unlock()
	old := c.topics[r.Topic]
	if old != nil && old.route == r && (len(old.lost) == 0 || !slices.ContainsFunc(slices.Collect(maps.Values(old.lost)), expired)) {
		return old.all
	}
	t := &topicQueues{route: r, all: queues, lost: map[string]time.Time{}}
	c.topics[r.Topic] = t
	// Until its topic is auto-created, a producer uses the route of the template topic (TBW102 by default). Do not keep
	// the queues of such a route.
	//
	// For example, the template is on brokers A and B, but the topic is created only on A. Keeping B's queues would
	// send messages to a broker that never had the topic.
	if old == nil || old.route.Template {
		return t.all
	}
	registered := map[string]bool{}
	for _, q := range queues {
		registered[q.BrokerName] = true
	}
	for _, b := range r.Brokers {
		registered[b.Name] = registered[b.Name] || b.Master() != ""
	}
	t.all = slices.Clone(queues)
	for _, q := range old.all {
		lostAt, lost := old.lost[q.BrokerName]
		if !lost {
			lostAt = now
		}
		if !registered[q.BrokerName] && !expired(lostAt) {
			t.lost[q.BrokerName] = lostAt
			t.all = append(t.all, q)
		}
	}
	slices.SortFunc(t.all, protocol.MessageQueue.Compare)
	return t.all
}
