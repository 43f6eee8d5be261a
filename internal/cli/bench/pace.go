// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package bench

import "time"

// pace is the schedule of a connection in an open loop. It does not depend on
// responses. The schedules of all connections are interleaved evenly.
type pace struct {
	start    time.Time
	interval float64 // time between two requests of this connection, ns
	offset   float64 // time of its first request after start, ns
}

// newPace returns the schedule of connection i if all connections together send rate
// requests per second.
func newPace(start time.Time, rate float64, i, connections int) *pace {
	all := float64(time.Second) / rate
	return &pace{start: start, interval: all * float64(connections), offset: all * float64(i)}
}

// due returns the scheduled time of request n. It is computed from the start to avoid
// the accumulation of rounding errors.
func (p *pace) due(n int64) time.Time {
	return p.start.Add(time.Duration(p.offset + p.interval*float64(n)))
}

// dueBy returns the number of requests scheduled before t.
func (p *pace) dueBy(t time.Time) int64 {
	since := float64(t.Sub(p.start)) - p.offset
	if since <= 0 {
		return 0
	}
	n := int64(since / p.interval)
	for p.due(n).Before(t) { // corrects the rounding of the division
		n++
	}
	return n
}
