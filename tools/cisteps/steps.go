// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package main

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// The tracks that .ci/steps may name, and the one of the steps that are not chosen.
var tracks = []string{"java", "other", "alone"}

const later = "later"

// step is a make target. The race detector also has packages.
type step struct {
	target, track string
	duration      time.Duration
	paths         []string
	packages      []string
	weight        int // says how much the recent changes affect the step
}

func (s step) String() string {
	minutes := strconv.Itoa(int((s.duration + time.Minute - 1) / time.Minute))
	return strings.Join(append([]string{s.track, minutes, s.target}, s.packages...), " ")
}

// parseSteps reads the text of .ci/steps.
func parseSteps(text string) (steps []step, err error) {
	for line := range strings.Lines(text) {
		fields := strings.Fields(line)
		if len(fields) == 0 || strings.HasPrefix(fields[0], "#") {
			continue
		}
		if !strings.HasPrefix(line, fields[0]) && len(steps) > 0 {
			last := &steps[len(steps)-1]
			last.paths = append(last.paths, fields...)
			continue
		}
		if len(fields) < 4 || !slices.Contains(tracks, fields[1]) {
			return nil, fmt.Errorf("the step %s needs one of the tracks %v, its minutes and a path", fields[0], tracks)
		}
		duration, err := time.ParseDuration(fields[2] + "m")
		if err != nil {
			return nil, fmt.Errorf("the minutes of the step %s: %w", fields[0], err)
		}
		steps = append(steps, step{target: fields[0], track: fields[1], duration: duration, paths: fields[3:]})
	}
	return steps, nil
}

// rotationDays is the number of days in which each step runs at least once, even if no change touches it.
const rotationDays = 3

// choose sorts the steps by weight, and moves those to the track later that are neither affected nor due today.
func choose(steps []step, now time.Time, all bool) []step {
	day := int(now.Unix() / (24 * 60 * 60))
	var chosen, others []step
	for i, s := range steps {
		if all || s.weight > 0 || (i+day)%rotationDays == 0 {
			chosen = append(chosen, s)
		} else {
			s.track = later
			others = append(others, s)
		}
	}
	slices.SortStableFunc(chosen, func(a, b step) int { return cmp.Compare(b.weight, a.weight) })
	return append(chosen, others...)
}
