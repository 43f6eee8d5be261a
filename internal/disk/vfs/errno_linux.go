// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package vfs

import "syscall"

// Errors of file systems that detect corruption, and of disks.
const (
	euclean = syscall.EUCLEAN
	enodata = syscall.ENODATA
)
