// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package config

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// EnvPrefix is the prefix of all variables that are settings.
const EnvPrefix = "GODDARD_"

// EnvName returns the name of the variable for a key or a flag: GODDARD_FLUSH_DISK_TYPE for flushDiskType,
// GODDARD_BROKER_IP1 for brokerIP1, GODDARD_NAMESERVER_LISTEN for nameserver-listen. Dots become underscores.
func EnvName(key string) string {
	var out strings.Builder
	out.WriteString(EnvPrefix)
	runes := []rune(key)
	for i, r := range runes {
		if r == '-' || r == '.' {
			out.WriteByte('_')
			continue
		}
		if i > 0 && unicode.IsUpper(r) {
			afterSmall := !unicode.IsUpper(runes[i-1])
			beforeSmall := i+1 < len(runes) && unicode.IsLower(runes[i+1])
			if afterSmall || beforeSmall {
				out.WriteByte('_')
			}
		}
		out.WriteRune(unicode.ToUpper(r))
	}
	return out.String()
}

// serviceLink matches the variables that Kubernetes sets for a service named goddard. They are not settings.
var serviceLink = regexp.MustCompile(`^GODDARD_(\w+_)?(SERVICE_(HOST|PORT(_\w+)?)|PORT(_\d+_\w+)?)$`)

// Environment returns the settings in a process's environment ("NAME=value" each). A variable that begins with GODDARD_
// but is neither a setting nor in reserved is a warning, not an error, because it may belong to something else.
func Environment(environ []string, targets []Target, reserved []string) (Layer, []string) {
	if !slices.ContainsFunc(environ, func(variable string) bool { return strings.HasPrefix(variable, EnvPrefix) }) {
		return Layer{Source: FromEnvironment}, nil // the names of all settings would delay each start
	}
	byName := map[string]string{}
	keys := keysOf(targets)
	for _, key := range allNames(keys) {
		if name := EnvName(key); !keys[byName[name]] { // tls.test.mode.enable has the name of the proxy's tlsTestModeEnable
			byName[name] = key
		}
	}
	layer := Layer{Source: FromEnvironment}
	var warnings []string
	for _, variable := range environ {
		name, value, _ := strings.Cut(variable, "=")
		if !strings.HasPrefix(name, EnvPrefix) || slices.Contains(reserved, name) {
			continue
		}
		switch key, ok := byName[name]; {
		case ok:
			layer.Add(name, key, value)
		case !serviceLink.MatchString(name):
			warnings = append(warnings, unknownVariable(name, byName, reserved))
		}
	}
	slices.SortFunc(layer.Settings, func(a, b Setting) int { return cmp.Compare(a.Where, b.Where) })
	slices.Sort(warnings)
	return layer, warnings
}

// UnknownVariables returns the variables of an environment that begin with GODDARD_, but are neither settings nor in
// reserved. The key of each result is the name of the variable.
func UnknownVariables(environ []string, targets []Target, reserved []string) (unknown []KV) {
	var known []string // computed only if needed, because the names of all settings would delay each start
	for _, variable := range environ {
		name, value, _ := strings.Cut(variable, "=")
		if !strings.HasPrefix(name, EnvPrefix) || slices.Contains(reserved, name) || serviceLink.MatchString(name) {
			continue
		}
		if known == nil {
			for _, key := range allNames(keysOf(targets)) {
				known = append(known, EnvName(key))
			}
		}
		if !slices.Contains(known, name) {
			unknown = append(unknown, KV{Key: name, Value: value})
		}
	}
	return unknown
}

// MeantProtection returns the key of a setting if an unknown variable is a near miss of its name, and the variable's
// value would turn on a safety or security feature. Otherwise it returns "".
func MeantProtection(variable KV) string {
	kv := KV{Key: strings.TrimPrefix(variable.Key, EnvPrefix), Value: variable.Value}
	if !misspellsProtection(kv) {
		return ""
	}
	return nearStrict(kv)
}

func unknownVariable(name string, byName map[string]string, reserved []string) string {
	names := slices.AppendSeq(slices.Clone(reserved), maps.Keys(byName))
	// The prefix is the same in all and would make all names similar.
	for i := range names {
		names[i] = strings.TrimPrefix(names[i], EnvPrefix)
	}
	text := fmt.Sprintf("environment variable %s has no effect: no setting has that name", name)
	if near := nearest(strings.TrimPrefix(name, EnvPrefix), names); near != "" {
		text += "; the nearest is " + EnvPrefix + near
	}
	return text
}
