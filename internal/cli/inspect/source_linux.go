// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package inspect

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// data returns the start of the data at or after off in a sparse file. The bytes from off to there are zero.
func (s *source) data(off int64) int64 {
	at, err := unix.Seek(int(s.f.Fd()), off, unix.SEEK_DATA)
	if errors.Is(err, unix.ENXIO) {
		return s.size
	}
	if err != nil {
		return off
	}
	return at
}

// lockHolder reports whether another process has locked the file, and its id if known.
func lockHolder(f *os.File) (pid int32, held bool) {
	lock := unix.Flock_t{Type: unix.F_WRLCK, Start: 0, Len: 1}
	if err := unix.FcntlFlock(f.Fd(), unix.F_OFD_GETLK, &lock); err != nil || lock.Type == unix.F_UNLCK {
		return 0, false
	}
	return max(lock.Pid, 0), true // -1: the lock belongs to an open file description, not to a process
}
