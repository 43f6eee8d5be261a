// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package safedefaults

import (
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/config"
)

// ExposedKey names the result of Exposure.String in the state of a broker, see protocol.RuntimeInfoHeader. The key
// Marker has the broker's set of defaults.
const ExposedKey = "exposedSettings"

// AdoptCommand is the command that selects the set Safe.
const AdoptCommand = "goddard cluster defaults adopt"

// Exposure lists the entries of Table for which a broker has the built-in value.
type Exposure []Entry

// ExposureOf returns the exposure of a broker. Both arguments point to a Config of a broker.
func ExposureOf(current, builtIn any) Exposure {
	return slices.DeleteFunc(slices.Clone(Table), func(e Entry) bool {
		value, _ := config.Get(current, e.Key)
		unchanged, _ := config.Get(builtIn, e.Key)
		return value != unchanged
	})
}

// ParseExposure is the reverse of Exposure.String. It skips repeated keys, and those that only a later version has.
func ParseExposure(text string) Exposure {
	keys := strings.Fields(text)
	return slices.DeleteFunc(slices.Clone(Table), func(e Entry) bool { return !slices.Contains(keys, e.Key) })
}

// String returns the keys, separated by spaces.
func (x Exposure) String() string {
	keys := make([]string, len(x))
	for i, e := range x {
		keys[i] = e.Key
	}
	return strings.Join(keys, " ")
}
