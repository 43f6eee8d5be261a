// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"fmt"
	"log/slog"
	"maps"
	"slices"

	"github.com/goddard-mq/goddard/internal/disk/segment"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/observe/events"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// missingFiles handles the files that another program deletes while the store is open, but has not opened them. Package
// undelete handles those that are open.
//
// If the content can be had again, a file of zeros takes the place of the deleted one. That is ordinary damage: readers
// wait for its repair, and skip no message.
type missingFiles struct {
	logger *slog.Logger
	fs     vfs.FS
	root   string
	log    *segment.Files
	// canRepair reports whether other brokers can be asked for the log.
	canRepair func() bool

	mu    vsync.Mutex
	blank map[int64]bool // holds the starts of the log files that were replaced since the last call of find
}

// replace is the argument of segment.Handles.ReplaceMissing.
func (m *missingFiles) replace(files *segment.Files, start int64) bool {
	if _, err := m.fs.Stat(m.root); err != nil { // The whole store is gone.
		return false
	}
	if files != m.log {
		m.logger.Warn("a file was deleted by another program, and is rebuilt from the commit log", "file", files.Path(start))
		return true
	}
	// Without a replica, the gap must stay, so that the next start asks for the file.
	if !m.canRepair() {
		return false
	}
	m.noteBlank(start)
	return true
}

// noteBlank records that a file of zeros has taken the place of a log file.
func (m *missingFiles) noteBlank(start int64) {
	m.logger.Warn("a log file was deleted by another program, and is copied from another broker. Stop what deletes files there",
		"file", m.log.Path(start), events.Health.Attr())
	m.mu.Lock()
	defer m.mu.Unlock()
	m.blank[start] = true
}

// replaceAtStart replaces the files that are missing in the middle of the log of a replica, as replace does later. The gaps
// stay if no other replica could fill them, or if one of several log directories has no records, because its disk may not be
// mounted. Recovery then refuses the start.
func (m *missingFiles) replaceAtStart(cfg *Config, hasPeers bool) error {
	if !hasPeers || len(m.log.Gaps()) == 0 {
		return nil
	}
	for _, dir := range append(cfg.LogDirs(), cfg.oldLogDirs()...) {
		if !HasRecords(m.fs, dir) {
			return nil
		}
	}
	for _, start := range m.log.Gaps() {
		for ; !m.log.Has(start); start += m.log.FileSize() {
			if err := m.log.Create(start); err != nil {
				return fmt.Errorf("replace the missing log file %s: %w", m.log.Path(start), err)
			}
			m.noteBlank(start)
		}
	}
	return m.log.SyncDirs()
}

// MissingLog describes the log files that another program has deleted while they were not open.
type MissingLog struct {
	// Blank holds the first physical offsets of the files that were replaced by zeros. LogChecker.Check fills them from
	// other brokers. Each file is reported once.
	Blank []int64
	// Lost holds the paths of the files that are missing, and that no other broker can supply.
	Lost []string
}

// pinnedShare is the part of the process's file descriptors that one store may spend on old log files.
const pinnedShare = 64

// Missing looks for deleted files of the log. It also keeps the oldest files open, which a clean-up job deletes first. So
// package undelete can put them back without a replica.
func (c *LogChecker) Missing() (found MissingLog, err error) {
	m := c.missing
	starts, err := m.log.Missing()
	if err != nil {
		return MissingLog{}, err
	}
	all := m.log.Starts()
	for _, start := range all[:min(len(all), int(c.cfg.Load().Files.OpenFiles), vfs.OpenFileLimit()/pinnedShare)] {
		_ = m.log.Pin(start) // The next call tries again.
	}
	for _, start := range starts {
		found.Lost = append(found.Lost, m.log.Path(start))
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	found.Blank = slices.Sorted(maps.Keys(m.blank))
	clear(m.blank)
	return found, nil
}
