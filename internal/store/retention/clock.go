// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package retention

import (
	"time"
)

// Clock returns the time of day, which people and programs can set, and the time that has passed since some moment,
// which they cannot.
type Clock func() (day time.Time, steady time.Duration)

// ClockOf returns a Clock with the time of day of now.
func ClockOf(now func() time.Time) Clock {
	start := time.Now()
	return func() (time.Time, time.Duration) { return now(), time.Since(start) }
}

// Now returns the time of day. A nil Clock is that of the machine.
func (c Clock) Now() time.Time {
	if c == nil {
		return time.Now()
	}
	day, _ := c()
	return day
}

const (
	clockTolerance = time.Minute // a smaller jump ahead is accepted at once
	maxJumps       = 16          // that are tracked separately

	// JumpAcceptedAfter is how long a broker must run after the clock jumped ahead until messages age by the new time.
	JumpAcceptedAfter = 12 * time.Hour
)

// ageClock is the clock by which messages age. It follows the machine's clock. But when that jumps ahead, ageClock goes
// on as if nothing had happened, for JumpAcceptedAfter: a clock that is wrong for one night must not remove all
// messages. When the machine's clock is set back, ageClock follows at once, as that only keeps messages for longer.
//
// The state is saved over restarts (see state). A downtime cannot be distinguished from a jump of the clock during it,
// so it is treated as one.
type ageClock struct {
	day    time.Time     // at the last update
	steady time.Duration // at the last update
	jumps  []clockJump   // that are not accepted yet, oldest first: the machine's clock is ahead of day by their sum
}

// clockJump is a jump ahead that is not accepted yet.
type clockJump struct {
	by      time.Duration
	watched time.Duration // how long brokers have been running since
}

// clockEvent is what an update of the clock detected.
type clockEvent uint8

const (
	clockNormal   clockEvent = iota
	clockJumped              // the machine's clock jumped ahead
	clockAccepted            // an earlier jump is accepted now
	clockSetBack
)

// update returns the present time by which messages age.
func (c *ageClock) update(day time.Time, steady time.Duration) (time.Time, clockEvent) {
	day = day.Round(0) // without the monotonic reading, which does not jump
	passed := steady - c.steady
	c.day, c.steady = c.day.Round(0).Add(passed), steady
	for i := range c.jumps {
		c.jumps[i].watched += passed
	}
	ahead := day.Sub(c.day)
	if ahead <= clockTolerance {
		c.day, c.jumps = day, nil
		if ahead < -clockTolerance {
			return day, clockSetBack
		}
		return day, clockNormal
	}
	event := clockNormal
	if c.adjustJumps(ahead - c.ahead()) {
		event = clockJumped
	}
	for len(c.jumps) > 0 && c.jumps[0].watched >= JumpAcceptedAfter {
		c.day = c.day.Add(c.jumps[0].by)
		c.jumps = c.jumps[1:]
		event = clockAccepted
	}
	return c.day, event
}

// ahead returns how far the machine's clock was ahead of day at the last update.
func (c *ageClock) ahead() time.Duration {
	sum := time.Duration(0)
	for _, jump := range c.jumps {
		sum += jump.by
	}
	return sum
}

// adjustJumps handles a machine's clock that is still ahead, but by more than at the last update, or by less (more is
// negative). It reports whether that is a new jump.
func (c *ageClock) adjustJumps(more time.Duration) bool {
	last := len(c.jumps) - 1
	switch {
	case more > clockTolerance && last+1 < maxJumps:
		c.jumps = append(c.jumps, clockJump{by: more})
		return true
	case more > clockTolerance:
		c.jumps[last].by += more
		c.jumps[last].watched = 0
		return true
	}
	for ; c.jumps[last].by+more <= 0; last-- { // the latest jumps are undone first
		more += c.jumps[last].by
		c.jumps = c.jumps[:last]
	}
	c.jumps[last].by += more
	return false
}
