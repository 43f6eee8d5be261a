// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package consumequeue

// StoreTime returns the store time, in ms, of the message at a physical offset. ok is false if the message was removed.
type StoreTime func(physical int64) (ms int64, ok bool)

// OffsetByTime returns the queue offset for a time in ms: that of the first message stored at or after it or, if upper is
// true, of the last message stored at or before it. For a time after the last message it returns the end of the queue or, if
// upper is true, the last message. For a time before the first message it returns the first message. logMin is the start of
// the log. In a batch queue the result is the first offset of a unit and, as in RocketMQ, for a time after the last message
// that of the last unit.
//
// As in RocketMQ, the search selects a file first. So a clock that was set back affects only one file. If several positions
// in it match, the first one is used, so that no later message is missed.
func (q *Queue) OffsetByTime(ms int64, upper bool, logMin int64, timeOf StoreTime) int64 {
	low, end := q.numbers(logMin)
	if low >= end {
		return q.End()
	}
	at := func(n int64) (int64, bool) {
		u, err := q.unit(n)
		if err != nil || u.Filler() {
			return 0, false
		}
		if u.Count > 0 {
			return u.StoreTimestamp, true
		}
		return timeOf(u.PhysicalOffset)
	}
	from, to := q.fileOfTime(ms, upper, low, end, at)
	if upper {
		// Find the first one that is newer. The result is the one before it.
		n := searchTime(from, to, at, func(t int64) bool { return t > ms })
		return q.OffsetOf(max(n-1, low))
	}
	n := searchTime(from, to, at, func(t int64) bool { return t >= ms })
	if q.set.layout == Batch {
		n = min(n, end-1)
	}
	return q.OffsetOf(n)
}

// timeAt returns the store time of unit n in ms. ok is false if its message is lost or damaged.
type timeAt func(n int64) (ms int64, ok bool)

// fileOfTime selects the file to search. It returns the range of its units whose messages are in the log.
func (q *Queue) fileOfTime(ms int64, upper bool, low, end int64, at timeAt) (from, to int64) {
	per := q.set.timeSpan
	limits := func(file int64) (int64, int64) { return max(file*per, low), min((file+1)*per, end) }
	first, last := low/per, (end-1)/per
	if upper {
		for file := last; file > first; file-- {
			from, to = limits(file)
			if t, _, ok := at.first(from, to); ok && t <= ms {
				return from, to
			}
		}
		return limits(first)
	}
	for file := first; file < last; file++ {
		from, to = limits(file)
		if t, ok := at.last(from, to); ok && t >= ms {
			return from, to
		}
	}
	return limits(last)
}

// first returns the first store time in [low, end), and the number of its unit.
func (at timeAt) first(low, end int64) (ms, n int64, ok bool) {
	for n = low; n < end && !ok; n++ {
		ms, ok = at(n)
	}
	return ms, n - 1, ok
}

// last returns the last store time in [low, end).
func (at timeAt) last(low, end int64) (ms int64, ok bool) {
	for n := end - 1; n >= low && !ok; n-- {
		ms, ok = at(n)
	}
	return ms, ok
}

// timeSamples is the number of samples that searchTime takes before the binary search between two of them.
const timeSamples = 16

// searchTime returns the first number in [low, end) whose time is late, or end. Units without a time are skipped, so that a
// damaged message does not mislead the search. If the clock was set back, late times come before others that are not. The
// samples then find the first late ones, if there are many.
func searchTime(low, end int64, at timeAt, late func(ms int64) bool) int64 {
	step := max((end-low)/timeSamples, 1)
	for probe := low; probe < end; probe += step {
		t, n, ok := at.first(probe, end)
		if !ok || late(t) {
			end = probe
			break
		}
		low, probe = n+1, n
	}
	for low < end {
		mid := low + (end-low)/2
		t, n, ok := at.first(mid, end)
		if !ok || late(t) {
			end = mid
		} else {
			low = n + 1
		}
	}
	return low
}
