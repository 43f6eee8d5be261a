// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package inspect

import (
	"os"

	"golang.org/x/sys/unix"
)

// lockHolder reports whether another process has locked the file, and its id if known.
func lockHolder(f *os.File) (pid int32, held bool) {
	lock := unix.Flock_t{Type: unix.F_WRLCK, Start: 0, Len: 1}
	if err := unix.FcntlFlock(f.Fd(), unix.F_GETLK, &lock); err != nil || lock.Type == unix.F_UNLCK {
		return 0, false
	}
	return max(lock.Pid, 0), true
}
