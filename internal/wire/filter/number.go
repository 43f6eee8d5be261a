// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package filter

import (
	"errors"
	"math"
	"strconv"
	"unicode"
	"unicode/utf8"
	"unsafe"
)

// maxNumberText is the maximum length of a string that is parsed as a number, in bytes. Java has no limit, but thousands of
// comparisons with a value of 32 KiB would take 0.1 s per message.
const maxNumberText = 512

// parseInteger works like Java's Long.valueOf: it accepts an optional sign, and digits of any script.
func parseInteger(b []byte) (int64, bool) {
	if len(b) > maxNumberText {
		return 0, false
	}
	negative := false
	if len(b) > 0 && (b[0] == '-' || b[0] == '+') {
		negative = b[0] == '-'
		b = b[1:]
	}
	if len(b) == 0 {
		return 0, false
	}
	largest := uint64(math.MaxInt64)
	if negative {
		largest++
	}
	var n uint64
	for len(b) > 0 {
		d, size := uint64(b[0]-'0'), 1
		if d > 9 {
			if d, size = digitValue(b); size == 0 {
				return 0, false
			}
		}
		if n > (largest-d)/10 {
			return 0, false
		}
		n = n*10 + d
		b = b[size:]
	}
	if negative {
		n = -n
	}
	return int64(n), true
}

// digitValue returns the value and size of the non-ASCII digit at the start of b. size is 0 if there is none. Java compares
// UTF-16 units and therefore accepts only digits below U+10000.
func digitValue(b []byte) (value uint64, size int) {
	r, size := utf8.DecodeRune(b)
	if r < utf8.RuneSelf || r > 0xFFFF {
		return 0, 0
	}
	for _, digits := range unicode.Nd.R16 {
		if lo, hi := rune(digits.Lo), rune(digits.Hi); lo <= r && r <= hi {
			return uint64(r-lo) % 10, size
		}
	}
	return 0, 0
}

// parseFloat works like Java's Double.valueOf. It accepts surrounding white space, decimal and hexadecimal numbers with an
// optional suffix d or f, and Infinity, but not NaN. Numbers that are too large become infinite, and those that are too small 0.
func parseFloat(b []byte) (float64, bool) {
	if len(b) > maxNumberText {
		return 0, false
	}
	for len(b) > 0 && b[0] <= ' ' {
		b = b[1:]
	}
	for len(b) > 0 && b[len(b)-1] <= ' ' {
		b = b[:len(b)-1]
	}
	if len(b) == 0 {
		return 0, false
	}
	digits := b
	if b[0] == '+' || b[0] == '-' {
		digits = b[1:]
	}
	if string(digits) != "Infinity" {
		n := floatLength(digits)
		if n == 0 {
			return 0, false
		}
		if n < len(digits) {
			switch digits[n] {
			case 'd', 'D', 'f', 'F':
			default:
				return 0, false
			}
			if n+1 != len(digits) {
				return 0, false
			}
			b = b[:len(b)-1]
		}
	}
	f, err := strconv.ParseFloat(unsafe.String(&b[0], len(b)), 64) // does not keep a reference
	return f, err == nil || errors.Is(err, strconv.ErrRange)
}

// floatLength returns the length of the unsigned number at the start of b, 0 if there is none.
func floatLength(b []byte) int {
	if len(b) > 1 && b[0] == '0' && (b[1] == 'x' || b[1] == 'X') {
		n := mantissaLength(b[2:], isHexDigit)
		if n == 0 {
			return 0
		}
		e := exponentLength(b[2+n:], 'p')
		if e == 0 {
			return 0 // hexadecimal numbers need an exponent
		}
		return 2 + n + e
	}
	n := mantissaLength(b, isDigit)
	if n == 0 {
		return 0
	}
	return n + exponentLength(b[n:], 'e')
}

func isHexDigit(c byte) bool {
	return isDigit(c) || 'a' <= c && c <= 'f' || 'A' <= c && c <= 'F'
}

// mantissaLength returns the length of the digits and an optional point at the start of b, 0 if there is no digit.
func mantissaLength(b []byte, digit func(byte) bool) int {
	n, digits := 0, 0
	for point := false; n < len(b); n++ {
		switch {
		case digit(b[n]):
			digits++
			continue
		case b[n] == '.' && !point:
			point = true
			continue
		}
		break
	}
	if digits == 0 {
		return 0
	}
	return n
}

// exponentLength returns the length of the exponent at the start of b, 0 if there is none. It begins with letter in lower or
// upper case.
func exponentLength(b []byte, letter byte) int {
	if len(b) == 0 || b[0]|0x20 != letter {
		return 0
	}
	n := 1
	if n < len(b) && (b[n] == '+' || b[n] == '-') {
		n++
	}
	first := n
	for n < len(b) && isDigit(b[n]) {
		n++
	}
	if n == first {
		return 0
	}
	return n
}
