// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package config

import (
	"fmt"
	"regexp"
	"strings"
)

// keyLine is a line of a properties file that begins with a key.
type keyLine struct {
	number    int
	value     string // as it is written
	continues bool   // is true if the line belongs to the value before it, although it looks like a known setting
}

// keyLines has the lines of a file by their keys. It only serves messages, because the parser reports no positions.
type keyLines map[string][]keyLine

var keyAndValue = regexp.MustCompile(`^([^\s=:]+)\s*([=:]?)\s*(.*)`)

func linesOf(text []byte) keyLines {
	lines := keyLines{}
	continued := false
	number := 0
	for line := range strings.SplitSeq(lineEnds.Replace(string(text)), "\n") {
		number++
		if !continued && strings.IndexAny(strings.TrimSpace(line), "#!") == 0 {
			continue
		}
		m := keyAndValue.FindStringSubmatch(strings.TrimSpace(line))
		if m != nil && (!continued || (m[2] == "=" && (Known(m[1]) || ScopeOf(m[1]) != ""))) {
			all := lines[m[1]]
			lines[m[1]] = append(all[:min(len(all), maxRepeats)], keyLine{number, m[3], continued})
		}
		backslashes := len(line) - len(strings.TrimRight(line, `\`))
		continued = backslashes%2 == 1
	}
	return lines
}

// place returns the name of the file, with the number of the line that sets a key.
func (l keyLines) place(name, key string) string {
	if len(l[key]) == 0 {
		return name
	}
	return fmt.Sprintf("%s:%d", name, l[key][len(l[key])-1].number)
}
