// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messagecmd

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/text/textfile"
)

// MaxLine limits a line of input: RocketMQ's maximum message size, plus a key.
const MaxLine = 4<<20 + 64<<10

// errLongLine is the error for a line above MaxLine. Reading continues after that line.
var errLongLine = fmt.Errorf("the line has more than %d MiB, which is too much for a message: split it", MaxLine>>20)

// inputWarning is a remark about the input, in the place of an error. Reading continues after it.
type inputWarning string

func (w inputWarning) Error() string { return string(w) }

// bodies returns the bodies of the messages. The caller must call done after the last one.
func (f *produceFlags) bodies(cmd *cobra.Command, args []string) (texts iter.Seq2[string, error], done func(), err error) {
	if len(args) > 0 {
		if f.file != "" {
			return nil, nil, errors.New("messages as arguments and --file cannot be used together")
		}
		return func(yield func(string, error) bool) {
			for _, text := range args {
				if !yield(text, nil) {
					return
				}
			}
		}, func() {}, nil
	}
	in, done := cmd.InOrStdin(), func() {}
	if f.file != "" && f.file != "-" {
		file, err := os.Open(f.file)
		if err != nil {
			return nil, nil, fmt.Errorf("--file: %w", err)
		}
		in, done = file, func() { _ = file.Close() }
	} else if render.IsTerminal(in) && !f.quiet {
		cmd.PrintErrln("enter one message per line, end with Ctrl-D:")
	}
	if f.whole {
		return wholeText(in), done, nil
	}
	return lines(in), done, nil
}

func wholeText(in io.Reader) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		text, err := io.ReadAll(io.LimitReader(in, MaxLine+1))
		if err == nil && len(text) > MaxLine {
			err = fmt.Errorf("the input has more than %d MiB, which is too much for a message: split it", MaxLine>>20)
		}
		yield(string(text), err)
	}
}

// lines returns the lines that are not empty. CR alone ends no line, because some formats, such as HL7, have it within a message.
func lines(in io.Reader) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		warn := func(text string) bool { return yield("", inputWarning(text)) }
		r := bufio.NewReader(textfile.NewReader(in))
		found, warnedOfNUL := false, false
		for number := 1; ; number++ {
			text, err := readMessageLine(r)
			if errors.Is(err, io.EOF) {
				break
			}
			if err != nil {
				if found = true; !yield("", fmt.Errorf("line %d: %w", number, err)) || !errors.Is(err, errLongLine) {
					return
				}
				continue
			}
			if text = strings.TrimPrefix(strings.TrimSuffix(text, "\r"), textfile.Mark); text == "" {
				continue
			}
			if !warnedOfNUL && strings.Contains(text, "\x00") {
				warnedOfNUL = true
				if !warn(fmt.Sprintf("line %d has NUL bytes and is sent as it is: convert text to UTF-8, or use --whole for binary data", number)) {
					return
				}
			}
			if found = true; !yield(text, nil) {
				return
			}
			if number == 1 && strings.Contains(strings.TrimRight(text, "\r"), "\r") {
				if _, err := r.Peek(1); errors.Is(err, io.EOF) {
					warn("the input is one message, because CR alone ends no line: save it with LF or CRLF, or use --whole")
					return
				}
			}
		}
		if !found {
			warn("the input has no message")
		}
	}
}

// readMessageLine returns the next line without its LF, or io.EOF. It skips a line above MaxLine and returns errLongLine.
func readMessageLine(r *bufio.Reader) (string, error) {
	var line []byte
	for length := 0; ; {
		part, err := r.ReadSlice('\n')
		if length += len(part); length <= MaxLine {
			line = append(line, part...)
		}
		switch {
		case errors.Is(err, bufio.ErrBufferFull):
		case err != nil && (length == 0 || !errors.Is(err, io.EOF)): // after an error, the line can be incomplete
			return "", err
		case length > MaxLine:
			return "", errLongLine
		default:
			return strings.TrimSuffix(string(line), "\n"), nil
		}
	}
}
