// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package proxy

import (
	"sync"
	"time"
)

// roundTime is the time in which all queues of a busy topic have their turn.
const roundTime = 50 * time.Millisecond

// queueTurns spreads the messages that may go to any queue evenly over the queues of a topic.
//
// At a low rate, each message goes to the next queue. At a high rate, a queue gets several messages in a row. The
// messages in flight are then mostly at one broker group, whose replicas store them with one write and one sync.
type queueTurns struct {
	mu      sync.Mutex
	turn    uint32 // selects the queue
	used    int    // the number of messages in this turn
	perTurn int

	// count is the number of messages since the time countedFrom.
	count       int
	countedFrom time.Time
}

// next returns the index of the queue for the next message.
func (t *queueTurns) next(queues int32) int32 {
	t.mu.Lock()
	defer t.mu.Unlock()
	if elapsed := time.Since(t.countedFrom); elapsed >= roundTime {
		t.perTurn = int(float64(t.count) / float64(queues) * float64(roundTime) / float64(elapsed))
		t.count, t.countedFrom = 0, time.Now()
	}
	if t.used >= t.perTurn {
		t.turn++
		t.used = 0
	}
	t.count++
	t.used++
	return int32(t.turn % uint32(queues))
}
