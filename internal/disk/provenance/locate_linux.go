// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package provenance

import (
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

// locate returns the Location of a directory.
func locate(fsys vfs.FS, dir string) Location {
	info, err := fsys.Stat(dir)
	if err != nil {
		return Location{}
	}
	stat, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return Location{}
	}
	l := Location{Inode: stat.Ino}
	var x unix.Statx_t
	if unix.Statx(unix.AT_FDCWD, dir, 0, unix.STATX_BTIME, &x) == nil && x.Mask&unix.STATX_BTIME != 0 {
		l.Created = x.Btime.Sec*1e9 + int64(x.Btime.Nsec)
	}
	return l
}
