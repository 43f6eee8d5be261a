// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package delay

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
)

// DefaultLevels is the default of RocketMQ's messageDelayLevel.
const DefaultLevels = "1s 5s 10s 30s 1m 2m 3m 4m 5m 6m 7m 8m 9m 10m 20m 30m 1h 2h"

// Levels are the delays of all levels, starting with level 1. Messages that wait already keep their due time
// when the delays change.
type Levels []time.Duration

const maxLevels = 1000 // each has a queue and a goroutine

// ParseLevels parses a list such as "1s 5s 2h": whole numbers with a unit (s, m, h, d), separated by one space.
func ParseLevels(text string) (Levels, error) {
	if text == "" {
		return nil, errors.New("the list is empty; want delays such as 1s 30s 5m 2h")
	}
	if n := strings.Count(text, " ") + 1; n > maxLevels {
		return nil, fmt.Errorf("%d levels, at most %d are possible", n, maxLevels)
	}
	var levels Levels
	for i, part := range strings.Split(text, " ") {
		d, err := parseDelay(part)
		if err != nil {
			return nil, fmt.Errorf("level %d: %w", i+1, err)
		}
		levels = append(levels, d)
	}
	return levels, nil
}

var units = map[byte]time.Duration{'s': time.Second, 'm': time.Minute, 'h': time.Hour, 'd': 24 * time.Hour}

func parseDelay(text string) (time.Duration, error) {
	if len(text) < 2 {
		return 0, fmt.Errorf("%q: want a number and one of s, m, h, d", text)
	}
	unit, ok := units[text[len(text)-1]]
	n, err := strconv.ParseInt(text[:len(text)-1], 10, 64)
	if !ok || err != nil {
		return 0, fmt.Errorf("%q: want a number and one of s, m, h, d", text)
	}
	if n > math.MaxInt64/int64(unit) || n < 0 {
		return 0, fmt.Errorf("%q: out of range", text)
	}
	return time.Duration(n) * unit, nil
}

// Max returns the highest level.
func (l Levels) Max() int { return len(l) }

// Clamp returns level, or the highest level if that is lower.
func (l Levels) Clamp(level int) int { return min(level, len(l)) }

// Delay returns the delay of a level, or 0 if the level does not exist.
func (l Levels) Delay(level int) time.Duration {
	if level < 1 || level > len(l) {
		return 0
	}
	return l[level-1]
}
