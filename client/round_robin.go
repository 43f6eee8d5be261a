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

// next chooses one of the given queues by round robin. The list must not be empty.
//
// The functions in "tests" are filters for brokers, in order of preference. Only the first filter that accepts at least
// one of the queues' brokers is used. The result is a queue of an accepted broker, still chosen by round robin. If
// every filter rejects all brokers, the filters are ignored.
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

// queueByKey returns the queue for a sharding key. Java producers choose the same queue for that key.
func queueByKey(key string, queues []protocol.MessageQueue) protocol.MessageQueue {
	return queues[message.QueueOfKey(key, len(queues))]
}
