// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clock

import (
	"slices"
	"time"
)

// sample is the Reading of a peer, converted to the moment at which the round began.
type sample struct {
	Reading
	uncertainty time.Duration // half of the round trip
}

// nearest returns the time closest to target that the peer's clock may have shown. So a slow link moves nobody's time.
func (s sample) nearest(shown, target time.Time) time.Time {
	return clamp(target, shown.Add(-s.uncertainty), shown.Add(s.uncertainty))
}

// poll is what a round has found so far. Its times are of the moment at which the round began.
type poll struct {
	machine time.Time // of this server
	samples []sample
	clocks  int // of this server and of its peers, whether or not they have answered
}

// agree returns the agreed time, and whether it is settled. The arguments are the values before the poll.
func (p *poll) agree(agreed time.Time, settled bool) (time.Time, bool) {
	for _, s := range p.samples {
		// A starting server copies the agreed time from a server where it is already settled. If there is no such
		// server, the code below compares the clocks of the machines.
		if !settled && !s.Agreed.IsZero() {
			agreed, settled = s.nearest(s.Agreed, p.machine), true
		}
	}
	majority := p.clocks/2 + 1
	if 1+len(p.samples) < majority {
		return agreed, settled
	}
	if !settled {
		agreed = p.machine
	}
	times := []time.Time{p.machine}
	for _, s := range p.samples {
		times = append(times, s.nearest(s.Machine, agreed))
	}
	slices.SortFunc(times, time.Time.Compare)
	// Most clocks show earliest or later, and most show latest or earlier, whatever the silent ones show.
	earliest, latest := times[len(times)-majority], times[majority-1]
	if settled || latest.Sub(earliest) < Tolerance {
		// Correct the agreed time only as far as a majority of the clocks requires. For example, if three machines show
		// 10:00, 10:05 and 10:20, an agreed time of 10:00 becomes 10:05. It moves no further, because only a minority
		// is ahead of 10:05. With an odd number of machines that all answer, the result is the median of their clocks.
		return clamp(agreed, earliest, latest), true
	}
	// The clocks disagree, and this server cannot tell which time is right. Use the earlier time, which does less harm.
	// With a time that is ahead, delayed messages would be delivered too early, and old messages would be deleted too
	// early.
	return earliest, false
}

func clamp(t, earliest, latest time.Time) time.Time {
	switch {
	case t.Before(earliest):
		return earliest
	case t.After(latest):
		return latest
	}
	return t
}
