// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import "github.com/goddard-mq/goddard/internal/wire/multisend"

// queueShares decides which queue of a topic gets each burst: a set of messages that are waiting to be sent at the same
// time. It has two goals:
//   - The messages of a burst go to the same queue, if possible. Sending, storing and pulling them then takes fewer
//     operations than if they were spread over many queues.
//   - Over time, every queue gets about the same share of the messages. So later bursts go to other queues.
//
// The zero value is ready to use.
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

// gather changes the destination of unsent messages, so that they can share a request. For example, three messages that
// were meant for the queues 0, 1 and 2 of a topic may all go to queue 0. If the messages need several requests, gather
// chooses a queue for each request.
//
// A message keeps its queue if it must go to a particular queue or broker, or if it needs a request of its own.
func (s *queueShares) gather(sends []*asyncSend) {
	size := 0
	for _, a := range sends {
		// Do not move a message to another queue in these cases:
		//   - The message's sharding key has selected the queue.
		//   - The topic drops duplicates. Another queue could be on another broker, and a broker recognizes a duplicate
		//     only if it has stored the original message.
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

// assignBurst sets the same destination queue in all messages of s.burst. It then empties s.burst.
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
