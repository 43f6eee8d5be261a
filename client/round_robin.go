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
	counts map[string]uint32 // number of calls of next by topic, from a random number on
}

func newRoundRobin() *roundRobin { return &roundRobin{counts: map[string]uint32{}} }

// next returns the next queue of a topic in turn. The tests say which brokers to prefer: next chooses among the queues
// whose broker passes the first test. If no broker passes, it tries the second test, and so on. If all tests fail, it
// chooses among all queues.
//
// The turns of skipped queues are spread over the remaining queues. The list of queues must not be empty.
func (r *roundRobin) next(topic string, queues []protocol.MessageQueue, tests ...func(broker string) bool) protocol.MessageQueue {
	n := r.count(topic)
	q := queues[n%uint32(len(queues))]
	for _, test := range tests {
		if test(q.BrokerName) {
			return q
		}
		var passed []protocol.MessageQueue
		for _, other := range queues {
			if test(other.BrokerName) {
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

// queueByKey returns the queue for a sharding key, the same as Java producers use.
func queueByKey(key string, queues []protocol.MessageQueue) protocol.MessageQueue {
	return queues[message.QueueOfKey(key, len(queues))]
}
