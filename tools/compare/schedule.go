// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package main

import (
	"fmt"
	"slices"
	"time"
)

// load is a way to send.
type load struct {
	rate   int // messages per second, or unpaced
	linger time.Duration
}

func (l load) String() string {
	switch {
	case l.rate != unpaced:
		return fmt.Sprintf("%d/s", l.rate)
	case l.linger > 0:
		return fmt.Sprint("top rate, linger ", l.linger)
	}
	return "top rate"
}

// turn is one round of one system.
type turn struct {
	system   int // is the index in options.systems
	load     load
	length   time.Duration
	measured bool
}

// Java compiles the code for the top rate only after it has seen that rate, and only while a processor is free. So its
// warm-up has several cycles of a burst at the top rate and a longer time at a low rate.
const (
	warmCycles = 3
	warmBurst  = 4 * time.Second
	warmRate   = 2000
)

var topLoads = []load{{unpaced, 0}, {unpaced, linger}}

// loads returns the loads that are measured.
func (o *options) loads() (loads []load) {
	for _, rate := range o.rates {
		loads = append(loads, load{rate: rate})
	}
	return append(loads, topLoads...)
}

// schedule returns all turns of a run. The systems take turns at each load, in reverse order in every second round, so
// that a change in the speed of the machine affects all of them.
func schedule(o *options) []turn {
	turns := warmUpTurns(o)
	for round := range o.rounds {
		for _, l := range o.loads() {
			length := o.pacedRound
			if l.rate == unpaced {
				length = o.round
			}
			first := len(turns)
			for i := range o.systems {
				turns = append(turns, turn{system: i, load: l, length: length, measured: true})
			}
			if round%2 == 1 {
				slices.Reverse(turns[first:])
			}
		}
	}
	return slices.DeleteFunc(turns, func(t turn) bool { return t.load.linger > 0 && !o.systems[t.system].lingers })
}

func warmUpTurns(o *options) (turns []turn) {
	for i, s := range o.systems {
		var cycle []turn
		for _, l := range topLoads {
			cycle = append(cycle, turn{system: i, load: l, length: min(warmBurst, o.round)})
		}
		if calm := o.warmUp / warmCycles; s.jit && calm > 0 {
			cycle = append(cycle, turn{system: i, load: load{rate: warmRate}, length: calm})
			cycle = slices.Repeat(cycle, warmCycles)
		}
		turns = append(turns, cycle...)
	}
	return turns
}
