// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package inventory

// This file decides why a state file differs from its line at a start. It changes nothing on disk.

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/text/textfile"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
)

// verdict is the state of a file at a start.
type verdict int

const (
	unknown    verdict = iota // the line accepts any content
	unreadable                // the reader of the file will report the error
	intact
	missing
	restorable // the file is missing, but an intact copy can replace it
	damaged
	edited
	differs // the cause cannot be told
)

// history is what has happened to a store since a broker last wrote the inventory.
type history struct {
	// complete is true if no other program can have changed the state files.
	complete bool
	// stopped is true if the broker has stopped cleanly, so that an operator may have edited files.
	stopped bool
	// replicated is true if the store belongs to a broker group with controllers.
	replicated bool
}

// markerOf returns an entry with the present size and time of the file abort or lock. The file abort exists unless the
// last broker has stopped cleanly. A Java broker writes to the file lock at each start, and Goddard never does.
//
// The file is not opened, because closing it would release the lock on some systems.
func (inv *Inventory) markerOf(name string) *entry {
	e := &entry{name: name, sum: none, stamp: noStamp}
	if info, err := inv.FS.Stat(inv.pathOf(e)); err == nil && (name == abortFile || info.Size() > 0) {
		e.sum = strconv.FormatInt(info.Size(), 10)
		e.stamp = inv.stampOf(e)
	}
	return e
}

func (inv *Inventory) markLocked() {
	inv.markers = []*entry{inv.markerOf(abortFile), inv.markerOf(lockFile)}
}

// read returns the inventory of the store in the directory root. It has no entries if they are known to be outdated.
func read(fsys vfs.FS, root string) (*Inventory, history, error) {
	inv := &Inventory{FS: fsys, root: filepath.Clean(root), log: slog.New(slog.DiscardHandler)}
	content, err := vfs.ReadFile(fsys, inv.Path())
	if err != nil && !errors.Is(err, fs.ErrNotExist) && !vfs.DataLost(err) {
		return nil, history{}, fmt.Errorf("read the inventory of state files: %w", err)
	}
	lines := decode(content)
	abort := find(lines, abortFile)
	lock := find(lines, lockFile)
	inv.entries = slices.DeleteFunc(lines, func(e *entry) bool { return e == abort || e == lock })

	h := history{replicated: inv.Replicated()}
	if now := inv.markerOf(lockFile); lock != nil && now.sum != none && now.line() != lock.line() {
		inv.entries = nil // A Java broker has run.
		return inv, h, nil
	}
	// Release 1.0 leaves out the markers when it writes the inventory.
	if abort != nil && lock != nil {
		aborted := inv.markerOf(abortFile).sum != none
		h.stopped = abort.sum == none && !aborted
		h.complete = aborted || (h.stopped && !inv.retentionWasRewritten())
	}
	if h.complete {
		inv.markers = []*entry{abort, lock}
	} else if inv.retentionDiffers() {
		inv.entries = nil
	}
	return inv, h, nil
}

// retentionDiffers reports whether retention.json exists and differs from its line. Every program that opens the store
// writes this file, also programs without an inventory, such as 'goddard verify --rebuild'.
func (inv *Inventory) retentionDiffers() bool {
	e := find(inv.entries, retentionFile)
	if e == nil || e.sum == changing {
		return false
	}
	ok, err := e.matches(inv.FS, inv.pathOf(e))
	return !ok && err == nil && inv.exists(inv.pathOf(e))
}

// retentionWasRewritten reports whether retention.json differs from its line because a program has written the file.
// The file contains a time in ms, so such a write changes more than one byte, and leaves valid JSON.
func (inv *Inventory) retentionWasRewritten() bool {
	if !inv.retentionDiffers() {
		return false
	}
	e := find(inv.entries, retentionFile)
	content, err := vfs.ReadFile(inv.FS, inv.pathOf(e))
	if err != nil || !isJSON(content) {
		return false
	}
	before, err := vfs.ReadFile(inv.FS, inv.duplicateOf(e))
	if err != nil || len(before) != len(content) {
		return true
	}
	changed := 0
	for i := range content {
		if content[i] != before[i] {
			changed++
		}
	}
	return changed > 1
}

func isJSON(content []byte) bool {
	text, err := textfile.Decode(content) // An editor may have added a byte order mark.
	return err == nil && javajson.Unmarshal(text, new(struct{})) == nil
}

// judge compares a file with its line.
func (inv *Inventory) judge(e *entry, h history) verdict {
	if !e.hasSum() {
		return unknown
	}
	ok, err := e.matches(inv.FS, inv.pathOf(e))
	switch {
	case ok:
		return intact
	case errors.Is(err, fs.ErrNotExist) && inv.canRestore(e, h):
		return restorable
	case errors.Is(err, fs.ErrNotExist):
		return missing
	case err != nil:
		return unreadable
	case !h.complete || e.stamp == stampFault || inv.equalsDuplicate(e):
		return differs
	case h.stopped && inv.wasWritten(e) && inv.isValidEdit(e, h):
		return edited
	}
	return damaged
}

// canRestore reports whether a missing file is to be replaced by a copy.
func (inv *Inventory) canRestore(e *entry, h history) bool {
	switch {
	case !h.complete || e.stamp == stampFault: // The line may be outdated.
		return false
	case slices.Contains(localFiles, e.name) || slices.Contains(rebuiltFiles, e.name):
		return false
	case isJournal(e.name) && h.replicated:
		// After a power cut, the line and the copy of a journal may lack the last changes. The master has them.
		return false
	}
	return inv.intactCopy(e) != ""
}

// equalsDuplicate reports whether a file has the same content as its second copy. If both differ from their line, the
// line may be outdated, for example because the disk has lost a write to the inventory.
func (inv *Inventory) equalsDuplicate(e *entry) bool {
	file, fileErr := readSpan(inv.FS, inv.pathOf(e), 0, wholeFile)
	duplicate, err := readSpan(inv.FS, inv.duplicateOf(e), 0, wholeFile)
	return fileErr == nil && err == nil && file == duplicate
}

// wasWritten reports whether somebody may have written a file since the broker stopped. Damage that a disk causes does
// not change the file's modification time.
func (inv *Inventory) wasWritten(e *entry) bool {
	if e.stamp == stampDamaged {
		return false
	}
	// The clock of a file system is coarse. A write just after the stop can have the time of the broker's last write.
	return inv.stampOf(e) != e.stamp || inv.stampOf(&entry{name: FileName}) == e.stamp
}

// isValidEdit reports whether the content of a file is one that an operator can have intended.
func (inv *Inventory) isValidEdit(e *entry, h history) bool {
	content, err := vfs.ReadFile(inv.FS, inv.pathOf(e))
	if err != nil {
		return false
	}
	before, _ := parseSum(e.sum)
	resized := int64(len(content)) != before.size
	switch e.name {
	case settingsFile:
		// The file belongs to one broker, so replicas cannot confirm an edit. Its header invites to remove lines.
		return resized || !h.replicated
	case formatFile:
		return resized
	}
	return slices.Contains(editableTables, e.name) && isJSON(content)
}

// View returns a file system that reads an intact copy in place of a damaged state file of the store in the directory
// root. It is for code that reads a state file before the broker has opened the store, and has repaired the file.
func View(fsys vfs.FS, root string) vfs.FS { return view{fsys, root} }

type view struct {
	vfs.FS
	root string
}

// Open implements vfs.FS.
func (v view) Open(name string, flag int) (vfs.File, error) {
	inv, h, err := read(v.FS, v.root)
	if err != nil || flag != os.O_RDONLY {
		return v.FS.Open(name, flag)
	}
	for _, e := range inv.entries {
		if inv.pathOf(e) != name || !slices.Contains([]verdict{damaged, restorable}, inv.judge(e, h)) {
			continue
		}
		if intact := inv.intactCopy(e); intact != "" {
			return v.FS.Open(intact, flag)
		}
	}
	return v.FS.Open(name, flag)
}
