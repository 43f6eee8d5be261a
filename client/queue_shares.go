// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import "github.com/goddard-mq/goddard/internal/wire/multisend"

// queueShares chooses a single queue for a burst of messages of one topic. Messages in the same queue can be sent,
// stored and pulled together, which takes fewer operations. Later bursts go to other queues, so that all queues get an
// equal share over time. The zero value is ready to use.
type queueShares struct {
	// owed is the number of messages by which each queue is behind its equal share. For example, round robin assigns
	// one message each to the queues A, B and C, but moveRun moves all three to A. The values are then -2 for A, and 1
	// each for B and C.
	owed map[queueOfTopic]int
	run  []*asyncSend // the messages that gather has collected so far for one request
}

// queueOfTopic identifies a queue among those of one topic.
type queueOfTopic struct {
	broker string
	id     int
}

// gather changes the target queues of messages, so that the messages can share requests. It collects as many messages
// as fit into one request, gives them all the same queue, and repeats this with the remaining messages.
//
// gather does not change the queue of a message in these cases:
//   - The message must go to a particular queue or broker.
//   - The message cannot share a request with other messages.
func (s *queueShares) gather(sends []*asyncSend) {
	size := 0
	for _, a := range sends {
		// Skip a message if its queue was chosen explicitly, or if it needs a request of its own. Also skip it if its
		// topic deduplicates messages: it must then go to the broker group that its id or keys determine.
		if a.selected != (Queue{}) || a.route.Dedup || a.alone {
			continue
		}
		m := a.message()
		if len(s.run) == multisend.MaxMessages || size+m.Size() > multisend.MaxBytes {
			s.moveRun()
			size = 0
		}
		s.run = append(s.run, a)
		size += m.Size()
	}
	s.moveRun()
}

// moveRun gives one target queue to all messages in s.run, and empties s.run. That slice holds the messages that gather
// has collected for one request.
//
// Round robin has already assigned a queue to each message. The target is one of these queues, because their brokers
// are known to be connected and usable. To keep the load even, moveRun picks the queue that is furthest behind its
// equal share of the messages (s.owed).
func (s *queueShares) moveRun() {
	defer func() { s.run = emptied(s.run) }()
	if len(s.run) < 2 {
		return
	}
	if s.owed == nil {
		s.owed = map[queueOfTopic]int{}
	}
	var chosen *asyncSend
	most := 0
	for _, a := range s.run {
		q := queueOfTopic{a.queue.Broker, a.queue.ID}
		owed := s.owed[q] + 1
		s.owed[q] = owed
		if chosen == nil || owed > most {
			chosen = a
			most = owed
		}
	}
	s.owed[queueOfTopic{chosen.queue.Broker, chosen.queue.ID}] -= len(s.run)
	for _, a := range s.run {
		a.queue = chosen.queue
		a.trip.addr = chosen.trip.addr
		a.trip.conn = chosen.trip.conn
		a.trip.received = chosen.trip.received
	}
}
