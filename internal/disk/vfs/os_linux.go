// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package vfs

import (
	"cmp"
	"errors"
	"io"
	"io/fs"
	"math"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// osFile is a file descriptor without the overhead of os.File, which also supports sockets and pipes. It must not be used
// after Close.
type osFile struct {
	fd   int
	name string
}

func (osFS) Open(name string, flag int) (File, error) {
	fd := -1
	err := retry(func() (err error) {
		fd, err = unix.Open(name, flag|unix.O_CLOEXEC, 0o644)
		return err
	})
	if err != nil {
		return nil, nameInodes(OS, &fs.PathError{Op: "open", Path: name, Err: err})
	}
	return &osFile{fd, name}, nil
}

func (f *osFile) failed(op string, err error) error {
	if err == nil {
		return nil
	}
	return &fs.PathError{Op: op, Path: f.name, Err: err}
}

func (f *osFile) ReadAt(p []byte, off int64) (n int, err error) {
	for n < len(p) {
		got, err := unix.Pread(f.fd, p[n:], off+int64(n))
		switch {
		case err == unix.EINTR:
			continue
		case err != nil:
			return n, f.failed("read", err)
		case got == 0:
			return n, io.EOF
		}
		n += got
	}
	return n, nil
}

func (f *osFile) WriteAt(p []byte, off int64) (n int, err error) {
	for n < len(p) {
		put, err := unix.Pwrite(f.fd, p[n:], off+int64(n))
		switch {
		case err == unix.EINTR:
			continue
		case err != nil:
			return n, f.failed("write", err)
		case put == 0:
			return n, f.failed("write", io.ErrUnexpectedEOF)
		}
		n += put
	}
	return n, nil
}

// Close forgets the descriptor: the next file that is opened gets its number, and a later call must not reach that file.
func (f *osFile) Close() error {
	fd := f.fd
	f.fd = -1
	return f.failed("close", unix.Close(fd))
}

func (f *osFile) Size() (int64, error) {
	var st unix.Stat_t
	err := retry(func() error { return unix.Fstat(f.fd, &st) })
	return st.Size, f.failed("stat", err)
}

func (f *osFile) DataEnd() (int64, error) {
	end, err := unix.Seek(f.fd, 0, unix.SEEK_HOLE)
	if errors.Is(err, unix.EINVAL) || errors.Is(err, unix.ENXIO) {
		return f.Size()
	}
	return end, f.failed("seek", err)
}

func (f *osFile) Truncate(size int64) error {
	return f.failed("truncate", retry(func() error { return unix.Ftruncate(f.fd, size) }))
}

func (f *osFile) Sync() error {
	return f.failed("fsync", retry(func() error { return unix.Fsync(f.fd) }))
}

func (f *osFile) Datasync() error {
	return f.failed("fdatasync", retry(func() error { return unix.Fdatasync(f.fd) }))
}

// syncPart is the size of the parts in which DatasyncInParts writes a file.
const syncPart = 256 << 10

// syncRangeFunc is the type of unix.SyncFileRange.
type syncRangeFunc func(fd int, off, n int64, flags int) error

func (f *osFile) DatasyncInParts(off, n int64, pause func(time.Duration)) error {
	return f.datasyncInParts(unix.SyncFileRange, off, off+n, pause)
}

func (f *osFile) datasyncInParts(syncRange syncRangeFunc, from, to int64, pause func(time.Duration)) error {
	for off := from - from%syncPart; off < to; off += syncPart {
		began := time.Now()
		err := retry(func() error {
			return syncRange(f.fd, off, syncPart, unix.SYNC_FILE_RANGE_WAIT_BEFORE|unix.SYNC_FILE_RANGE_WRITE|unix.SYNC_FILE_RANGE_WAIT_AFTER)
		})
		if unavailable(err) {
			break // the parts only spread the load: Datasync writes everything
		}
		if err != nil {
			return f.failed("sync_file_range", err)
		}
		if pause != nil {
			pause(time.Since(began))
		}
	}
	return f.Datasync()
}

// unavailable reports whether the kernel or the file system lacks a system call, as WSL 1 and some sandboxes do, or whether a seccomp
// filter forbids it.
func unavailable(err error) bool {
	return errors.Is(err, unix.ENOSYS) || errors.Is(err, unix.EOPNOTSUPP) || errors.Is(err, unix.EPERM)
}

// blockSize returns the unit of the counts of blocks. Bsize is the best size of a transfer, which is much larger on virtiofs and
// other FUSE file systems.
func blockSize(st *unix.Statfs_t) int64 { return cmp.Or(int64(st.Frsize), int64(st.Bsize)) }

func (f *osFile) Evict(off, n int64) {
	_ = unix.Fadvise(f.fd, off, n, unix.FADV_DONTNEED) // otherwise the pages stay until the memory is needed
}

func (f *osFile) Allocate(off, n int64) error {
	err := retry(func() error { return unix.Fallocate(f.fd, unix.FALLOC_FL_KEEP_SIZE, off, n) })
	if unavailable(err) {
		return nil
	}
	return f.failed("fallocate", err)
}

func (f *osFile) Zero(off, n int64) error {
	if n <= 0 {
		return nil
	}
	err := retry(func() error {
		return unix.Fallocate(f.fd, unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, off, n)
	})
	if unavailable(err) {
		return zeroByWriting(f, off, n, f.nextData)
	}
	return f.failed("punch hole", err)
}

// nextData skips the hole at an offset, if the file system knows its holes.
func (f *osFile) nextData(off int64) int64 {
	next, err := unix.Seek(f.fd, off, unix.SEEK_DATA)
	switch {
	case errors.Is(err, unix.ENXIO):
		return math.MaxInt64
	case err != nil:
		return off
	}
	return next
}

// SyncAll reports failed writes only since Linux 5.8. Older kernels always return nil.
func (osFS) SyncAll(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer d.Close()
	if err := retry(func() error { return unix.Syncfs(int(d.Fd())) }); err != nil {
		return &fs.PathError{Op: "syncfs", Path: dir, Err: err}
	}
	return nil
}

// setLock requests an open file description lock. It conflicts with the process-wide record locks that Java takes on the same byte.
// Unlike those, it is not released when another descriptor of the file is closed in this process.
const setLock = unix.F_OFD_SETLK
