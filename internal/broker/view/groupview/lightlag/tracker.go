// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package lightlag

import (
	"iter"
	"slices"
	"sort"
	"sync/atomic"

	"github.com/goddard-mq/goddard/internal/broker/table/offset"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Deps holds the dependencies of a Tracker.
type Deps struct {
	// Offsets is offset.Table.LightOffsets.
	Offsets func(from string) iter.Seq[offset.LightOffset]
	// Progress returns the progress of one group in one queue. It must not read the disk.
	Progress func(offset.LightOffset) Sum
	// Leads reports whether the broker is the master. A slave loses queues without notice, so it trusts no stored sum.
	Leads func() bool
}

// Tracker holds the sums of all groups. It is safe for concurrent use.
//
// Lock order: reading, the locks of the offset table and of the store, mu.
type Tracker struct {
	d Deps

	reading vsync.Mutex    // guards totals, trusted, and the sums of the segments
	totals  map[string]Sum // by group
	trusted bool           // the broker was the master at the last refresh

	mu       vsync.Mutex
	segments []*segment // sorted, and the first begins at ""; replacing the slice requires both locks
}

// segmentSize is the number of offsets after which a segment ends at the next queue.
const segmentSize = 16

// segment covers the queues from its first name up to the first name of the next segment.
type segment struct {
	first string
	stale atomic.Bool
	// popping is true if popped messages are in flight. Their acknowledgement may change no offset, and mark nothing.
	popping bool
	sums    []groupSum // a group can have several entries
}

type groupSum struct {
	group string
	Sum
}

// New returns a Tracker.
func New(d Deps) *Tracker {
	return &Tracker{d: d, totals: map[string]Sum{}, segments: []*segment{{}}}
}

// Changed must be called after the messages or offsets of a queue have changed. It ignores other topics, and does not
// wait for a refresh.
func (t *Tracker) Changed(queue string) {
	if !protocol.IsPlainLMQ(queue) {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	after := sort.Search(len(t.segments), func(i int) bool { return t.segments[i].first > queue })
	t.segments[after-1].stale.Store(true)
}

// Refresh brings the sums up to date. The other methods return the state of the last refresh.
func (t *Tracker) Refresh() {
	t.reading.Lock()
	defer t.reading.Unlock()
	leads := t.d.Leads()
	all := !leads || !t.trusted
	t.trusted = leads
	replaced := map[int][]*segment{}
	for i, s := range t.segments {
		if !all && !s.popping && !s.stale.Load() {
			continue
		}
		s.stale.Store(false) // before the computation, so that no concurrent change is missed
		parts := t.computeLocked(i)
		for _, part := range parts {
			t.countLocked(part, 1)
		}
		t.countLocked(s, -1)
		switch {
		case len(parts) > 1:
			replaced[i] = parts
		case len(parts[0].sums) == 0 && i > 0:
			replaced[i] = nil
		default:
			s.sums = parts[0].sums
			s.popping = parts[0].popping
		}
	}
	if len(replaced) > 0 {
		t.replaceLocked(replaced)
	}
}

// offsetsLocked returns the offsets in the segment with an index.
func (t *Tracker) offsetsLocked(i int) iter.Seq[offset.LightOffset] {
	return func(yield func(offset.LightOffset) bool) {
		for o := range t.d.Offsets(t.segments[i].first) {
			beyond := i+1 < len(t.segments) && o.Queue >= t.segments[i+1].first
			if beyond || !yield(o) {
				return
			}
		}
	}
}

// computeLocked returns one or more new segments that cover the same names as the segment with an index.
func (t *Tracker) computeLocked(i int) []*segment {
	part := &segment{first: t.segments[i].first}
	parts := []*segment{part}
	size, previous := 0, ""
	for o := range t.offsetsLocked(i) {
		if size >= segmentSize && o.Queue != previous {
			part = &segment{first: o.Queue}
			parts = append(parts, part)
			size = 0
		}
		size++
		previous = o.Queue
		part.add(o.Group, t.d.Progress(o))
	}
	return parts
}

func (s *segment) add(group string, progress Sum) {
	s.popping = s.popping || (progress.Popped > 0 && progress.InFlight > 0)
	searched := s.sums[:min(len(s.sums), segmentSize)] // one queue can have very many groups
	if i := slices.IndexFunc(searched, func(g groupSum) bool { return g.group == group }); i >= 0 {
		s.sums[i].add(progress, 1)
		return
	}
	s.sums = append(s.sums, groupSum{group, progress})
}

// countLocked adds the sums of a segment to the totals if sign is 1, and subtracts them if sign is -1.
func (t *Tracker) countLocked(s *segment, sign int32) {
	for _, g := range s.sums {
		total := t.totals[g.group]
		total.add(g.Sum, sign)
		if total.Queues == 0 {
			delete(t.totals, g.group)
		} else {
			t.totals[g.group] = total
		}
	}
}

// replaceLocked replaces segments, by index. The names of a segment without replacement go to its predecessor.
func (t *Tracker) replaceLocked(replaced map[int][]*segment) {
	next := make([]*segment, 0, len(t.segments))
	successors := map[*segment][]*segment{}
	for i, s := range t.segments {
		switch parts, found := replaced[i]; {
		case !found:
			next = append(next, s)
		case len(parts) == 0:
			successors[s] = next[len(next)-1:]
		default:
			next = append(next, parts...)
			successors[s] = parts
		}
	}
	t.mu.Lock()
	t.segments = next
	t.mu.Unlock()
	// A change during the refresh has marked the old segment. Pass that mark on.
	for old, parts := range successors {
		if !old.stale.Load() {
			continue
		}
		for _, part := range parts {
			part.stale.Store(true)
		}
	}
}
