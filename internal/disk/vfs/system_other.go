// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build !linux && !darwin

package vfs

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"runtime"
)

// On other systems, only package client is supported, which needs none of these.

func unsupported() error {
	return fmt.Errorf("servers run on Linux and macOS, not on %s: %w", runtime.GOOS, errors.ErrUnsupported)
}

func (osFS) SyncAll(string) error           { return unsupported() }
func measureUsage(string) (Usage, error)    { return Usage{}, unsupported() }
func (osFS) Lock(string) (io.Closer, error) { return nil, unsupported() }

// LockedHere reports whether this process has locked a file.
func LockedHere(string) bool { return false }

// OpenFileLimit returns how many file descriptors the process may have, or math.MaxInt32 if no limit is known.
func OpenFileLimit() int { return math.MaxInt32 }

// AllocatedBytes returns the disk space that a file takes.
func AllocatedBytes(info fs.FileInfo) int64 { return info.Size() }
