// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package nameserver

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"slices"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

// lockName is the name of the file that a running name server locks in each directory that contains its files. RocketMQ has no
// such file: two name servers that share a directory overwrite each other's settings.
const lockName = "namesrv.lock"

// dirLocks are the locks on the directories of a name server.
type dirLocks []io.Closer

// lockDirs locks the directories of the key-value settings and of the changed settings. It returns an error if another name
// server uses one of them. If a directory cannot be created or written to, it only logs a warning, since routes need no files.
func lockDirs(fsys vfs.FS, files *FileConfig, log *slog.Logger) (locks dirLocks, err error) {
	var dirs []string
	for _, path := range []string{files.KV, files.Settings} {
		if dir := filepath.Dir(path); path != "" && !slices.Contains(dirs, dir) {
			dirs = append(dirs, dir)
		}
	}
	for _, dir := range dirs {
		err := vfs.CreateDir(fsys, dir)
		var lock io.Closer
		if err == nil {
			lock, err = fsys.Lock(filepath.Join(dir, lockName))
		}
		switch {
		case errors.Is(err, vfs.ErrLocked):
			return locks, fmt.Errorf("the directory %s is in use by another name server: use a different one for each (--data, or kvConfigPath and configStorePath)", dir)
		case err != nil:
			log.Warn("cannot lock directory: settings changed by requests will not be saved", "dir", dir, "err", err)
		default:
			locks = append(locks, lock)
		}
	}
	return locks, nil
}

func (l dirLocks) release() {
	for _, lock := range l {
		_ = lock.Close() // releases the lock even if it returns an error
	}
}
