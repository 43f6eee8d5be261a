// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package statefile

// The journal of a Table consists of the same records as a Journal:
//
//	first record    "goddard journal 1 SIZE SHA-256" of the snapshot. It is synced before the journal gets its name
//	other records   a batch: the changes of one Flush, each behind its length as a uvarint

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

func journalHeader(snapshot fingerprint) []byte {
	return fmt.Appendf(nil, "goddard journal 1 %d %x", snapshot.size, snapshot.sum)
}

// appendBatch makes a batch durable. It begins the journal if there is none.
func (t *Table) appendBatch(batch []byte) error {
	if err := call(t.o.BeforeSave); err != nil {
		return err
	}
	path := t.o.Path + journalSuffix
	t.appendable = false // after a failed write or sync, a later sync that succeeds would prove nothing
	if t.journalBytes == 0 {
		header := appendRecord(nil, journalHeader(t.snapshot))
		if err := vfs.ReplaceFile(t.o.FS, path, header); err != nil {
			return abandon(t.o.FS, path, err)
		}
		t.journalBytes = int64(len(header))
	}
	record := appendRecord(nil, batch)
	if err := syncedChange(t.o.FS, path, func(f vfs.File) error {
		_, err := f.WriteAt(record, t.journalBytes)
		return err
	}); err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	t.appendable = true
	t.journalBytes += int64(len(record))
	return nil
}

// syncedChange opens an existing file, calls change, and syncs the file.
func syncedChange(fsys vfs.FS, path string, change func(vfs.File) error) error {
	f, err := fsys.Open(path, os.O_RDWR)
	if err != nil {
		return err
	}
	if err = change(f); err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

// JournalStatus describes the journal of a Table. It is zero if there is no journal.
type JournalStatus struct {
	Size    int64
	End     int64 // of the last batch that was applied. Unless the journal is stale or damaged, the rest is a write that a crash has torn
	Stale   bool  // it belongs to another content of the state file, and nothing was applied
	Damaged error // why the batches from End on are lost, or nil
}

func readChanges(fsys vfs.FS, path string, snapshot fingerprint, apply func(at int64, record []byte) error) (JournalStatus, error) {
	path += journalSuffix
	content, err := vfs.ReadFile(fsys, path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return JournalStatus{}, err
	}
	j := JournalStatus{Size: int64(len(content))}
	for j.End < j.Size {
		record, n := nextRecord(content[j.End:])
		switch {
		case n == 0:
			if j.End == 0 || hasLaterBatch(content, j.End) {
				j.Damaged = fmt.Errorf("%s is damaged at offset %d", path, j.End)
			}
			return j, nil
		case j.End == 0:
			if j.Stale = !bytes.Equal(record, journalHeader(snapshot)); j.Stale {
				return j, nil
			}
		default:
			if err := eachChange(record, func(change []byte) error { return apply(j.End, change) }); err != nil {
				return j, fmt.Errorf("%s: record at offset %d: %w", path, j.End, err)
			}
		}
		j.End += int64(n)
	}
	return j, nil
}

// hasLaterBatch reports whether a valid batch follows the invalid batch at an offset, which then was not torn by a crash.
func hasLaterBatch(content []byte, at int64) bool {
	if rest := content[at:]; len(rest) > recordHeaderSize { // findRecord overlooks large batches
		next := min(recordHeaderSize+int64(binary.BigEndian.Uint32(rest)), int64(len(rest)))
		if _, n := nextRecord(rest[next:]); n > 0 {
			return true
		}
	}
	return findRecord(content, at+1) >= 0
}

func eachChange(batch []byte, apply func([]byte) error) error {
	for len(batch) > 0 {
		size, n := binary.Uvarint(batch)
		if n <= 0 || size > uint64(len(batch)-n) {
			return errors.New("the length of a change is invalid")
		}
		end := n + int(size)
		if err := apply(batch[n:end:end]); err != nil {
			return err
		}
		batch = batch[end:]
	}
	return nil
}
