// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package config

import (
	_ "embed"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// Scope is what a setting belongs to. scopes.txt declares it for each setting.
type Scope string

// Values of Scope. All but OfMachine belong to the data.
const (
	// OfMachine settings describe one server: addresses, paths, resources, tuning, security, and its part in replication.
	OfMachine Scope = "machine"
	// Behavior settings decide what happens to messages. A copy needs the same value.
	Behavior Scope = "behavior"
	// Allowance settings are features and limits. A copy also serves all clients with a higher number, or with true.
	Allowance Scope = "allowance"
	// Index settings are allowances that must be on before the log is copied, because its queues are built with them.
	Index Scope = "index"
	// Layout settings cannot change for an existing log, so a copy with another value is refused.
	Layout Scope = "layout"
)

//go:embed scopes.txt
var scopesText string

var scopes = sync.OnceValue(func() map[string]Scope {
	all, scope := map[string]Scope{}, Scope("")
	for line := range strings.Lines(scopesText) {
		switch line = strings.TrimSpace(line); {
		case line == "" || line[0] == '#':
		case line[0] == '[':
			scope = Scope(strings.Trim(line, "[]"))
		default:
			all[line] = scope
		}
	}
	return all
})

// ScopeOf returns the scope of a setting, or "" for an unknown key.
func ScopeOf(key string) Scope { return scopes()[key] }

// OfData reports whether a setting belongs to the data, and so has to travel with it.
func OfData(key string) bool { return ScopeOf(key) != "" && ScopeOf(key) != OfMachine }

// DataKeys returns the sorted keys of all settings that belong to the data.
func DataKeys() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(scopes())), func(key string) bool { return !OfData(key) })
}

// Covers reports whether a server with a value of a setting does all that a server with the value source does.
func Covers(key, value, source string) bool {
	if scope := ScopeOf(key); scope != Allowance && scope != Index {
		return slices.Equal(strings.Fields(value), strings.Fields(source))
	}
	have, err := strconv.ParseInt(value, 10, 64)
	need, sourceErr := strconv.ParseInt(source, 10, 64)
	return value == source || value == "true" || err == nil && sourceErr == nil && have >= need
}

// Difference is a setting of the data with which a copy would not behave as its source does.
type Difference struct{ Key, Source, Copy string }

func (d Difference) String() string {
	return fmt.Sprintf("%s is %.200s at the source, and %.200s at the copy", d.Key, d.Source, d.Copy)
}

// DataDifferences compares the settings of two servers, by key. It skips keys that one of them lacks.
func DataDifferences(source, replica map[string]string) (found []Difference) {
	for _, key := range DataKeys() {
		need, atSource := source[key]
		if have, atReplica := replica[key]; atSource && atReplica && !Covers(key, have, need) {
			found = append(found, Difference{key, need, have})
		}
	}
	return found
}
