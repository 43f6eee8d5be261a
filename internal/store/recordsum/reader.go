// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package recordsum

import (
	"os"
	"path/filepath"

	"github.com/goddard-mq/goddard/internal/disk/segment"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

// Reader reads the table of a stopped store, and changes no file. It is not safe for concurrent use.
type Reader struct {
	fs       vfs.FS
	dir      string
	fileSize int64

	number int64 // is the number of the page that was read last, or -1
	page   page
}

// NewReader returns a Reader for the table in dir. logFileBytes is the size of each file of the log.
func NewReader(fsys vfs.FS, dir string, logFileBytes int64) *Reader {
	return &Reader{fs: fsys, dir: dir, fileSize: Size(logFileBytes), number: -1}
}

// Get returns the checksum of the record at a physical offset, or 0 if it is unknown.
func (r *Reader) Get(offset int64) uint32 {
	number, slot := locate(offset)
	if number != r.number {
		r.number = number
		if r.read() != nil || !r.page.valid(number) {
			clear(r.page[:])
		}
	}
	return r.page.get(slot)
}

func (r *Reader) read() error {
	at := r.number * pageSize
	file, err := r.fs.Open(filepath.Join(r.dir, segment.Name(at-at%r.fileSize)), os.O_RDONLY)
	if err != nil {
		return err
	}
	defer file.Close()
	_, err = file.ReadAt(r.page[:], at%r.fileSize)
	return err
}
