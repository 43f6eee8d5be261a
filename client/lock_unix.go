// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build unix && !solaris && !aix

package client

import (
	"errors"
	"io"
	"os"
	"syscall"
)

// lockFile locks the named file, which it creates if necessary. Closing the result releases the lock. lockFile fails if
// the file is already locked, even by this process.
func lockFile(name string) (io.Closer, error) {
	f, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE, 0o644)
	if err != nil {
		return nil, err
	}
	err = syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	if err == nil {
		return fileLock{f}, nil
	}
	_ = f.Close()
	if errors.Is(err, syscall.EWOULDBLOCK) {
		err = errLocked
	}
	return nil, &os.PathError{Op: "lock", Path: name, Err: err}
}

type fileLock struct{ file *os.File }

// Close unlocks the file and closes it. Closing alone may not release the lock. If the application is just starting a
// child process, the child has a copy of the file descriptor until it calls exec, and that copy keeps the lock.
func (l fileLock) Close() error {
	_ = syscall.Flock(int(l.file.Fd()), syscall.LOCK_UN)
	return l.file.Close()
}
