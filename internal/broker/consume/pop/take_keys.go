// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package pop

// The reads of a pop that is ordered by key. keys.go describes the state.

import (
	"hash/maphash"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// batchesAhead is how far a pop looks ahead although a key is free, in multiples of its batch size. So a batch is filled from few keys.
const batchesAhead = 16

var keySeed = maphash.MakeSeed()

// keyOf returns the hash of the sharding key of a message. Messages without a key count as one key.
func keyOf(r *message.Record) uint64 {
	key, ok := message.FindProperty(r.Properties, message.PropShardingKey)
	if !ok {
		key, _ = message.FindProperty(r.Properties, "SHARDING_KEY") // of rocketmq-client-go
	}
	return maphash.Bytes(keySeed, key)
}

// ordersByKey reports whether a request locks keys instead of queues. A lite topic is a unit of order already.
func (r *request) ordersByKey(c settings) bool {
	return r.ordered && c.group.OrdersByKey() && !protocol.IsLMQ(r.topic)
}

// repeatedIn returns the queue from which a pop with the same attempt id has taken a key, or without byKey any message. Otherwise it returns nil.
func (s *Service) repeatedIn(r *request, byKey bool) *queue {
	s.mu.Lock()
	defer s.mu.Unlock()
	if sub := s.table.subscriptions[r.name]; sub != nil && r.attempt != "" {
		for _, q := range sub.queues {
			if byKey && q.keys != nil && q.keys.byAttempt[r.attempt] != nil {
				return q
			}
			if !byKey && q.attempt == r.attempt && q.leases.count > 0 {
				return q
			}
		}
	}
	return nil
}

// lookAheadLocked returns how many more placeholders a queue may have.
func (s *Service) lookAheadLocked(q *queue) int {
	return min(s.d.Config().LookAhead-q.leases.placeholders, s.spareLocked(q))
}

// readByKey takes the messages of keys that are not locked. It returns the cursor. q.reading is held, so no other pop adds or renews a lease.
func (t *taking) readByKey(q *queue, from source) (cursor int64, err error) {
	atEnd := false
	for began := time.Now(); err == nil; {
		late := time.Since(began) >= maxScan
		t.mu.Lock()
		cursor = q.cursor
		unknown, incomplete := q.unindexed()
		dropped, spare := q.dropped, t.lookAheadLocked(q)
		exhausted := atEnd || spare <= 0
		var planned []lease
		if !incomplete && (exhausted || late || q.leases.placeholders >= batchesAhead*t.limit) {
			planned = t.planKeysLocked(q)
		}
		t.unlock()
		switch {
		case len(planned) > 0:
			return cursor, t.readKeys(q, from, planned)
		case dropped || late:
			t.unfinished = true
			return cursor, nil
		case incomplete:
			err = t.indexLease(q, unknown)
		case exhausted:
			return cursor, nil
		default:
			atEnd, err = t.lookAhead(q, from, cursor, min(spare, protocol.MaxPopMessages))
		}
	}
	return cursor, err
}

func (t *taking) planKeysLocked(q *queue) []lease {
	free := t.table.freeKeys(q, t.request.attempt, t.demand.retries, t.d.Now())
	keys := max(t.share-len(t.result.Messages), 1)
	if t.oneKey {
		keys = 1
	}
	free = free[:min(len(free), keys)]
	return q.firstLeases(free, t.room(), t.demand.retries, t.d.Now())
}

// readKeys delivers the messages of planned leases, and notes which pop holds their keys.
func (t *taking) readKeys(q *queue, from source, planned []lease) error {
	before, attempt := len(t.result.Messages), ""
	err := t.readAgain(q, from, planned)
	taken := t.result.Messages[before:]
	if t.oneKey && len(taken) > 0 {
		t.allowed, attempt = len(t.result.Messages), t.request.attempt
	}
	t.mu.Lock()
	defer t.unlock()
	if q.keys == nil { // the queue was dropped, or its messages have expired
		return err
	}
	for i := range taken {
		if line := q.keys.byOffset[taken[i].Handle.Offset]; line != nil {
			q.keys.setAttempt(line, attempt)
		}
	}
	t.pulledLocked(q, t.popTime)
	return err
}

// indexLease reads the key of a lease that an earlier master has made, or a pop that did not order by key.
func (t *taking) indexLease(q *queue, l lease) (err error) {
	if t.records, err = t.readOne(t.records[:0], q.key, l.offset); err != nil {
		return err
	}
	var r message.Record
	_, missing := message.DecodeRecord(t.records, &r, false) // readOne returns a valid record, or nothing
	t.mu.Lock()
	defer t.unlock()
	if missing == nil {
		q.index(l.offset, keyOf(&r))
	} else if t.currentLocked(q.key) == q {
		t.table.finish(q, l)
		t.publishLocked(q)
	}
	return nil
}

// lookAhead gives placeholders to up to count messages at the cursor. atEnd reports whether there was nothing to read.
func (t *taking) lookAhead(q *queue, from source, cursor int64, count int) (atEnd bool, err error) {
	next, err := t.readFresh(from, cursor, count)
	t.memory.Shrink(len(t.records)) // only their keys are kept
	if err != nil || next == cursor {
		return true, err
	}
	offsets, hashes := make([]int64, 0, count), make([]uint64, 0, count)
	for rest := t.records; len(rest) > 0; {
		var r message.Record
		size, err := message.DecodeRecord(rest, &r, false)
		if err != nil {
			return true, unreadable(q.key, cursor, err)
		}
		offsets, hashes, rest = append(offsets, r.QueueOffset), append(hashes, keyOf(&r)), rest[size:]
	}
	t.mu.Lock()
	defer t.unlock()
	if t.currentLocked(q.key) != q {
		return true, nil
	}
	t.table.setOrder(q, &t.demand)
	for i, offset := range offsets {
		t.table.do(q, change{op: opLease, lease: placeholder(offset)})
		q.index(offset, hashes[i])
	}
	t.table.do(q, atOffset(opCursor, next))
	t.publishLocked(q)
	return false, nil
}
