// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package filter

import (
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"
)

// SyntaxError is the error for an invalid expression.
type SyntaxError struct {
	Line, Column int    // position of Found, starting at 1; columns count characters
	Found        string // the invalid part of the expression in quotes, or "the end"
	Want         string // what is expected instead
	Hint         string // probable correction; can be ""
}

func (e *SyntaxError) Error() string {
	text := fmt.Sprintf("line %d, column %d: found %s, want %s", e.Line, e.Column, e.Found, e.Want)
	if e.Hint != "" {
		text += " (" + e.Hint + ")"
	}
	return text
}

// maxFound is the maximum length of SyntaxError.Found, in bytes.
const maxFound = 40

// newSyntaxError returns an error with source[start:end] as the invalid part.
func newSyntaxError(source string, start, end int, want, hint string) *SyntaxError {
	e := &SyntaxError{Want: want, Hint: hint, Found: "the end"}
	before := source[:start]
	e.Line = 1 + strings.Count(before, "\n")
	e.Column = 1 + utf8.RuneCountInString(before[strings.LastIndexByte(before, '\n')+1:])
	if start < end {
		e.Found = quote(source[start:end])
	}
	return e
}

// quote quotes a part of an expression and truncates it to maxFound bytes.
func quote(piece string) string {
	if len(piece) <= maxFound {
		return strconv.Quote(piece)
	}
	end := maxFound
	for end > 0 && !utf8.RuneStart(piece[end]) {
		end--
	}
	return strconv.Quote(piece[:end]) + "..."
}

// EvalError is the reason why the result of an expression is Failed.
type EvalError struct {
	Part   string // failed part of the expression
	Reason string
}

func (e *EvalError) Error() string { return fmt.Sprintf("evaluate %s: %s", e.Part, e.Reason) }
