// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package inventory

// A journal grows in place, so its line describes only its last synced write: OFFSET+SIZE-CRC. A journal without these bytes has lost changes.
// An empty journal, as after a clean stop, has "none" and may be removed.
//
// The line is written after the journal was synced, and is not synced itself, so a change still costs one sync. After a power cut the line may
// describe an earlier write, which the journal has, too.

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

// JournalSuffix follows the name of a state file in that of its journal, see statefile.Journal.
const JournalSuffix = ".journal"

func isJournal(name string) bool { return strings.HasSuffix(name, JournalSuffix) }

func (inv *Inventory) coversJournal(path string) bool {
	return isJournal(path) && inv.covers(filepath.Dir(path))
}

// frozenLocked reports whether a line stays as it is: its file has a fault, or is the journal of such a file. If the operator puts the right
// state file back, the next start must still miss the journal that belonged to it.
func (inv *Inventory) frozenLocked(e *entry) bool {
	file := strings.TrimSuffix(e.name, JournalSuffix)
	return slices.ContainsFunc(inv.entries, func(other *entry) bool { return other.fault != nil && (other == e || other.name == file) })
}

func sumOfWrite(offset int64, content []byte) string {
	if len(content) == 0 {
		return none
	}
	return fmt.Sprintf("%d+%d-%08x", offset, len(content), crc32.ChecksumIEEE(content))
}

// checkJournal compares a journal with its line.
func (inv *Inventory) checkJournal(e *entry) {
	var offset, size uint32
	if _, err := fmt.Sscanf(e.sum, "%d+%d-", &offset, &size); err != nil { // none or changing
		return
	}
	content, err := vfs.ReadFile(inv.FS, inv.pathOf(e))
	switch end := int64(offset) + int64(size); {
	case err != nil && !errors.Is(err, fs.ErrNotExist): // the table reports a file that cannot be read
	case end <= int64(len(content)) && sumOfWrite(int64(offset), content[offset:end]) == e.sum:
		e.written = e.sum
	default:
		e.fault = &Fault{inv.pathOf(e), len(content) == 0} // a start creates an empty journal
	}
}

// journalReplacedLocked is called when a new journal, which is synced, has got its name.
func (inv *Inventory) journalReplacedLocked(path string) {
	for _, e := range inv.entries {
		if inv.pathOf(e) == path {
			e.written = none
			if content, err := vfs.ReadFile(inv.FS, path); err == nil {
				e.written = sumOfWrite(0, content)
			}
		}
	}
}

// Open implements vfs.FS.
func (inv *Inventory) Open(name string, flag int) (vfs.File, error) {
	f, err := inv.FS.Open(name, flag)
	// The next journal is created under a temporary name. It is opened again, and then renamed before any further write.
	path, temporary := strings.CutSuffix(name, ".tmp")
	if err != nil || !inv.coversJournal(path) || temporary && flag&os.O_CREATE != 0 {
		return f, err
	}
	return &journal{File: f, inv: inv, path: path}, nil
}

// journal is an open journal. One goroutine at a time writes and syncs it.
type journal struct {
	vfs.File
	inv      *Inventory
	path     string
	unsynced string // sum of the last write
}

func (j *journal) WriteAt(b []byte, offset int64) (int, error) {
	n, err := j.File.WriteAt(b, offset)
	if j.unsynced = ""; err == nil {
		j.unsynced = sumOfWrite(offset, b)
	}
	return n, err
}

func (j *journal) Sync() error {
	sum := j.unsynced
	j.unsynced = ""
	if err := j.File.Sync(); err != nil || sum == "" {
		return err
	}
	j.inv.mu.Lock()
	defer j.inv.mu.Unlock()
	for _, e := range j.inv.entries {
		if j.inv.pathOf(e) != j.path {
			continue
		}
		if e.written = sum; !j.inv.frozenLocked(e) && e.sum != changing {
			e.sum = sum
			_ = j.inv.writeLinesLocked(false) // the change is safe, and the old line accepts it
		}
	}
	return nil
}
