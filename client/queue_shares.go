// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import "github.com/goddard-mq/goddard/internal/wire/multisend"

// queueShares chooses one common queue for each burst. A burst is a set of messages of one topic that are waiting to be
// sent at the same time. Messages in one queue can be sent, stored and pulled together, which takes fewer operations.
//
// Later bursts go to other queues, so that over time all queues get about the same number of messages. The zero value
// is ready to use.
type queueShares struct {
	// behind is used to spread the messages evenly. For each queue, it counts how many fewer messages the queue has
	// received than round robin would have given it.
	//
	// For example, round robin assigns one message each to the queues A, B and C, but assignBurst moves all three to A.
	// The counts are then 1 for B and C, and -2 for A. The next burst prefers B or C.
	behind map[queueOfTopic]int
	burst  []*asyncSend // the messages collected so far that will share one request and one queue
}

// queueOfTopic identifies a queue among those of one topic.
type queueOfTopic struct {
	broker string
	id     int
}

// gather moves messages to a common queue, so that they can share a request. It collects as many messages as fit into
// one request, gives them all the same queue, and repeats this with the remaining messages.
//
// A message keeps its queue if it must go to a particular queue or broker, or if it needs a request of its own.
func (s *queueShares) gather(sends []*asyncSend) {
	size := 0
	for _, a := range sends {
		// Skip a message if its queue was chosen explicitly, or if it needs a request of its own. Also skip it if its
		// topic deduplicates messages: it must then go to the broker group that its id or keys determine.
		if a.selected != (Queue{}) || a.route.Dedup || a.alone {
			continue
		}
		m := a.message()
		if len(s.burst) == multisend.MaxMessages || size+m.Size() > multisend.MaxBytes {
			s.assignBurst()
			size = 0
		}
		s.burst = append(s.burst, a)
		size += m.Size()
	}
	s.assignBurst()
}

// assignBurst gives all messages in s.burst the same queue, and empties s.burst. These messages are waiting to be sent
// to one topic at the same time. In one queue, they can be sent, stored and pulled together.
//
// Round robin has already assigned a queue to each of these messages. assignBurst chooses one of those queues, because
// their brokers are known to be connected and usable.
//
// To keep the load even, assignBurst prefers the queue that has lost the most messages to other queues in earlier
// calls. The map s.behind holds these counts.
func (s *queueShares) assignBurst() {
	defer func() { s.burst = emptied(s.burst) }()
	if len(s.burst) < 2 {
		return
	}
	if s.behind == nil {
		s.behind = map[queueOfTopic]int{}
	}
	var chosen *asyncSend
	most := 0
	for _, a := range s.burst {
		q := queueOfTopic{a.queue.Broker, a.queue.ID}
		owed := s.behind[q] + 1
		s.behind[q] = owed
		if chosen == nil || owed > most {
			chosen = a
			most = owed
		}
	}
	s.behind[queueOfTopic{chosen.queue.Broker, chosen.queue.ID}] -= len(s.burst)
	for _, a := range s.burst {
		a.queue = chosen.queue
		a.trip.addr = chosen.trip.addr
		a.trip.conn = chosen.trip.conn
		a.trip.received = chosen.trip.received
	}
}
