// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package newqueue

// A client in the mode BROADCASTING keeps its own offsets. It learns of a new queue up to a minute after the producers,
// and then starts at its end. So the master stores which of these clients were connected when the queue appeared, and
// answers the first pull of each with the offset at which the queue has begun.

import (
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/state/learnt"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// awaitTime is how long a master waits for the first pull of a client. A new master begins it again.
	awaitTime = 10 * time.Minute
	// expiryPause is the time between two removals of the clients that have not come.
	expiryPause = time.Minute
)

// newQueues is a range of queues that a client has not pulled yet. A fact of the kind learnt.AwaitedBroadcaster has a list.
type newQueues struct {
	First int32 `json:"first"`
	Last  int32 `json:"last"`
	Start int64 `json:"start"` // is the first new offset of each queue
}

// broadcasters holds the clients that a master waits for.
type broadcasters struct {
	facts *learnt.Table
	any   atomic.Bool // while it is false, pulls take no lock

	// mu guards until, and is held while a fact changes.
	mu    vsync.Mutex
	until map[learnt.Key]time.Time
}

func keyOf(topic string, c protocol.Broadcaster) learnt.Key {
	return learnt.Key{Kind: learnt.AwaitedBroadcaster, Topic: topic, Group: c.Group, Name: c.Client}
}

// lead takes over the clients of the last master.
func (b *broadcasters) lead() {
	b.mu.Lock()
	defer b.mu.Unlock()
	clear(b.until)
	for key := range b.facts.Of(learnt.AwaitedBroadcaster) {
		b.until[key] = time.Now().Add(awaitTime)
	}
	b.any.Store(len(b.until) > 0)
}

// await stores that clients must read some queues of a topic from their start, and reports whether there are any.
func (b *broadcasters) await(topic string, queues []newQueues, clients []protocol.Broadcaster) bool {
	if len(clients) == 0 || len(queues) == 0 {
		return false
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, c := range clients {
		key := keyOf(topic, c)
		b.until[key] = time.Now().Add(awaitTime)
		b.putLocked(key, append(b.getLocked(key), queues...))
	}
	return true
}

// arrive ends the wait for a client in a queue. It returns the offset at which the client must begin, if it was awaited.
func (b *broadcasters) arrive(key learnt.Key, queue int32) (start int64, awaited bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if time.Now().After(b.until[key]) {
		return 0, false
	}
	var rest []newQueues
	for _, q := range b.getLocked(key) {
		if queue < q.First || queue > q.Last {
			rest = append(rest, q)
			continue
		}
		if !awaited { // A queue that was added twice counts from the first time.
			start, awaited = q.Start, true
		}
		if q.First < queue {
			rest = append(rest, newQueues{First: q.First, Last: queue - 1, Start: q.Start})
		}
		if queue < q.Last {
			rest = append(rest, newQueues{First: queue + 1, Last: q.Last, Start: q.Start})
		}
	}
	if awaited {
		b.putLocked(key, rest)
	}
	return start, awaited
}

// expire removes the clients that have not come in time.
func (b *broadcasters) expire() {
	b.mu.Lock()
	defer b.mu.Unlock()
	for key, until := range b.until {
		if time.Now().After(until) {
			b.putLocked(key, nil)
		}
	}
}

// getLocked returns the queues of a client. An invalid value counts as none.
func (b *broadcasters) getLocked(key learnt.Key) (queues []newQueues) {
	value, ok := b.facts.Get(key)
	if !ok || javajson.Unmarshal([]byte(value), &queues) != nil {
		return nil
	}
	return queues
}

// putLocked replaces the queues of a client. Without queues, it removes the client.
func (b *broadcasters) putLocked(key learnt.Key, queues []newQueues) {
	if len(queues) == 0 {
		delete(b.until, key)
		b.facts.Delete(key)
	} else {
		b.facts.Set(key, string(javajson.Marshal(queues, javajson.Standard)))
	}
	b.any.Store(len(b.until) > 0)
}

// awaitInNewQueues is called before a topic gets more queues, and reports whether it has awaited a client. A queue that
// was removed earlier may have old messages.
func (s *Starter) awaitInNewQueues(name string, from, to int32) bool {
	var queues []newQueues
	for id := from; id < min(to, protocol.MaxQueues); id++ {
		_, end := s.d.Store.QueueRange(name, id)
		start := max(end, 0)
		if n := len(queues); n > 0 && queues[n-1].Start == start {
			queues[n-1].Last = id
		} else {
			queues = append(queues, newQueues{First: id, Last: id, Start: start})
		}
	}
	return s.broadcasters.await(name, queues, s.d.Local.Broadcasters(name))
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
	if queues > 0 {
		s.broadcasters.await(name, []newQueues{{Last: min(queues, protocol.MaxQueues) - 1}}, added)
	}
}

// AwaitsBroadcasters reports whether MissedStart has to be called.
func (s *Starter) AwaitsBroadcasters() bool { return s.broadcasters.any.Load() && s.d.Term.Leads() }

// MissedStart is called for each pull of a client in the mode BROADCASTING. If that is its first one in a new queue, and
// begins too late, MissedStart returns the offset at which the client must begin.
func (s *Starter) MissedStart(client protocol.Broadcaster, name string, queue int32, offset int64) (start int64, missed bool) {
	start, awaited := s.broadcasters.arrive(keyOf(name, client), queue)
	if !awaited {
		return offset, false
	}
	first, _ := s.d.Store.QueueRange(name, queue)
	start = min(offset, max(start, first))
	return start, start < offset
}
