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

// recentQueues holds the queues of topics, including those of brokers that were lost a short time ago and are probably restarting.
//
// Name servers remove a broker from the routes as soon as its connection breaks. If a producer then selected among the other
// queues, messages with the same sharding key would get into two queues, and lose their order. And a consumer that gave up the
// queues of the broker would not notice its return before the next refresh of the routes.
//
// RocketMQ's clients also keep the queues of a lost broker for about this long, because they refresh routes only at
// fixed intervals.
type recentQueues struct {
	keep time.Duration // how long a lost broker keeps its queues

	// mu guards topics.
	mu     sync.Mutex
	topics map[string]*topicQueues
}

type topicQueues struct {
	route *route.Route // the latest
	all   []protocol.MessageQueue
	lost  map[string]time.Time // brokers whose queues are in all, but not in route, and since when
}

func newRecentQueues(keep time.Duration) *recentQueues {
	return &recentQueues{keep: keep, topics: map[string]*topicQueues{}}
}

// add records the given queues, which come from the route r. It returns them together with the queues of recently lost
// brokers, sorted. The caller must not change the result.
func (c *recentQueues) add(r *route.Route, queues []protocol.MessageQueue, now time.Time) []protocol.MessageQueue {
	expired := func(lostAt time.Time) bool { return now.Sub(lostAt) >= c.keep }
	c.mu.Lock()
	defer c.mu.Unlock()
	old := c.topics[r.Topic]
	if old != nil && old.route == r && (len(old.lost) == 0 || !slices.ContainsFunc(slices.Collect(maps.Values(old.lost)), expired)) {
		return old.all
	}
	t := &topicQueues{route: r, all: queues, lost: map[string]time.Time{}}
	c.topics[r.Topic] = t
	// Before a topic is auto-created, its route is that of the template topic. The topic may be created on only some of
	// those brokers, so the others do not count as lost.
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
