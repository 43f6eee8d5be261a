// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package config

import (
	_ "embed"
	"reflect"
	"slices"
	"strings"
	"sync"
)

// StorageLimits are the settings that limit how many messages brokers store. Brokers soon delete the messages beyond a lower limit.
var StorageLimits = []string{"fileReservedTime", "fileReservedBytes", "diskSpaceCleanForciblyRatio"}

// Entry describes a setting for users.
type Entry struct {
	Key     string `json:"key"`
	Default string `json:"default"`
	Values  string `json:"values"` // "a whole number of milliseconds, at least 1"
	Change  Change `json:"change"`
	Effect  string `json:"effect"`

	defaults []string // the default values, which can depend on the role; none if they depend on the machine or on other settings
}

// Changed reports whether a value differs from the default. It is false for defaults that depend on the machine or on other settings.
func (e *Entry) Changed(value string) bool {
	return len(e.defaults) > 0 && !slices.Contains(e.defaults, value)
}

// Change is when a changed setting takes effect.
type Change string

// Values of Change.
const (
	Immediately  Change = "immediately"
	AfterRestart Change = "after a restart"
	AtStartOnly  Change = "restart; not by requests" // only in the file, the environment and flags
)

//go:embed effects.txt
var effectsText string

// effect is a line of effects.txt.
type effect struct{ byDefault, text string }

var effects = sync.OnceValue(func() map[string]effect {
	all := map[string]effect{}
	for line := range strings.Lines(effectsText) {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		key, text, _ := strings.Cut(line, " ")
		var e effect
		if rest, ok := strings.CutPrefix(text, "{"); ok {
			e.byDefault, text, _ = strings.Cut(rest, "} ")
		}
		e.text = text
		all[key] = e
	}
	return all
})

// Reference describes the settings of the Config that ptr points to, which has the default values. They are in the order of
// declaration.
func Reference(ptr any) []Entry {
	var entries []Entry
	for _, f := range Fields(ptr) {
		value, _ := Get(ptr, f.Key)
		e := Entry{Key: f.Key, Default: value, Values: f.values(), Change: Immediately, Effect: effects()[f.Key].text, defaults: []string{value}}
		if text := effects()[f.Key].byDefault; text != "" {
			e.Default, e.defaults = text, strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune(" ,;", r) })
			if !slices.Contains(e.defaults, value) {
				e.defaults = nil // the text describes how the default is found
			}
		}
		switch {
		case f.Fixed:
			e.Change = AtStartOnly
		case f.Restart:
			e.Change = AfterRestart
		}
		entries = append(entries, e)
	}
	return entries
}

// values describes the values that a setting can have.
func (f *Field) values() string {
	switch {
	case f.typ.Kind() == reflect.Slice:
		return "a list separated by semicolons"
	case f.typ.Kind() == reflect.String && f.OneOf == nil:
		return "text"
	case f.typ.Kind() == reflect.Int32: // its own limits are for error messages
		wide := *f
		wide.typ = reflect.TypeFor[int64]()
		return wide.want()
	}
	return f.want()
}
