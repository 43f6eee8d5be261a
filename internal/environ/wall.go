// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package environ

import (
	"sync"
	"time"
)

// WallClock is the time of day of a machine. A nil *WallClock is the clock of the real machine. The zero WallClock is a simulated
// clock that is right until it is set. Setting it affects neither timers nor Boot.Elapsed, as on a real machine.
type WallClock struct {
	mu     sync.Mutex
	setAt  time.Time
	offset time.Duration // at setAt
	drift  float64
}

// Now returns the time of day. To measure a duration, use time.Now.
func (c *WallClock) Now() time.Time {
	now := time.Now()
	if c == nil {
		return now
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return now.Round(0).Add(c.offset + time.Duration(c.drift*float64(now.Sub(c.setAt))))
}

// Set makes a simulated clock jump, so that it is ahead of the right time by offset, which may be negative. From then on, the
// clock gains drift seconds per second. Set(0, 0) corrects the clock.
func (c *WallClock) Set(offset time.Duration, drift float64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.setAt, c.offset, c.drift = time.Now(), offset, drift
}
