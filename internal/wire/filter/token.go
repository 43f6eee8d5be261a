// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package filter

import (
	"strings"
	"unicode/utf8"
)

// tokenKind is the kind of a token. Each keyword and each symbol has its own kind.
type tokenKind uint8

const (
	tokEnd tokenKind = iota
	tokName
	tokInteger
	tokFloat
	tokText

	tokNot
	tokAnd
	tokOr
	tokBetween
	tokIn
	tokTrue
	tokFalse
	tokNull
	tokIs
	tokContains
	tokStartsWith
	tokEndsWith

	tokEqual
	tokUnequal
	tokGreater
	tokGreaterEqual
	tokLess
	tokLessEqual
	tokPlus
	tokMinus
	tokOpen
	tokClose
	tokComma
)

var keywords = map[string]tokenKind{
	"NOT": tokNot, "AND": tokAnd, "OR": tokOr, "BETWEEN": tokBetween, "IN": tokIn, "TRUE": tokTrue, "FALSE": tokFalse,
	"NULL": tokNull, "IS": tokIs, "CONTAINS": tokContains, "STARTSWITH": tokStartsWith, "ENDSWITH": tokEndsWith,
}

// longestKeyword is the length of the longest keyword, STARTSWITH.
const longestKeyword = 10

// keyword returns the kind of a name. Keywords are case-insensitive.
func keyword(name string) tokenKind {
	if len(name) > longestKeyword {
		return tokName
	}
	var upper [longestKeyword]byte
	for i := range len(name) {
		c := name[i]
		if 'a' <= c && c <= 'z' {
			c -= 'a' - 'A'
		}
		upper[i] = c
	}
	if kind, ok := keywords[string(upper[:len(name)])]; ok {
		return kind
	}
	return tokName
}

// token is source[start:end].
type token struct {
	kind       tokenKind
	start, end int
}

// lexer splits an expression into tokens of maximum length. It does not read ahead, because any text can follow a complete
// expression.
type lexer struct {
	source string
	at     int
}

// next returns the next token. At the end it always returns tokEnd.
func (l *lexer) next() (token, *SyntaxError) {
	if err := l.skip(); err != nil {
		return token{}, err
	}
	start := l.at
	if start == len(l.source) {
		return token{tokEnd, start, start}, nil
	}
	kind := tokEnd
	switch c := l.source[start]; {
	case isNameStart(c):
		for l.at < len(l.source) && (isNameStart(l.source[l.at]) || isDigit(l.source[l.at])) {
			l.at++
		}
		kind = keyword(l.source[start:l.at])
	case isDigit(c) || c == '.':
		kind = l.number()
	case c == '\'':
		if !l.text() {
			return token{}, l.fault(start, len(l.source), "a closing single quote", "")
		}
		kind = tokText
	default:
		kind = l.symbol()
	}
	if l.at == start {
		return token{}, l.refuse()
	}
	return token{kind, start, l.at}, nil
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }

func isNameStart(c byte) bool {
	return 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || c == '_' || c == '$'
}

// skip skips white space and comments.
func (l *lexer) skip() *SyntaxError {
	for l.at < len(l.source) {
		rest := l.source[l.at:]
		switch {
		case strings.IndexByte(" \t\n\r\f", rest[0]) >= 0:
			l.at++
		case strings.HasPrefix(rest, "--"):
			end := strings.IndexAny(rest, "\r\n")
			if end < 0 {
				return nil // a comment needs an end of line; otherwise these are two signs
			}
			l.at += end + 1
		case strings.HasPrefix(rest, "/*"):
			end := strings.Index(rest[2:], "*/")
			if end < 0 {
				return l.fault(l.at, len(l.source), "*/ at the end of the comment", "")
			}
			l.at += 2 + end + 2
		default:
			return nil
		}
	}
	return nil
}

// number reads an integer or floating-point number. It does not advance if there is none.
func (l *lexer) number() tokenKind {
	s := l.source[l.at:]
	digits := countDigits(s)
	n := digits // length of the number so far
	float := false
	if n < len(s) && s[n] == '.' {
		fraction := countDigits(s[n+1:])
		if digits+fraction == 0 {
			return tokEnd
		}
		n, float = n+1+fraction, true
	}
	if e := countExponent(s[n:]); e > 0 {
		n, float = n+e, true
	}
	if float {
		l.at += n
		return tokFloat
	}
	if s[0] == '0' {
		digits = 1 // numbers do not begin with 0: 007 is three tokens
	} else if digits < len(s) && (s[digits] == 'l' || s[digits] == 'L') {
		digits++
	}
	l.at += digits
	return tokInteger
}

func countDigits(s string) int {
	n := 0
	for n < len(s) && isDigit(s[n]) {
		n++
	}
	return n
}

// countExponent returns the length of the exponent at the start of s, 0 if there is none.
func countExponent(s string) int {
	if s == "" || s[0] != 'e' && s[0] != 'E' {
		return 0
	}
	n := 1
	if n < len(s) && (s[n] == '+' || s[n] == '-') {
		n++
	}
	digits := countDigits(s[n:])
	if digits == 0 {
		return 0
	}
	return n + digits
}

// text reads a string literal. It returns false if the closing quote is missing. Two quotes stand for a quote in the string,
// unless no other quote follows: then the first one closes the string.
func (l *lexer) text() bool {
	start := l.at
	for at := start + 1; ; at++ {
		end := strings.IndexByte(l.source[at:], '\'')
		if end < 0 {
			return l.at > start
		}
		at += end + 1
		l.at = at
		if at == len(l.source) || l.source[at] != '\'' {
			return true
		}
	}
}

var symbols = [...]struct {
	text string
	kind tokenKind
}{ // longer ones first
	{"<>", tokUnequal}, {"<=", tokLessEqual}, {">=", tokGreaterEqual}, {"<", tokLess}, {">", tokGreater}, {"=", tokEqual},
	{"+", tokPlus}, {"-", tokMinus}, {"(", tokOpen}, {")", tokClose}, {",", tokComma},
}

func (l *lexer) symbol() tokenKind {
	for _, s := range symbols {
		if strings.HasPrefix(l.source[l.at:], s.text) {
			l.at += len(s.text)
			return s.kind
		}
	}
	return tokEnd
}

// hints contains the probable correction for characters that cannot begin a token.
var hints = map[byte]string{
	'"': "write strings in single quotes",
	'!': "use <> for unequal",
	'.': "names of properties can have only letters, digits, _ and $",
	'*': "arithmetic is not supported",
	'/': "arithmetic is not supported",
	'&': "use AND",
	'|': "use OR; a list of tags is not an SQL92 expression",
}

// refuse returns the error for a character that cannot begin a token.
func (l *lexer) refuse() *SyntaxError {
	_, size := utf8.DecodeRuneInString(l.source[l.at:])
	return l.fault(l.at, l.at+size, "a name, a number, a string in single quotes or an operator", hints[l.source[l.at]])
}

func (l *lexer) fault(start, end int, want, hint string) *SyntaxError {
	return newSyntaxError(l.source, start, end, want, hint)
}
