// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package bodyview

import (
	"bytes"
	"encoding/json"
	"iter"
	"strings"
	"unicode/utf8"
)

const space = " \t\r\n"

// Indent returns a JSON object or array with line breaks and indentation. It returns "" for any other body, and if the
// result could have more than maxBytes: deep nesting can make the result thousands of times as long as the body.
func Indent(body []byte, maxBytes int) string {
	b := bytes.TrimLeft(body, space)
	if len(b) == 0 || (b[0] != '{' && b[0] != '[') || !utf8.Valid(b) {
		return ""
	}
	size, depth, quoted := len(b), 0, false
	for i := 0; i < len(b); i++ {
		switch c := b[i]; {
		case quoted && c == '\\':
			i++
		case c == '"':
			quoted = !quoted
		case quoted:
		case c == '{', c == '[':
			depth++
			size += 1 + 2*depth
		case c == '}', c == ']':
			depth--
			size += 1 + 2*depth
		case c == ':':
			size++
		case c == ',':
			size += 1 + 2*depth
		}
		if size > maxBytes {
			return ""
		}
	}
	var out bytes.Buffer
	if json.Indent(&out, b, "", "  ") != nil {
		return ""
	}
	return out.String()
}

// Token is a kind of part of a JSON text.
type Token int

// Values of Token.
const (
	Punctuation Token = iota // includes white space
	Key
	String
	Number
	Literal // true, false or null
)

// Tokens returns the parts of a JSON text in their order. Joined together, the parts are the text.
func Tokens(text string) iter.Seq2[Token, string] {
	return func(yield func(Token, string) bool) {
		for rest := text; rest != ""; {
			token, size := firstToken(rest)
			if !yield(token, rest[:size]) {
				return
			}
			rest = rest[size:]
		}
	}
}

func firstToken(text string) (token Token, size int) {
	run := func(characters string) int { return len(text) - len(strings.TrimLeft(text[1:], characters)) }
	switch c := text[0]; {
	case c == '"':
		size = stringSize(text)
		if strings.HasPrefix(strings.TrimLeft(text[size:], space), ":") {
			return Key, size
		}
		return String, size
	case c == '-', '0' <= c && c <= '9':
		return Number, run("0123456789.eE+-")
	case c == 't', c == 'f', c == 'n':
		return Literal, run("aelrsu")
	}
	return Punctuation, run("{}[],:" + space)
}

// stringSize returns the size of the string at the start of a text, with its quotes.
func stringSize(text string) int {
	for i := 1; i < len(text); i++ {
		switch text[i] {
		case '\\':
			i++
		case '"':
			return i + 1
		}
	}
	return len(text)
}
