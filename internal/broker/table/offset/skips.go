// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package offset

import "github.com/goddard-mq/goddard/internal/broker/table/offset/skips"

// This file feeds the record of package skips with the moves of offsets.

// LeadSkips is called when the broker becomes the master, before it changes any offset. logEnd returns the physical
// offset at which the log ends, and must not block. lacksChanges is true if the table may be outdated.
func (t *Table) LeadSkips(logEnd func() int64, lacksChanges bool) {
	t.logEnd.Store(&logEnd)
	t.skips.Lead(logEnd(), lacksChanges, t.recorded)
	for e := range t.all() {
		e.mu.Lock()
		for i := range e.queues {
			// The start of this group may have been seen only by a slave, which notes nothing.
			if q := &e.queues[i]; q.has[pulled] && !q.has[committed] {
				t.noteLocked(e, skips.Skip{Queue: q.id, Cause: skips.FirstCommit, To: q.offsets[pulled]})
			}
		}
		e.mu.Unlock()
	}
	t.announceSkips()
}

func (t *Table) announceSkips() {
	if t.skips.Changed(skips.File) {
		t.touch()
	}
	if t.skips.Changed(skips.Log) {
		t.notifyChanged()
	}
}

func (t *Table) applySkips(p *skips.Part, whole bool) {
	if t.skips.Apply(p, whole) {
		t.touch()
	}
}

// SkipOver returns the latest skip of a group over a message, or nil. complete reports whether the table knows all
// skips that have happened since the message was stored.
func (t *Table) SkipOver(topic, group string, queue int32, offset, physicalOffset int64) (over *skips.Skip, complete bool) {
	return t.skips.Over(topic+string(separator)+group, queue, offset, physicalOffset)
}

// NoteSkip notes a skip that the table cannot see by itself. It sets the time and the end of the log.
func (t *Table) NoteSkip(topic, group string, s skips.Skip) {
	e := t.lock(topic, group)
	defer e.mu.Unlock()
	t.noteLocked(e, s)
}

// NoteReset is called before members are told to move their offset in a queue themselves.
func (t *Table) NoteReset(topic, group string, queue int32, offset int64) {
	e := t.lock(topic, group)
	defer e.mu.Unlock()
	t.noteResetLocked(e, e.ensureLocked(queue), offset)
}

// NoteRemoval is called after the messages of a queue below the offset first were removed. A slave may still have
// them, and must not take them for consumed when it has become the master.
func (t *Table) NoteRemoval(topic string, queue int32, first int64) {
	t.mu.RLock()
	entries := t.byTopic.with(topic)
	t.mu.RUnlock()
	for _, e := range entries {
		e.mu.Lock()
		if at, ok := e.findLocked(queue).get(committed); ok && at < first {
			t.noteLocked(e, skips.Skip{Queue: queue, Cause: skips.Unknown, From: at, To: first})
		}
		e.mu.Unlock()
	}
}

func (t *Table) noteLocked(e *entry, s skips.Skip) {
	logEnd := t.logEnd.Load()
	if logEnd == nil || isBroadcast(e.group) {
		return
	}
	s.At = t.o.Now().UnixMilli()
	s.LogEnd = (*logEnd)()
	if t.skips.Add(e.key(), s) {
		t.announceSkips()
	}
}

// noteResetLocked is called before a queue is reset to an offset.
func (t *Table) noteResetLocked(e *entry, q *queue, offset int64) {
	from, pending := q.get(reset)
	if !pending {
		from, _ = q.get(committed)
	}
	received, _ := q.get(pulled)
	t.jumpLocked(e, q, max(offset, 0))
	t.noteLocked(e, skips.Skip{Queue: q.id, Cause: skips.Reset, From: max(from, 0), To: max(offset, 0), Received: received})
}

// noteCommitLocked is called before an offset is committed. byPop is true if the POP service commits it.
func (t *Table) noteCommitLocked(e *entry, q *queue, offset int64, byPop bool) {
	at, known := q.get(committed)
	known = known && at >= 0
	read, hasRead := q.get(pulled)
	switch {
	case q.has[reset], known && byPop:
	case byPop:
		t.noteLocked(e, skips.Skip{Queue: q.id, Cause: skips.Start, To: offset})
	case !known && (!hasRead || offset > read):
		t.noteLocked(e, skips.Skip{Queue: q.id, Cause: skips.FirstCommit, To: offset})
	case known && q.pulledAt != 0 && offset > max(at, read):
		// A client or a tool has moved the offset by itself, or the group has read the messages at a slave.
		t.noteLocked(e, skips.Skip{Queue: q.id, Cause: skips.Unknown, From: max(at, read), To: offset})
	}
}

// notePullLocked is called before a pull is stored.
func (t *Table) notePullLocked(e *entry, q *queue, p *Pull) {
	at, known := q.get(committed)
	read, hasRead := q.get(pulled)
	from := min(p.From, p.Next)
	switch {
	case q.has[reset]:
	case known && at >= 0:
		if q.pulledAt != 0 && from > max(at, read) {
			t.noteLocked(e, skips.Skip{Queue: q.id, Cause: skips.Unknown, From: max(at, read), To: from})
		}
	case !hasRead && !p.Commits:
		t.noteLocked(e, skips.Skip{Queue: q.id, Cause: skips.Start, To: from})
	case !hasRead || from > read:
		t.noteLocked(e, skips.Skip{Queue: q.id, Cause: skips.FirstCommit, To: from})
	}
}
