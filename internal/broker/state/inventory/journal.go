// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package inventory

// A journal grows in place, so its line describes only the part that was synced: 0+SIZE-CRC. A journal without these
// bytes is damaged, or has lost changes. Release 1.0 describes only the last synced write: OFFSET+SIZE-CRC. An empty
// journal, as after a clean stop, has the sum "none" and may be removed.
//
// The line and the second copy are written after the journal was synced, and are not synced themselves. So a change
// still costs one sync. After a power cut, the line may describe a shorter part, which the journal has, too.

import (
	"bytes"
	"fmt"
	"hash/crc32"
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

// frozenLocked reports whether a line stays as it is, because its file has a fault, or is the journal of such a file.
// If the operator puts the right state file back, the next start must still miss the journal that belonged to it.
func (inv *Inventory) frozenLocked(e *entry) bool {
	file := strings.TrimSuffix(e.name, JournalSuffix)
	return slices.ContainsFunc(inv.entries, func(other *entry) bool {
		return other.fault != nil && (other == e || other.name == file)
	})
}

// journalSum returns the value of entry.sum for the start of a journal.
func journalSum(size int64, crc uint32) string {
	if size == 0 {
		return none
	}
	return fmt.Sprintf("0+%d-%08x", size, crc)
}

// readJournalSum returns the value of entry.sum for the first bytes of a journal, or none if they cannot be read.
func (inv *Inventory) readJournalSum(path string, size int64) string {
	s, err := readSpan(inv.FS, path, 0, size)
	if err != nil {
		return none
	}
	return journalSum(s.size, s.crc)
}

// journalReplacedLocked is called when a new journal, which is synced, has got its name.
func (inv *Inventory) journalReplacedLocked(path string) {
	for _, e := range inv.entries {
		if inv.pathOf(e) == path {
			e.written = inv.readJournalSum(path, wholeFile)
		}
	}
}

// journalSynced is called when a write to the end of a journal has become durable.
func (inv *Inventory) journalSynced(path string, offset int64, content []byte) {
	inv.mu.Lock()
	defer inv.mu.Unlock()
	i := slices.IndexFunc(inv.entries, func(e *entry) bool { return inv.pathOf(e) == path })
	if i < 0 {
		return
	}
	e := inv.entries[i]
	end := offset + int64(len(content))
	before, _ := parseSum(e.written)
	continues := before.offset == 0 && before.size == offset
	if continues {
		e.written = journalSum(end, crc32.Update(before.crc, crc32.IEEETable, content))
	} else { // The journal had records that its line did not describe.
		e.written = inv.readJournalSum(path, end)
	}
	if inv.frozenLocked(e) || e.sum == changing {
		return
	}
	e.sum = e.written
	if !continues || inv.extendDuplicate(e, offset, content) != nil {
		_ = inv.duplicateLocked(e) // Without a second copy, damage is still noticed.
	}
	_ = inv.writeLocked(false) // The change is safe, and the old line accepts it.
}

// journal is an open journal. One goroutine at a time writes and syncs it.
type journal struct {
	vfs.File
	inv  *Inventory
	path string

	// unsynced is the content of the last write, and offset is its position.
	unsynced []byte
	offset   int64
}

func (j *journal) WriteAt(b []byte, offset int64) (int, error) {
	j.unsynced = nil
	n, err := j.File.WriteAt(b, offset)
	if err == nil {
		j.unsynced = bytes.Clone(b)
		j.offset = offset
	}
	return n, err
}

func (j *journal) Sync() error {
	content := j.unsynced
	j.unsynced = nil
	err := j.File.Sync()
	if err == nil && len(content) > 0 {
		j.inv.journalSynced(j.path, j.offset, content)
	}
	return err
}
