// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package vfs

import "golang.org/x/sys/unix"

func (osFS) SyncAll(string) error {
	unix.Sync()
	return nil
}

const setLock = unix.F_SETLK

// blockSize returns the unit of the counts of blocks.
func blockSize(st *unix.Statfs_t) int64 { return int64(st.Bsize) }
