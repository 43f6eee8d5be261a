// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package vfs

import (
	"errors"
	"io"
	"io/fs"
	"syscall"
	"time"
)

// FS is a file system. Names are paths of the operating system. Errors are *fs.PathError or wrap a syscall.Errno, so
// that errors.Is works with fs.ErrNotExist, syscall.ENOSPC and others.
type FS interface {
	// Open opens a file. The flag is os.O_RDWR or os.O_RDONLY, optionally with os.O_CREATE, os.O_EXCL and os.O_TRUNC.
	Open(name string, flag int) (File, error)
	MkdirAll(dir string) error
	ReadDir(dir string) ([]fs.DirEntry, error) // returns the entries sorted by name
	Stat(name string) (fs.FileInfo, error)
	Remove(name string) error
	RemoveAll(name string) error
	// Rename renames a file. If a file with the new name exists, Rename replaces that file.
	Rename(from, to string) error
	// Link adds a second name for a file. The new name must not exist yet. Some file systems do not support hard links.
	Link(from, to string) error

	// SyncDir syncs a directory: afterwards, the names in it are durable.
	SyncDir(dir string) error
	// SyncAll syncs every file and directory of the file system that contains dir. One call is cheaper than syncing
	// thousands of files one by one.
	SyncAll(dir string) error

	// Usage returns the disk usage of the file system that contains the given path.
	Usage(path string) (Usage, error)
	// Lock creates a file if necessary, and locks its first byte against other processes and other callers in this
	// process. It does not block: it returns ErrLocked if the lock is held.
	Lock(name string) (io.Closer, error)
}

// File is an open file. Its methods are safe for concurrent use.
type File interface {
	io.ReaderAt
	io.WriterAt
	io.Closer
	Size() (int64, error)
	// DataEnd returns the offset of the first hole of a sparse file. On file systems without sparse files, it returns
	// the size of the file.
	DataEnd() (int64, error)
	Truncate(size int64) error
	// Allocate reserves blocks for [off, off+n) without changing the content, so that writes there do not fail on a
	// full disk. It does nothing if the file system does not support it.
	Allocate(off, n int64) error
	// Zero fills [off, off+n) with zeros. It frees the blocks if the file system can, and never takes further ones.
	Zero(off, n int64) error
	// Datasync syncs the file's content, and only the metadata that is needed to read that content. File.Sync syncs the
	// content and all metadata.
	Datasync() error
	Sync() error
	// DatasyncInParts is like Datasync, but writes the range [off, off+n) to disk in small parts first. This takes
	// longer, but a sync of another file on the same disk does not have to wait for the whole range. Changes outside
	// the range are synced at the end, in one step.
	//
	// Pass only the range that may have changed since the last sync, because even an unchanged part costs a system
	// call.
	//
	// If pause is not nil, it is called after each part, with the time that the part took. The caller can use it to
	// wait between parts.
	DatasyncInParts(off, n int64, pause func(took time.Duration)) error
	// Evict removes [off, off+n) from the page cache, if possible. It does not change the content.
	Evict(off, n int64)
}

// Usage is the space of a file system in bytes.
type Usage struct {
	Total     int64
	Free      int64 // the unused space
	Available int64 // the unused space that users other than root can allocate
	// Device tells file systems apart. Their sizes cannot, because two may be equal, and one may vary.
	Device uint64
	// Inodes is the number of files that the file system can have. It is 0 if there is no fixed number, as in btrfs.
	Inodes, FreeInodes int64
}

// FewInodes reports whether the file system is about to have no inodes for new files.
func (u Usage) FewInodes() bool { return u.FreeInodes < min(u.Inodes/10, 1000) }

// Usable returns the sum of the used and the available space. Like df, it leaves out the space that is reserved for
// root.
func (u Usage) Usable() int64 { return u.Total - u.Free + u.Available }

// Ratio returns the used part of the usable space, from 0 to 1.
func (u Usage) Ratio() float64 {
	if u.Usable() <= 0 {
		return 0
	}
	return float64(u.Total-u.Free) / float64(u.Usable())
}

// DataLost reports whether a read error is permanent: the disk cannot read the data, or the file ends before the
// requested offset. After any other error, a later read may succeed.
func DataLost(err error) bool {
	if errors.Is(err, io.EOF) {
		return true
	}
	var no syscall.Errno
	if !errors.As(err, &no) {
		return false
	}
	switch no {
	case syscall.EIO, syscall.EBADMSG, syscall.EILSEQ:
		return true
	}
	return no != 0 && (no == euclean || no == enodata)
}

// Exhausted reports whether err is caused by a lack of disk space or file descriptors, a condition that can end without
// a restart of the process.
func Exhausted(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) || errors.Is(err, syscall.EMFILE) ||
		errors.Is(err, syscall.ENFILE)
}
