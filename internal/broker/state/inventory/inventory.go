// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package inventory

import (
	"cmp"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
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

const (
	lineBytes = 128
	witness   = "retention.json"

	// Checksums with a special meaning.
	none     = "none" // there is no such file
	changing = "changing"
)

// Inventory is a file system that keeps the checksums of some files. Except for journals, these must be replaced by Rename and SyncDir, not
// written in place. Its methods may be called concurrently.
type Inventory struct {
	vfs.FS
	root string

	mu      vsync.Mutex // held while a file is replaced or its line is written
	entries []*entry    // by line
}

type entry struct {
	name  string // relative to the store, with slashes
	sum   string
	fault *Fault // until Accept; the line is not changed meanwhile

	written string // of a journal: its sum once it has no fault and is not changing; "": none
}

// Fault is a file that is not as the broker has left it.
type Fault struct {
	Path    string
	Missing bool
}

func (f Fault) Error() string {
	if f.Missing {
		return f.Path + " is missing"
	}
	return f.Path + " is not the file that this broker wrote last"
}

// Open compares the files of the store in the directory root with its inventory. It changes nothing.
func Open(fsys vfs.FS, root string) (*Inventory, error) {
	inv := &Inventory{FS: fsys, root: filepath.Clean(root)}
	content, err := vfs.ReadFile(fsys, inv.Path())
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read the inventory of state files: %w", err)
	}
	inv.entries = decode(content)
	for _, e := range inv.entries {
		if isJournal(e.name) {
			inv.checkJournal(e)
			continue
		}
		sum, err := inv.sumOf(e)
		if err != nil || sum == e.sum || e.sum == changing { // the table reports a file that cannot be read
			continue
		}
		if e.name == witness && sum != none {
			inv.entries = nil
			break
		}
		if e.name != witness && e.sum != none {
			e.fault = &Fault{inv.pathOf(e), sum == none}
		}
	}
	return inv, nil
}

func decode(content []byte) (entries []*entry) {
	for line := range slices.Chunk(content, lineBytes) {
		fields := strings.Fields(string(line))
		if len(fields) != 3 {
			continue
		}
		e := &entry{name: fields[0], sum: fields[1]}
		if e.line() == string(line) && filepath.IsLocal(e.name) && !slices.ContainsFunc(entries, func(other *entry) bool { return other.name == e.name }) {
			entries = append(entries, e)
		}
	}
	return entries
}

func (e *entry) line() string {
	text := e.name + " " + e.sum
	return fmt.Sprintf("%-*s\n", lineBytes-1, fmt.Sprintf("%s %08x", text, crc32.ChecksumIEEE([]byte(text))))
}

// Path returns the path of the inventory.
func (inv *Inventory) Path() string { return filepath.Join(inv.root, FileName) }

func (inv *Inventory) pathOf(e *entry) string {
	return filepath.Join(inv.root, filepath.FromSlash(e.name))
}

func (inv *Inventory) sumOf(e *entry) (string, error) {
	if isJournal(e.name) { // its end may not be synced
		return cmp.Or(e.written, none), nil
	}
	sum := crc32.NewIEEE()
	size, err := statefile.CopyTo(sum, inv.FS, inv.pathOf(e))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return none, nil
	case err != nil:
		return changing, err
	}
	return fmt.Sprintf("%d-%08x", size, sum.Sum32()), nil
}

// Faults returns what Open has found, without the files that were accepted since.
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

// Track sets the files of the directory config that the inventory has. Their faults stay, also for the next start.
func (inv *Inventory) Track(names []string) error {
	inv.mu.Lock()
	defer inv.mu.Unlock()
	entries := []*entry{{name: witness}}
	for _, name := range names {
		e := &entry{name: "config/" + name}
		if i := slices.IndexFunc(inv.entries, func(old *entry) bool { return old.name == e.name }); i >= 0 {
			e = inv.entries[i]
		}
		entries = append(entries, e)
	}
	inv.entries = entries
	return inv.takeLocked()
}

// Accept takes the present content of files for the right one.
func (inv *Inventory) Accept(faults ...Fault) error {
	inv.mu.Lock()
	defer inv.mu.Unlock()
	for _, e := range inv.entries {
		if e.fault != nil && slices.Contains(faults, *e.fault) {
			e.fault = nil
		}
	}
	return inv.takeLocked()
}

// takeLocked writes the checksums of all files without a fault.
func (inv *Inventory) takeLocked() error {
	if err := vfs.SyncDirs(inv.FS, inv.root, filepath.Join(inv.root, "config")); err != nil { // a killed process may have renamed files
		return fmt.Errorf("sync the state files: %w", err)
	}
	for _, e := range inv.entries {
		if !inv.frozenLocked(e) {
			e.sum, _ = inv.sumOf(e)
		}
	}
	return errors.Join(inv.writeLocked(), inv.FS.SyncDir(inv.root))
}

// writeLocked writes all lines in place, which needs no further space on a full disk.
func (inv *Inventory) writeLocked() error { return inv.writeLinesLocked(true) }

func (inv *Inventory) writeLinesLocked(durable bool) error {
	var content []byte
	for _, e := range inv.entries {
		content = append(content, e.line()...)
	}
	f, err := inv.Open(inv.Path(), os.O_RDWR|os.O_CREATE)
	if err == nil {
		if _, err = f.WriteAt(content, 0); err == nil && durable {
			err = errors.Join(f.Truncate(int64(len(content))), f.Sync())
		}
		err = errors.Join(err, f.Close())
	}
	if err != nil {
		return fmt.Errorf("write the inventory of state files: %w", err)
	}
	return nil
}

// covers reports whether a directory can have files of the inventory. Others, such as those of the log, never wait for its lock.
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
		if e.written = ""; !inv.frozenLocked(e) {
			e.sum = changing
			if err := inv.writeLocked(); err != nil {
				return err
			}
		}
	}
	return do()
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
		if e.sum == changing && filepath.Dir(inv.pathOf(e)) == dir {
			e.sum, _ = inv.sumOf(e)
			_ = inv.writeLinesLocked(!isJournal(e.name)) // the state file is safe, and the old line accepts it
		}
	}
	return nil
}

// SmallStateBytes passes on the limit of the underlying file system, see statefile.SmallBytes.
func (inv *Inventory) SmallStateBytes() int64 { return statefile.SmallBytes(inv.FS) }
