// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clock

import (
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

const (
	// Tolerance is the difference from which on a clock is reported as wrong.
	Tolerance = 2 * time.Second
	// precision is the difference up to which the machine time stands for the agreed time. So a server with a good clock shows exactly the
	// same time as other programs on its machine.
	precision = 10 * time.Millisecond
)

// Clock is the agreed time of a server. Its methods may be called concurrently, and only Run blocks.
type Clock struct {
	machine func() time.Time
	state   atomic.Pointer[state]
	checked chan struct{}
}

// state is the result of the last decision. It is never modified.
type state struct {
	agreed  time.Time // without a monotonic reading
	at      time.Time // the same moment by the monotonic clock
	settled bool
	alone   bool // the machine time is used
}

func (s *state) agreedAt(moment time.Time) time.Time { return s.agreed.Add(moment.Sub(s.at)) }

// New returns a Clock that follows the machine time until Run finds peers.
func New(machine func() time.Time) *Clock {
	c := &Clock{machine: machine, checked: make(chan struct{})}
	c.state.Store(&state{agreed: machine().Round(0), at: time.Now(), alone: true})
	return c
}

// Now returns the agreed time. It can jump in both directions: to measure a duration, use time.Now.
func (c *Clock) Now() time.Time { return c.state.Load().now(c.machine()) }

func (s *state) now(machine time.Time) time.Time {
	if !s.alone {
		if agreed := s.agreed.Add(time.Since(s.at)); machine.Sub(agreed).Abs() > precision {
			return agreed
		}
	}
	return machine
}

// Reading is what a server reports to its peers.
type Reading struct {
	Server  string // its id
	Machine time.Time
	Agreed  time.Time // zero: not settled
}

// Read returns the times of this server, without its id.
func (c *Clock) Read() Reading {
	s, r := c.state.Load(), Reading{Machine: c.machine().Round(0)}
	if s.settled {
		r.Agreed = s.now(r.Machine)
	}
	return r
}

// Offset returns how far the machine time is ahead of the agreed time. It is 0 without peers, and while it is not known which clock is right.
func (c *Clock) Offset() time.Duration {
	if r := c.Read(); !r.Agreed.IsZero() {
		return r.Machine.Sub(r.Agreed)
	}
	return 0
}

// Checked returns a channel that is closed when the time is settled, or when Run has asked all peers once.
func (c *Clock) Checked() <-chan struct{} { return c.checked }

// Metric returns the gauge of Offset.
func (c *Clock) Metric() prometheus.Collector {
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "goddard_clock_offset_seconds",
		Help: "How far the clock of the machine is ahead of the time that the servers of its cluster agree on. 0 at a single server.",
	}, func() float64 { return c.Offset().Seconds() })
}
