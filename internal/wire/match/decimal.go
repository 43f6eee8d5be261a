// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package match

import (
	"strconv"
	"strings"
)

// decimal is a number of any precision, with the value digits × 10^exponent. Equal numbers have equal fields. A float64
// would not do, because it cannot tell neighbouring ids of 64 bits apart.
type decimal struct {
	negative bool
	digits   string // has no leading or trailing zeros, and is empty for the number 0
	exponent int64
}

// parseDecimal parses a number such as -12.50 or 1.2E7. It reports false for other text, and for an exponent that
// needs more than 32 bits.
func parseDecimal(text string) (decimal, bool) {
	var d decimal
	text, d.negative = strings.CutPrefix(text, "-")
	if i := strings.IndexAny(text, "eE"); i >= 0 {
		var err error
		if d.exponent, err = strconv.ParseInt(text[i+1:], 10, 32); err != nil {
			return decimal{}, false
		}
		text = text[:i]
	}
	whole, fraction, _ := strings.Cut(text, ".")
	all := whole + fraction
	if !isDigits(all) {
		return decimal{}, false
	}
	trimmed := strings.TrimRight(all, "0")
	if trimmed == "" {
		return decimal{}, true
	}
	d.digits = strings.TrimLeft(trimmed, "0")
	d.exponent += int64(len(whole) - len(trimmed))
	return d, true
}

// isDigits reports whether text consists of one or more decimal digits.
func isDigits(text string) bool {
	return text != "" && !strings.ContainsFunc(text, func(r rune) bool { return r < '0' || r > '9' })
}
