// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package sso

// Providers send the same facts in different shapes. The JSON decoder limits the depth of the recursion in this file.

import (
	"maps"
	"slices"
)

// claims holds the decoded JSON of a token.
type claims map[string]any

// find returns the value of a claim, or nil. Dots in the path lead into nested objects, as in "realm_access.roles",
// and into each object of a list. A key may itself contain dots, as in "https://example.com/roles".
func (c claims) find(path string) any {
	if value, found := c[path]; found {
		return value
	}
	for i, r := range path {
		if r != '.' {
			continue
		}
		if value := findIn(c[path[:i]], path[i+1:]); value != nil {
			return value
		}
	}
	return nil
}

// findIn is find for an object or a list.
func findIn(parent any, path string) any {
	switch parent := parent.(type) {
	case map[string]any:
		if !isDisabled(parent) {
			return claims(parent).find(path)
		}
	case []any:
		var values []any
		for _, item := range parent {
			if value := findIn(item, path); value != nil {
				values = append(values, value)
			}
		}
		if len(values) > 0 {
			return values
		}
	}
	return nil
}

// isDisabled reports whether an object is a role that Casdoor marks as disabled.
func isDisabled(object map[string]any) bool {
	enabled, stated := object["isEnabled"].(bool)
	return stated && !enabled
}

// valuesOf returns the groups or roles in a claim, which is a string, an object, or a list of these.
func valuesOf(claim any) (values []string) {
	switch claim := claim.(type) {
	case string:
		return []string{claim}
	case map[string]any:
		return valuesOfObject(claim)
	case []any:
		for _, item := range claim {
			values = append(values, valuesOf(item)...)
		}
	}
	return values
}

// valuesOfObject returns the field "name" of an object, as Casdoor sends it. Without that field, it returns the keys
// whose value is true or a non-empty object, as Zitadel sends them.
func valuesOfObject(object map[string]any) (values []string) {
	if isDisabled(object) {
		return nil
	}
	if name, ok := object["name"].(string); ok {
		return []string{name}
	}
	for _, key := range claims(object).names() {
		granted, _ := object[key].(bool)
		details, _ := object[key].(map[string]any)
		if granted || (len(details) > 0 && !isDisabled(details)) {
			values = append(values, key)
		}
	}
	return values
}

// names returns the sorted names of the claims.
func (c claims) names() []string { return slices.Sorted(maps.Keys(c)) }

// text returns a claim that is a string, or the first string of a list. For other claims, it returns "".
func (c claims) text(path string) string {
	value := c.find(path)
	if list, _ := value.([]any); len(list) > 0 {
		value = list[0]
	}
	text, _ := value.(string)
	return text
}
