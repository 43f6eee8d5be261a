// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package config

import (
	_ "embed"
	"fmt"
	"strings"
	"time"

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

// WithoutUnit returns the value of a setting in the form that is stored and sent. A duration becomes the bare number
// that RocketMQ and all releases read: for fileReservedTime, "7d" becomes "168". Other values are returned as they are,
// including those that CheckUnit refuses.
func WithoutUnit(key, value string) string {
	if unit := UnitOf(key); unit != 0 {
		value, _ = textvalue.WithoutUnit(value, unit)
	}
	return value
}

// CheckUnit returns an error if a value is a duration that the unit of its setting cannot hold.
func CheckUnit(key, value string) error {
	unit := UnitOf(key)
	if unit == 0 {
		return nil
	}
	if _, err := textvalue.WithoutUnit(value, unit); err != nil {
		return fmt.Errorf("%s=%s: %w", key, Excerpt(value), err)
	}
	return nil
}
