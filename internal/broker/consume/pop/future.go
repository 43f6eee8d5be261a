// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package pop

// A lease that begins in the future was made before the clock was set back, or by a master whose clock was ahead. Left alone, it would hide
// its message, and lock an ordered queue, until the clock gets there.

// maxAhead is how far in the future a lease may begin without being shortened, ms.
const maxAhead = 2000

// hasFutureLeases reports whether shortenFutureLeases has work to do.
func (t *table) hasFutureLeases(now int64) bool { return t.inFlight > 0 && t.latestPop > now+maxAhead }

// shortenFutureLeases lets the invisible time of leases from the future count from now. Their popTime stays, so receipt handles remain valid.
// A shortened lease ends before its popTime, which keeps it from being shortened twice. A lease that is too long for this stays as it is, and so
// lasts twice its invisible time at most.
func (t *table) shortenFutureLeases(now int64) {
	if !t.hasFutureLeases(now) {
		return
	}
	for _, s := range t.subscriptions {
		for _, q := range s.queues {
			var shortened []lease
			for l := range q.leases.from(0) {
				if invisible := l.visibleAt - l.popTime; invisible >= 0 && now+max(invisible, maxAhead) < l.popTime {
					l.visibleAt = now + invisible
					shortened = append(shortened, l)
				}
			}
			for _, l := range shortened {
				t.do(q, change{op: opLease, lease: l})
			}
		}
	}
	t.latestPop = now
}

// pauseOver reports whether a pause of checkPause that ends at a time in ms is over, or has begun before the clock was set back.
func pauseOver(end, now int64) bool {
	return end <= now || end != never && end > now+checkPause.Milliseconds()
}
