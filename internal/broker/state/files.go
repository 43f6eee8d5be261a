// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package state

import (
	"fmt"
	"path/filepath"
	"slices"

	"github.com/goddard-mq/goddard/internal/broker/group"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
)

// ownFiles are the files in the config directory that describe this broker and not its group.
var ownFiles = []string{"replica.json", "lostLog.json"}

// Files returns the state files of a master by their names, as a slave would have them. With the log up to where it ends after the call,
// they let another broker continue as the master. Files blocks.
func (s *State) Files() (map[string][]byte, error) {
	applied := s.store.Released() // before the tables are read: later changes are applied again
	files, err := s.savedFiles()
	if err != nil {
		return nil, fmt.Errorf("copy the state files: %w", err)
	}
	// These files can be older than their tables, or lack what only a slave needs.
	timers := s.timedProgress()
	files[filepath.Base(s.snapshotPath())] = javajson.Marshal(&snapshot{Locks: []group.LockChange{}, Timers: &timers}, javajson.Bare)
	files["delayOffset.json"] = s.d.Delay.Snapshot(min(s.progress.searchFrom.Load(), applied))
	name, offsets := s.d.Offsets.File(applied)
	files[name] = offsets
	files["topics.json"], files["subscriptionGroup.json"] = s.d.Topics.File(), s.d.Groups.File()
	return files, nil
}

// savedFiles saves all tables, and returns the content of the config directory without backups and journals.
func (s *State) savedFiles() (map[string][]byte, error) {
	for i := range s.tables {
		if err := inOrder(s.tables[i].Flush); err != nil {
			return nil, err
		}
	}
	entries, err := s.d.FS.ReadDir(s.d.Dir)
	if err != nil {
		return nil, err
	}
	files := map[string][]byte{}
	for _, e := range entries {
		if kind := filepath.Ext(e.Name()); kind != ".json" && kind != ".bin" || e.IsDir() || slices.Contains(ownFiles, e.Name()) {
			continue
		}
		if files[e.Name()], err = vfs.ReadFile(s.d.FS, filepath.Join(s.d.Dir, e.Name())); err != nil {
			return nil, err
		}
	}
	return files, nil
}
