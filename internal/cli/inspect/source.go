// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package inspect

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"slices"

	"github.com/goddard-mq/goddard/internal/disk/segment"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

// source is a file that is open for reading.
type source struct {
	content io.ReaderAt
	f       *os.File  // nil unless the content is a plain file
	closer  io.Closer // nil for a page of a packed index
	path    string
	size    int64 // bytes
}

func openSource(path string) (*source, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	info, err := f.Stat()
	if err != nil {
		f.Close()
		return nil, err
	}
	return &source{content: f, f: f, closer: f, path: path, size: info.Size()}, nil
}

// openLogSource opens a file of the log in the form that it has now.
func openLogSource(path string) (*source, error) {
	if !segment.IsCompressed(path) {
		if s, err := openSource(path); !errors.Is(err, fs.ErrNotExist) {
			return s, err
		}
	}
	f, err := segment.OpenLogFile(vfs.OS, path)
	if err != nil {
		return nil, err
	}
	size, err := f.Size()
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return &source{content: f, closer: f, path: path, size: size}, nil
}

func (s *source) close() {
	if s.closer != nil {
		s.closer.Close()
	}
}

// read reads len(b) bytes at off, or fewer at the end of the file.
func (s *source) read(b []byte, off int64) (n int, err error) {
	n, err = s.content.ReadAt(b, off)
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return n, err
}

// zeroBlock is the number of bytes to read at a time in search of data.
const zeroBlock = 256 << 10

// used returns the position of the first byte in [off, end) that is not zero, end if there is none. It does not read holes
// in sparse files.
func (s *source) used(off, end int64) (int64, error) {
	end = min(end, s.size)
	var block []byte
	for off < end {
		if s.f != nil {
			off = max(off, s.data(off))
		}
		if off >= end {
			break
		}
		if block == nil {
			block = make([]byte, min(zeroBlock, end-off))
		}
		b := block[:min(int64(len(block)), end-off)]
		n, err := s.read(b, off)
		if err != nil {
			return 0, err
		}
		if n == 0 {
			break // truncated meanwhile
		}
		for i, c := range b[:n] {
			if c != 0 {
				return off + int64(i), nil
			}
		}
		off += int64(n)
	}
	return end, nil
}

func allZero(b []byte) bool {
	return !slices.ContainsFunc(b, func(c byte) bool { return c != 0 })
}
