// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package jsonescape

import (
	"encoding/json"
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
