// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package javajson

import (
	"bytes"
	"fmt"
)

// reader splits JSON text into tokens.
type reader struct {
	b     []byte
	pos   int
	depth int

	budget  *int // remaining bytes of memory, and of text that may be read again
	perByte int  // added to budget for each byte of text that is read the first time
	granted int  // the text up to here has added to budget
}

func (r *reader) fail(format string, a ...any) error { return r.failAt(r.pos, format, a...) }

func (r *reader) failAt(pos int, format string, a ...any) error {
	return &Error{Pos: pos, Reason: fmt.Sprintf(format, a...)}
}

// enter and leave count the nesting depth.
func (r *reader) enter() error {
	if r.depth++; r.depth > maxDepth {
		return r.fail("values nested more than %d deep", maxDepth)
	}
	return nil
}

func (r *reader) leave() { r.depth-- }

// charge subtracts n bytes from the budget. It fails if the budget is exhausted.
func (r *reader) charge(n int) error {
	if r.pos > r.granted {
		*r.budget += r.perByte * (r.pos - r.granted)
		r.granted = r.pos
	}
	if *r.budget -= n; *r.budget < 0 {
		return r.fail("needs too much memory for its length")
	}
	return nil
}

// peek returns the next byte without consuming it, 0 at the end.
func (r *reader) peek() byte {
	if r.pos < len(r.b) {
		return r.b[r.pos]
	}
	return 0
}

// space skips white space and comments.
func (r *reader) space() error {
	for r.pos < len(r.b) {
		switch c := r.b[r.pos]; {
		case c == ' ' || c >= '\b' && c <= '\r':
			r.pos++
		case c == '/':
			if err := r.comment(); err != nil {
				return err
			}
		default:
			return nil
		}
	}
	return nil
}

func (r *reader) comment() error {
	rest := r.b[r.pos:]
	switch {
	case bytes.HasPrefix(rest, []byte("/*")):
		i := bytes.Index(rest[2:], []byte("*/"))
		if i < 0 {
			return r.fail("unclosed comment")
		}
		r.pos += i + 4
	case bytes.HasPrefix(rest, []byte("//")):
		i := bytes.IndexByte(rest, '\n')
		if i < 0 {
			i = len(rest)
		}
		r.pos += i
	default:
		return r.fail("unexpected character %q", '/')
	}
	return nil
}

// more skips white space and commas before the next element of a list or object. If there is none, it consumes end and
// returns false.
func (r *reader) more(end byte) (bool, error) {
	for {
		if err := r.space(); err != nil {
			return false, err
		}
		switch r.peek() {
		case ',':
			r.pos++
		case end:
			r.pos++
			return false, nil
		default:
			if r.pos == len(r.b) {
				return false, r.fail("unexpected end, want %q", end)
			}
			return true, nil
		}
	}
}

// colon consumes the colon between key and value, and white space.
func (r *reader) colon() error {
	if err := r.space(); err != nil {
		return err
	}
	if r.peek() != ':' {
		return r.fail("missing %q after the key", ':')
	}
	r.pos++
	return r.space()
}

// kind is the kind of a token.
type kind uint8

const (
	text   kind = iota // string in quotes
	number             // not validated
	null
	yes // true
	no  // false
	list
	object
)

var kindNames = [...]string{"text", "number", "null", "true", "false", "list", "object"}

func (k kind) String() string { return kindNames[k] }

// scalar reads the next value and returns its text without quotes and escapes, which is valid until the next call. For a list
// or object it returns only the kind and consumes nothing.
func (r *reader) scalar() (kind, []byte, error) {
	if err := r.space(); err != nil {
		return 0, nil, err
	}
	switch c := r.peek(); {
	case c == '"' || c == '\'':
		s, err := r.quoted(c)
		return text, s, err
	case c == '{':
		return object, nil, nil
	case c == '[':
		return list, nil, nil
	case isNumberStart(c):
		return number, r.number(), nil
	case isNameStart(c):
		start := r.pos
		word := r.name()
		switch string(word) {
		case "null", "NaN", "undefined":
			return null, word, nil
		case "true":
			return yes, word, nil
		case "false":
			return no, word, nil
		}
		return 0, nil, r.failAt(start, "unexpected %.32q", word)
	case r.pos == len(r.b):
		return 0, nil, r.fail("unexpected end, want a value")
	default:
		return 0, nil, r.fail("unexpected character %q", c)
	}
}

// key reads the key of an entry: a string, a name, a number, or an object or list, of which it returns the JSON text.
func (r *reader) key() ([]byte, error) {
	switch c := r.peek(); {
	case c == '"' || c == '\'':
		return r.quoted(c)
	case isNumberStart(c):
		return r.number(), nil
	case isNameStart(c):
		return r.name(), nil
	case c == '{' || c == '[':
		return r.compact(nil)
	default:
		return nil, r.fail("unexpected character %q, want a key", c)
	}
}

func isNumberStart(c byte) bool { return c >= '0' && c <= '9' || c == '-' || c == '+' || c == '.' }

func isNameStart(c byte) bool {
	return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c == '_' || c == '$'
}

// number reads all characters that a number can contain. It skips a type suffix of Java at the end.
func (r *reader) number() []byte {
	start := r.pos
	for r.pos < len(r.b) {
		if c := r.b[r.pos]; !isNumberStart(c) && c != 'e' && c != 'E' {
			break
		}
		r.pos++
	}
	digits := r.b[start:r.pos]
	switch r.peek() {
	case 'L', 'S', 'B', 'F', 'D':
		r.pos++
	}
	return digits
}

func (r *reader) name() []byte {
	start := r.pos
	for r.pos < len(r.b) {
		if c := r.b[r.pos]; !isNameStart(c) && (c < '0' || c > '9') {
			break
		}
		r.pos++
	}
	return r.b[start:r.pos]
}
