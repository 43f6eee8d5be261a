// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package history

import (
	"cmp"
	"math/bits"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// step is what a group may have consumed of a queue in some time.
type step struct {
	begin, end           int64 // the first and the last second, since 1970
	from, to             int64 // the offsets, without to
	committed, delivered int64 // the position at the end
}

// restAt returns a step in which a group stays at a position.
func restAt(second, committed, delivered int64) step {
	return step{begin: second, end: second, from: committed, to: delivered, committed: committed, delivered: delivered}
}

// followedBy returns the step that covers s and the next step.
func (s step) followedBy(next step) step {
	next.begin = min(s.begin, next.begin)
	next.end = max(s.end, next.end)
	next.from = min(s.from, next.from)
	next.to = max(s.to, next.to)
	return next
}

// adds reports whether s says anything that the step before it does not.
func (s step) adds(before step) bool {
	return s.from != before.committed || s.committed != before.committed ||
		s.to != before.delivered || s.delivered != before.delivered
}

// track holds the steps of a group in a queue, oldest first.
type track struct {
	since   int64 // the second from which on no step is missing, or 0 if the track begins with the group's start
	encoded []byte
	last    step
}

func (t *track) add(s step) {
	t.encoded = appendStep(t.encoded, t.last, s)
	t.last = s
}

// maxLength returns the number of seconds that a merged step of an age may cover. Below the horizon, that is 0.
func maxLength(age, horizon int64) int64 {
	if age < horizon {
		return 0
	}
	doublings := bits.Len64(uint64(age / horizon))
	return sampleSeconds << min(2*doublings, 32)
}

// thinned returns the track with its old steps merged. first is the offset of the queue's oldest stored message.
// deleted is true if the track has no stored message.
func (t *track) thinned(now, horizon, first int64) (thin track, deleted bool) {
	thin.since = t.since
	var open step
	started := false
	for s := range (&decoder{rest: t.encoded}).steps() {
		both := open.followedBy(s)
		adjacent := s.from <= open.to && open.from <= s.to
		switch {
		case !started:
			open = s
			started = true
		case thin.encoded == nil && both.to <= first:
			open = both
		case adjacent && both.end-both.begin <= maxLength(now-both.end, horizon):
			open = both
		default:
			thin.add(open)
			open = s
		}
	}
	deleted = thin.encoded == nil && open.to <= first
	thin.add(open)
	thin.encoded = slices.Clone(thin.encoded) // releases the spare capacity
	return thin, deleted
}

// during returns what the group may have consumed in the seconds from begin to end, and where it was at begin.
func (t *track) during(begin, end int64) (q protocol.QueueHistory) {
	var before *step // the last step that has ended earlier
	var early int64  // the offset after the messages that were delivered long before
	reached := false
	for s := range (&decoder{rest: t.encoded}).steps() {
		q.Started = min(cmp.Or(q.Started, s.begin*1000), s.begin*1000)
		switch {
		case reached:
		case s.end < begin:
			before = &s
			if s.end < begin-int64(protocol.UsualExcess/time.Second) {
				early = s.delivered
			}
		default:
			reached = true
			q.Position = s.from
			if before != nil && (s.begin > begin || before.committed < s.from) {
				q.Position = before.committed
			}
		}
		if s.begin <= end && s.end >= begin && s.from < s.to {
			q.Consumed = append(q.Consumed, protocol.OffsetRange{First: s.from, End: s.to})
			q.Begin = min(cmp.Or(q.Begin, s.begin*1000), s.begin*1000)
			q.End = max(q.End, s.end*1000)
		}
	}
	if !reached {
		q.Position = t.last.committed
	}
	if before != nil && before.committed < before.delivered { // A member may have handled these messages much later.
		q.Consumed = append(q.Consumed, protocol.OffsetRange{First: before.committed, End: before.delivered})
		if early = min(early, before.delivered); early > before.committed+1 {
			q.Early = &protocol.OffsetRange{First: before.committed, End: early}
		}
	}
	q.Consumed = union(q.Consumed)
	q.Since = t.since * 1000
	return q
}

// union sorts ranges, and joins those that touch or overlap.
func union(ranges []protocol.OffsetRange) (joined []protocol.OffsetRange) {
	slices.SortFunc(ranges, func(a, b protocol.OffsetRange) int { return cmp.Compare(a.First, b.First) })
	for _, r := range ranges {
		if last := len(joined) - 1; last >= 0 && r.First <= joined[last].End {
			joined[last].End = max(joined[last].End, r.End)
		} else {
			joined = append(joined, r)
		}
	}
	return joined
}
