// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package role

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/broker/state/inventory"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/disk/provenance"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store"
)

// ownFiles are the files that a broker writes in the directory of its store, apart from its messages and the directory config.
var ownFiles = append(dataformat.PeerFiles(),
	"brokerIdentity", "brokerName.json", epochFileName, "retention.json", "scrub.json", "lost.json", "abort", "lock", "formatVersion",
	inventory.FileName, inventory.DuplicatesDir, provenance.FileName)

// Discard deletes the store of a closed broker that has left its group. It keeps messages that were set aside, and files that are not a
// broker's: the directory is a setting. config/replica.json goes last, so that a start after a crash finds out whose files the rest are.
func Discard(fsys vfs.FS, cfg *store.Config) error {
	if err := store.SetAside(fsys, cfg, ""); err != nil {
		return err
	}
	config := filepath.Join(cfg.Root, "config")
	err := removeEntries(fsys, cfg.Root, func(name string) bool {
		name = strings.TrimSuffix(name, inventory.DamagedSuffix)
		return slices.Contains(ownFiles, strings.TrimSuffix(strings.TrimSuffix(name, ".bak"), ".tmp"))
	})
	if err == nil {
		err = removeEntries(fsys, config, func(name string) bool { return name != "replica.json" })
	}
	if err == nil {
		err = fsys.RemoveAll(config)
	}
	if err != nil {
		return fmt.Errorf("delete the store %s: %w", cfg.Root, err)
	}
	_ = fsys.Remove(cfg.Root) // fails if something was kept, or if it is a mount point
	return nil
}

// removeEntries removes the chosen entries of a directory, and returns when that is on disk.
func removeEntries(fsys vfs.FS, dir string, chosen func(name string) bool) error {
	entries, err := fsys.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, e := range entries {
		if err == nil && chosen(e.Name()) {
			err = fsys.RemoveAll(filepath.Join(dir, e.Name()))
		}
	}
	if err != nil {
		return err
	}
	return fsys.SyncDir(dir)
}
