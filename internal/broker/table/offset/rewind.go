// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package offset

// The owner of a queue can miss a reset to an earlier offset, here called a rewind:
//
//  1. The owner loses its connection to the broker, and an administrator resets the queue.
//  2. Another member of the group takes over the queue and follows the reset. The reset is then no longer pending.
//  3. The owner returns, gets the queue back, and pulls at its old position.
//
// The group would skip the messages that the other member has not consumed yet. So the broker remembers each rewind for
// some time, and answers the pull of step 3 with the reset, too. Only the master's memory holds this state.

import (
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/vsync"
)

const (
	// rewindMemory is how long the broker remembers a rewind.
	rewindMemory = 10 * time.Minute
	// maxInformed limits rewind.informed. The broker forgets a rewind that more connections know of.
	maxInformed = 100
)

// rewind is a reset that the owner of the queue may have missed. The mutex of the queue's entry protects the fields.
type rewind struct {
	// owner is the connection of the last pull before the reset.
	owner uint64
	// oldCommitted and oldPulled are the offsets before the reset. The owner's position lies between them.
	oldCommitted, oldPulled int64
	// informed holds the connections whose position in the queue dates from after the reset.
	informed map[uint64]bool
	// progress is the last offset that an informed connection has queried or committed. It starts at the reset's offset.
	progress int64
}

type rewindKey struct {
	entry *entry
	queue int32
}

// rewinds holds the rewinds that the broker remembers.
type rewinds struct {
	byQueue vsync.Map    // maps a rewindKey to a *rewind
	count   atomic.Int64 // size of byQueue; while it is 0, pulls skip the look-up
}

func (all *rewinds) forget(key rewindKey, r *rewind) {
	if all.byQueue.CompareAndDelete(key, r) {
		all.count.Add(-1)
	}
}

// beginLocked is called before a queue is reset to an offset. It replaces the queue's earlier rewind.
func (all *rewinds) beginLocked(e *entry, q *queue, offset int64) {
	key := rewindKey{e, q.id}
	r := &rewind{
		owner:        q.pulledBy,
		oldCommitted: q.offsets[committed],
		oldPulled:    q.offsets[pulled],
		informed:     map[uint64]bool{},
		progress:     offset,
	}
	if value, ok := all.byQueue.Load(key); ok {
		earlier := value.(*rewind)
		all.forget(key, earlier)
		if q.has[reset] { // nobody has followed the earlier reset, so the owner still has its old position
			r.owner, r.oldCommitted, r.oldPulled = earlier.owner, earlier.oldCommitted, earlier.oldPulled
		}
	}
	if r.owner == 0 || offset == fromStart || offset >= r.oldPulled || e.isLite() {
		return
	}
	all.count.Add(1)
	all.byQueue.Store(key, r)
	time.AfterFunc(rewindMemory, func() { all.forget(key, r) })
}

// withRewind calls use, with the entry locked, if the queue has a rewind. If use returns true, the rewind is forgotten.
func (t *Table) withRewind(topic, group []byte, id int32, use func(*queue, *rewind) (done bool)) {
	if t.rewinds.count.Load() == 0 {
		return
	}
	e := t.entryOf(topic, group)
	if e == nil {
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	key := rewindKey{e, id}
	value, ok := t.rewinds.byQueue.Load(key)
	q := e.findLocked(id)
	if !ok || q == nil || e.gone {
		return
	}
	r := value.(*rewind)
	if use(q, r) {
		t.rewinds.forget(key, r)
	}
}

// inform records that a connection knows of the reset. It reports whether the rewind can be forgotten.
func (r *rewind) inform(connection uint64) (done bool) {
	r.informed[connection] = true
	return connection == r.owner || len(r.informed) > maxInformed
}

// missedRewind reports whether a pull comes from an owner that has missed a rewind, and where that owner must continue.
// The offset is always lower than that of the pull, so a wrong guess repeats messages and never skips any.
//
// Only a pull that carries a commit can be moved. Other consumers, such as those in broadcasting mode, keep their own
// positions, so the broker does not know their progress.
func (t *Table) missedRewind(topic, group []byte, id int32, p Pull) (offset int64, missed bool) {
	t.withRewind(topic, group, id, func(_ *queue, r *rewind) bool {
		atOldPosition := r.oldCommitted <= p.Next && p.Next <= r.oldPulled
		missed = p.Commits && atOldPosition && p.Next > r.progress && !r.informed[p.By]
		if p.Commits && !missed {
			r.progress = max(p.Commit, 0)
		}
		offset = r.progress
		return r.inform(p.By)
	})
	return offset, missed
}

// noteCommitAfterRewind keeps the owner from repeating the messages that the group has consumed since the reset.
func (t *Table) noteCommitAfterRewind(topic, group []byte, id int32, commit int64, connection uint64) {
	t.withRewind(topic, group, id, func(_ *queue, r *rewind) bool {
		if r.informed[connection] {
			r.progress = max(commit, 0)
		}
		return false
	})
}

// noteQueryAfterRewind records that a connection takes its position from the broker.
func (t *Table) noteQueryAfterRewind(topic, group []byte, id int32, connection uint64) {
	t.withRewind(topic, group, id, func(q *queue, r *rewind) bool {
		if !q.has[reset] {
			r.progress = max(q.offsets[committed], 0)
		}
		return r.inform(connection)
	})
}
