// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package inspect

import (
	"github.com/goddard-mq/goddard/internal/store"
)

// Checkpoint is the checkpoint file of a store.
type Checkpoint struct {
	Path string
	Size int64 // bytes
	store.Checkpoint
}

// ReadCheckpoint reads the checkpoint at path, which is a store directory or the file itself.
func ReadCheckpoint(path string) (*Checkpoint, error) {
	if isDir(path) {
		path = part(path, checkpointName)
	}
	src, err := openSource(path)
	if err != nil {
		return nil, err
	}
	defer src.close()
	b := make([]byte, store.CheckpointSize)
	n, err := src.read(b, 0)
	if err != nil {
		return nil, err
	}
	return &Checkpoint{Path: path, Size: src.size, Checkpoint: store.DecodeCheckpoint(b[:n])}, nil
}

// Mark returns the mark that recovery uses, nil if there is none.
func (c *Checkpoint) Mark() *store.MarkCopy {
	if c.Used < 0 {
		return nil
	}
	return &c.Copies[c.Used]
}
