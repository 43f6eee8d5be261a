// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package provenance

import (
	"syscall"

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
	return Location{Inode: stat.Ino, Created: stat.Birthtimespec.Nano()}
}
