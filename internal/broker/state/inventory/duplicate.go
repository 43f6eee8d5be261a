// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package inventory

// A second copy is never synced, and is used only if it matches the checksum of its state file. So a crash at any
// moment can cost the second copy, which the next start writes again, but cannot bring back an old content.

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

// DuplicatesDir is the name of the directory of a store that has the second copy of each state file.
const DuplicatesDir = "duplicates"

// flatten turns the name of a state file into the name of its second copy, such as config_topics_json. The name differs
// so that nobody who searches for the state file edits the second copy by mistake.
var flatten = strings.NewReplacer("/", "_", ".", "_")

func (inv *Inventory) duplicateOf(e *entry) string {
	return filepath.Join(inv.root, DuplicatesDir, flatten.Replace(e.name))
}

// duplicateLocked writes the second copy of a file that matches its entry. It removes the second copy of a missing
// file.
func (inv *Inventory) duplicateLocked(e *entry) (err error) {
	duplicate := inv.duplicateOf(e)
	if e.hasSum() {
		err = inv.FS.MkdirAll(filepath.Dir(duplicate))
		if err == nil {
			err = inv.keepCopy(e, inv.pathOf(e), duplicate)
		}
		return err
	}
	if inv.exists(duplicate) {
		return inv.FS.Remove(duplicate)
	}
	return nil
}

// extendDuplicate repeats a write to a journal in the journal's second copy.
func (inv *Inventory) extendDuplicate(e *entry, offset int64, content []byte) error {
	f, err := inv.FS.Open(inv.duplicateOf(e), os.O_RDWR)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(content, offset)
	return errors.Join(err, f.Close())
}

// intactCopy returns the path of another file that has the content which the entry describes, or "".
func (inv *Inventory) intactCopy(e *entry) string {
	for _, path := range []string{inv.duplicateOf(e), inv.pathOf(e) + backupSuffix} {
		if ok, _ := e.matches(inv.FS, path); ok {
			return path
		}
	}
	return ""
}

// keepCopy copies a version of a state file, without a sync. It leaves no incomplete copy after an error.
func (inv *Inventory) keepCopy(e *entry, from, to string) error {
	err := inv.overwrite(e, from, to, wholeFile, false)
	if err != nil {
		_ = inv.FS.Remove(to)
	}
	return err
}

// restoreLocked durably writes an intact copy over a state file. It writes in place, because a journal may be open, and
// may have records after the part that its entry describes.
func (inv *Inventory) restoreLocked(e *entry, from string) error {
	path := inv.pathOf(e)
	size := e.usedBytes()
	if s, _ := parseSum(e.sum); size != wholeFile {
		size += s.offset
	}
	if err := inv.overwrite(e, from, path, size, true); err != nil {
		return err
	}
	e.stamp = inv.stampOf(e)
	return inv.FS.SyncDir(filepath.Dir(path))
}

// overwrite copies the first bytes of a file to the start of another file. With the size wholeFile, it also makes the
// sizes of both files equal.
func (inv *Inventory) overwrite(e *entry, from, to string, size int64, durable bool) error {
	fsys := inv.FS
	if e.name == settingsFile { // The file may contain passwords.
		fsys, _ = vfs.WithPrivateFiles(fsys)
	}
	source, err := fsys.Open(from, os.O_RDONLY)
	if err != nil {
		return err
	}
	target, err := fsys.Open(to, os.O_RDWR|os.O_CREATE)
	if err != nil {
		return errors.Join(err, source.Close())
	}
	whole := size == wholeFile
	if whole {
		size, err = source.Size()
	}
	if err == nil {
		_, err = copySection(io.NewOffsetWriter(target, 0), source, 0, size)
	}
	if err == nil && whole {
		err = target.Truncate(size)
	}
	if err == nil && durable {
		err = target.Sync()
	}
	return errors.Join(err, source.Close(), target.Close())
}

func (inv *Inventory) exists(path string) bool {
	_, err := inv.FS.Stat(path)
	return err == nil
}
