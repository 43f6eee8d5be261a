// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package inventory

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// FileName is the name of the inventory in the directory of a store.
const FileName = "inventory"

// Inventory is a file system that keeps checksums and second copies of the state files. Except for journals, these
// files must be replaced by Rename and SyncDir, and not written in place. Its methods may be called concurrently.
//
// The following steps replace a state file, here topics.json. Everything except the second copy is synced to disk.
//  1. The broker writes the new content to topics.json.tmp.
//  2. In the file "inventory", Rename replaces the checksum of topics.json with the word "changing".
//  3. Rename then moves topics.json.tmp to topics.json.
//  4. SyncDir writes the second copy and the new checksum.
//
// After a crash between steps 2 and 4, topics.json may have the old or the new content, and neither is damage. So a
// file that is marked as "changing" is accepted with any content.
type Inventory struct {
	vfs.FS
	root         string
	log          *slog.Logger
	settingsPath string // see Options

	// tracked holds the entries by path. It is nil until Track. Readers of other files use it to avoid the lock.
	tracked vsync.Pointer[map[string]*entry]

	mu      vsync.Mutex // is held while a file is replaced or checked, and while the lines are written
	entries []*entry
	markers []*entry // describe the files abort and lock; see markerOf
	saved   []byte   // is the content of the inventory's file, or nil if it is unknown
	pending []*entry // are the files whose edit waits for the decision of the broker group
	edited  []string // are the names of the files with an edit that is pending, or that the group has accepted
}

// Fault is a file that is not as the broker has left it, and that was not repaired.
type Fault struct {
	Path    string
	Missing bool // the file did not exist, or the inventory has moved it aside because it was damaged
}

func (f Fault) Error() string {
	if f.Missing {
		return f.Path + " is missing"
	}
	return f.Path + " is not the file that this broker wrote last"
}

// Path returns the path of the inventory.
func (inv *Inventory) Path() string { return filepath.Join(inv.root, FileName) }

func (inv *Inventory) pathOf(e *entry) string {
	if e.path == "" {
		e.path = filepath.Join(inv.root, filepath.FromSlash(e.name))
	}
	return e.path
}

// Faults returns the faults that Open has found, without those that were accepted since.
func (inv *Inventory) Faults() (faults []Fault) {
	inv.mu.Lock()
	defer inv.mu.Unlock()
	for _, e := range inv.entries {
		if e.fault != nil {
			faults = append(faults, *e.fault)
		}
	}
	return faults
}

// Track sets the files of the directory config that the inventory has besides localFiles. It is called when the store
// is open. The faults of the needed files stay, also for the next start. The faults of all other files are accepted.
func (inv *Inventory) Track(needed []string, derived ...string) error {
	inv.mu.Lock()
	defer inv.mu.Unlock()
	names := slices.Clone(localFiles)
	// The inventory would miss the writes under another path, and would undo them as damage.
	if inv.settingsPath != inv.pathOf(&entry{name: settingsFile}) {
		names = slices.DeleteFunc(names, func(name string) bool { return name == settingsFile || name == sharedFile })
	}
	for _, name := range slices.Concat(needed, derived) {
		names = append(names, "config/"+name)
	}
	var entries []*entry
	byPath := map[string]*entry{}
	for _, name := range names {
		e := find(inv.entries, name)
		if e == nil {
			e = &entry{name: name, sum: changing}
		}
		if !slices.Contains(needed, strings.TrimPrefix(name, "config/")) {
			e.fault = nil
		}
		entries = append(entries, e)
		byPath[inv.pathOf(e)] = e
	}
	inv.entries = entries
	inv.tracked.Store(&byPath)
	inv.markLocked()
	return inv.takeUnknownLocked()
}

// Accept ends the given faults. The present content of their files counts as right from now on.
func (inv *Inventory) Accept(faults ...Fault) error {
	inv.mu.Lock()
	defer inv.mu.Unlock()
	for _, e := range inv.entries {
		if e.fault != nil && slices.Contains(faults, *e.fault) {
			e.fault = nil
		}
	}
	return inv.takeUnknownLocked()
}

// takeUnknownLocked takes the content of each file that has no fault and no valid checksum. Other files keep their
// checksums, because they may have been damaged since they were written.
func (inv *Inventory) takeUnknownLocked() error {
	// A killed process may have renamed files.
	if err := vfs.SyncDirs(inv.FS, inv.root, filepath.Join(inv.root, "config")); err != nil {
		return fmt.Errorf("sync the state files: %w", err)
	}
	for _, e := range inv.entries {
		unknown := !e.hasSum() || e.stamp == stampFault
		if unknown && !inv.frozenLocked(e) {
			inv.takeLocked(e)
		}
	}
	return errors.Join(inv.writeLocked(true), inv.FS.SyncDir(inv.root))
}

// takeLocked makes the present content of a file the right one. The caller writes the lines.
func (inv *Inventory) takeLocked(e *entry) {
	e.sum = inv.sumOf(e)
	e.stamp = inv.stampOf(e)
	_ = inv.duplicateLocked(e) // Without a second copy, damage is still noticed.
}

// covers reports whether a directory can have files of the inventory. Other directories, such as those of the log,
// never wait for the inventory's lock.
func (inv *Inventory) covers(dir string) bool {
	return dir == inv.root || dir == filepath.Join(inv.root, "config")
}

// change calls do, which replaces or removes files of one directory.
func (inv *Inventory) change(do func() error, paths ...string) error {
	if !inv.covers(filepath.Dir(paths[0])) {
		return do()
	}
	inv.mu.Lock()
	defer inv.mu.Unlock()
	for _, e := range inv.entries {
		if !slices.Contains(paths, inv.pathOf(e)) {
			continue
		}
		e.written = ""
		if inv.frozenLocked(e) {
			continue
		}
		e.sum = changing
		if err := inv.writeLocked(true); err != nil {
			return err
		}
	}
	return do()
}

// Open implements vfs.FS. It repairs a damaged state file before the file is read, and fails if that is impossible.
func (inv *Inventory) Open(name string, flag int) (vfs.File, error) {
	if flag == os.O_RDONLY {
		return inv.openChecked(name)
	}
	f, err := inv.FS.Open(name, flag)
	// The next journal is created under a temporary name. It is opened again, and renamed before any further write.
	path, temporary := strings.CutSuffix(name, ".tmp")
	if err != nil || !inv.coversJournal(path) || (temporary && flag&os.O_CREATE != 0) {
		return f, err
	}
	return &journal{File: f, inv: inv, path: path}, nil
}

// Rename implements vfs.FS.
func (inv *Inventory) Rename(from, to string) error {
	return inv.change(func() error {
		err := inv.FS.Rename(from, to)
		if err == nil && inv.coversJournal(to) {
			inv.journalReplacedLocked(to)
		}
		return err
	}, from, to)
}

// Remove implements vfs.FS.
func (inv *Inventory) Remove(name string) error {
	return inv.change(func() error { return inv.FS.Remove(name) }, name)
}

// RemoveAll implements vfs.FS. The next start does not restore a state file that was removed by its name.
func (inv *Inventory) RemoveAll(name string) error {
	if filepath.Dir(name) != filepath.Join(inv.root, "config") {
		return inv.FS.RemoveAll(name)
	}
	return inv.change(func() error { return inv.FS.RemoveAll(name) }, name)
}

// SyncDir implements vfs.FS.
func (inv *Inventory) SyncDir(dir string) error {
	if !inv.covers(dir) {
		return inv.FS.SyncDir(dir)
	}
	inv.mu.Lock()
	defer inv.mu.Unlock()
	if err := inv.FS.SyncDir(dir); err != nil {
		return err
	}
	for _, e := range inv.entries {
		if e.sum == changing && filepath.Dir(inv.pathOf(e)) == dir && !inv.frozenLocked(e) {
			inv.takeLocked(e)
			_ = inv.writeLocked(!isJournal(e.name)) // The state file is safe, and the old line accepts it.
		}
	}
	return nil
}

// SmallStateBytes passes on the limit of the underlying file system, see statefile.SmallBytes.
func (inv *Inventory) SmallStateBytes() int64 { return statefile.SmallBytes(inv.FS) }

// Unwrap returns the underlying file system, see vfs.WithPrivateFiles.
func (inv *Inventory) Unwrap() vfs.FS { return inv.FS }
