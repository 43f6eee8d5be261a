// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import "github.com/goddard-mq/goddard/internal/wire/multisend"

// queueShares lets a burst of messages for one topic stay at one queue, and keeps the load of the queues even. A run of
// messages in one queue needs fewer requests, appends and pulls than the same messages in several queues. The zero
// value is ready to use.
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

// gather changes the queues of the sends that may go to any queue. It moves as many of them to one queue as fit into a
// request.
func (s *queueShares) gather(sends []*asyncSend) {
	size := 0
	for _, a := range sends {
		// With a deduplication window, the id or the keys of a message determine its broker group.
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

// moveRun moves the sends in s.run to one queue, and empties s.run. It chooses among the queues that the round robin
// has given to these sends, because their brokers are known to be connected and not avoided. It takes the queue that is
// furthest behind its share.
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
