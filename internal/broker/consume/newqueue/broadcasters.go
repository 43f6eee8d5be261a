// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package newqueue

// A client in the mode BROADCASTING keeps its own offsets. It learns of a new queue up to a minute after the producers,
// and then starts at its end. So the master remembers which of these clients were connected when the queue appeared, and
// answers the first pull of each with the offset at which the queue has begun.

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// awaitTime is how long the master waits for the first pull of a client.
const awaitTime = 10 * time.Minute

// growth is a change that has added queues to a topic.
type growth struct {
	from   int32   // the id of the first new queue
	starts []int64 // the first new offset of each new queue
	// pulled has the ids of the new queues that each awaited client has pulled. Starter.mu guards it.
	pulled map[protocol.Broadcaster]map[int32]bool
}

// growths holds the recent growths by topic. Starter.mu guards the map.
type growths struct {
	byTopic map[string][]*growth
	count   atomic.Int64 // while it is 0, pulls take no lock
}

// await remembers the clients that must read the queues of a topic from an id on, each from its offset in starts.
func (s *Starter) await(name string, from int32, starts []int64, clients []protocol.Broadcaster) {
	if len(clients) == 0 || len(starts) == 0 {
		return
	}
	g := &growth{from: from, starts: starts, pulled: map[protocol.Broadcaster]map[int32]bool{}}
	for _, c := range clients {
		g.pulled[c] = map[int32]bool{}
	}
	all := &s.growths
	s.mu.Lock()
	defer s.mu.Unlock()
	all.byTopic[name] = append(all.byTopic[name], g)
	all.count.Add(1)
	time.AfterFunc(awaitTime, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		all.byTopic[name] = slices.DeleteFunc(all.byTopic[name], func(other *growth) bool { return other == g })
		if len(all.byTopic[name]) == 0 {
			delete(all.byTopic, name)
		}
		all.count.Add(-1)
	})
}

// awaitInNewQueues is called before a topic gets more queues. A queue that was removed earlier may have old messages.
func (s *Starter) awaitInNewQueues(name string, from, to int32) {
	var starts []int64
	for id := from; id < min(to, protocol.MaxQueues); id++ {
		_, end := s.d.Store.QueueRange(name, id)
		starts = append(starts, max(end, 0))
	}
	s.await(name, from, starts, s.d.Local.Broadcasters(name))
}

// awaitInNewTopic is called for a topic that is new at this broker group. It leaves out the clients that it has got before.
func (s *Starter) awaitInNewTopic(name string, queues int32, clients []protocol.Broadcaster, known map[protocol.Broadcaster]bool) {
	var added []protocol.Broadcaster
	for _, c := range clients {
		if !known[c] {
			known[c] = true
			added = append(added, c)
		}
	}
	if len(added) > 0 {
		s.await(name, 0, make([]int64, max(min(queues, protocol.MaxQueues), 0)), added)
	}
}

// AwaitsBroadcasters reports whether MissedStart can return true.
func (s *Starter) AwaitsBroadcasters() bool { return s.growths.count.Load() > 0 }

// MissedStart is called for each pull of a client in the mode BROADCASTING. If that is its first one in a new queue, and
// begins too late, MissedStart returns the offset at which the client must begin.
func (s *Starter) MissedStart(client protocol.Broadcaster, name string, queue int32, offset int64) (start int64, missed bool) {
	first, _ := s.d.Store.QueueRange(name, queue)
	start = offset
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, g := range s.growths.byTopic[name] {
		pulled, awaited := g.pulled[client]
		if i := int(queue - g.from); awaited && i >= 0 && i < len(g.starts) && !pulled[queue] {
			pulled[queue] = true
			start = min(start, max(g.starts[i], first))
		}
	}
	return start, start < offset
}
