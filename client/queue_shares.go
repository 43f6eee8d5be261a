// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import "github.com/goddard-mq/goddard/internal/wire/multisend"

// queueShares directs messages that are sent to a topic at the same time to a single queue. That takes fewer send
// requests, appends and pulls than spreading them over several queues. Later bursts go to other queues, so that all
// queues get an equal share over time. The zero value is ready to use.
type queueShares struct {
	// owed holds for each queue the number of messages that the round robin has given to the queue, minus the number of
	// messages that were really sent there.
	owed map[queueOfTopic]int
	run  []*asyncSend // the sends that go to the next queue
}

// queueOfTopic identifies a queue among those of one topic.
type queueOfTopic struct {
	broker string
	id     int
}

// gather assigns the given sends to as few queues as possible, so that they can share requests. It splits them into
// groups that fit into one request, and gives each group one queue. Sends that need a particular queue or broker, or a
// request of their own, are left unchanged.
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

// moveRun assigns all sends in s.run to the same queue, and empties s.run.
//
// Each send already has a queue, chosen by round robin. moveRun considers only those queues, because the producer has
// already found their brokers to be connected and usable. To keep the load even, it takes the queue that has so far
// received the fewest messages compared with what round robin would have given it.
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
