// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package text_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/text/textvalue"
)

var noon = time.Date(2026, 12, 27, 12, 0, 0, 0, time.FixedZone("", 8*3600))

// check compares a result with want, which is a part of the error if it begins with "!".
func check(t *testing.T, text string, got any, err error, want string) {
	t.Helper()
	if part, refused := strings.CutPrefix(want, "!"); refused && (err == nil || !strings.Contains(err.Error(), part)) ||
		!refused && (err != nil || fmt.Sprint(got) != want) {
		t.Errorf("%q: got %v, %v; want %s", text, got, err, want)
	}
}

func TestTime(t *testing.T) {
	t.Parallel()
	for want, texts := range map[string][]string{
		"2026-12-27T01:02:00Z": {
			"2026-12-27 9:02", "2026-12-27T09:02", "2026/12/27 09:02:00", " 2026.12.27  9:02 ", "2026年12月27日 9：02", "2026-12-27#09:02:00:000",
			"2026-12-27T01:02:00Z", "2026-12-27t01:02z", "2026-12-27 01:02:00 UTC", "2026-12-27T09:02:00+0800", "2026-12-26 20:02 GMT-5",
			"2026-12-27 09:02:00 +0800 CST", "2026-12-27T06:32+05:30", "2026/12/27, 9:02", "@1798333320", "1798333320", "@1798333320000", "1798333320000",
		},
		"2026-12-27T01:02:00.25Z":  {"2026-12-27 09:02:00.25", "2026-12-27 09:02:00,250", "2026-12-27#09:02:00:250", "@1798333320.25", "@1798333320250"},
		"2026-12-26T16:00:00Z":     {"2026-12-27", "2026/12/27"},
		"2026-12-27T04:00:00Z":     {"now", "0"},
		"2026-12-26T04:00:00Z":     {"1d", "-24h", "1 day ago"},
		"2026-12-27T04:10:00Z":     {"+10m"},
		"1970-01-01T00:00:00Z":     {"@0"},
		"1970-01-03T01:57:25.84Z":  {"@179845840"},
		"1969-12-31T23:59:59.999Z": {"@-1"},
		"0001-01-01T00:00:00Z":     {"0001-01-01T00:00:00Z"},
		"!year first":              {"01/02/2026", "27.12.2026 09:02", "26-12-27"},
		"!no such date":            {"2026-02-30", "2026-27-12", "2026-00-01"},
		"!no such time":            {"2026-12-27 24:00", "2026-12-27 9:60"},
		"!offset":                  {"2026-12-27 9:02 PM", "2026-12-27 09:02 CST", "2026-12-27T09:02:00 08:00", "2026-12-27T09:02+25:00", "2026-12-27#09:02:00:5"},
		"!looks like a date":       {"@20261227", "@202612270902", "@20261227090200", "@20261227090200250"},
		"!9999":                    {"@1798333320000000"},
		"!milliseconds":            {"@x", "@", "@1.5"},
		"!too long":                {"999999d"},
		"!want a time":             {"", "20261227", "10", "9:02", "soon"},
	} {
		for _, text := range texts {
			got, err := textvalue.Clock{Now: noon}.Time(text)
			check(t, text, got.UTC().Format(time.RFC3339Nano), err, want)
		}
	}
	for text, want := range map[string]string{"1d": "24h0m0s", "+1h": "1h0m0s", "-1h": "-1h0m0s", "1h ago": "-1h0m0s"} {
		got, err := textvalue.Clock{Now: noon, Ahead: true}.Time(text)
		check(t, text, got.Sub(noon), err, want)
	}
}

func TestRange(t *testing.T) {
	t.Parallel()
	end, err := textvalue.Clock{Now: noon}.End("@9223372036854775807")
	if err != nil || end.Year() != 9999 {
		t.Errorf("Java's largest long as the end: %v, %v", end, err)
	}
	if err := errors.Join(textvalue.CheckRange(noon, end), textvalue.CheckRange(noon, noon), textvalue.CheckRange(noon, time.Time{})); err != nil {
		t.Error(err)
	}
	if err := textvalue.CheckRange(end, noon); !errors.Is(err, textvalue.ErrReversed) {
		t.Errorf("begin after end: %v", err)
	}
}

func TestDuration(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"0": "0s", "1h30m": "1h30m0s", "1d": "24h0m0s", "1.5D": "36h0m0s", "-1w 1d": "-192h0m0s", "10 min": "10m0s", "１０ｓ": "10s", "2小时": "2h0m0s",
		"": "!unit", "-": "!unit", "30": "!unit", "1M": "!unit", "1y": "!unit", "1,5h": "!unit", "1d2": "!unit", "100000d100000d": "!too long",
	} {
		got, err := textvalue.Duration(text)
		check(t, text, got, err, want)
	}
}

func TestNumbers(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		" 8 ": "8", "010": "10", "08": "8", "+5": "5", "−5": "-5", "１６": "16", "0x10": "!want", "1_000": "!separators",
		"0_10": "!separators", "1,000": "!separators", "1.000": "!fraction", "4k": "!unit", "": "!want", "2147483648": "!to 2147483647",
	} {
		got, err := textvalue.Int(text, 32)
		check(t, text, got, err, want)
	}
	for text, want := range map[string]string{"0.5": "0.5", "1e3": "1000", "0,5": "!commas", "NaN": "!want", "inf": "!want"} {
		got, err := textvalue.Float(text)
		check(t, text, got, err, want)
	}
	for text, want := range map[string]string{"True": "true", "on": "true", "0": "false", "maybe": "!true or false"} {
		got, err := textvalue.Bool(text)
		check(t, text, got, err, want)
	}
}

// FuzzTime checks that all texts which Go reads as RFC 3339 or as a duration keep their meaning.
func FuzzTime(f *testing.F) {
	for _, text := range []string{"2026-12-27T09:02:00.5+08:00", "1h30m", "@1798333320.1", "1d"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		got, err := textvalue.Clock{Now: noon, Ahead: true}.Time(text)
		if d, goErr := time.ParseDuration(text); goErr == nil && (err != nil || !got.Equal(noon.Add(d))) {
			t.Errorf("%q: %v, %v; want %v from now", text, got, err, d)
		}
		if want, goErr := time.Parse(time.RFC3339, text); goErr == nil && err == nil && !got.Equal(want) {
			t.Errorf("%q: %v; want %v", text, got, want)
		}
	})
}
