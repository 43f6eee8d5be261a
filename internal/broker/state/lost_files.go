// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package state

// Missing is not empty: what a broker does if a file of a table was lost or replaced while it did not run.

import (
	"fmt"
	"path/filepath"
	"slices"

	"github.com/goddard-mq/goddard/internal/broker/state/inventory"
	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/broker/table/versioned"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

// OpenInventory finds the damaged, lost and stale files of a store, and repairs those that have a second copy or a
// journal. It is called before any table is read.
func OpenInventory(fsys vfs.FS, root string, o inventory.Options) (*inventory.Inventory, error) {
	inv, err := inventory.Open(fsys, root, o)
	if err != nil {
		return nil, err
	}
	for _, fault := range inv.Faults() {
		// The master has the right content. The content that is left here may be wrong.
		if inv.Replicated() && (!fault.Missing || inv.WasDamaged(fault)) {
			continue
		}
		complete, err := versioned.Repair(versioned.File{FS: inv, Path: fault.Path, Logger: o.Logger})
		if err == nil && complete {
			err = inv.Accept(fault)
		}
		if err != nil {
			return nil, err
		}
	}
	return inv, nil
}

func (c *Component) filesAndJournals() []string {
	names := slices.Clone(c.Files)
	if c.Journaled || c.Derived { // A derived table does not declare its journal.
		for _, name := range c.Files {
			names = append(names, name+inventory.JournalSuffix)
		}
	}
	return names
}

// trackFiles gives the files of all components to the inventory.
func (s *State) trackFiles() {
	var needed, derived []string
	for _, c := range s.components() {
		if c.Derived {
			derived = append(derived, c.filesAndJournals()...)
		} else {
			needed = append(needed, c.filesAndJournals()...)
		}
	}
	if err := s.d.Inventory.Track(needed, derived...); err != nil { // a broker with a full disk must start, so that it can remove messages
		s.log.Warn("the next start may not notice a lost state file", "err", err)
	}
	if faults := s.d.Inventory.Faults(); len(faults) > 0 {
		s.lost.Store(&faults)
		if s.d.Replica {
			s.log.Warn("state files are lost or stale; this broker copies the tables of its master, and is not elected until then", "files", faults)
		}
	}
}

// lostFiles returns the files that were lost or stale at the start, until the tables are complete again.
func (s *State) lostFiles() []inventory.Fault {
	if faults := s.lost.Load(); faults != nil {
		return *faults
	}
	return nil
}

// lostFile returns the first of lostFiles that belongs to a component, or nil.
func (s *State) lostFile(c *Component) error {
	for _, fault := range s.lostFiles() {
		if slices.Contains(c.filesAndJournals(), filepath.Base(fault.Path)) {
			return fault
		}
	}
	return nil
}

// skips reports whether a master that starts leaves out the records of a component. An old file of offsets names an old
// place in the log. Later runs may have changed the table without writing records, and the old ones would undo that.
func (s *State) skips(c *Component) bool {
	return c.SavedAtOnce && !s.d.Replica && s.lostFile(s.component(statelog.Offsets.Name)) != nil
}

// leadWithoutFiles is called when a broker becomes the master although it could not copy the tables whose files are lost.
func (s *State) leadWithoutFiles() error {
	for _, c := range s.components() {
		fault := s.lostFile(c)
		if fault == nil {
			continue
		}
		if err := inOrder(c.Rebuild); err != nil {
			return fmt.Errorf("%w: %w. Put the newest copy of the file back, or restore a backup. To continue with the files as they are, remove %s",
				fault, err, s.d.Inventory.Path())
		}
		s.log.Warn("a state file is lost, damaged, stale or edited; the broker continues with what is left, so settings may be old and messages may be delivered again. "+
			"If you have a newer copy, stop the broker and put it back", "content", c.Name, "err", fault)
	}
	return nil
}

// replaceLostFiles saves the tables whose files were lost, after they were copied or rebuilt.
func (s *State) replaceLostFiles() error {
	faults := s.lostFiles()
	if faults == nil {
		return nil
	}
	var steps []func() error
	for _, c := range s.components() {
		if s.lostFile(c) != nil {
			steps = append(steps, c.Flush)
		}
	}
	s.d.Offsets.FlushUpTo(s.LogOffset()) // so that no start applies older records to them; Flush repeats an error
	if err := inOrder(append(steps, s.d.Offsets.Flush, func() error { return s.d.Inventory.Accept(faults...) })...); err != nil {
		return err
	}
	s.lost.Store(nil)
	return nil
}
