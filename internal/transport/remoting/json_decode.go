// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package remoting

import (
	"unicode/utf16"
	"unicode/utf8"

	"github.com/goddard-mq/goddard/internal/wire/header"
)

// decodeJSON decodes a JSON header into c without allocating: texts point into b, and escapes are decoded in place.
//
// It accepts everything that RocketMQ's clients send: white space anywhere (the C++ client ends with a line feed), numbers and
// booleans in extFields, the language as name or ordinal, and unknown keys. A null is like an absent key. Absent keys have the
// zero value; for the language this is JAVA, as in RocketMQ.
func decodeJSON(c *Command, b []byte) error {
	s := scanner{b: b}
	if err := s.command(c); err != nil {
		return err
	}
	if s.skipSpace(); s.at < len(b) {
		return badFrame("unexpected bytes after the JSON header")
	}
	return nil
}

var errBadJSON = badFrame("malformed JSON header")

// maxDepth limits the nesting of values that are skipped.
const maxDepth = 64

// scanner parses JSON text.
type scanner struct {
	b  []byte
	at int
}

func (s *scanner) command(c *Command) error {
	if !s.open('{') {
		return errBadJSON
	}
	for first := true; ; first = false {
		key, ok, err := s.member(first)
		if err != nil || !ok {
			return err
		}
		if err := s.headerField(c, key); err != nil {
			return err
		}
	}
}

// headerField parses the value of a key of the header.
func (s *scanner) headerField(c *Command, key []byte) (err error) {
	switch string(key) {
	case "code":
		c.Code, err = s.int32()
	case "flag":
		c.Flag, err = s.int32()
	case "opaque":
		c.Opaque, err = s.int32()
	case "version":
		c.Version, err = s.int32()
	case "language":
		c.Language, err = s.language()
	case "remark":
		var text []byte
		text, _, err = s.scalar()
		c.Remark = string(text)
	case "extFields":
		err = s.fields(c)
	default:
		err = s.skipValue(0)
	}
	return err
}

// fields parses the value of extFields.
func (s *scanner) fields(c *Command) error {
	c.Fields, c.EmptyFields = c.Fields[:0], false
	if s.skipSpace() == 'n' {
		return s.literal("null")
	}
	if !s.open('{') {
		return errBadJSON
	}
	for first := true; ; first = false {
		key, ok, err := s.member(first)
		if err != nil {
			return err
		}
		if !ok {
			c.EmptyFields = len(c.Fields) == 0
			return nil
		}
		value, null, err := s.scalar()
		switch {
		case err != nil:
			return err
		case null:
			continue
		case len(c.Fields) == maxFields:
			return badFrame("too many fields")
		}
		c.Fields = append(c.Fields, header.Field{Key: key, Value: value})
	}
}

// member parses the key of an object's next member and moves to its value. ok is false after the last member.
func (s *scanner) member(first bool) (key []byte, ok bool, err error) {
	switch s.skipSpace() {
	case '}':
		s.at++
		return nil, false, nil
	case ',':
		if first {
			return nil, false, errBadJSON
		}
		s.at++
	default:
		if !first {
			return nil, false, errBadJSON
		}
	}
	if s.skipSpace() != '"' {
		return nil, false, errBadJSON
	}
	if key, err = s.text(); err != nil {
		return nil, false, err
	}
	if !s.open(':') {
		return nil, false, errBadJSON
	}
	return key, true, nil
}

// skipSpace moves to the next byte that is not white space and returns it. It returns 0 at the end.
func (s *scanner) skipSpace() byte {
	for ; s.at < len(s.b); s.at++ {
		switch ch := s.b[s.at]; ch {
		case ' ', '\n', '\r', '\t':
		default:
			return ch
		}
	}
	return 0
}

// open moves past ch if that is the next byte.
func (s *scanner) open(ch byte) bool {
	if s.skipSpace() != ch {
		return false
	}
	s.at++
	return true
}

// text parses a string. The scanner must be at its opening quote.
func (s *scanner) text() ([]byte, error) {
	b := s.b
	from := s.at + 1
	for i := from; i < len(b); i++ {
		switch b[i] {
		case '"':
			s.at = i + 1
			return b[from:i:i], nil
		case '\\':
			return s.escapedText(from, i)
		}
	}
	return nil, errBadJSON
}

// escapedText parses the rest of a string that begins at from and has its first escape at i. It decodes the string in place,
// which is possible because an escape is never shorter than what it stands for.
func (s *scanner) escapedText(from, i int) ([]byte, error) {
	b := s.b
	w := i
	for i < len(b) {
		switch ch := b[i]; ch {
		case '"':
			s.at = i + 1
			return b[from:w:w], nil
		case '\\':
			if i+1 >= len(b) {
				return nil, errBadJSON
			}
			i++
			switch ch := b[i]; ch {
			case '"', '\\', '/', '\'':
				b[w] = ch
			case 'n':
				b[w] = '\n'
			case 'r':
				b[w] = '\r'
			case 't':
				b[w] = '\t'
			case 'b':
				b[w] = '\b'
			case 'f':
				b[w] = '\f'
			case 'u':
				r, used := unicodeEscape(b[i+1:])
				if used == 0 {
					return nil, errBadJSON
				}
				w += utf8.EncodeRune(b[w:], r)
				i += 1 + used
				continue
			default:
				return nil, errBadJSON
			}
			w++
			i++
		default:
			b[w] = ch
			w++
			i++
		}
	}
	return nil, errBadJSON
}

// unicodeEscape decodes the four digits after \u, and the second half of a surrogate pair if one follows. A single surrogate
// becomes U+FFFD.
func unicodeEscape(b []byte) (r rune, used int) {
	r, ok := hex4(b)
	if !ok {
		return 0, 0
	}
	if !utf16.IsSurrogate(r) {
		return r, 4
	}
	if len(b) >= 10 && b[4] == '\\' && b[5] == 'u' {
		if low, ok := hex4(b[6:]); ok {
			if pair := utf16.DecodeRune(r, low); pair != utf8.RuneError {
				return pair, 10
			}
		}
	}
	return utf8.RuneError, 4
}

func hex4(b []byte) (rune, bool) {
	if len(b) < 4 {
		return 0, false
	}
	var r rune
	for _, ch := range b[:4] {
		switch {
		case ch >= '0' && ch <= '9':
			ch -= '0'
		case ch|0x20 >= 'a' && ch|0x20 <= 'f':
			ch = (ch | 0x20) - 'a' + 10
		default:
			return 0, false
		}
		r = r<<4 | rune(ch)
	}
	return r, true
}
