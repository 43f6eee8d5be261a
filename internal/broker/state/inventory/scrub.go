// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package inventory

// While a broker runs, nobody else may write its state files. So each difference from the inventory is damage.

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

// errUnrepaired is returned for a damaged file that has no intact copy.
var errUnrepaired = errors.New("the file is damaged, and so is its duplicate")

// verifyLocked checks a file of a running broker, and repairs it if necessary.
func (inv *Inventory) verifyLocked(e *entry) (repaired bool, err error) {
	if !e.hasSum() || inv.frozenLocked(e) {
		return false, nil
	}
	path := inv.pathOf(e)
	ok, err := e.matches(inv.FS, path)
	lost := errors.Is(err, fs.ErrNotExist)
	if ok || (err != nil && !lost) {
		return false, err
	}
	if !lost || !isJournal(e.name) { // The writer of a lost journal would not append to a new file.
		repaired, err = inv.repairLocked(e)
	}
	if !repaired {
		e.stamp = stampDamaged
		err = errors.Join(fmt.Errorf("%s: %w", path, errUnrepaired), err)
	}
	_ = inv.writeLocked(false) // Only the stamp has changed.
	return repaired, err
}

// openChecked opens a file for reading. It does not open a damaged state file, so a backup cannot contain the damage.
func (inv *Inventory) openChecked(name string) (vfs.File, error) {
	tracked := inv.tracked.Load()
	if tracked == nil || (*tracked)[name] == nil {
		return inv.FS.Open(name, os.O_RDONLY)
	}
	inv.mu.Lock()
	defer inv.mu.Unlock()
	if _, err := inv.verifyLocked((*tracked)[name]); errors.Is(err, errUnrepaired) {
		return nil, err
	}
	return inv.FS.Open(name, os.O_RDONLY)
}

// Progress counts the work of Inventory.Scrub. It is implemented by scrub.Progress.
type Progress interface {
	Checked(ctx context.Context, bytes int64) error
	Repaired()
	Unrepaired()
}

// Scrub checks all state files, their second copies and the inventory itself, and repairs them.
func (inv *Inventory) Scrub(ctx context.Context, p Progress) error {
	inv.mu.Lock()
	entries := slices.Clone(inv.entries)
	inv.mu.Unlock()
	var errs []error
	for _, e := range entries {
		size, err := inv.scrubFile(e, p)
		errs = append(errs, err)
		if err := p.Checked(ctx, size); err != nil {
			return err
		}
	}
	return errors.Join(append(errs, inv.scrubLines(p))...)
}

// scrubFile checks a state file and its second copy, and returns the number of bytes that it has read.
func (inv *Inventory) scrubFile(e *entry, p Progress) (size int64, err error) {
	inv.mu.Lock()
	defer inv.mu.Unlock()
	s, _ := parseSum(e.sum)
	repaired, err := inv.verifyLocked(e)
	switch {
	case errors.Is(err, errUnrepaired):
		inv.log.Error("a state file is damaged, and cannot be repaired. The broker still has the content in memory, and "+
			"writes the file at its next change. After a restart, a replica copies the content from its master", "err", err)
		p.Unrepaired()
		return s.size, nil
	case err != nil || !e.hasSum() || inv.frozenLocked(e):
		return 0, err
	case repaired:
		p.Repaired()
	}
	duplicate := inv.duplicateOf(e)
	ok, err := e.matches(inv.FS, duplicate)
	if ok {
		return 2 * s.size, nil
	}
	isDamaged := err == nil // A full disk can have prevented the second copy, which is no damage.
	if err := inv.duplicateLocked(e); err != nil {
		return s.size, fmt.Errorf("write %s: %w", duplicate, err)
	}
	if isDamaged {
		inv.log.Warn("the duplicate of a state file was damaged, and is written again", "file", duplicate)
		p.Repaired()
	}
	return 2 * s.size, nil
}

// scrubLines writes the inventory again if its file differs from the lines in memory.
func (inv *Inventory) scrubLines(p Progress) error {
	inv.mu.Lock()
	defer inv.mu.Unlock()
	content, err := vfs.ReadFile(inv.FS, inv.Path())
	if err == nil && bytes.Equal(content, inv.saved) {
		return nil
	}
	isDamaged := inv.saved != nil && !vfs.Exhausted(err)
	inv.saved = nil
	if err := inv.writeLocked(true); err != nil {
		return err
	}
	if isDamaged {
		inv.log.Warn("the inventory of state files was damaged, and is written again", "file", inv.Path())
		p.Repaired()
	}
	return nil
}

// Close is called after the store was closed. It repairs damaged files, which the next start could mistake for edits,
// and records whether the stop was clean. Failures are only logged, because the state files themselves are saved.
func (inv *Inventory) Close() {
	inv.mu.Lock()
	defer inv.mu.Unlock()
	if inv.markers == nil { // The start has failed before the inventory became valid.
		return
	}
	for _, e := range inv.entries {
		if _, err := inv.verifyLocked(e); err != nil {
			inv.log.Warn("cannot verify a state file at the stop", "err", err)
		}
	}
	inv.markLocked()
	inv.saved = nil // This also overwrites damaged lines.
	if err := inv.writeLocked(true); err != nil {
		inv.log.Warn("the next start may not notice a damaged state file", "err", err)
	}
}
