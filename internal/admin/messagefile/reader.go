// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messagefile

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"iter"

	"github.com/goddard-mq/goddard/internal/text/textfile"
)

// MaxLine is the limit of a line, in bytes. A file has no limit.
const MaxLine = 64 << 20

// LineError is the error for a line that is no message. The lines after it can still be read.
type LineError struct {
	Line int // the first is 1
	Err  error
}

// Error returns the number of the line and the cause.
func (e *LineError) Error() string { return fmt.Sprintf("line %d: %v", e.Line, e.Err) }

// Unwrap returns the cause.
func (e *LineError) Unwrap() error { return e.Err }

// Read iterates over the messages in r, which may be compressed with gzip, beginning at the line with the number from. It skips empty lines. The iteration continues after a
// *LineError, and ends after any other error.
func Read(r io.Reader, from int) iter.Seq2[*Message, error] {
	return func(yield func(*Message, error) bool) {
		r, err := decompressed(r)
		if err != nil {
			yield(nil, fmt.Errorf("read the input: %w", err))
			return
		}
		scanner := bufio.NewScanner(textfile.NewReader(r))
		scanner.Buffer(make([]byte, 64<<10), MaxLine)
		scanner.Split(new(lineSplitter).split)
		number := 1
		for ; scanner.Scan() && scanner.Err() == nil; number++ { // after an error the line can be incomplete
			text := bytes.TrimSpace(bytes.TrimPrefix(scanner.Bytes(), []byte(textfile.Mark)))
			if number < from || len(text) == 0 {
				continue
			}
			m, err := parse(text)
			if err != nil {
				err = &LineError{number, err}
			} else {
				m.Line = number
				m.Bytes = len(text)
			}
			if !yield(m, err) {
				return
			}
		}
		if err := scanner.Err(); errors.Is(err, bufio.ErrTooLong) {
			yield(nil, fmt.Errorf("line %d has more than %d MiB: want one message per line", number, MaxLine>>20))
		} else if err != nil {
			yield(nil, fmt.Errorf("read line %d: %w", number, err))
		}
	}
}

// decompressed returns the content of r, which may be compressed with gzip. No JSON text begins like such a file.
func decompressed(r io.Reader) (io.Reader, error) {
	buffered := bufio.NewReader(r)
	switch first, err := buffered.Peek(1); {
	case err == io.EOF:
		return bytes.NewReader(nil), nil // a terminal would wait again
	case err != nil:
		return nil, err
	case first[0] == 0x1f:
		if magic, _ := buffered.Peek(2); string(magic) == "\x1f\x8b" {
			return gzip.NewReader(buffered)
		}
	}
	return buffered, nil
}

// lineSplitter splits at LF, CRLF and CR. A JSON string can contain none of them.
type lineSplitter struct {
	searched int  // bytes of the current line that have no line end. A pipe delivers a long line in many parts
	afterCR  bool // the previous line ended with CR, so an LF at the start belongs to that line
}

func (s *lineSplitter) split(data []byte, atEOF bool) (advance int, line []byte, err error) {
	begin := 0
	if s.afterCR && len(data) > 0 && data[0] == '\n' {
		begin = 1
	}
	from := max(begin, s.searched)
	if i := bytes.IndexAny(data[from:], "\r\n"); i >= 0 {
		end := from + i
		*s = lineSplitter{afterCR: data[end] == '\r'}
		return end + 1, data[begin:end], nil
	}
	if atEOF && len(data) > begin {
		*s = lineSplitter{}
		return len(data), data[begin:], nil
	}
	s.searched = len(data)
	return 0, nil, nil
}
