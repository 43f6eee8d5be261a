// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package textvalue

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// Clock is what a time is relative to.
type Clock struct {
	Now time.Time // its location is the zone of times without one
	// Ahead is set where times are usually in the future, such as that of a delivery. A duration without a sign then counts from now,
	// and otherwise back from now.
	Ahead bool
}

// ErrNoTime is returned for a text that has none of the forms of a time. Other errors are about a time that is ambiguous or does not exist.
var ErrNoTime = errors.New("want a time such as 2026-01-31T08:00:00, @SECONDS or @MILLISECONDS, or a duration such as 10m or 2d")

// ErrReversed is returned for a range that begins after its end.
var ErrReversed = errors.New("the range of time begins after its end")

var errTooLate = errors.New("the time is after the year 9999: want seconds (10 digits) or milliseconds (13 digits) since 1970")

// latest is the last time that RFC 3339 can express in every zone.
var latest = time.Date(9999, 12, 31, 0, 0, 0, 0, time.UTC)

var (
	unixTime = regexp.MustCompile(`^(?:\d{10}|\d{13}|\d{10}\.\d+)$`)
	yearLast = regexp.MustCompile(`^\d\d?[-/.]\d\d?[-/.]\d\d`)
	calendar = regexp.MustCompile(`(?i)^(\d{4})[-/.年](\d\d?)[-/.月](\d\d?)日?` +
		`(?:(?:[T#]|,? )(\d\d?):(\d\d?)(?::(\d\d?)(?:[.,](\d+)|:(\d{3}))?)? ?(.*))?$`)
	// compactDate matches yyyyMMdd, also with HHmm, HHmmss or HHmmssSSS. As milliseconds, these are before 1977 or after 2600.
	compactDate = regexp.MustCompile(`^20\d\d(?:0[1-9]|1[0-2])(?:0[1-9]|[12]\d|3[01])(?:[0-2]\d[0-5]\d(?:[0-5]\d(?:\d{3})?)?)?$`)
	zoneOffset  = regexp.MustCompile(`(?i)^(?:UTC|GMT)?([-+])(\d\d?)(?::?([0-5]\d))?(?: [A-Z]{3,5})?$`)
)

// Time parses one of these forms:
//
//	2026-01-31, 2026/1/31 8:00, 2026-01-31T08:00:00.5+08:00   a date with the year first; time of day and zone are optional
//	2026-01-31#08:00:00:000                                   the same, as RocketMQ's tools write it
//	@1769846400, @1769846400000                               since 1970: ten digits are seconds, all others milliseconds
//	now, 10m, -10m, 10m ago, +2d                              relative to now, see Clock.Ahead
//
// The @ is optional before 10 or 13 digits. Other numbers need it, because they can be dates or durations.
func (c Clock) Time(text string) (time.Time, error) {
	text = plain(text)
	if number, found := strings.CutPrefix(text, "@"); found || unixTime.MatchString(text) {
		return sinceEpoch(number)
	}
	if strings.EqualFold(text, "now") {
		return c.Now, nil
	}
	if m := calendar.FindStringSubmatch(text); m != nil {
		return date(m, c.Now.Location())
	}
	if yearLast.MatchString(text) {
		return time.Time{}, errors.New("the order of day and month is ambiguous: write the year first, as in 2026-01-31")
	}
	text, ago := strings.CutSuffix(text, " ago")
	d, err := Duration(text)
	if errors.Is(err, errNoDuration) {
		return time.Time{}, ErrNoTime
	}
	if err != nil {
		return time.Time{}, err
	}
	if d > 0 && (ago || !c.Ahead && !strings.HasPrefix(text, "+")) {
		d = -d
	}
	return c.Now.Add(d), nil
}

// End parses the end of a range. Unlike Time, it accepts a number beyond the year 9999, which scripts use for "no end".
func (c Clock) End(text string) (time.Time, error) {
	t, err := c.Time(text)
	if errors.Is(err, errTooLate) {
		return latest, nil
	}
	return t, err
}

// CheckRange returns ErrReversed if begin is after end. The zero time is no limit.
func CheckRange(begin, end time.Time) error {
	if begin.IsZero() || end.IsZero() || !begin.After(end) {
		return nil
	}
	const layout = "2006-01-02T15:04:05.999Z07:00"
	return fmt.Errorf("%w: %s is after %s", ErrReversed, begin.Format(layout), end.Format(layout))
}

func sinceEpoch(number string) (time.Time, error) {
	whole, fraction, _ := strings.Cut(number, ".")
	n, err := strconv.ParseInt(whole, 10, 64)
	switch {
	case len(whole) == 10 && unixTime.MatchString(number):
		return time.Unix(n, int64(nanoseconds(fraction))), nil
	case err != nil || whole != number:
		return time.Time{}, errors.New("want seconds (10 digits) or milliseconds since 1970 after the @")
	case compactDate.MatchString(number):
		return time.Time{}, errors.New("the number looks like a date, not like milliseconds since 1970: write it as in 2026-01-31T08:00:00")
	case n > latest.UnixMilli():
		return time.Time{}, errTooLate
	}
	return time.UnixMilli(n), nil
}

// nanoseconds returns the value of the digits after the point.
func nanoseconds(fraction string) int { return atoi((fraction + "000000000")[:9]) }

// atoi returns the value of digits that a pattern has matched, and 0 for "".
func atoi(digits string) int {
	n, _ := strconv.Atoi(digits)
	return n
}

// date returns the time of a match of calendar.
func date(m []string, local *time.Location) (time.Time, error) {
	year, month, dayOfMonth, hour, minute, second := atoi(m[1]), time.Month(atoi(m[2])), atoi(m[3]), atoi(m[4]), atoi(m[5]), atoi(m[6])
	if _, m, d := time.Date(year, month, dayOfMonth, 0, 0, 0, 0, time.UTC).Date(); m != month || d != dayOfMonth {
		return time.Time{}, errors.New("there is no such date: want year, month and day in this order")
	}
	if hour > 23 || minute > 59 || second > 59 {
		return time.Time{}, errors.New("there is no such time of day: want 00:00:00 to 23:59:59")
	}
	zone, err := parseZone(m[9], local)
	if err != nil {
		return time.Time{}, err
	}
	return time.Date(year, month, dayOfMonth, hour, minute, second, nanoseconds(m[7]+m[8]), zone), nil
}

// parseZone refuses abbreviations other than UTC and GMT: CST is used in China and in America.
func parseZone(text string, local *time.Location) (*time.Location, error) {
	switch strings.ToUpper(text) {
	case "":
		return local, nil
	case "Z", "UTC", "GMT":
		return time.UTC, nil
	}
	m := zoneOffset.FindStringSubmatch(text)
	if m == nil || atoi(m[2]) > 23 {
		return nil, errors.New("want a time of day with 24 hours, and then Z or an offset such as +08:00; in a URL, + is %2B")
	}
	seconds := 3600*atoi(m[2]) + 60*atoi(m[3])
	if m[1] == "-" {
		seconds = -seconds
	}
	return time.FixedZone("", seconds), nil
}
