// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package offset

import (
	"math"
	"time"
)

// NoMember is the Pull.By of a client that reads without naming its group, and only commits from time to time.
const NoMember = math.MaxUint64

// Pull describes a pull that was answered.
type Pull struct {
	From int64 // offset that the pull has asked for; 0 for a pop
	Next int64 // offset of the next pull
	At   time.Time
	By   uint64 // id of the connection

	Commits bool  // the request also commits an offset
	Commit  int64 // that offset
}

// SetPulled stores the last pull of a queue by a group. It reports whether the group has neither a committed offset nor a
// start position there.
func (t *Table) SetPulled(topic, group []byte, queue int32, p Pull) (unstarted bool) {
	for {
		e := t.entryForClient(topic, group)
		if e == nil {
			return false
		}
		if unstarted, gone := e.setPulled(t, queue, &p); !gone {
			return unstarted
		}
	}
}

func (e *entry) setPulled(t *Table, queue int32, p *Pull) (unstarted, gone bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.gone {
		return false, true
	}
	q := e.ensureLocked(queue)
	if q.restarts() {
		return false, false // an offset of the old topic
	}
	t.notePullLocked(e, q, p)
	t.watchPullLocked(e, q, p)
	if t.put(q, pulled, p.Next) {
		t.touchLocked(e)
	}
	q.pulledAt, q.pulledBy = p.At.UnixNano(), p.By
	return !q.has[committed], false
}

// Progress is the progress of a group in a queue.
type Progress struct {
	Committed int64 // valid if Known
	Known     bool
	Pulled    int64  // next offset to pull, if PulledAt is not 0
	PulledAt  int64  // time of the last pull, ns since 1970; 0: none since the start
	PulledBy  uint64 // connection of that pull
}

// Progress appends the progress of a group in the first queues of a topic to dst.
func (t *Table) Progress(dst []Progress, topic, group string, queues int32) []Progress {
	e := t.find(topic, group)
	if e == nil {
		return append(dst, make([]Progress, queues)...)
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	for id := range queues {
		q := e.findLocked(id)
		var p Progress
		p.Committed, p.Known = q.get(committed)
		p.Known = p.Known && p.Committed >= 0
		if next, ok := q.get(pulled); ok {
			p.Pulled, p.PulledAt, p.PulledBy = next, q.pulledAt, q.pulledBy
		}
		dst = append(dst, p)
	}
	return dst
}

// Pulled returns the next offset that a group will pull from a queue, and false if it is not known.
func (t *Table) Pulled(topic, group string, queue int32) (int64, bool) {
	return t.find(topic, group).get(pulled, queue)
}
