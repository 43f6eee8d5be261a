// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package statefile

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

// staleSuffix follows the name of a journal that did not match its state file. The journal is kept for inspection.
const staleSuffix = ".stale"

// Load passes the state file or its backup to decode, like the function Load, and then each record of the journal to apply. found is false if
// there is no file. Load is called once, before the first Flush.
func (t *Table) Load(decode, apply func([]byte) error) (found bool, err error) {
	t.saving.Lock()
	defer t.saving.Unlock()
	fsys, path := t.o.FS, t.o.Path
	from := path
	if t.o.Strict {
		err = loadFile(fsys, path, decode)
	} else {
		from, err = Load(fsys, path, decode)
	}
	if found = err == nil; found {
		t.snapshot, err = fingerprintOf(fsys, from)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return false, err
	}
	if found && from != path {
		t.o.Logger.Warn("state file is missing or damaged; the backup is used", "file", path, "backup", from)
		t.Replaced()
	}
	j, err := readChanges(fsys, path, t.snapshot, func(_ int64, record []byte) error { return apply(record) })
	switch {
	case err != nil:
		return false, err
	case j.Damaged != nil && t.o.Strict:
		return false, j.Damaged
	case j.Damaged != nil:
		t.o.Logger.Error("journal is damaged: changes are lost", "file", path, "err", j.Damaged)
		t.Replaced()
	case j.Stale: // the journal stays until the first change, because the operator may put its file back
		t.o.Logger.Warn("journal is ignored: its state file was replaced, by another program or just before a crash", "file", path+journalSuffix)
		t.staleJournal = true
	case j.End > 0:
		// A killed process may have left a batch that is not durable. The batch counts from now on.
		err := syncedChange(fsys, path+journalSuffix, func(f vfs.File) error { return f.Truncate(j.End) })
		if t.appendable = err == nil && fsys.SyncDir(filepath.Dir(path)) == nil; !t.appendable {
			t.Replaced()
		}
	default:
		t.appendable = found
	}
	t.journalBytes, t.snapshotAt = j.End, journalLimit(t.snapshot.size)
	if t.appendable && t.large() && !t.o.Strict {
		backup, err := fingerprintOf(fsys, path+backupSuffix)
		t.appendable = err == nil && backup == t.snapshot // see writeSnapshot
	}
	return found, nil
}

// PeekChanges passes the records in the journal of the Table at path to apply, with the position of their batch. from is the result of Peek. It
// changes nothing on disk, and is for callers that do not own the files.
func PeekChanges(fsys vfs.FS, path, from string, apply func(at int64, record []byte) error) (JournalStatus, error) {
	snapshot, err := fingerprintOf(fsys, from)
	if err != nil {
		return JournalStatus{}, fmt.Errorf("compare %s with its journal: %w", from, err)
	}
	return readChanges(fsys, path, snapshot, apply)
}
