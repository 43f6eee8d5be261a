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
	// used holds, by topic and index of the queue, how many of its future turns a queue has already used for a burst.
	used map[string][]int
}

func newRoundRobin() *roundRobin {
	return &roundRobin{counts: map[string]uint32{}, used: map[string][]int{}}
}

// next chooses one of the given queues by round robin. The list must not be empty.
//
// The preferences narrow the choice to certain brokers. For example, a producer passes "healthy and not tried yet", and
// then "not tried yet". next uses the first preference that at least one broker meets, and chooses among the queues of
// the brokers that meet it. If there is no such preference, it chooses among all queues.
func (r *roundRobin) next(topic string, queues []protocol.MessageQueue, preferences ...func(broker string) bool) protocol.MessageQueue {
	return queueAt(r.count(topic), queues, preferences...)
}

// queueAt returns the queue for turn n. See roundRobin.next for the other arguments.
func queueAt(n uint32, queues []protocol.MessageQueue, preferences ...func(broker string) bool) protocol.MessageQueue {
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
	return r.advanceLocked(topic, nil)
}

// unusedTurn returns the next turn that no burst has used in advance. queues is the number of the topic's queues.
func (r *roundRobin) unusedTurn(topic string, queues int) uint32 {
	r.mu.Lock()
	defer r.mu.Unlock()
	used := r.used[topic]
	if len(used) != queues {
		used = nil
	}
	return r.advanceLocked(topic, used)
}

// useAhead records that the queue of a turn has got extra messages in that turn. unusedTurn skips the queue as often,
// so that all queues get the same share over time.
func (r *roundRobin) useAhead(topic string, queues int, turn uint32, extra int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.used[topic]) != queues {
		r.used[topic] = make([]int, queues)
	}
	r.used[topic][turn%uint32(queues)] += extra
}

// advanceLocked returns the next turn of a topic. It skips the turns that are counted in used, and subtracts them there.
func (r *roundRobin) advanceLocked(topic string, used []int) uint32 {
	n, ok := r.counts[topic]
	if !ok {
		n = rand.Uint32()
	}
	for queues := uint32(len(used)); queues > 0 && used[n%queues] > 0; n++ {
		used[n%queues]--
	}
	r.counts[topic] = n + 1
	return n
}

// queueByKey returns the queue for a sharding key. Java producers choose the same queue for that key.
func queueByKey(key string, queues []protocol.MessageQueue) protocol.MessageQueue {
	return queues[message.QueueOfKey(key, len(queues))]
}
