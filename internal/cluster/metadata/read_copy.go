// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package metadata

import (
	"cmp"
	"errors"
	"io/fs"
	"syscall"

	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

// ReadCopy returns a Store in memory with the entries in a directory, for a diagnosis. It takes no lock and changes no file, so it may miss
// the latest changes of a running server.
func ReadCopy(fsys vfs.FS, dir string) (*Store, error) {
	s, f := InMemory(), file{dir: dir}
	var failed error
	note := func(err error) {
		if !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.ENOTDIR) {
			failed = cmp.Or(failed, err)
		}
	}
	read := f.decoder(func(u *Update) { s.table.update(u) })
	_, err := statefile.Sealed{FS: fsys, Path: f.path()}.Read(read)
	note(err)
	for _, path := range statefile.JournalPaths(f.path()) {
		_, _, err := statefile.ReadJournal(fsys, path, func(_ int64, record []byte) { note(read(record)) })
		note(err)
	}
	return s, failed
}
