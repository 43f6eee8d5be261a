// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package textfile

import (
	"bytes"
	"encoding/binary"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
)

// Mark is the byte order mark in UTF-8. Files that were joined have one at the start of each part.
const Mark = "\ufeff"

var (
	utf16LE = unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM)
	utf16BE = unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM)
)

// marks lists UTF-32 first, because its little-endian mark begins with that of UTF-16.
var marks = []struct {
	bytes string
	enc   encoding.Encoding // nil: UTF-8
}{
	{"\xff\xfe\x00\x00", utf32.UTF32(utf32.LittleEndian, utf32.IgnoreBOM)},
	{"\x00\x00\xfe\xff", utf32.UTF32(utf32.BigEndian, utf32.IgnoreBOM)},
	{"\xff\xfe", utf16LE},
	{"\xfe\xff", utf16BE},
	{Mark, nil},
}

// detect returns the encoding of input that begins with start, or nil if it needs no decoding, and the size of its mark.
func detect(start []byte) (enc encoding.Encoding, markSize int) {
	for _, m := range marks {
		if bytes.HasPrefix(start, []byte(m.bytes)) {
			return m.enc, len(m.bytes)
		}
	}
	const sampleSize = 4096
	start = start[:min(len(start), sampleSize)]
	little, big := asciiInUTF16(start, binary.LittleEndian), asciiInUTF16(start, binary.BigEndian)
	switch {
	case little > big:
		return utf16LE, 0
	case big > little:
		return utf16BE, 0
	}
	return nil, 0
}

// beginsMark reports whether more bytes can complete start to a mark.
func beginsMark(start []byte) bool {
	for _, m := range marks {
		if len(start) < len(m.bytes) && strings.HasPrefix(m.bytes, string(start)) {
			return true
		}
	}
	return false
}

// asciiInUTF16 returns the number of ASCII characters in sample if it is plausible UTF-16, and otherwise 0. Plausible text has no
// control characters. It is mostly ASCII, or it has a line end and is not UTF-8. Input without a zero byte is never plausible.
func asciiInUTF16(sample []byte, order binary.ByteOrder) int {
	const minUnits = 4
	units := make([]uint16, len(sample)/2)
	for i := range units {
		units[i] = order.Uint16(sample[2*i:])
	}
	runes := utf16.Decode(units)
	ascii, lineEnd := 0, false
	for i, r := range runes {
		switch {
		case r < ' ' && r != '\t' && r != '\r' && r != '\n', r == utf8.RuneError && i < len(runes)-1:
			return 0
		case r < utf8.RuneSelf:
			ascii++
			lineEnd = lineEnd || r == '\n'
		}
	}
	if len(units) >= minUnits && (4*ascii >= 3*len(units) || lineEnd && !utf8.Valid(sample)) {
		return ascii
	}
	return 0
}
