// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package textfile

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"

	"golang.org/x/text/encoding"
	"golang.org/x/text/transform"
)

// MaxSize is the limit of Read and ReadAll, in bytes. It ends the reading of a device such as /dev/zero.
const MaxSize = 64 << 20

// ErrDamaged is returned for input that begins as UTF-16 or UTF-32 and does not continue so.
var ErrDamaged = errors.New("the text begins as UTF-16 or UTF-32, but is cut off or continues in another encoding: save it as UTF-8")

// Read returns the text of a file. Errors name the file, and match fs.ErrNotExist like those of os.ReadFile.
func Read(name string) ([]byte, error) {
	file, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }()
	text, err := ReadAll(file)
	if _, named := errors.AsType[*os.PathError](err); err != nil && !named {
		err = fmt.Errorf("%s: %w", name, err)
	}
	return text, err
}

// ReadAll returns the text of r up to its end. If its lines end with CR alone, they end with LF in the result.
func ReadAll(r io.Reader) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r, MaxSize+1))
	if err != nil {
		return nil, err
	}
	if len(data) > MaxSize {
		return nil, fmt.Errorf("the text has more than %d MiB", MaxSize>>20)
	}
	text, err := Decode(data)
	if !bytes.Contains(text, []byte("\n")) {
		text = bytes.ReplaceAll(text, []byte("\r"), []byte("\n"))
	}
	return text, err
}

// Decode returns the text in data. The result can share memory with data.
func Decode(data []byte) ([]byte, error) {
	enc, mark := detect(data)
	if enc == nil {
		return data[mark:], nil
	}
	text, _, err := transform.Bytes(newDecoder(enc), data[mark:])
	if err != nil {
		return nil, err
	}
	return text, nil
}

// NewReader returns a reader of the text in r. It suits pipes and terminals: it returns a short first line without waiting for more.
func NewReader(r io.Reader) io.Reader { return &reader{raw: bufio.NewReader(r)} }

type reader struct {
	raw  *bufio.Reader
	text io.Reader // nil before the first Read
}

func (r *reader) Read(p []byte) (int, error) {
	if r.text == nil {
		start, err := r.raw.Peek(1)
		for err == nil {
			start, _ = r.raw.Peek(r.raw.Buffered())
			if !beginsMark(start) {
				break
			}
			start, err = r.raw.Peek(len(start) + 1)
		}
		if err != nil && (len(start) == 0 || !errors.Is(err, io.EOF)) {
			return 0, err
		}
		enc, mark := detect(start)
		_, _ = r.raw.Discard(mark) // cannot fail: the mark is in the buffer
		r.text = r.raw
		if enc != nil {
			r.text = transform.NewReader(r.raw, newDecoder(enc))
		}
	}
	return r.text.Read(p)
}

// decoder returns ErrDamaged where the decoders of x/text silently write U+FFFD.
type decoder struct {
	transform.Transformer
	enc encoding.Encoding
}

func newDecoder(enc encoding.Encoding) decoder { return decoder{enc.NewDecoder(), enc} }

func (d decoder) Transform(dst, src []byte, atEOF bool) (nDst, nSrc int, err error) {
	nDst, nSrc, err = d.Transformer.Transform(dst, src, atEOF)
	if first := bytes.Index(dst[:nDst], []byte("\ufffd")); first >= 0 {
		// The input itself can contain U+FFFD. Only then does the text encode to the same bytes again.
		if again, err := d.enc.NewEncoder().Bytes(dst[:nDst]); err != nil || !bytes.Equal(again, src[:nSrc]) {
			return first, nSrc, ErrDamaged
		}
	}
	return nDst, nSrc, err
}
