// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build linux || darwin

package vfs

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"
)

// retry repeats a system call while signals interrupt it.
func retry(call func() error) error {
	for {
		if err := call(); err != syscall.EINTR {
			return err
		}
	}
}

func measureUsage(path string) (Usage, error) {
	var st unix.Statfs_t
	if err := retry(func() error { return unix.Statfs(path, &st) }); err != nil {
		return Usage{}, &fs.PathError{Op: "statfs", Path: path, Err: err}
	}
	var file unix.Stat_t
	if err := retry(func() error { return unix.Stat(path, &file) }); err != nil {
		return Usage{}, &fs.PathError{Op: "stat", Path: path, Err: err}
	}
	u := usageOf(&st)
	u.Device = uint64(file.Dev)
	return u, nil
}

func usageOf(st *unix.Statfs_t) Usage {
	block := blockSize(st)
	return Usage{
		Total:      int64(st.Blocks) * block,
		Free:       int64(st.Bfree) * block,
		Available:  int64(st.Bavail) * block,
		Inodes:     int64(min(st.Files, math.MaxInt64)),
		FreeInodes: int64(min(st.Ffree, math.MaxInt64)),
	}
}

// AllocatedBytes returns the disk space that a file takes, at most its size. It is less for a sparse or compressed file.
func AllocatedBytes(info fs.FileInfo) int64 {
	if st, ok := info.Sys().(*syscall.Stat_t); ok {
		return min(st.Blocks*512, info.Size())
	}
	return info.Size()
}

// ownLocks holds the files that this process has locked. On macOS a lock belongs to the whole process: a second attempt
// would succeed, and closing its descriptor would release the lock.
var ownLocks = struct {
	sync.Mutex
	files map[*os.File]fs.FileInfo
}{files: map[*os.File]fs.FileInfo{}}

// LockedHere reports whether this process has locked a file. The process must then not open the file.
func LockedHere(name string) bool {
	ownLocks.Lock()
	defer ownLocks.Unlock()
	return isOwnLocked(name)
}

func isOwnLocked(name string) bool {
	info, err := os.Stat(name)
	if err != nil {
		return false
	}
	for _, own := range ownLocks.files {
		if os.SameFile(info, own) {
			return true
		}
	}
	return false
}

func (osFS) Lock(name string) (io.Closer, error) {
	ownLocks.Lock()
	defer ownLocks.Unlock()
	if isOwnLocked(name) {
		return nil, fmt.Errorf("lock %s: %w", name, ErrLocked)
	}
	f, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE, 0o644)
	if err != nil {
		return nil, err
	}
	lock := unix.Flock_t{Type: unix.F_WRLCK, Whence: io.SeekStart, Start: 0, Len: 1}
	err = retry(func() error { return unix.FcntlFlock(f.Fd(), setLock, &lock) })
	var info fs.FileInfo
	if err == nil {
		info, err = f.Stat()
	}
	if err == nil {
		ownLocks.files[f] = info
		return fileLock{f}, nil
	}
	f.Close()
	if errors.Is(err, unix.EAGAIN) || errors.Is(err, unix.EACCES) {
		return nil, fmt.Errorf("lock %s: %w", name, ErrLocked)
	}
	return nil, &fs.PathError{Op: "lock", Path: name, Err: err}
}

type fileLock struct{ file *os.File }

// Close unlocks the file and closes it. Closing is not enough: a child process that is being started shares the lock until its exec.
func (l fileLock) Close() error {
	ownLocks.Lock()
	defer ownLocks.Unlock()
	delete(ownLocks.files, l.file)
	_ = unix.FcntlFlock(l.file.Fd(), setLock, &unix.Flock_t{Type: unix.F_UNLCK})
	return l.file.Close()
}

// OpenFileLimit returns how many file descriptors the process may have, or math.MaxInt32 if no limit is known.
func OpenFileLimit() int {
	var limit unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_NOFILE, &limit) != nil {
		return math.MaxInt32
	}
	return int(min(limit.Cur, math.MaxInt32))
}
