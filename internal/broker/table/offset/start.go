// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package offset

import "github.com/goddard-mq/goddard/internal/broker/table/offset/skips"

// Start gives a consumer group its first offset in a queue. It returns false, and changes nothing, if the group has one.
func (t *Table) Start(topic, group string, queue int32, offset int64) bool {
	e := t.lock(topic, group)
	q := e.ensureLocked(queue)
	at, known := q.get(committed)
	starts := !known || at < 0
	if starts {
		t.noteLocked(e, skips.Skip{Queue: queue, Cause: skips.Start, To: offset})
		e.setLocked(t, q, offset, true)
	}
	e.mu.Unlock()
	if starts {
		t.count()
	}
	return starts
}

// Enlist makes a consumer group a reader of a topic, without giving it an offset in the queue. So the group has a lag,
// and still chooses where it starts. Enlist changes nothing if the group is a reader already, or has been deleted.
func (t *Table) Enlist(topic, group []byte, queue int32) {
	e := t.entryForClient(topic, group)
	if e == nil || e.used() {
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.gone {
		return
	}
	if q := e.ensureLocked(queue); !q.has[committed] {
		e.setLocked(t, q, -1, true)
	}
}

// startBase turns a start position into a value in the place of the committed offset. That value is negative, which means
// "no offset" to the rest of the table, and to Java. So it is saved, replicated and removed like an offset, and the first
// commit replaces it.
const startBase = -1 << 62

// start returns the start position in a queue, which may be nil.
func (q *queue) start() (offset int64, ok bool) {
	at, _ := q.get(committed)
	return at - startBase, startBase <= at && at < startBase/2
}

// hasCommit reports whether a queue has a committed offset, even a negative one, that is not a start position.
func (q *queue) hasCommit() bool {
	_, isStart := q.start()
	return q.has[committed] && !isStart
}

// NoteStart stores where a group begins to read a queue, unless it has a committed offset or a start position there.
// Unlike Start, it does not make the group a reader of the topic, so a client that is only tried leaves no lag.
func (t *Table) NoteStart(topic, group string, queue int32, offset int64) {
	e := t.entryForClient([]byte(topic), []byte(group))
	if e == nil {
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.gone {
		return
	}
	if q := e.ensureLocked(queue); !q.has[committed] {
		e.setLocked(t, q, startBase+offset, true)
	}
}

// Started returns the start position of a group in a queue. ok is false if the group has not read the queue, or has
// committed an offset since.
func (t *Table) Started(topic, group string, queue int32) (offset int64, ok bool) {
	e := t.find(topic, group)
	if e == nil {
		return 0, false
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.findLocked(queue).start()
}

// UncommittedGroupsOf returns the groups that have read a topic, and have committed nothing in it.
func (t *Table) UncommittedGroupsOf(topic string) (names []string) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for _, e := range t.byTopic.with(topic) {
		if !e.used() {
			names = append(names, e.group)
		}
	}
	return names
}
