// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package segmentfile

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/goddard-mq/goddard/internal/disk/archive"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

const (
	// DamagedSuffix ends the name of a segment whose index a broker could not read.
	DamagedSuffix = ".damaged"

	headerBytes  = 8  // is the size of the header of an object
	headBytes    = 8  // is the size of the head of a block
	trailerBytes = 16 // is the size of the last block, with its head
)

// Name returns the name of the file of a segment with a number.
func Name(number int64) string { return fmt.Sprintf("%020d", number) }

// ParseName is the inverse of Name.
func ParseName(name string) (number int64, ok bool) {
	number, err := strconv.ParseInt(name, 10, 64)
	return number, err == nil && name == Name(number)
}

// List returns the sorted paths of the segments in some directories, which need not exist.
func List(fsys vfs.FS, dirs ...string) (paths []string, err error) {
	for _, dir := range dirs {
		entries, err := fsys.ReadDir(dir)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, fmt.Errorf("list the segments: %w", err)
		}
		for _, e := range entries {
			if _, ok := ParseName(e.Name()); ok {
				paths = append(paths, filepath.Join(dir, e.Name()))
			}
		}
	}
	slices.Sort(paths)
	return paths, nil
}

// IsDamage reports whether the error of a read is permanent.
func IsDamage(err error) bool {
	return errors.Is(err, ErrDamaged) || errors.Is(err, fs.ErrNotExist) || (err != nil && vfs.DataLost(err))
}

// Reader reads the parts of a segment.
type Reader struct {
	From io.ReaderAt
	Size int64
}

// Use opens the segment at a path, and calls use with it.
func Use(fsys vfs.FS, path string, use func(Reader) error) error {
	f, err := fsys.Open(path, os.O_RDONLY)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	size, err := f.Size()
	if err != nil {
		return err
	}
	return use(Reader{f, size})
}

// Index returns the index.
func (r Reader) Index() (*Index, error) {
	trailer, err := r.Block(archive.Span{Offset: r.Size - trailerBytes, Size: trailerBytes})
	if err != nil {
		return nil, err
	}
	if len(trailer) != 8 {
		return nil, fmt.Errorf("%w: its last block has %d bytes", ErrDamaged, len(trailer))
	}
	indexBytes := int64(binary.BigEndian.Uint64(trailer))
	content, err := r.Block(archive.Span{Offset: r.Size - trailerBytes - indexBytes, Size: indexBytes})
	if err != nil {
		return nil, err
	}
	x, err := decodeIndex(content)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	return x, nil
}

// Bytes returns a part of the file as it is.
func (r Reader) Bytes(at archive.Span) ([]byte, error) {
	if at.Offset < 0 || at.Size < 0 || at.Size > archive.MaxObject || at.Offset > r.Size-at.Size {
		return nil, fmt.Errorf("%w: it has no block of %d bytes at byte %d", ErrDamaged, at.Size, at.Offset)
	}
	data := make([]byte, at.Size)
	if n, err := r.From.ReadAt(data, at.Offset); n < len(data) && errors.Is(err, io.EOF) {
		return nil, fmt.Errorf("%w: it ends at byte %d", ErrDamaged, at.Offset+int64(n))
	} else if n < len(data) {
		return nil, err
	}
	return data, nil
}

// Salvage calls use for each intact block of records, or part of one, that it finds without the index. It stops at the first
// whose size is unreadable or impossible.
func (r Reader) Salvage(use func(records []byte) error) error {
	for at := (archive.Span{Offset: headerBytes}); at.Offset < r.Size; at.Offset += at.Size {
		head, err := r.Bytes(archive.Span{Offset: at.Offset, Size: headBytes})
		if IsDamage(err) {
			break
		} else if err != nil {
			return err
		}
		at.Size = archive.BlockSize(head)
		content, err := r.Block(at)
		if err == nil && EachRecord(content, func([]byte, *message.Record) error { return nil }) == nil && len(content) > 0 {
			err = use(content)
		} else if IsDamage(err) {
			err = nil
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// EachRecord calls use for the records in a block, after it has verified their checksums. It returns the first error.
func EachRecord(records []byte, use func(encoded []byte, r *message.Record) error) error {
	var r message.Record
	for len(records) > 0 {
		size, err := message.DecodeRecord(records, &r, true)
		if err != nil {
			return fmt.Errorf("%w: %w", ErrDamaged, err)
		}
		if err := use(records[:size], &r); err != nil {
			return err
		}
		records = records[size:]
	}
	return nil
}
