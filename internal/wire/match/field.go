// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package match

import (
	"errors"
	"fmt"
	"strings"
	"unsafe"

	"github.com/tidwall/gjson"
)

// maxPathNames limits the length of a path, and with it the depth of the recursion. gjson skips the values outside of
// the path without recursion, so a body may be nested to any depth.
const maxPathNames = 16

// field is a condition on one field of a JSON body.
type field struct {
	// path holds the names that lead to the field. They are escaped, so that a search cannot use gjson's wildcards,
	// queries and modifiers, whose time and memory have no limit.
	path     []string
	value    string
	quoted   bool // the value was in double quotes, so only a string matches
	isNumber bool
	number   decimal
}

var errFieldForm = errors.New("want PATH=VALUE, such as order.id=4711; = is the only operator")

// parseField parses PATH=VALUE. Dots separate the names of the path, and a backslash escapes the next character.
func parseField(text string) (field, error) {
	var f field
	if len(text) > maxTextBytes {
		return f, fmt.Errorf("want at most %d bytes", maxTextBytes)
	}
	text = strings.TrimPrefix(strings.TrimPrefix(text, "$."), ".") // paths of JSONPath and jq begin like this
	var name []byte
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '\\' && i+1 < len(text):
			i++
			name = append(name, text[i])
		case c == '[' || c == '*':
			return f, errors.New("write items.sku for any element of an array, and items.0.sku for the first element")
		case c == '!' || c == '<' || c == '>' || strings.HasPrefix(text[i:], "=="):
			return f, errFieldForm
		case c == '.' || c == '=':
			trimmed := strings.TrimSpace(string(name))
			if trimmed == "" || len(f.path) == maxPathNames {
				return f, fmt.Errorf("want a path of 1 to %d names, with dots between them", maxPathNames)
			}
			f.path = append(f.path, gjson.Escape(trimmed))
			name = name[:0]
			if c == '=' {
				f.setValue(strings.TrimSpace(text[i+1:]))
				return f, nil
			}
		default:
			name = append(name, c)
		}
	}
	return f, errFieldForm
}

func (f *field) setValue(text string) {
	f.quoted = strings.HasPrefix(text, `"`) && gjson.Valid(text)
	if f.quoted {
		f.value = gjson.Parse(text).Str
		return
	}
	f.value = text
	f.number, f.isNumber = parseDecimal(text)
}

// inBody reports whether a body has the field with its value. It does not check that the rest of the body is valid.
func (f *field) inBody(body []byte) bool {
	// The string shares the memory of the body, which saves a copy of each message. Nothing keeps the string.
	text := unsafe.String(unsafe.SliceData(body), len(body))
	return f.in(gjson.Parse(strings.TrimPrefix(text, "\uFEFF")), f.path)
}

// in reports whether the wanted value is at a path below v. If v is an array and the path does not begin with an
// index, each element is tried.
func (f *field) in(v gjson.Result, path []string) bool {
	if !v.IsArray() || (len(path) > 0 && isDigits(path[0])) {
		return f.at(v, path)
	}
	found := false
	v.ForEach(func(_, element gjson.Result) bool {
		found = f.at(element, path)
		return !found
	})
	return found
}

// at is like in, but does not try the elements of v.
func (f *field) at(v gjson.Result, path []string) bool {
	if len(path) > 0 {
		return v.Type == gjson.JSON && f.in(gjson.Get(v.Raw, path[0]), path[1:])
	}
	switch {
	case v.Type == gjson.String:
		return v.Str == f.value
	case v.Type == gjson.Number && f.isNumber:
		number, ok := parseDecimal(v.Raw)
		return ok && number == f.number
	}
	return v.Exists() && !f.quoted && v.Raw == f.value
}
