// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package pop

import (
	"iter"
	"maps"
	"math"
	"math/bits"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/table/offset"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// readySet has a bit for each queue of a topic that may have a message for a group, so that a pop does not visit the drained queues. An arrival
// sets the bit, and the pop that finds the queue drained clears it. After any other change the set is replaced by a full one.
type readySet struct {
	readyBasis
	made   int64 // ms
	words  []atomic.Uint64
	opened atomic.Bool // a pop has visited all queues, so the group has its initial offset in each
}

// readyBasis is what a readySet is valid for.
type readyBasis struct {
	queues   int32
	ordered  bool // leases keep a queue ready only for ordered pops
	revision offset.Revision
}

const (
	minReadyQueues = 4 // a topic with fewer queues has no ready sets
	// readyLife is the age at which a pop replaces a set, because a repair can extend a queue without an arrival.
	readyLife = 10 * time.Second
)

func (r *readySet) set(id int32) {
	if word, bit := &r.words[id/64], uint64(1)<<(id%64); word.Load()&bit == 0 {
		word.Or(bit)
	}
}

func (r *readySet) clear(id int32) { r.words[id/64].And(^(uint64(1) << (id % 64))) }

// next returns the first ready queue from an id on, or a number that is no queue id. In a nil set all queues are ready.
func (r *readySet) next(id int32) int32 {
	for ; r != nil && id < r.queues; id += 64 - id%64 {
		if rest := r.words[id/64].Load() >> (id % 64); rest != 0 {
			return id + int32(bits.TrailingZeros64(rest))
		}
	}
	return id
}

// around returns the ready ids below n, beginning at start and wrapping around.
func (r *readySet) around(start, n int32) iter.Seq[int32] {
	return func(yield func(int32) bool) {
		for _, span := range [...][2]int32{{start, n}, {0, start}} {
			for id := r.next(span[0]); id < span[1]; id = r.next(id + 1) {
				if !yield(id) {
					return
				}
			}
		}
	}
}

// readySets holds the ready sets of all subscriptions.
type readySets struct {
	used atomic.Bool // so that arrivals take no lock at a broker without POP consumers

	mu      vsync.RWMutex
	byTopic map[string]map[string]*readySet // and by group
}

func (rs *readySets) arrived(topic string, id int32) {
	if !rs.used.Load() {
		return
	}
	rs.mu.RLock()
	defer rs.mu.RUnlock()
	for _, r := range rs.byTopic[topic] {
		if 0 <= id && id < r.queues {
			r.set(id)
		}
	}
}

// get returns the set of a subscription, or nil if it has none with this basis.
func (rs *readySets) get(n name, basis readyBasis) *readySet {
	rs.mu.RLock()
	defer rs.mu.RUnlock()
	if r := rs.byTopic[n.topic][n.group]; r != nil && r.readyBasis == basis {
		return r
	}
	return nil
}

// renew gives a subscription a new set in which all queues are ready. Pops in progress keep the old set, and cannot clear bits of the new one.
func (rs *readySets) renew(n name, basis readyBasis, now int64) *readySet {
	r := &readySet{readyBasis: basis, made: now, words: make([]atomic.Uint64, (basis.queues+63)/64)}
	for i := range r.words {
		r.words[i].Store(math.MaxUint64)
	}
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if !rs.used.Swap(true) {
		rs.byTopic = map[string]map[string]*readySet{}
	}
	if rs.byTopic[n.topic] == nil {
		rs.byTopic[n.topic] = map[string]*readySet{}
	}
	rs.byTopic[n.topic][n.group] = r
	return r
}

// forget removes the sets of a topic.
func (rs *readySets) forget(topic string) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	delete(rs.byTopic, topic)
}

// expire removes the sets that were made before a time in ms.
func (rs *readySets) expire(before int64) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	for topic, sets := range rs.byTopic {
		if maps.DeleteFunc(sets, func(_ string, r *readySet) bool { return r.made < before }); len(sets) == 0 {
			delete(rs.byTopic, topic)
		}
	}
}

// readyFor returns the ready set for a request that reads all queues of a topic, or nil. Only pops create sets.
func (s *Service) readyFor(r *request, topic string, queues int32) *readySet {
	if queues < minReadyQueues {
		return nil
	}
	n, basis := name{r.group, topic}, readyBasis{queues, r.ordered, s.d.Offsets.Revision(topic, r.group)}
	set := s.ready.get(n, basis)
	if now := s.d.Now(); r.takes && (set == nil || now < set.made || now-set.made > readyLife.Milliseconds()) {
		return s.ready.renew(n, basis, now)
	}
	return set
}

// drained clears the bit of a queue that had no message at a cursor. A message may have arrived between that look and the clearing, and another
// pop may have missed its bit since.
func (s *Service) drained(from source, cursor int64) {
	if from.ready == nil {
		return
	}
	from.ready.clear(from.id)
	if _, end := s.d.Store.QueueRange(from.topic, from.id); cursor < end {
		from.ready.set(from.id)
		s.polls.wake(from.topic, from.group)
	}
}
