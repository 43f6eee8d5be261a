// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build !linux

package vfs

import "syscall"

// These do not exist on all systems.
const (
	euclean = syscall.Errno(0)
	enodata = syscall.Errno(0)
)
