// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package textfile reads the text that editors and shells produce, and returns it without a byte order mark.
//
// UTF-16 with a byte order mark becomes UTF-8. All other input stays as it is, even if it is not valid UTF-8: a
// properties file may have comments in GBK, and a message may have any encoding.
package textfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// MaxSize is the limit of a file or text, in bytes. It ends the reading of a device such as /dev/zero.
const MaxSize = 64 << 20

// Mark is the byte order mark in UTF-8. Files that were joined have one at the start of each part.
const Mark = "\ufeff"

var (
	errDamaged = errors.New("the text begins as UTF-16, but is cut off or has invalid characters: save it as UTF-8")
	errZeros   = errors.New("the text has zero bytes, as UTF-32 or UTF-16 without a byte order mark has: save it as UTF-8")
	errLineEnd = errors.New("the lines end with CR alone: save the text with LF or CRLF")
)

// Read returns the text of a file, as ReadAll does. Errors name the file, and match fs.ErrNotExist like those of os.ReadFile.
func Read(name string) ([]byte, error) { return readFile(name, ReadAll) }

// ReadKey is like Read for a key or a certificate, which may be binary. It does not check that the result is text.
func ReadKey(name string) ([]byte, error) { return readFile(name, decodeAll) }

// ReadBytes is like Read, but returns the bytes of the file as they are.
func ReadBytes(name string) ([]byte, error) { return readFile(name, readLimited) }

func readFile(name string, read func(io.Reader) ([]byte, error)) ([]byte, error) {
	file, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }()
	text, err := read(file)
	if _, named := errors.AsType[*os.PathError](err); err != nil && !named {
		err = fmt.Errorf("%s: %w", name, err)
	}
	return text, err
}

func readLimited(r io.Reader) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r, MaxSize+1))
	if err != nil {
		return nil, err
	}
	if len(data) > MaxSize {
		return nil, fmt.Errorf("the text has more than %d MiB", MaxSize>>20)
	}
	return data, nil
}

func decodeAll(r io.Reader) ([]byte, error) {
	data, err := readLimited(r)
	if err != nil {
		return nil, err
	}
	return Decode(data)
}

// ReadAll returns the text of r up to its end. It refuses text that a parser would misread.
func ReadAll(r io.Reader) ([]byte, error) {
	text, err := decodeAll(r)
	switch {
	case err != nil:
		return nil, err
	case bytes.IndexByte(text, 0) >= 0:
		return nil, errZeros
	case bytes.IndexByte(text, '\n') < 0 && bytes.IndexByte(bytes.TrimSpace(text), '\r') >= 0:
		return nil, errLineEnd
	}
	return text, nil
}

// Decode returns the text in data.
func Decode(data []byte) ([]byte, error) {
	text, _, err := transform.Bytes(new(decoder), data)
	return text, err
}

// NewReader returns a reader of the text in r. It suits pipes and terminals: it returns a short first line without waiting for more.
func NewReader(r io.Reader) io.Reader { return transform.NewReader(r, new(decoder)) }

// decoder is unicode.BOMOverride without two of its habits. That transformer waits for three bytes even if the first
// cannot begin a mark, and it silently replaces damaged UTF-16 with U+FFFD.
type decoder struct {
	transform.NopResetter
	next  transform.Transformer // nil before the first byte
	utf16 bool
}

func (d *decoder) Transform(dst, src []byte, atEOF bool) (nDst, nSrc int, err error) {
	if len(src) == 0 {
		return 0, 0, nil
	}
	if d.next == nil {
		d.next = transform.Nop
		d.utf16 = src[0] >= 0xFE
		if src[0] >= Mark[0] {
			d.next = unicode.BOMOverride(transform.Nop)
		}
	}
	nDst, nSrc, err = d.next.Transform(dst, src, atEOF)
	if at := bytes.Index(dst[:nDst], []byte("\ufffd")); d.utf16 && at >= 0 {
		return at, nSrc, errDamaged
	}
	return nDst, nSrc, err
}
