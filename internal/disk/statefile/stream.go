// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package statefile

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"errors"
	"io"
	"os"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

// streamBytes is the size of the buffer through which a file is written. With this buffer, Table and JournaledFile need
// not hold the whole encoded content of a file in memory.
const streamBytes = 64 << 10

// Encoder writes the content of a state file. It need not check the errors of w. A write to w can wait for the disk.
type Encoder = func(w *bufio.Writer) error

// Encoded returns what an Encoder writes that has no errors of its own.
func Encoded(encode Encoder) []byte {
	var content bytes.Buffer
	_ = buffered(&content, encode) // a write to memory does not fail
	return content.Bytes()
}

// fingerprint identifies the content of a file.
type fingerprint struct {
	size int64
	sum  [sha256.Size]byte
}

func fingerprintOf(fsys vfs.FS, path string) (fingerprint, error) {
	sum := sha256.New()
	size, err := CopyTo(sum, fsys, path)
	return fingerprint{size, [sha256.Size]byte(sum.Sum(nil))}, err
}

func buffered(to io.Writer, encode Encoder) error {
	w := bufio.NewWriterSize(to, streamBytes)
	if err := encode(w); err != nil {
		return err
	}
	return w.Flush()
}

// writeStream is like vfs.WriteFile for the content that encode writes.
func writeStream(fsys vfs.FS, path string, encode Encoder) (written fingerprint, err error) {
	f, err := fsys.Open(path, os.O_RDWR|os.O_CREATE)
	if err != nil {
		return written, err
	}
	sum, out := sha256.New(), io.NewOffsetWriter(f, 0)
	if err = f.Truncate(0); err == nil {
		err = buffered(io.MultiWriter(out, sum), encode)
	}
	if err == nil {
		err = f.Sync()
	}
	if err == nil {
		written.sum = [sha256.Size]byte(sum.Sum(nil))
		written.size, err = out.Seek(0, io.SeekCurrent)
	}
	return written, errors.Join(err, f.Close())
}

// copyFile replaces the file at to durably.
func copyFile(fsys vfs.FS, from, to string) error {
	_ = fsys.Remove(to + tempSuffix) // backUp can leave this name as a link to another file
	if _, err := writeStream(fsys, to+tempSuffix, func(w *bufio.Writer) error {
		_, err := CopyTo(w, fsys, from)
		return err
	}); err != nil {
		return abandon(fsys, to, err)
	}
	return install(fsys, to, false)
}

// CopyTo writes the content of a file to w without holding it in memory, and returns its size.
func CopyTo(w io.Writer, fsys vfs.FS, path string) (int64, error) {
	f, err := fsys.Open(path, os.O_RDONLY)
	if err != nil {
		return 0, err
	}
	size, err := f.Size()
	if err == nil {
		size, err = io.Copy(w, io.NewSectionReader(f, 0, size))
	}
	return size, errors.Join(err, f.Close())
}
