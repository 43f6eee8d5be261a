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
	// behind holds, for each queue, the number of messages that were moved to other queues, minus the number that were
	// moved to this queue. These counts help to give all queues a similar load.
	//
	// For example, three messages were meant for the queues A, B and C, but all go to A so that they can be sent
	// together. The counts are then -2 for A, and 1 for B and C. The next messages preferably go to B or C.
	behind map[queueOfTopic]int
	// burst holds unsent messages that will all be sent to the same queue of a broker. The method gather adds messages
	// until no more fit into one send request, or none are left.
	burst []*asyncSend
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
		// Do not move a message to another queue in these cases:
		//   - The message's sharding key has selected the queue.
		//   - The topic drops duplicates. The message's id or keys then determine which brokers must get the message.
		//   - The message must be sent in a request of its own.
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

// assignBurst moves all messages in s.burst to one queue, so that they can be sent, stored and pulled together. It then
// empties s.burst.
func (s *queueShares) assignBurst() {
	defer func() { s.burst = emptied(s.burst) }()
	if len(s.burst) < 2 {
		return
	}
	if s.behind == nil {
		s.behind = map[queueOfTopic]int{}
	}
	// Choose the one queue to which all messages in s.burst will go. The candidates are the queues that round robin has
	// already given to these messages, because their brokers are known to be connected and usable. To keep the load
	// even, take the candidate that is furthest below its fair share of messages.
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
