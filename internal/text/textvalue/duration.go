// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package textvalue

import (
	"errors"
	"math"
	"regexp"
	"strings"
	"time"
)

var (
	errNoDuration = errors.New("want a duration with a unit, such as 500ms, 30s, 10m, 1h30m or 2d")
	errTooLong    = errors.New("the duration is too long: want at most 292 years")
)

const day = 24 * time.Hour

var units = map[string]time.Duration{
	"ns": time.Nanosecond, "us": time.Microsecond, "µs": time.Microsecond, "μs": time.Microsecond, "ms": time.Millisecond,
	"s": time.Second, "sec": time.Second, "secs": time.Second, "second": time.Second, "seconds": time.Second, "秒": time.Second,
	"m": time.Minute, "min": time.Minute, "mins": time.Minute, "minute": time.Minute, "minutes": time.Minute, "分钟": time.Minute,
	"h": time.Hour, "hr": time.Hour, "hrs": time.Hour, "hour": time.Hour, "hours": time.Hour, "小时": time.Hour,
	"d": day, "day": day, "days": day, "天": day,
	"w": 7 * day, "week": 7 * day, "weeks": 7 * day,
}

var durationPart = regexp.MustCompile(`^(\d+\.?\d*|\.\d+) ?(\pL+) ?`)

// Duration parses what time.ParseDuration does, and also days of 24 hours, weeks, units as words, and spaces: 1d12h, 10 min.
func Duration(text string) (time.Duration, error) {
	text = plain(text)
	if d, err := time.ParseDuration(text); err == nil {
		return d, nil
	}
	text, negative := strings.CutPrefix(text, "-")
	if !negative {
		text = strings.TrimPrefix(text, "+")
	}
	var sum time.Duration
	for more := true; more; more = text != "" {
		m := durationPart.FindStringSubmatch(text)
		if m == nil || m[2] == "M" { // M can be minutes or months
			return 0, errNoDuration
		}
		unit, known := units[strings.ToLower(m[2])]
		n, err := Float(m[1])
		if !known || err != nil {
			return 0, errNoDuration
		}
		part := math.Round(n * float64(unit))
		if part >= float64(math.MaxInt64-sum) {
			return 0, errTooLong
		}
		sum += time.Duration(part)
		text = text[len(m[0]):]
	}
	if negative {
		sum = -sum
	}
	return sum, nil
}
