// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package errorpattern

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
)

const placeholder = "<*>"

// parts matches ids. Its only group matches texts that look like ids, but tell different errors apart.
var parts = sync.OnceValue(func() *regexp.Regexp {
	const (
		status    = `(?i:status|http|smtp|errno|error|sqlstate)(?i:[ _]?code)?[ :=]+\d{1,5}\b`
		exception = `[A-Z]\w*(?:Exception|Error)\b`
		email     = `[\w.+-]+@[\w-]+(?:\.[\w-]+)+`
		uuid      = `[[:xdigit:]]{8}(?:-[[:xdigit:]]{4}){3}-[[:xdigit:]]{12}`
		withDigit = `[[:alpha:]]*\d[[:alnum:]]*(?:[.:-]\d[[:alnum:]]*)*` // includes decimals, times and IP addresses
		hex       = `\b[[:xdigit:]]{8,}\b`
	)
	return regexp.MustCompile(`\b(` + status + `|` + exception + `)|` + email + `|` + uuid + `|` + withDigit + `|` + hex)
})

// Of returns the pattern of a text.
func Of(text string) string {
	var pattern strings.Builder
	copied := 0
	for _, match := range parts().FindAllStringSubmatchIndex(text, -1) {
		if isID := match[2] < 0; isID {
			pattern.WriteString(text[copied:match[0]])
			pattern.WriteString(placeholder)
			copied = match[1]
		}
	}
	return pattern.String() + text[copied:]
}

// Matches reports whether a filter is a part of a text, or the pattern of that text.
func Matches(text, filter string) bool {
	if strings.Contains(text, filter) {
		return true
	}
	return strings.Contains(filter, placeholder) && strings.TrimSpace(Of(text)) == strings.TrimSpace(filter)
}

// Same reports whether two texts have the same pattern. Either may be a pattern. Spaces at their ends do not count,
// because forms remove them.
func Same(a, b string) bool { return strings.TrimSpace(Of(a)) == strings.TrimSpace(Of(b)) }

// Group counts the texts with the same pattern.
type Group struct {
	Pattern string `json:"pattern" doc:"failure reason; if the reasons of the group differ, a placeholder stands for each id"`
	Example string `json:"example" doc:"one of the failure reasons, unchanged"`
	Count   int64  `json:"count" doc:"number of messages whose failure reason has this pattern"`
}

// Groups holds groups by their pattern.
type Groups map[string]Group

// Add counts a text n times. A group shows its text unchanged until a different text joins the group.
func (groups Groups) Add(text string, n int64) {
	pattern := Of(text)
	g, found := groups[pattern]
	if !found {
		g = Group{Pattern: text, Example: text}
	} else if text != g.Example {
		g.Pattern = pattern
		g.Example = min(g.Example, text) // so that the order of the calls does not matter
	}
	g.Count += n
	groups[pattern] = g
}

// Sorted returns the groups, the largest first. The result is not nil.
func (groups Groups) Sorted() []Group {
	list := slices.AppendSeq([]Group{}, maps.Values(groups))
	slices.SortFunc(list, func(a, b Group) int {
		return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(a.Pattern, b.Pattern))
	})
	return list
}
