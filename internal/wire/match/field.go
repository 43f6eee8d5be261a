// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package match

import (
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"
	"unsafe"

	"github.com/tidwall/gjson"
)

// maxPathNames limits the length of a path, and with it the depth of the recursion. gjson skips the values outside of
// the path without recursion, so a body may be nested to any depth.
const maxPathNames = 16

// maxUnwrapped limits the lists directly inside lists, and the JSON documents inside strings, along one path.
const maxUnwrapped = 3

// anyElement is the optional name for all elements of an array, as in items.#.sku.
var anyElement = gjson.Escape("#")

// field is a condition on one field of a JSON body.
type field struct {
	// path holds the names that lead to the field. They are escaped, so that a search cannot use gjson's wildcards,
	// queries and modifiers, whose time and memory have no limit.
	path     []string
	value    string
	quoted   bool // the value was in double quotes, so only a string matches
	isNumber bool
	number   decimal
	gbk      gbkText

	givenPath, givenValue string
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
				f.givenPath = strings.TrimSpace(text[:i])
				f.givenValue = strings.TrimSpace(text[i+1:])
				f.setValue(f.givenValue)
				f.gbk = newGBKText(f.value)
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

// parseBody returns the object, array or string with which a body begins, or else a value that does not exist. It does
// not check that the rest of the body is valid.
func parseBody(body []byte) gjson.Result {
	// The string shares the memory of the body, which saves a copy of each message. Nothing keeps the string.
	return parseDocument(unsafe.String(unsafe.SliceData(body), len(body)))
}

func parseDocument(text string) gjson.Result {
	text = strings.TrimLeft(strings.TrimPrefix(text, "\uFEFF"), " \t\r\n")
	if text == "" || strings.IndexByte(`{["`, text[0]) < 0 {
		return gjson.Result{}
	}
	return gjson.Parse(text)
}

// inBody looks for the field in a body. The document is the result of parseBody.
func (f *field) inBody(body []byte, document gjson.Result) Finding {
	if !document.Exists() {
		return 0
	}
	found := f.in(document, f.path, maxUnwrapped)
	// The second byte of a character in GBK can be a backslash, so even a field in ASCII can need the conversion.
	if found&HasValue == 0 && (!utf8.Valid(body) || f.gbk.mayBeIn(body)) {
		found |= f.in(parseBody(fromGBK(body)), f.path, maxUnwrapped)
	}
	return found
}

// in looks for the wanted value at a path below v. The number levels is what remains of maxUnwrapped.
func (f *field) in(v gjson.Result, path []string, levels int) Finding {
	if !v.Exists() || levels < 0 {
		return 0
	}
	var found Finding
	if len(path) == 0 {
		found = HasPath | f.compare(v)
	}
	switch {
	case found&HasValue != 0:
	case v.Type == gjson.String:
		if inner := parseDocument(v.Str); inner.Type == gjson.JSON || len(path) > 0 {
			found |= f.in(inner, path, levels-1)
		}
	case v.IsArray() && (len(path) == 0 || !isDigits(path[0])):
		found |= f.inElements(v, path, levels)
	case v.Type == gjson.JSON && len(path) > 0:
		found = f.in(gjson.Get(v.Raw, path[0]), path[1:], levels)
	}
	return found
}

// inElements is like in for each element of an array.
func (f *field) inElements(array gjson.Result, path []string, levels int) (found Finding) {
	array.ForEach(func(_, element gjson.Result) bool {
		rest := path
		if len(path) > 0 && path[0] == anyElement && (!element.IsObject() || !element.Get(anyElement).Exists()) {
			if rest = path[1:]; len(rest) == 0 {
				return true // in gjson's syntax, a final # means the length, which is no field
			}
		}
		if element.IsArray() {
			found |= f.in(element, rest, levels-1)
		} else {
			found |= f.in(element, rest, levels)
		}
		return found&HasValue == 0
	})
	return found
}

// compare compares v with the wanted value.
func (f *field) compare(v gjson.Result) Finding {
	text := v.Raw
	if v.Type == gjson.String {
		text = v.Str
	}
	switch {
	case v.Type == gjson.Number && f.isNumber:
		if number, ok := parseDecimal(text); ok && number == f.number {
			return HasValue
		}
	case text == f.value && (v.Type == gjson.String || !f.quoted):
		return HasValue
	case v.IsObject():
		return HasObject
	case strings.EqualFold(strings.TrimSpace(text), f.value):
		return HasSimilar
	}
	return 0
}
