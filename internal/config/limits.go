// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package config

import (
	"strings"
	"unicode/utf8"

	"github.com/goddard-mq/goddard/internal/text/redact"
)

// Limits of a text with properties. RocketMQ has fewer than 1,000 keys.
const (
	maxTextBytes  = 4 << 20
	maxProperties = 10_000
	maxRepeats    = 10  // lines with the same key about which a warning is given
	maxSuggested  = 100 // unknown keys for which a similar key is searched
)

// Excerpt prepares a message that quotes input for a log. It hides the secrets of URLs, and removes the middle of a long
// message. The beginning and the end stay, because they name the place and the remedy.
func Excerpt(text string) string {
	const kept = 400 // bytes at each end
	text = redact.Text(text)
	if len(text) <= 2*kept+len("...") {
		return text
	}
	return strings.ToValidUTF8(text[:kept]+"..."+text[len(text)-kept:], "")
}

// excerpted is an error whose lines may quote long values.
type excerpted struct{ error }

// Error returns the Excerpt of each line.
func (e excerpted) Error() string {
	const most = 100 // lines; the last one has the rest
	lines := strings.SplitN(e.error.Error(), "\n", most)
	for i := range lines {
		lines[i] = Excerpt(lines[i])
	}
	return strings.Join(lines, "\n")
}

// Unwrap returns the whole error.
func (e excerpted) Unwrap() error { return e.error }

// distanceUpTo is Distance if that is at most limit. Otherwise it returns some higher number.
func distanceUpTo(a, b string, limit int) int {
	if longer := utf8.RuneCountInString(a) - utf8.RuneCountInString(b); max(longer, -longer) > limit {
		return limit + 1
	}
	return Distance(a, b)
}
