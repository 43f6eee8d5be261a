// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package config

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf16"

	"github.com/magiconair/properties"
)

// Property is one entry of a text in the format of java.util.Properties.
type Property = KV

// ParseProperties reads UTF-8 text in the format of java.util.Properties. The entries come in the order of the text. A key
// that occurs twice has its last value. Bytes that are not UTF-8 become U+FFFD.
func ParseProperties(text []byte) ([]Property, error) {
	if len(text) > maxTextBytes {
		return nil, fmt.Errorf("the text has more than %d MiB: want settings, one KEY=VALUE per line", maxTextBytes>>20)
	}
	loader := properties.Loader{Encoding: properties.UTF8, DisableExpansion: true}
	parsed, err := loader.LoadBytes([]byte(normalize(string(text))))
	if err != nil {
		return nil, err
	}
	if parsed.Len() > maxProperties {
		return nil, fmt.Errorf("there are more than %d settings: remove unknown keys", maxProperties)
	}
	var out []Property
	for _, key := range parsed.Keys() {
		value, _ := parsed.Get(key)
		out = append(out, Property{key, value})
	}
	return out, nil
}

var (
	lineEnds = strings.NewReplacer("\r\n", "\n", "\r", "\n")
	// emptyKey matches the start of a line such as "=====".
	emptyKey = regexp.MustCompile(`(?m)^\x{FEFF}?[ \t\f]*([=:])`)
	// surrogatePair matches the two escapes of a character above U+FFFF. It skips escaped backslashes by matching them.
	surrogatePair = regexp.MustCompile(`\\\\|\\u[dD][89abAB][[:xdigit:]]{2}\\u[dD][c-fC-F][[:xdigit:]]{2}`)
)

// normalize rewrites what the library does not read as Java does: a continued line, a line without a key, and a
// surrogate pair. A line without a key would also leak the library's goroutine.
func normalize(text string) string {
	text = emptyKey.ReplaceAllString(joinContinued(lineEnds.Replace(text)+"\n"), `\$1`)
	return surrogatePair.ReplaceAllStringFunc(text, func(match string) string {
		if match == `\\` {
			return match
		}
		high, _ := strconv.ParseUint(match[2:6], 16, 16)
		low, _ := strconv.ParseUint(match[8:], 16, 16)
		return string(utf16.DecodeRune(rune(high), rune(low)))
	})
}

// joinContinued joins each line that ends with an unescaped backslash to the next one. Empty lines follow the joined line,
// so that errors name the same line numbers. The text must end with a line feed.
func joinContinued(text string) string {
	var out strings.Builder
	joined := 0 // is the number of lines that the present one continues
	for line := range strings.Lines(text) {
		content := strings.TrimLeft(strings.TrimSuffix(line, "\n"), " \t\f")
		start := strings.TrimPrefix(content, "\uFEFF")
		comment := joined == 0 && (strings.HasPrefix(start, "#") || strings.HasPrefix(start, "!"))
		if backslashes := len(content) - len(strings.TrimRight(content, `\`)); backslashes%2 == 1 && !comment {
			out.WriteString(content[:len(content)-1])
			joined++
			continue
		}
		out.WriteString(content + strings.Repeat("\n", 1+joined))
		joined = 0
	}
	return out.String() + strings.Repeat("\n", joined)
}

// FormatProperties returns settings as text for ParseProperties and java.util.Properties: one line key=value each, in
// the given order (RocketMQ: MixAll.properties2String).
func FormatProperties(kvs []KV) string {
	var out strings.Builder
	for _, kv := range kvs {
		escape(&out, kv.Key, "=: \t\f#!")
		out.WriteByte('=')
		escape(&out, kv.Value, "")
		out.WriteByte('\n')
	}
	return out.String()
}

// escape appends s. The characters in special get a backslash everywhere, spaces only at the beginning.
func escape(out *strings.Builder, s, special string) {
	front := true
	for _, r := range s {
		switch {
		case r == '\t':
			out.WriteString(`\t`)
		case r == '\n':
			out.WriteString(`\n`)
		case r == '\r':
			out.WriteString(`\r`)
		case r == '\f':
			out.WriteString(`\f`)
		case r == '\\' || r == ' ' && front || strings.ContainsRune(special, r):
			out.WriteByte('\\')
			out.WriteRune(r)
		case r < ' ' || r > '~':
			for _, unit := range utf16.Encode([]rune{r}) {
				fmt.Fprintf(out, `\u%04X`, unit)
			}
		default:
			out.WriteRune(r)
		}
		front = front && r == ' '
	}
}
