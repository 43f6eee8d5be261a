// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package vfs

import (
	"errors"
	"io/fs"
	"syscall"
	"testing"
)

type fixedUsage struct {
	FS
	usage Usage
}

func (f fixedUsage) Usage(string) (Usage, error) { return f.usage, nil }

func TestLackOfInodesIsNamed(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		situation string
		usage     Usage
		cause     error
		named     bool
	}{
		{"no inode is free", Usage{Inodes: 5000}, syscall.ENOSPC, true},
		{"the blocks are used up", Usage{Inodes: 5000, FreeInodes: 4000}, syscall.ENOSPC, false},
		{"the file system has no fixed number", Usage{}, syscall.ENOSPC, false},
		{"the error has another cause", Usage{Inodes: 5000}, syscall.EACCES, false},
	} {
		err := nameInodes(fixedUsage{usage: row.usage}, &fs.PathError{Op: "open", Path: "/data/file", Err: row.cause})
		if !errors.Is(err, row.cause) || errors.Is(err, ErrNoInodes) != row.named {
			t.Errorf("%s: %v", row.situation, err)
		}
	}
}
