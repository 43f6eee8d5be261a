// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package render

import (
	"encoding/json"
	"fmt"
	"time"
)

// Ago returns how long ago it was: "3s ago", or "never" for none.
func (m Moment) Ago(now time.Time) string {
	if m <= 0 {
		return "never"
	}
	d := now.Sub(time.UnixMilli(int64(m)))
	if d < time.Second {
		return "now"
	}
	return d.Round(time.Second).String() + " ago"
}

func JSONTime(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05.000Z07:00") }

// MomentText and MomentJSON format a time; "-" and "" if it is unknown.
func MomentText(t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	return t.Format("2006-01-02 15:04:05.000")
}

func MomentJSON(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return JSONTime(t)
}

// MillisText formats a time in a file as text. Invalid times are printed as numbers.
func MillisText(ms int64) string {
	if ms <= 0 || ms > 1<<47 {
		return fmt.Sprint(ms)
	}
	return time.UnixMilli(ms).Format("2006-01-02 15:04:05.000")
}

// MillisJSON formats a time in a file for JSON. It returns "" for an invalid time.
func MillisJSON(ms int64) string {
	if ms <= 0 || ms > 1<<47 {
		return ""
	}
	return JSONTime(time.UnixMilli(ms))
}

// Moment is a time in ms since 1970, 0 for none. All commands print times in local time, and in UTC as JSON.
type Moment int64

// String returns the time, or "-" for none.
func (m Moment) String() string {
	if m <= 0 {
		return "-"
	}
	return MillisText(int64(m))
}

// MarshalJSON returns the time as in RFC 3339. Use it with omitzero.
func (m Moment) MarshalJSON() ([]byte, error) { return json.Marshal(MillisJSON(int64(m))) }
