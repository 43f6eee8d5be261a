// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package config

import (
	_ "embed"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/dustin/go-humanize"

	"github.com/goddard-mq/goddard/internal/text/textvalue"
)

//go:embed units.txt
var unitsText string

// UnitOf returns what the number 1 means for a setting. It returns 0 if the setting is not a length of time.
func UnitOf(key string) time.Duration {
	for line := range strings.Lines(unitsText) {
		if name, unit, _ := strings.Cut(line, " "); name == key {
			return units[strings.TrimSpace(unit)]
		}
	}
	return 0
}

// isSize reports whether a setting is a number of bytes that may have a unit.
func isSize(key string) bool { return strings.Contains(unitsText, "\n"+key+" B\n") }

// wantSize describes the values of a size in an error.
const wantSize = "a whole number of bytes, or a size such as 500GB or 4MiB"

// sizePattern matches a size with a unit. A bare letter is no unit, because 4m means 4 MiB in Java's options, but 4 MB
// elsewhere.
var sizePattern = regexp.MustCompile(`^(?i)[0-9]+(\.[0-9]+)? ?([kmgtp]i?)?b$`)

// bytesOf returns the number of bytes in a size with a unit, and whether the text is one.
func bytesOf(text string) (string, bool) {
	text = strings.TrimSpace(text)
	if !sizePattern.MatchString(text) {
		return "", false
	}
	n, err := humanize.ParseBytes(text)
	return strconv.FormatUint(n, 10), err == nil
}

// WithoutUnit returns the value of a setting in the form that is stored and sent. A duration or size becomes the bare
// number that RocketMQ and all releases read: for fileReservedTime, "7d" becomes "168". Other values are returned as they
// are, including those that CheckUnit refuses, and the short times that need their unit.
func WithoutUnit(key, value string) string {
	if bytes, ok := bytesOf(value); ok && isSize(key) {
		return bytes
	}
	unit := UnitOf(key)
	if unit == 0 {
		return value
	}
	number, _ := textvalue.WithoutUnit(value, unit)
	if needsUnit(key, number) {
		return value
	}
	return number
}

// needsUnit reports whether a number is so small for a setting that its author may have meant a larger unit. Backups at
// an interval of 1440 ms would replace all older ones within seconds.
func needsUnit(key, number string) bool {
	if key != "backupInterval" {
		return false
	}
	ms, err := strconv.ParseInt(strings.TrimSpace(number), 10, 64)
	return err == nil && ms > 0 && ms < time.Minute.Milliseconds()
}

// CheckUnit returns an error if a value is a duration that the unit of its setting cannot hold, or a size with an
// unknown unit.
func CheckUnit(key, value string) error {
	if isSize(key) && strings.ContainsFunc(WithoutUnit(key, value), unicode.IsLetter) {
		return fmt.Errorf("%s=%s: want %s", key, Excerpt(value), wantSize)
	}
	unit := UnitOf(key)
	if unit == 0 {
		return nil
	}
	if _, err := textvalue.WithoutUnit(value, unit); err != nil {
		return fmt.Errorf("%s=%s: %w", key, Excerpt(value), err)
	}
	return nil
}
