// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package jsonescape

import (
	"encoding/json"
	"strings"
	"testing"
	"unicode/utf8"
)

func FuzzContains(f *testing.F) {
	for _, seed := range []string{`\u5f20\u4E09`, `\ud83d\ude00`, `\ud83d\u0041`, `a\/\n\"\\u0041`, `\u12`, `\x\`} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, escaped string) {
		body := []byte(escaped)
		if Contains(body, []byte(escaped+"x")) || string(body) != escaped {
			t.Errorf("%q contains a longer text, or was changed to %q", escaped, body)
		}
		var text string
		valid := utf8.Valid(body) && json.Unmarshal([]byte(`"`+escaped+`"`), &text) == nil
		if valid && !Contains(body, []byte(text)) {
			t.Errorf("%q is not found in %q", text, body)
		}
	})
}

func FuzzContainsLiteral(f *testing.F) {
	for n := range 2 * maxProbes {
		for _, text := range []string{"", "c", "abc", "aabc", "abcd", "bb", "ba"} {
			f.Add(strings.Repeat("cba", n)+"abc", text)
		}
	}
	f.Fuzz(func(t *testing.T, body, text string) {
		if got := containsLiteral([]byte(body), []byte(text)); got != strings.Contains(body, text) {
			t.Errorf("%q in %q: got %t", text, body, got)
		}
	})
}
