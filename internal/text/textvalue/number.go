// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package textvalue

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"unicode"
)

// plain returns text with single spaces between its words, and with ASCII in place of the full-width forms of Chinese keyboards.
// Stored attributes, such as member.expiry, can have these forms.
func plain(text string) string {
	const fullWidth = '！' - '!'
	return strings.Join(strings.Fields(strings.Map(func(r rune) rune {
		switch {
		case r >= '！' && r <= '～':
			return r - fullWidth
		case r == '−':
			return '-'
		case unicode.Is(unicode.Cf, r): // invisible, such as the direction marks in dates that Windows displays
			return -1
		}
		return r
	}, text)), " ")
}

// Int parses a whole number that fits into a signed integer of the given bits. Leading zeros do not make it octal.
func Int(text string, bits int) (int64, error) {
	n, err := strconv.ParseInt(plain(text), 10, bits)
	switch {
	case errors.Is(err, strconv.ErrRange):
		largest := int64(math.MaxInt64) >> (64 - bits)
		return 0, fmt.Errorf("the number is too large: want %d to %d", -largest-1, largest)
	case err != nil:
		return 0, errors.New("want a number without fraction, unit or separators, such as 1000")
	}
	return n, nil
}

// Float parses a finite number with a point before its fraction.
func Float(text string) (float64, error) {
	f, err := strconv.ParseFloat(plain(text), 64)
	if err != nil || math.IsNaN(f) || math.IsInf(f, 0) {
		return 0, errors.New("want a number without unit or commas, such as 1000 or 0.5")
	}
	return f, nil
}

// Bool parses true or false, and the words that forms and people use for them.
func Bool(text string) (bool, error) {
	switch strings.ToLower(plain(text)) {
	case "true", "on", "yes", "1":
		return true, nil
	case "false", "off", "no", "0", "":
		return false, nil
	}
	return false, errors.New("want true or false")
}
