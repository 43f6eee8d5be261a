// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package statefile

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path/filepath"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// TableOptions describes the file of a Table.
type TableOptions struct {
	FS     vfs.FS
	Path   string // its directory exists
	Logger *slog.Logger
	// Strict is set if an older state must never pass for the newest. The file then has no backup, and Load fails on a damaged journal.
	Strict bool
	// Encode writes the whole table, which may change meanwhile.
	Encode Encoder
	// BeforeSave is called when changes or a snapshot have been collected, and before a start could find them. It may be nil.
	BeforeSave func() error
	// AllowJournal is called before a journal is begun. After an error the file is written whole instead. It may be nil.
	AllowJournal func() error
}

// Table saves a table at a cost that follows its changes. A small table is written whole by each Flush. A large table has a snapshot, which is
// the state file, and a journal with the later changes. The journal names the checksum of its snapshot, so it is never applied to a file that
// another program has written since.
//
// A snapshot can contain changes that are also in its journal. So applying old records again, and then all that follow, must lead to the
// present state. A Table keeps no file open, and its methods may be called concurrently.
type Table struct {
	o TableOptions

	saving       vsync.Mutex // held during I/O; before mu
	snapshot     fingerprint // of the state file
	appendable   bool        // the files are known to have all changes up to the last Flush
	staleJournal bool        // Load has ignored the journal
	journalBytes int64       // 0: there is no journal
	snapshotAt   int64       // the value of journalBytes at which the next snapshot is due

	mu       vsync.Mutex
	batch    []byte // the records since the last Flush, each behind its length
	replaced bool   // the table has changes that are not in batch
}

// maxBatchBytes limits the records that wait in memory. Beyond it, Flush writes a snapshot.
const maxBatchBytes = 16 << 20

// NewTable returns a Table without accessing the disk. Unless Load succeeds, the first change replaces the files.
func NewTable(o TableOptions) *Table { return &Table{o: o} }

// Append queues the record of a change that was made in memory. It copies the record, and does not block.
func (t *Table) Append(record []byte) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.replaced || len(t.batch)+len(record) > maxBatchBytes {
		t.batch, t.replaced = nil, true
		return
	}
	t.batch = append(binary.AppendUvarint(t.batch, uint64(len(record))), record...)
}

// Replaced is called after a change that no record describes. The next Flush writes a snapshot. It does not block.
func (t *Table) Replaced() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.batch, t.replaced = nil, true
}

// Flush blocks until the changes so far are durable. A crash leaves all of them or none. After an error, the next call writes a snapshot.
func (t *Table) Flush() error { return t.save(false) }

// Complete is like Flush, but leaves the whole table in the state file, and no journal. It is called at a clean stop.
func (t *Table) Complete() error { return t.save(true) }

func (t *Table) save(complete bool) error {
	t.saving.Lock()
	defer t.saving.Unlock()
	t.mu.Lock()
	batch, replaced := t.batch, t.replaced
	t.batch, t.replaced = nil, false
	t.mu.Unlock()

	var err error
	switch {
	case !replaced && len(batch) == 0:
	case !replaced && t.usesJournal() && (!complete || t.journalBytes > 0):
		err = t.appendBatch(batch) // also if a snapshot follows, for which the disk may be too full
	default:
		err = t.writeSnapshot()
	}
	switch {
	case err != nil:
		t.Replaced()
		return err
	case t.journalBytes == 0:
	case complete:
		return t.writeSnapshot()
	case t.journalBytes >= t.snapshotAt:
		if err := t.writeSnapshot(); err != nil {
			t.snapshotAt = t.journalBytes + journalLimit(t.snapshot.size)
			t.o.Logger.Warn("cannot write state file; changes stay in its journal, and writing is retried", "err", err)
		}
	}
	return nil
}

func (t *Table) large() bool { return t.snapshot.size >= SmallBytes(t.o.FS) }

func (t *Table) usesJournal() bool {
	return t.appendable && t.large() && (t.journalBytes > 0 || call(t.o.AllowJournal) == nil)
}

func call(optional func() error) error {
	if optional == nil {
		return nil
	}
	return optional()
}

// writeSnapshot replaces the state file. A crash before the rename leaves the old file with its journal. A later crash leaves the new file,
// and perhaps the old journal, which does not match it.
func (t *Table) writeSnapshot() error {
	fsys, path := t.o.FS, t.o.Path
	written, err := writeStream(fsys, path+tempSuffix, t.o.Encode)
	if err == nil {
		err = call(t.o.BeforeSave)
	}
	if err != nil {
		return abandon(fsys, path, err)
	}
	mayHaveJournal := t.journalBytes > 0 || !t.appendable
	t.appendable = false
	if err := install(fsys, path, !t.o.Strict); err != nil {
		return err
	}
	if t.staleJournal {
		t.staleJournal = false
		_ = fsys.Rename(path+journalSuffix, path+journalSuffix+staleSuffix) // or it is removed below
	}
	if mayHaveJournal {
		if err := removeDurably(fsys, path+journalSuffix); err != nil {
			return err
		}
	}
	t.snapshot, t.appendable, t.journalBytes, t.snapshotAt = written, true, 0, journalLimit(written.size)
	if t.large() && !t.o.Strict {
		// The previous snapshot can be days old. A copy of the new snapshot matches the journal, so a damaged file costs nothing.
		if err := copyFile(fsys, path, path+backupSuffix); err != nil {
			t.o.Logger.Warn("the backup of a state file stays at the previous generation", "file", path, "err", err)
		}
	}
	return nil
}

// Remove removes the files of a strict table and drops the queued changes.
func (t *Table) Remove() error {
	t.saving.Lock()
	defer t.saving.Unlock()
	t.mu.Lock()
	t.batch, t.replaced = nil, false
	t.mu.Unlock()
	t.appendable, t.journalBytes = false, 0
	if err := removeDurably(t.o.FS, t.o.Path); err != nil {
		return err
	}
	return removeDurably(t.o.FS, t.o.Path+journalSuffix)
}

func removeDurably(fsys vfs.FS, path string) error {
	_, err := fsys.Stat(path)
	if err == nil {
		err = fsys.Remove(path)
	}
	if err == nil || errors.Is(err, fs.ErrNotExist) { // an earlier call may have failed to sync
		err = fsys.SyncDir(filepath.Dir(path))
	}
	if err != nil {
		return fmt.Errorf("remove %s: %w", path, err)
	}
	return nil
}
