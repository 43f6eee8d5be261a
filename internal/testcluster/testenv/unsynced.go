// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package testenv

import (
	"time"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

// Unsynced is the real file system without syncs, which wait for the writes of all other processes. Only a power loss would show the
// difference, and tests of that use package faultfs.
var Unsynced vfs.FS = unsyncedFS{vfs.OS}

type unsyncedFS struct{ vfs.FS }

func (u unsyncedFS) SyncAll(dir string) error { return u.SyncDir(dir) }

// SyncDir fails if the directory is missing, like a real sync.
func (u unsyncedFS) SyncDir(dir string) error {
	_, err := u.Stat(dir)
	return err
}

func (u unsyncedFS) Open(name string, flag int) (vfs.File, error) {
	f, err := u.FS.Open(name, flag)
	if err != nil {
		return nil, err
	}
	if sender, ok := f.(vfs.Sender); ok {
		return &unsyncedSender{unsyncedFile{f}, sender}, nil
	}
	return &unsyncedFile{f}, nil
}

type unsyncedFile struct{ vfs.File }

func (*unsyncedFile) Sync() error                                             { return nil }
func (*unsyncedFile) Datasync() error                                         { return nil }
func (*unsyncedFile) DatasyncInParts(_, _ int64, _ func(time.Duration)) error { return nil }

type unsyncedSender struct {
	unsyncedFile
	vfs.Sender
}
