// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package vfs

import (
	"errors"
	"io/fs"
	"os"
	"runtime"
)

// OS is the operating system's file system.
var OS FS = osFS{}

// ErrLocked is returned by Lock if another process, or another caller in this process, holds the lock.
var ErrLocked = errors.New("locked by another process")

type osFS struct{}

func (osFS) MkdirAll(dir string) error                 { return nameInodes(OS, os.MkdirAll(dir, 0o750)) }
func (osFS) ReadDir(dir string) ([]fs.DirEntry, error) { return os.ReadDir(dir) }
func (osFS) Stat(name string) (fs.FileInfo, error)     { return os.Stat(name) }
func (osFS) Remove(name string) error                  { return os.Remove(name) }
func (osFS) RemoveAll(name string) error               { return os.RemoveAll(name) }
func (osFS) Rename(from, to string) error              { return os.Rename(from, to) }
func (osFS) Link(from, to string) error                { return os.Link(from, to) }

func (osFS) SyncDir(dir string) error {
	if runtime.GOOS == "windows" {
		return nil // it cannot sync directories
	}
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer d.Close()
	return d.Sync()
}
