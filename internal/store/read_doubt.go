// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"errors"
	"io"
	"io/fs"
	"os"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// errDiskUnreadable is the reason why readers do not skip a message that the disk cannot read.
var errDiskUnreadable = errors.New("the disk cannot read other files either, so no message is skipped")

// lossCheck decides whether an I/O error means that messages are lost, so that readers may skip them.
type lossCheck struct {
	cfg *vsync.Pointer[Config]
	fs  vfs.FS
}

// doubtLoss returns why an I/O error in a directory does not mean that messages are lost, or nil. See segment.Handles.DoubtLosses.
func (c *lossCheck) doubtLoss(string) error {
	if !c.canRead(c.cfg.Load().checkpointPath()) {
		return errDiskUnreadable
	}
	return nil
}

// canRead reports whether the start of a file can be read from the disk, or the file is missing.
func (c *lossCheck) canRead(path string) bool {
	file, err := c.fs.Open(path, os.O_RDONLY)
	if err != nil {
		return errors.Is(err, fs.ErrNotExist)
	}
	defer file.Close()
	file.Evict(0, int64(os.Getpagesize()))
	_, err = file.ReadAt(make([]byte, 1), 0)
	return err == nil || errors.Is(err, io.EOF)
}
