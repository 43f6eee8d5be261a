// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package textvalue

import (
	"fmt"
	"strconv"
	"time"
)

// WithoutUnit converts a duration to a number of units, for a value that is stored as a bare number. With the unit
// time.Hour, "7d" becomes "168". Any text that is not a duration is returned as it is, for the caller to check.
//
// A duration that is not a whole number of units is an error. So is a negative duration, because -1 often has a special
// meaning. The text is then returned as it is, too.
func WithoutUnit(text string, unit time.Duration) (string, error) {
	d, err := Duration(text)
	switch {
	case err != nil || plain(text) == "0":
		return text, nil
	case d < 0:
		return text, fmt.Errorf("want a whole number of %s, or a duration that is not negative", UnitName(unit))
	case d%unit != 0:
		return text, fmt.Errorf("want a whole number of %s", UnitName(unit))
	}
	return strconv.FormatInt(int64(d/unit), 10), nil
}

// UnitName returns the plural name of a unit from time.Nanosecond to time.Hour, such as "seconds".
func UnitName(unit time.Duration) string {
	switch unit {
	case time.Hour:
		return "hours"
	case time.Minute:
		return "minutes"
	case time.Second:
		return "seconds"
	case time.Millisecond:
		return "milliseconds"
	case time.Microsecond:
		return "microseconds"
	}
	return "nanoseconds"
}

// FormatHours returns a number of hours with a unit, such as 36h or 7d.
func FormatHours(hours int64) string {
	if hours > 0 && hours%24 == 0 {
		return strconv.FormatInt(hours/24, 10) + "d"
	}
	return strconv.FormatInt(hours, 10) + "h"
}
