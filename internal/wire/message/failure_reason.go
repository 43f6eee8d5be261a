// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package message

import (
	"strings"
	"unicode"
	"unicode/utf8"
)

// MaxFailureReason is the maximum length of PropFailureReason, in bytes.
const MaxFailureReason = 512

// reasonCut is appended to a truncated reason.
const reasonCut = "..."

// CleanFailureReason converts any text to a value for PropFailureReason: one line of valid UTF-8 with at most
// MaxFailureReason bytes and no control characters. It returns "" for blank text.
func CleanFailureReason(text string) string {
	cut := len(text) > 4*MaxFailureReason // limits the time for long texts
	if cut {
		text = text[:4*MaxFailureReason]
	}
	text = strings.Map(func(r rune) rune {
		if unicode.IsControl(r) || unicode.IsSpace(r) {
			return ' '
		}
		return r
	}, strings.ToValidUTF8(text, string(utf8.RuneError)))
	text = strings.Join(strings.Fields(text), " ")
	if len(text) > MaxFailureReason {
		text, cut = text[:MaxFailureReason], true
	}
	if !cut {
		return text
	}
	for len(text) > MaxFailureReason-len(reasonCut) || !utf8.ValidString(text) {
		text = text[:len(text)-1]
	}
	return strings.TrimSuffix(text, " ") + reasonCut
}
