// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package textfile

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf8"
)

func TestDecode(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ name, in, want string }{
		{"empty", "", ""},
		{"only a mark", "\xff\xfe", ""},
		{"UTF-8", "k=消息\r\n", "k=消息\r\n"},
		{"UTF-8 with a mark", "\ufeffk=v", "k=v"},
		{"UTF-16LE", "\xff\xfek\x00\x88\x6d\x3d\xd8\x00\xde", "k消😀"},
		{"UTF-16BE", "\xfe\xff\x00k\x6d\x88", "k消"},
		{"UTF-8 with U+FFFD", "\ufeffk\ufffd", "k\ufffd"},
		{"GBK", "#\xcf\xfb\xcf\xa2\n", "#\xcf\xfb\xcf\xa2\n"},
		{"Latin-1", "k=\xe4\n", "k=\xe4\n"},
		{"the beginning of a mark", "\xef\xbb", "\xef\xbb"},
		{"fields separated by zeros", "abcdef\x00\ng\x00h\n", "abcdef\x00\ng\x00h\n"},
		{"small numbers", "\x01\x00\x02\x00\x03\x00\x04\x00", "\x01\x00\x02\x00\x03\x00\x04\x00"},
	} {
		if got, err := Decode([]byte(c.in)); err != nil || string(got) != c.want {
			t.Errorf("%s: Decode = %q, %v; want %q", c.name, got, err, c.want)
		}
		in := iotest.OneByteReader(strings.NewReader(c.in))
		if got, err := io.ReadAll(NewReader(in)); err != nil || string(got) != c.want {
			t.Errorf("%s: NewReader returns %q, %v; want %q", c.name, got, err, c.want)
		}
	}
}

func TestReadNamesTheFile(t *testing.T) {
	t.Parallel()
	name := filepath.Join(t.TempDir(), "f")
	if _, err := Read(name); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("missing file: %v", err)
	}
	for content, want := range map[string]error{
		"\xff\xfek\x00v":                errDamaged,
		"\xff\xfe\x3d\xd8k\x00":         errDamaged,
		"k\x00=\x00v\x00":               errZeros,
		"\xff\xfe\x00\x00k\x00\x00\x00": errZeros,
		"a\rb\r":                        errLineEnd,
		"a\r":                           nil,
		"a\rb\r\n":                      nil,
	} {
		if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := Read(name); !errors.Is(err, want) || err != nil && !strings.Contains(err.Error(), name) {
			t.Errorf("%q: %v, want %v", content, err, want)
		}
	}
}

func TestReaderDoesNotWaitAfterAShortLine(t *testing.T) {
	t.Parallel()
	in := io.MultiReader(strings.NewReader("a\n"), iotest.ErrReader(errors.New("read beyond the line")))
	if n, err := NewReader(in).Read(make([]byte, 16)); n != 2 || err != nil {
		t.Errorf("Read = %d, %v", n, err)
	}
}

func FuzzDecode(f *testing.F) {
	f.Add([]byte("\xff\xfek\x00\x3d\xd8"))
	f.Add([]byte("k\x00=\x00v\x00\n\x00"))
	f.Fuzz(func(t *testing.T, data []byte) {
		text, err := Decode(data)
		if err != nil {
			return
		}
		if !utf8.Valid(text) && !bytes.HasSuffix(data, text) {
			t.Errorf("%q is neither decoded nor unchanged: %q", data, text)
		}
		if streamed, err := io.ReadAll(NewReader(bytes.NewReader(data))); err != nil || !bytes.Equal(streamed, text) {
			t.Errorf("NewReader returns %q, %v; Decode %q", streamed, err, text)
		}
	})
}
