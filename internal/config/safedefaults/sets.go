// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package safedefaults

import (
	"fmt"
	"slices"

	"github.com/goddard-mq/goddard/internal/config"
)

// Marker is the key of the setting that selects the set of defaults.
const Marker = "defaultSettings"

// The values of Marker.
const (
	RocketMQ = "rocketmq"
	Safe     = "safe"
)

// Value returns the safe default of a setting, and whether it has one.
func Value(key string) (value string, found bool) {
	i := slices.IndexFunc(Table, func(e Entry) bool { return e.Key == key })
	if i < 0 {
		return "", false
	}
	return Table[i].Value, true
}

// Has reports whether a setting has a safe default.
func Has(key string) bool {
	_, found := Value(key)
	return found
}

// Apply stores the defaults of a set in the broker's Config that ptr points to. The settings in given keep their values.
func Apply(ptr any, set string, given []string) error {
	if set != Safe {
		return nil
	}
	for _, e := range Table {
		if slices.Contains(given, e.Key) {
			continue
		}
		if _, err := config.Set(ptr, e.Key, e.Value); err != nil {
			return fmt.Errorf("apply the safe defaults: %w", err)
		}
	}
	return nil
}
