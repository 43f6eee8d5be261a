// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store/compactfile"
)

// SegmentsDir is the name of the directories with the wanted messages that have outlived the log. See SegmentDirs.
const SegmentsDir = "segments"

// SetAside removes the messages of a closed store, and everything that is derived from them. If suffix is not empty, files and directories
// are renamed instead: it is added to their names. The next Open begins with an empty log.
func SetAside(fsys vfs.FS, cfg *Config, suffix string) error {
	// The catalog of the segments stays, like the other tables that a replica copies.
	return setAside(fsys, cfg, suffix, append(cfg.pathsOfLog(), filepath.Join(cfg.Root, SegmentsDir)))
}

// RemoveLog is like SetAside without a suffix, but keeps the segments. It is for a replica whose log was right, but has
// fallen behind. The segments that the master's catalog no longer names are removed later.
func RemoveLog(fsys vfs.FS, cfg *Config) error {
	var paths, kept []string
	for _, path := range cfg.pathsOfLog() {
		if _, err := fsys.Stat(filepath.Join(path, SegmentsDir)); err != nil {
			paths = append(paths, path)
			continue
		}
		entries, err := fsys.ReadDir(path) // This directory of the log has segments, too.
		if err != nil {
			return fmt.Errorf("list the files of the log: %w", err)
		}
		for _, e := range entries {
			if e.Name() != SegmentsDir {
				paths = append(paths, filepath.Join(path, e.Name()))
			}
		}
		kept = append(kept, path)
	}
	if err := setAside(fsys, cfg, "", paths); err != nil {
		return err
	}
	return vfs.SyncDirs(fsys, kept...)
}

// pathsOfLog returns the paths of the log, and of everything that is derived from it.
func (c *Config) pathsOfLog() []string {
	paths := append(c.LogDirs(), c.oldLogDirs()...)
	paths = append(paths, c.queueDir(), c.packedDir(), c.batchQueueDir(), c.extDir(), c.indexDir(), c.checkpointPath())
	paths = append(paths, c.checksumDir(), c.queueChecksumDir(), c.indexChecksumDir())
	for _, name := range []string{"timerwheel", "timerlog", "config/timercheck", "config/" + compactfile.CatalogName, compactfile.DirName} {
		paths = append(paths, filepath.Join(c.Root, name))
	}
	return paths
}

func setAside(fsys vfs.FS, cfg *Config, suffix string, paths []string) error {
	for _, path := range paths {
		var err error
		if suffix == "" {
			err = fsys.RemoveAll(path)
		} else if _, err = fsys.Stat(path); err == nil {
			err = fsys.Rename(path, path+suffix)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("remove the messages of this broker: %w", err)
		}
	}
	return fsys.SyncDir(cfg.Root)
}
