// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package health

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

const (
	// stallTime is the time from which a copy that a follower has not finished is a stall.
	stallTime = slowFollowerMillis * time.Millisecond
	// stallMemory is how long a stall is remembered after its end.
	stallMemory = time.Minute
	// maxStep is the longest wait that one call of StallMeter.Observe adds. If more time has passed, the master was paused,
	// and its followers are not to blame.
	maxStep = 100 * time.Millisecond
)

// Progress is the state of a master and its followers at one moment.
type Progress struct {
	// LogEnd is the offset at which the master's log ends.
	LogEnd int64
	// DiskWait is how long the master has been waiting for its own disk.
	DiskWait time.Duration
	// Copied maps the id of each connected follower to the offset at which its log ends.
	Copied map[int64]int64
}

// StallMeter records the stalls of a master's followers. A stall is a copy that takes long, at a follower that was fast
// before. It ends with the next copy that is slowFactor times faster. So a follower that is always slow has one stall,
// and a follower that starts and catches up has none.
//
// The zero value is ready to use. It is not safe for concurrent use.
type StallMeter struct {
	observed  time.Time
	followers map[int64]*copier
}

// copier is what a StallMeter knows about one follower.
type copier struct {
	connected bool
	// target is the offset that the follower has to reach next.
	target int64
	// waiting is true until the follower has reached target.
	waiting bool
	// waited is the duration of the present copy so far.
	waited time.Duration
	// limit is the duration from which the present copy is a stall. A large copy may take longer.
	limit time.Duration
	// active is the last time at which the follower had something to copy.
	active time.Time
	// wasFast is true if the follower has finished a copy without a stall since it has connected.
	wasFast bool
	// longest is the longest copy of the present stall, or 0 if there is no stall now.
	longest time.Duration
	// stalls lists the recent stalls, the oldest first. The time of each is its last moment.
	stalls window
}

// Observe records the progress of the followers. While one of them lacks messages, it must be called at least once per
// maxStep.
func (m *StallMeter) Observe(now time.Time, p Progress) {
	step := min(now.Sub(m.observed), maxStep)
	if p.DiskWait > maxStep {
		step = 0 // Messages would wait without the followers, too, which may use the same storage.
	}
	m.observed = now
	if m.followers == nil {
		m.followers = map[int64]*copier{}
	}
	for id := range p.Copied {
		if m.followers[id] == nil {
			m.followers[id] = &copier{}
		}
	}
	for id, c := range m.followers {
		c.stalls = c.stalls.since(now.Add(-stallMemory))
		if copied, connected := p.Copied[id]; connected {
			c.observe(now, step, copied, p.LogEnd)
		} else if now.Sub(c.active) > stallMemory {
			delete(m.followers, id)
		} else {
			*c = copier{active: c.active, stalls: c.stalls}
		}
	}
}

// observe records that a follower has the log up to copied, and that step has passed since the last call.
func (c *copier) observe(now time.Time, step time.Duration, copied, logEnd int64) {
	if !c.connected {
		c.connected = true
		c.target = copied
	}
	if c.waiting {
		c.active = now
		c.wait(now, step)
		c.reach(copied)
	}
	if !c.waiting && logEnd > c.target {
		c.active = now
		c.waiting = true
		c.waited = 0
		c.limit = stallTime + time.Duration(float64(logEnd-c.target)/busyBytes*float64(SampleInterval))
		c.target = logEnd
		c.reach(copied)
	}
}

// wait adds step to the duration of the present copy.
func (c *copier) wait(now time.Time, step time.Duration) {
	before := c.waited
	c.waited += step
	if c.waited < c.limit || !c.wasFast {
		return
	}
	if c.longest == 0 || len(c.stalls) == 0 {
		c.stalls = append(c.stalls, timing{})
	}
	if before < c.limit {
		step = c.waited
	}
	stall := &c.stalls[len(c.stalls)-1]
	stall.at = now
	stall.took = min(stall.took+step, stallMemory)
	c.longest = max(c.longest, c.waited)
}

// reach ends the present copy if the follower has its target.
func (c *copier) reach(copied int64) {
	if copied < c.target {
		return
	}
	c.waiting = false
	c.wasFast = c.wasFast || c.waited < stallTime
	if c.waited < stallTime && c.waited <= c.longest/slowFactor {
		c.longest = 0
	}
}

// AddTo sets Report.Stalls. It leaves out the followers that have had nothing to copy, because nothing is known about them.
func (m *StallMeter) AddTo(r *Report, now time.Time) {
	var texts []string
	for _, id := range slices.Sorted(maps.Keys(m.followers)) {
		c := m.followers[id]
		if now.Sub(c.active) > stallMemory || (!c.wasFast && len(c.stalls) == 0) {
			continue
		}
		s := stalls{follower: id, count: int64(len(c.stalls))}
		for _, stall := range c.stalls {
			s.millis += stall.took.Milliseconds()
			s.ageSeconds = int64(now.Sub(stall.at) / time.Second)
		}
		texts = append(texts, fmt.Sprintf(stallsFormat, s.follower, s.count, s.millis, s.ageSeconds))
	}
	r.Stalls = strings.Join(texts, ",")
}

// stalls is an element of Report.Stalls: the stalls of one follower within stallMemory.
type stalls struct {
	follower int64
	count    int64
	// millis is the duration of all stalls together.
	millis int64
	// ageSeconds is the time since the end of the last stall.
	ageSeconds int64
}

const stallsFormat = "%d:%d:%d:%d"

// parseStalls decodes Report.Stalls. It leaves out invalid elements.
func parseStalls(text string) (list []stalls) {
	for element := range strings.SplitSeq(text, ",") {
		var s stalls
		_, err := fmt.Sscanf(element, stallsFormat, &s.follower, &s.count, &s.millis, &s.ageSeconds)
		if err == nil && min(s.count, s.millis, s.ageSeconds) >= 0 {
			list = append(list, s)
		}
	}
	return list
}
