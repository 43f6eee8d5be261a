// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package pop

// Order by key: the leases of an ordered queue lock only their own sharding key.
//
// A pop looks ahead: it moves the cursor, and gives each message a placeholder, which is a lease that has ended without a delivery. Then it
// delivers the first leases of keys that are not locked. So the recorded state is that of any ordered queue, and a broker that orders by
// queue continues correctly with it. The keys are not recorded: a new master reads them from the messages.

import (
	"cmp"
	"slices"
)

// placeholder returns the lease of a message that waits behind the cursor for its first delivery.
func placeholder(offset int64) lease { return lease{offset: offset, uncounted: true} }

// isPlaceholder reports whether no consumer has received the message.
func (l *lease) isPlaceholder() bool { return l.popTime == 0 && l.uncounted }

// keyLine holds the messages of one key that have a lease. Those that were delivered come before the placeholders.
type keyLine struct {
	hash    uint64  // of the key. Keys with the same hash share a line, which keeps the order of both
	offsets []int64 // ascending, not empty
	attempt string  // id of the last pop that took this key alone
}

// keyIndex groups the leases of a queue by key.
type keyIndex struct {
	next      int64 // all leases below this offset are in the index
	byHash    map[uint64]*keyLine
	byOffset  map[int64]*keyLine
	byAttempt map[string]*keyLine
	// A line that is no candidate stays locked until one of its leases changes, or until recheckAt.
	candidates map[*keyLine]struct{}
	recheckAt  int64 // ms
}

// index adds the lease of a message to the index. Leases are added in the order of their offsets.
func (q *queue) index(offset int64, hash uint64) {
	if _, leased := q.leases.get(offset); !leased { // acknowledged while its key was read
		return
	}
	if q.keys == nil {
		q.keys = &keyIndex{byHash: map[uint64]*keyLine{}, byOffset: map[int64]*keyLine{}, byAttempt: map[string]*keyLine{},
			candidates: map[*keyLine]struct{}{}, recheckAt: never}
	}
	x := q.keys
	line := x.byHash[hash]
	if line == nil {
		line = &keyLine{hash: hash}
		x.byHash[hash], x.candidates[line] = line, struct{}{}
	}
	line.offsets, x.byOffset[offset], x.next = append(line.offsets, offset), line, offset+1
}

// unindexed returns the first lease whose key is not known.
func (q *queue) unindexed() (lease, bool) {
	var from int64
	if q.keys != nil {
		from = q.keys.next
	}
	for l := range q.leases.from(from) {
		return l, true
	}
	return lease{}, false
}

// changed updates the index after a change of its queue.
func (x *keyIndex) changed(c *change) {
	line := x.byOffset[c.offset]
	if line == nil || c.op != opLease && c.op != opRemove {
		return
	}
	x.candidates[line] = struct{}{}
	if c.op == opLease {
		return
	}
	delete(x.byOffset, c.offset)
	x.setAttempt(line, "") // the response has arrived
	i, _ := slices.BinarySearch(line.offsets, c.offset)
	copy(line.offsets[1:], line.offsets[:i]) // i is small, and the line may be long
	if line.offsets = line.offsets[1:]; len(line.offsets) == 0 {
		delete(x.byHash, line.hash)
		delete(x.candidates, line)
	}
}

func (x *keyIndex) setAttempt(line *keyLine, attempt string) {
	delete(x.byAttempt, line.attempt)
	if line.attempt = attempt; attempt != "" {
		x.byAttempt[attempt] = line
	}
}

// keyLocked reports whether the messages of a key have to wait: for a consumer, or until a message is moved to the dead-letter topic.
// A repeated pop does not wait for the consumer, which is its own.
func (t *table) keyLocked(q *queue, line *keyLine, repeated bool, retries int32, now int64) bool {
	for _, offset := range line.offsets {
		switch l, _ := q.leases.get(offset); {
		case l.isPlaceholder():
			return false
		case l.visibleAt > now && !repeated:
			q.keys.recheckAt = min(q.keys.recheckAt, l.visibleAt)
			return true
		case l.visibleAt <= now && l.exhausted(retries):
			q.keys.recheckAt = now // the group may get more attempts before the message is moved
			t.checkBy(q, now)
			return true
		}
	}
	return false
}

// freeKeys returns the keys whose messages a pop may take, the key with the oldest message first. All leases must be in the index.
func (t *table) freeKeys(q *queue, attempt string, retries int32, now int64) (free []*keyLine) {
	x := q.keys
	if x == nil {
		return nil
	}
	if line := x.byAttempt[attempt]; line != nil && !t.keyLocked(q, line, true, retries, now) {
		return []*keyLine{line}
	}
	if x.recheckAt <= now {
		x.recheckAt = never
		for _, line := range x.byHash {
			x.candidates[line] = struct{}{}
		}
	}
	for line := range x.candidates {
		if t.keyLocked(q, line, false, retries, now) {
			delete(x.candidates, line)
		} else {
			free = append(free, line)
		}
	}
	slices.SortFunc(free, func(a, b *keyLine) int { return cmp.Compare(a.offsets[0], b.offsets[0]) })
	return free
}

// firstLeases returns up to limit leases, sorted by offset. It uses as few keys as possible, so that the others are left for other consumers.
//
// A retry or a last attempt is the only message of its key. A consumer leaves the messages behind a failed one, which would otherwise use up
// their attempts without being processed.
func (q *queue) firstLeases(lines []*keyLine, limit int, retries int32, now int64) (list []lease) {
	for _, line := range lines {
		for i, offset := range line.offsets[:min(len(line.offsets), limit-len(list))] {
			l, _ := q.leases.get(offset)
			alone := l.nextRedeliveries(now) > 0 || retries <= 0
			if i == 0 || !alone {
				list = append(list, l)
			}
			if alone {
				break
			}
		}
	}
	slices.SortFunc(list, func(a, b lease) int { return cmp.Compare(a.offset, b.offset) })
	return list
}
