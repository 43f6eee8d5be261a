// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

// lockName is the file in the data directory that a running broker locks, Java brokers included.
const lockName = "lock"

// Lock creates the data directory root if it does not exist, and locks it, so that no other broker uses it. Everything else
// in the directory may be read and written only while the lock is held. Closing the result releases the lock.
func Lock(fsys vfs.FS, root string) (io.Closer, error) {
	if err := vfs.CreateDir(fsys, root); err != nil {
		return nil, fmt.Errorf("create data directory %s: %w", root, err)
	}
	lock, err := fsys.Lock(filepath.Join(root, lockName))
	if errors.Is(err, vfs.ErrLocked) {
		return nil, fmt.Errorf("data directory %s is in use by another broker: stop it, or set storePathRootDir to another directory: %w", root, err)
	}
	if err != nil {
		return nil, fmt.Errorf("lock data directory %s: %w", root, err)
	}
	return lock, nil
}
