// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package offset

import "time"

// The response that carries a reset can be lost with its connection, or with the master. So a reset stays pending, on disk and at the slaves,
// until a request shows that the consumer has got it.

// Reset sets the next offset of a queue for an administrator. The group receives it with its next pull. Until it has followed,
// its commits have no effect on Query.
func (t *Table) Reset(topic, group string, queue int32, offset int64) {
	t.setReset(topic, group, queue, max(offset, 0))
	t.advance()
}

func (t *Table) setReset(topic, group string, queue int32, offset int64) {
	e := t.lock(topic, group)
	defer e.mu.Unlock()
	q := e.ensureLocked(queue)
	t.noteResetLocked(e, q, offset)
	t.rewinds.beginLocked(e, q, offset)
	t.put(q, reset, offset)
	q.told = false
	t.put(q, committed, max(offset, 0))
	if q.has[pulled] {
		t.put(q, pulled, max(offset, 0)) // nothing is in flight: the next pull begins there
	}
	t.revisedLocked(e)
}

// entryIfResets is like entryOf, but returns nil without a look-up if the table has no pending reset.
func (t *Table) entryIfResets(topic, group []byte) *entry {
	if t.pendingResets.Load() == 0 {
		return nil
	}
	return t.entryOf(topic, group)
}

// PendingReset reports whether a reset of the queue waits for the group to follow it.
func (t *Table) PendingReset(topic, group []byte, queue int32) bool {
	_, ok := t.entryIfResets(topic, group).get(reset, queue)
	return ok
}

// ResetUntold reports whether a queue has a pending reset with which no pull has been answered.
func (t *Table) ResetUntold(topic, group []byte, id int32) (untold bool) {
	t.decideReset(topic, group, id, func(q *queue, _ int64) bool {
		untold = !q.told
		return false
	})
	return untold
}

// decideReset calls ends if a queue has a pending reset, and reports whether the reset is still pending afterwards. Without any pending reset the
// call costs next to nothing.
func (t *Table) decideReset(topic, group []byte, id int32, ends func(q *queue, offset int64) bool) (offset int64, pending bool) {
	e := t.entryIfResets(topic, group)
	if e == nil {
		return 0, false
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	q := e.findLocked(id)
	offset, pending = q.get(reset)
	if offset = max(offset, 0); pending && ends(q, offset) {
		t.unset(q, reset)
		t.revisedLocked(e)
		return offset, false
	}
	return offset, pending
}

// ResetForPull returns the offset of a pending reset, with which a pull at the offset p.Next must be answered. A pull at the offset of the reset
// ends it. But the first pull is always answered with the reset, so that the consumer drops the messages that it has cached, unless the topic
// was created again. A consumer that has missed a reset gets an offset even after the reset has ended: see rewind.go.
func (t *Table) ResetForPull(topic, group []byte, id int32, p Pull) (offset int64, pending bool) {
	offset, pending = t.decideReset(topic, group, id, func(q *queue, offset int64) bool {
		if p.Next == offset && (q.told || q.restarts()) {
			t.put(q, committed, offset) // earlier pulls may have committed the old offset
			return true
		}
		if !q.restarts() { // commits and queries may still be about the old topic
			t.put(q, pulled, offset)
			q.told, q.pulledAt, q.pulledBy = true, p.At.UnixNano(), p.By
		}
		return false
	})
	if pending {
		return offset, true
	}
	return t.missedRewind(topic, group, id, p)
}

// ResetOverrules reports whether a commit must be ignored because of a pending reset. The commit with which a consumer follows ends the reset.
func (t *Table) ResetOverrules(topic, group []byte, id int32, commit int64, connection uint64) bool {
	_, pending := t.decideReset(topic, group, id, func(q *queue, offset int64) bool {
		if !q.told || commit != offset {
			return false
		}
		t.put(q, committed, offset)
		return true
	})
	if !pending {
		t.noteCommitAfterRewind(topic, group, id, commit, connection)
	}
	return pending
}

// reactionTime is less than the timeout of a pull, so a client that goes on within it has read the response.
const reactionTime = time.Second

// Queried is called before a client gets the result of Query. A client that asks at once, on the connection that has carried a reset, has got
// the reset and starts the queue anew. As in RocketMQ, it continues at what it has committed.
func (t *Table) Queried(topic, group []byte, id int32, connection uint64) {
	t.decideReset(topic, group, id, func(q *queue, _ int64) bool {
		return q.told && q.pulledBy == connection && t.o.Now().Sub(time.Unix(0, q.pulledAt)).Abs() < reactionTime
	})
	t.noteQueryAfterRewind(topic, group, id, connection)
}

// TakeReset returns the offset of a pending reset, and ends the reset. It is for groups whose position the broker itself keeps.
func (t *Table) TakeReset(topic, group []byte, id int32) (offset int64, ok bool) {
	offset, _ = t.decideReset(topic, group, id, func(*queue, int64) bool { ok = true; return true })
	return offset, ok
}
