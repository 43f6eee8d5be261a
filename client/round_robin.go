// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"math/rand/v2"
	"sync"

	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// roundRobin distributes sends over the queues of a topic. It starts at a random queue.
type roundRobin struct {
	mu     sync.Mutex
	counts map[string]uint32 // one counter per topic; it starts at a random value, and grows by 1 with each choice
}

func newRoundRobin() *roundRobin { return &roundRobin{counts: map[string]uint32{}} }

// next chooses one of the given queues by round robin. The list must not be empty.
//
// The preferences narrow the choice to certain brokers. For example, a producer passes "healthy and not tried yet", and
// then "not tried yet". next uses the first preference that at least one broker meets, and chooses among the queues of
// the brokers that meet it. If there is no such preference, it chooses among all queues.
func (r *roundRobin) next(topic string, queues []protocol.MessageQueue, preferences ...func(broker string) bool) protocol.MessageQueue {
	n := r.count(topic)
	q := queues[n%uint32(len(queues))]
	for _, prefers := range preferences {
		if prefers(q.BrokerName) {
			return q
		}
		var passed []protocol.MessageQueue
		for _, other := range queues {
			if prefers(other.BrokerName) {
				passed = append(passed, other)
			}
		}
		if len(passed) > 0 {
			return passed[n%uint32(len(passed))]
		}
	}
	return q
}

func (r *roundRobin) count(topic string) uint32 {
	r.mu.Lock()
	defer r.mu.Unlock()
	n, ok := r.counts[topic]
	if !ok {
		n = rand.Uint32()
	}
	r.counts[topic] = n + 1
	return n
}

// queueByKey returns the queue for a sharding key. Java producers choose the same queue for that key.
func queueByKey(key string, queues []protocol.MessageQueue) protocol.MessageQueue {
	return queues[message.QueueOfKey(key, len(queues))]
}
