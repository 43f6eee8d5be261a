// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package config

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/text/textfile"
)

// File reads a layer from a file in RocketMQ's properties format. Each key occurs once in the layer. Paths name the directories that have
// the data, see resolvePaths.
func File(name string) (Layer, error) {
	text, err := textfile.Read(name)
	if err != nil {
		return Layer{}, fmt.Errorf("read configuration: %w", err)
	}
	return ParseFile(name, text)
}

// ParseFile is like File, for a file whose text the caller has read.
func ParseFile(name string, text []byte) (Layer, error) {
	properties, err := ParseProperties(text)
	if err != nil {
		return Layer{}, fmt.Errorf("read configuration %s: %w", name, err)
	}
	layer := Layer{Source: FromFile}
	if len(bytes.TrimSpace(text)) == 0 {
		layer.Empty = name
	}
	lines := linesOf(text)
	for _, key := range slices.Sorted(maps.Keys(lines)) {
		for _, line := range lines[key] {
			if last := lines[key][len(lines[key])-1]; line.continues {
				layer.Faults = append(layer.Faults, fmt.Errorf("%s:%d: %s is not set, because the line before it ends with a "+
					"backslash (byte 0x5C): remove that, and put comments on lines of their own", name, line.number, key))
			} else if line.value != last.value && !last.continues {
				layer.Warnings = append(layer.Warnings, fmt.Sprintf("%s:%d: ignored, as in RocketMQ: %s is set again in line %d",
					name, line.number, shownKey(key), last.number))
			}
		}
	}
	for _, p := range withoutMarkup(properties) {
		where := lines.place(name, p.Key)
		if isPath(p.Key) {
			var notes []string
			if p.Value, notes, err = resolvePaths(p.Key, p.Value); err != nil {
				return Layer{}, fmt.Errorf("%s: %w", where, err)
			}
			for _, note := range notes {
				layer.Warnings = append(layer.Warnings, where+": "+Excerpt(note))
			}
		}
		layer.Add(where, p.Key, p.Value)
	}
	return layer, nil
}

// withoutMarkup removes the prose between <!-- and -->, with which some of RocketMQ's own files begin. Java takes each line of it for a
// setting, so those with a known key stay.
func withoutMarkup(properties []Property) []Property {
	var kept []Property
	for len(properties) > 0 {
		end := -1
		if strings.HasPrefix(properties[0].Key, "<!--") {
			end = slices.IndexFunc(properties, func(p Property) bool { return strings.Contains(p.Key+p.Value, "-->") })
			if end < 0 {
				return append(kept, properties...)
			}
		}
		for _, p := range properties[:max(end, 0)+1] {
			if end < 0 || Known(p.Key) {
				kept = append(kept, p)
			}
		}
		properties = properties[max(end, 0)+1:]
	}
	return kept
}
