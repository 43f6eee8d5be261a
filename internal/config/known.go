// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package config

import (
	_ "embed"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/hbollon/go-edlib"
)

//go:embed keys.txt
var keysText string

// knownKey is a key that exists in RocketMQ.
type knownKey struct {
	readers  []string // sections of keys.txt
	note     string   // consequence of ignoring the key, or ""
	protects bool     // enables a safety or security feature that Goddard does not have yet
	harmless []string // values that do not enable that feature, in lower case
}

// unsupported reports whether the value enables a safety or security feature that Goddard does not
// have yet.
func (k *knownKey) unsupported(value string) bool {
	if !k.protects {
		return false
	}
	value = strings.ToLower(withoutComment(value))
	return value != "" && !slices.Contains(k.harmless, value)
}

// parseNote parses the text after a key in keys.txt.
func (k *knownKey) parseNote(text string) {
	if text, k.protects = strings.CutPrefix(text, "!"); k.protects {
		var values string
		values, text, _ = strings.Cut(text, " ")
		k.harmless = strings.Split(strings.ToLower(values), "|")
	}
	k.note = text
}

// knownKeys is parsed only if a setting belongs to no Config.
var knownKeys = sync.OnceValue(func() map[string]*knownKey {
	known := make(map[string]*knownKey, 1024)
	var section string
	for line := range strings.Lines(keysText) {
		line = strings.TrimSpace(line)
		switch {
		case line == "" || line[0] == '#':
		case line[0] == '[':
			section = strings.Trim(line, "[]")
		default:
			key, note, _ := strings.Cut(line, " ")
			k := known[key]
			if k == nil {
				k = new(knownKey)
				k.parseNote(note)
				known[key] = k
			}
			k.readers = append(k.readers, section)
		}
	}
	return known
})

// Known reports whether any release of RocketMQ from 4.9.0 to 5.5.1 has the key.
func Known(key string) bool { return knownKeys()[key] != nil }

// otherRoles lists the sections whose keys belong to another kind of process.
var otherRoles = map[string]string{
	"nameserver": "name server",
	"controller": "controller",
	"proxy":      "proxy",
	"tiered":     "tiered store",
}

// noEffect returns the warning for a known key without effect.
func (k *knownKey) noEffect(key string) string {
	why := "it controls a part of RocketMQ that Goddard does not have"
	if reader, other := otherRoles[k.readers[0]]; other {
		why = "it is a setting of RocketMQ's " + reader
	}
	if k.note != "" {
		why = k.note
	}
	return key + " has no effect: " + why
}

// nearest returns the known name that is most similar to key, "" if none is similar.
func nearest(key string, names []string) string {
	best, bestDistance := "", len(key)/2+1
	key = strings.ToLower(key)
	for _, name := range names {
		d := distanceUpTo(key, strings.ToLower(name), bestDistance)
		if d < bestDistance || d == bestDistance && best != "" && name < best {
			best, bestDistance = name, d
		}
	}
	return best
}

// Distance returns the number of edits between a and b. Swapping two adjacent letters is one edit.
func Distance(a, b string) int { return edlib.OSADamerauLevenshteinDistance(a, b) }

// allNames returns the keys that a user may have meant: those of the Configs and those of RocketMQ.
func allNames(keys map[string]bool) []string {
	names := slices.Collect(maps.Keys(keys))
	for key := range knownKeys() {
		if !keys[key] {
			names = append(names, key)
		}
	}
	slices.Sort(names)
	return names
}

// AsksForProtection reports whether a setting enables a safety or security feature.
func AsksForProtection(kv KV) bool {
	k := knownKeys()[kv.Key]
	if kv.Key == namespacesKey {
		k = &knownKey{protects: true, harmless: []string{"false"}}
	}
	return k != nil && k.unsupported(kv.Value)
}
