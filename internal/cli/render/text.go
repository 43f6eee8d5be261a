// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package render

import (
	"fmt"
	"net/netip"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Readable returns text, quoted if it contains control characters or is not UTF-8.
func Readable(text string) string {
	if !utf8.ValidString(text) || strings.ContainsFunc(text, func(r rune) bool { return unicode.IsControl(r) && r != '\t' }) {
		return strconv.Quote(text)
	}
	return text
}

func HostText(host netip.AddrPort) string {
	if !host.IsValid() {
		return ""
	}
	return host.String()
}

// Counted returns "1 message" or "2 messages".
func Counted(n int64, what string) string {
	if n == 1 {
		return "1 " + what
	}
	return fmt.Sprintf("%d %ss", n, what)
}
