// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package jsonescape

import (
	"bytes"
	"encoding/hex"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// maxLevels is how often a text may have been escaped. Each JSON document inside a string adds a level.
const maxLevels = 4

// Contains reports whether body contains text, literally or with escapes. The body need not be valid JSON. Contains
// allocates at most one copy of the body.
func Contains(body, text []byte) bool {
	for level := 0; !containsLiteral(body, text); level++ {
		if level == maxLevels || bytes.IndexByte(body, '\\') < 0 {
			return false
		}
		if level == 0 {
			body = bytes.Clone(body)
		}
		decoded := unescape(body)
		if len(decoded) == len(body) {
			return false
		}
		body = decoded
	}
	return true
}

// maxProbes limits the false candidates of containsLiteral, and so its extra time for a text without a rare byte.
const maxProbes = 16

// containsLiteral is like bytes.Contains, which is slow if the first byte of the text is frequent in the body. It looks
// for another byte of the text after each false candidate, so that a rare byte soon skips most of the body.
func containsLiteral(body, text []byte) bool {
	for probe := 0; probe < maxProbes && len(text) > 0 && len(body) >= len(text); probe++ {
		behind := probe % len(text) // begin at the end, where ids differ
		at := len(text) - 1 - behind
		i := bytes.IndexByte(body[at:len(body)-behind], text[at])
		if i < 0 {
			return false
		}
		if bytes.HasPrefix(body[i:], text) {
			return true
		}
		body = body[i+1:]
	}
	return bytes.Contains(body, text)
}

// unescape replaces one level of escapes in place. Invalid escapes remain.
func unescape(text []byte) []byte {
	out := text[:0]
	for {
		i := bytes.IndexByte(text, '\\')
		if i < 0 || i == len(text)-1 {
			return append(out, text...)
		}
		r, size := decodeEscape(text[i:])
		out = append(out, text[:i]...)
		out = utf8.AppendRune(out, r)
		text = text[i+size:]
	}
}

// decodeEscape returns the character and the length of the escape at the start of text, which has at least two bytes.
func decodeEscape(text []byte) (r rune, size int) {
	if i := strings.IndexByte(`"\/bfnrt`, text[1]); i >= 0 {
		return rune("\"\\/\b\f\n\r\t"[i]), 2
	}
	first, ok := codeUnit(text)
	if !ok {
		return '\\', 1
	}
	if utf16.IsSurrogate(first) {
		second, _ := codeUnit(text[unitBytes:])
		if pair := utf16.DecodeRune(first, second); pair != utf8.RuneError {
			return pair, 2 * unitBytes
		}
	}
	return first, unitBytes
}

const unitBytes = len(`\u0000`)

// codeUnit parses \uXXXX at the start of text.
func codeUnit(text []byte) (rune, bool) {
	if len(text) < unitBytes || text[0] != '\\' || text[1] != 'u' {
		return 0, false
	}
	var unit [2]byte
	if _, err := hex.Decode(unit[:], text[2:unitBytes]); err != nil {
		return 0, false
	}
	return rune(unit[0])<<8 | rune(unit[1]), true
}
