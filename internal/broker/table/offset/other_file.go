// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package offset

// The name of the file depends on enableLmq. Only one of the two files is kept, so that a change of the setting never finds old offsets.

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

// setAsideOtherFile renames an outdated file at Options.Before. Java brokers and earlier releases leave both files.
func (t *Table) setAsideOtherFile() {
	o := &t.o
	used, usedErr := o.FS.Stat(o.Path)
	other, otherErr := o.FS.Stat(o.Before)
	if usedErr != nil || otherErr != nil {
		return
	}
	if !other.ModTime().Before(used.ModTime()) {
		o.Logger.Warn("there are two files of consumer offsets, and the unused file may be newer: check enableLmq", "file", o.Path, "unused", o.Before)
	} else if err := moveFile(o.FS, o.Before, o.Before+".unused"); err != nil {
		o.Logger.Warn("an outdated file of consumer offsets remains: remove it before you change enableLmq", "err", err)
	}
}

// moveFile durably renames a state file, or its backup if the file is missing. No backup stays behind, also after a crash.
func moveFile(fsys vfs.FS, from, to string) error {
	backup, dir := from+".bak", filepath.Dir(from)
	_, err := fsys.Stat(from)
	if errors.Is(err, fs.ErrNotExist) {
		from, err = backup, nil
	} else if err == nil {
		if err = fsys.Remove(backup); err == nil || errors.Is(err, fs.ErrNotExist) {
			err = fsys.SyncDir(dir)
		}
	}
	if err == nil {
		err = errors.Join(fsys.Rename(from, to), fsys.SyncDir(dir))
	}
	if err != nil {
		return fmt.Errorf("move the consumer offsets from %s to %s: %w", from, to, err)
	}
	return nil
}

// adoptOtherFile reads the file at Options.Before, if there is one, and moves it to Options.Path.
func (t *Table) adoptOtherFile() (found bool, err error) {
	o, other := &t.o, t.fileAt(t.o.Before, nil)
	if found, err = t.load(other, o.Before); !found {
		return false, err
	}
	o.Logger.Info("consumer offsets are stored in another file from now on", "file", o.Path, "before", o.Before)
	t.touch()
	t.savingAt = t.logOffset
	if err := other.Complete(); err != nil { // a file and its journal cannot be renamed in one step
		return false, err
	}
	return true, moveFile(o.FS, o.Before, o.Path)
}
