// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package offset

import (
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Position is how far a consumer group has got in a queue.
type Position struct {
	Topic, Group string
	Queue        int32
	Committed    int64
	Delivered    int64 // is the offset after the last delivered message, and at least Committed
	// Uncommitted is true if the group has no offset in the queue. Committed is then only a place that it has read.
	Uncommitted bool
	// Since is not 0 if this master has not delivered all messages up to the position, but perhaps a slave or the last
	// master has. The group may have got them at any time from that second on.
	Since int64
}

// Ever is the value of Position.Since for a group that has not pulled from this master yet.
const Ever = 1

// Watcher follows the positions of consumer groups. It is not told about light queues, broadcasting members and the
// groups of the system. Its methods are called with locks held, so they must neither block nor use the table.
type Watcher interface {
	// Passed reports that a group has reached a position by reading. It is called before and after an offset moves
	// backwards, for a position with Since, and otherwise only by ReportMoves.
	Passed(Position)
	// Jumped reports that a group starts at a position, or is reset to it. Only a start has Since.
	Jumped(Position)
}

// maxPosition limits the offsets in a Position, so that their differences cannot overflow. A client may commit anything.
const maxPosition = 1 << 60

// Watch sets the watcher of a master's table, and passes it all positions.
func (t *Table) Watch(w Watcher) {
	t.watcher.Store(&w)
	for e := range t.all() {
		e.mu.Lock()
		t.reportLocked(e)
		e.mu.Unlock()
	}
}

// ReportMoves passes the watcher all positions that may have changed since the last call.
func (t *Table) ReportMoves() {
	t.reporting.Lock()
	defer t.reporting.Unlock()
	t.unreported.take(func(e *entry) bool {
		t.reportLocked(e)
		return true
	})
}

func (t *Table) reportLocked(e *entry) {
	for i := range e.queues {
		t.passLocked(e, &e.queues[i])
	}
}

// watcherOf returns the watcher if it follows an entry, and otherwise nil.
func (t *Table) watcherOf(e *entry) Watcher {
	w := t.watcher.Load()
	if w == nil || protocol.IsLMQ(e.topic) || isBroadcast(e.group) || protocol.IsMemberGroup(e.group) {
		return nil
	}
	if protocol.IsPredefinedGroup(e.group) || !t.exists(e.topic, e.group) {
		return nil
	}
	return *w
}

// position returns the offsets for a Position. Until the group has an offset, both are that of its next pull, or -1.
func (q *queue) position() (at, delivered int64, started bool) {
	if to, pending := q.get(reset); pending { // Until the group follows, its commits do not count.
		return max(to, 0), max(to, 0), true
	}
	next, pulls := q.get(pulled)
	if !pulls || q.pulledAt == 0 { // An offset from the file may be that of an earlier term.
		next = -1
	}
	if at, started = q.start(); !started {
		at, started = q.get(committed)
	}
	if !started || at < 0 {
		return next, next, false
	}
	return at, max(at, next), true
}

func (e *entry) position(q *queue, at, delivered int64) Position {
	_, _, started := q.position()
	at, delivered = min(at, maxPosition), min(delivered, maxPosition)
	return Position{Topic: e.topic, Group: e.group, Queue: q.id, Committed: at, Delivered: delivered, Uncommitted: !started}
}

// unseen returns a position that the group has reached since its last pull at this broker.
func (e *entry) unseen(q *queue, at, delivered int64) Position {
	p := e.position(q, at, delivered)
	p.Since = max(q.pulledAt/int64(time.Second), Ever)
	return p
}

// readElsewhere reports whether a group that has got to an offset may have read at another broker. That does not
// concern pops, because a new master reports those of the last one.
func (q *queue) readElsewhere(offset, delivered int64) bool {
	return offset > delivered && !q.has[reset] && (q.pulledAt == 0 || q.pulledBy != 0)
}

// passLocked reports the position in a queue, if there is one.
func (t *Table) passLocked(e *entry, q *queue) {
	if at, delivered, _ := q.position(); at >= 0 {
		if w := t.watcherOf(e); w != nil {
			w.Passed(e.position(q, at, delivered))
		}
	}
}

// jumpLocked is called before a group continues at an offset that it has not reached by reading.
func (t *Table) jumpLocked(e *entry, q *queue, offset int64) {
	t.passLocked(e, q)
	if w := t.watcherOf(e); w != nil {
		w.Jumped(e.position(q, offset, offset))
	}
}

// watchCommitLocked is called before the committed offset or the start position is set. It reports a start, a move
// backwards, and messages that were read elsewhere.
func (t *Table) watchCommitLocked(e *entry, q *queue, offset int64) {
	next := *q
	next.has[committed] = true
	next.offsets[committed] = offset
	before, delivered, started := q.position()
	after, _, ok := next.position()
	elsewhere := q.readElsewhere(after, delivered)
	if !ok || (started && after >= before && !elsewhere) {
		return
	}
	switch w := t.watcherOf(e); {
	case w == nil:
	case !started && q.pulledAt == 0:
		w.Jumped(e.unseen(q, after, after))
	case elsewhere:
		w.Passed(e.unseen(&next, after, after))
	default:
		t.passLocked(e, q)
		t.passLocked(e, &next)
	}
}

// watchPullLocked is called before a pull is stored. It reports the first pull of a group without an offset, a pull that
// has gone back, and messages that were read elsewhere.
func (t *Table) watchPullLocked(e *entry, q *queue, p *Pull) {
	from := p.Next
	if p.By != 0 { // A pop has no first offset.
		from = min(from, p.From)
	}
	at, delivered, started := q.position()
	first := !started && q.pulledAt == 0
	back := !q.has[reset] && (from < at || p.Next < delivered)
	elsewhere := p.By != 0 && q.readElsewhere(from, delivered)
	if from < 0 || (!first && !back && !elsewhere) {
		return
	}
	switch w := t.watcherOf(e); {
	case w == nil:
	case back:
		w.Passed(e.position(q, min(at, from), delivered))
	case !first:
		w.Passed(e.unseen(q, at, from))
	case p.Commits && p.Commit > 0: // The client has read before, as Kafka's clients do, so its start is unknown.
		w.Passed(e.position(q, min(p.Commit, from), from))
	default:
		w.Jumped(e.unseen(q, from, from))
	}
}
