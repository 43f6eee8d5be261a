// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package inventory

import (
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

// Options holds the optional arguments of Open.
type Options struct {
	Logger *slog.Logger
	// SettingsPath is the path under which the broker writes its changed settings (brokerConfigPath).
	SettingsPath string
	// UseEdits is true if the broker group has accepted the edits that were pending, see Inventory.PendingEdits.
	UseEdits bool
}

// Open compares the files of the store in the directory root with its inventory, and repairs those that are damaged.
// The caller must hold the lock of the store, and calls Track when the store is open.
func Open(fsys vfs.FS, root string, o Options) (*Inventory, error) {
	inv, h, err := read(fsys, root)
	if err != nil {
		return nil, err
	}
	if o.Logger != nil {
		inv.log = o.Logger
	}
	inv.settingsPath = o.SettingsPath
	if err := inv.checkAll(h); err != nil {
		return nil, err
	}
	if err := inv.openEdits(h, o.UseEdits); err != nil {
		return nil, err
	}
	return inv, nil
}

// Replicated reports whether the store belongs to a broker group with controllers.
func (inv *Inventory) Replicated() bool { return inv.exists(inv.pathOf(&entry{name: replicaFile})) }

// WasDamaged reports whether the file of a fault was damaged, at this start or at an earlier time.
func (inv *Inventory) WasDamaged(f Fault) bool { return inv.exists(f.Path + DamagedSuffix) }

func (inv *Inventory) checkAll(h history) error {
	inv.mu.Lock()
	defer inv.mu.Unlock()
	for _, e := range inv.entries {
		if err := inv.checkAtStartLocked(e, h); err != nil {
			return err
		}
	}
	faults := false
	for _, e := range inv.entries {
		if inv.frozenLocked(e) {
			e.stamp = stampFault
			faults = true
		}
	}
	if !faults {
		return nil
	}
	// The broker will write these files without updating their lines. The next start must not undo that as damage.
	return inv.writeLocked(true)
}

// checkAtStartLocked acts on the verdict about one file.
func (inv *Inventory) checkAtStartLocked(e *entry, h history) error {
	path := inv.pathOf(e)
	switch inv.judge(e, h) {
	case unknown, unreadable:
		return nil
	case intact:
		e.stamp = inv.stampOf(e)
		if ok, _ := e.matches(inv.FS, inv.duplicateOf(e)); !ok {
			_ = inv.duplicateLocked(e) // Without a second copy, damage is still noticed.
		}
	case missing:
		e.fault = &Fault{path, true}
	case restorable:
		inv.restoreMissingLocked(e)
	case differs:
		info, err := inv.FS.Stat(path)
		emptied := isJournal(e.name) && err == nil && info.Size() == 0 // A start creates an empty journal.
		e.fault = &Fault{path, emptied}
	case edited:
		if err := inv.editedLocked(e, h); err != nil {
			return err
		}
	case damaged:
		if err := inv.damagedLocked(e, h); err != nil {
			return err
		}
	}
	if isJournal(e.name) && e.fault == nil {
		e.written = e.sum
	}
	return nil
}

// restoreMissingLocked writes a missing file again from its intact copy. If that fails, the file stays missing.
func (inv *Inventory) restoreMissingLocked(e *entry) {
	path := inv.pathOf(e)
	intact := inv.intactCopy(e)
	err := vfs.CreateDir(inv.FS, filepath.Dir(path))
	if err == nil {
		err = inv.restoreLocked(e, intact)
	}
	if err != nil {
		_ = inv.FS.Remove(path) // A part of the file must not be read.
		inv.log.Warn("cannot restore a missing state file from its copy", "file", path, "copy", intact, "err", err)
		e.fault = &Fault{path, true}
		return
	}
	inv.log.Warn("a state file was missing, and is restored from its copy", "file", path, "copy", intact)
}

// repairLocked replaces a damaged file by an intact copy. repaired is false if there is no such copy.
func (inv *Inventory) repairLocked(e *entry) (repaired bool, err error) {
	path := inv.pathOf(e)
	intact := inv.intactCopy(e)
	if intact == "" {
		return false, nil
	}
	_ = inv.keepCopy(e, path, path+DamagedSuffix) // The copy is only for inspection.
	if err := inv.restoreLocked(e, intact); err != nil {
		return false, fmt.Errorf("repair %s from %s: %w", path, intact, err)
	}
	inv.log.Warn("a state file was damaged, and is repaired from its copy; nothing is lost. Check the disk",
		"file", path, "copy", intact, "damaged_content", path+DamagedSuffix)
	return true, nil
}

// damagedLocked repairs a damaged file at the start. If that is impossible, it makes sure that the file is not used.
func (inv *Inventory) damagedLocked(e *entry, h history) error {
	repaired, err := inv.repairLocked(e)
	if repaired || err != nil {
		return err
	}
	path := inv.pathOf(e)
	// A single server that started without such a table would silently reset all topics, groups or offsets.
	onlyCopy := !h.replicated && slices.Contains(editableTables, e.name) && !inv.exists(path+backupSuffix)
	if onlyCopy || slices.Contains(essentialFiles, e.name) {
		return fmt.Errorf("%s is damaged, and so is its duplicate. Put the newest copy of the file back, or restore a "+
			"backup. To continue with the files as they are, remove %s", path, inv.Path())
	}
	inv.log.Error("a state file is damaged, and so is its duplicate; the damaged content is not used. Check the disk",
		"file", path)
	// A single server keeps a journal, because each record has a checksum, and the intact records are better than none.
	keep := isJournal(e.name) && !h.replicated
	e.fault = &Fault{path, !keep}
	if keep {
		return nil
	}
	err = inv.FS.Rename(path, path+DamagedSuffix)
	if err == nil {
		err = inv.FS.SyncDir(filepath.Dir(path))
	}
	if err != nil {
		return fmt.Errorf("move the damaged file %s aside: %w", path, err)
	}
	return nil
}
