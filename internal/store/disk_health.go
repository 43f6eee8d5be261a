// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"errors"
	"syscall"
	"time"

	"github.com/goddard-mq/goddard/internal/store/commitlog"
	"github.com/goddard-mq/goddard/internal/store/retention"
)

// DiskHealth is how well the disk of a store works. Counts and times are totals since Open.
type DiskHealth struct {
	Writes, Syncs       int64 // of the log
	WriteTime, SyncTime time.Duration
	FailedReads         int64 // of log and queues
	NoDescriptors       bool  // no file can be opened now
	// UsedPercent is how full the fullest disk is. Above LimitPercent, messages are removed early or refused.
	UsedPercent, LimitPercent int
}

// ProbeDisk reads from the disk and returns its health. It blocks while the disk hangs, which Stuck reports. Calls must not overlap.
func (s *Store) ProbeDisk() DiskHealth {
	err := s.log.Probe()
	stats, cfg := &s.log.Stats, &s.config().Retention
	_, clean, limit := cfg.DiskLevels()
	if cfg.CleanForcibly {
		limit = min(limit, clean)
	}
	log, queues := s.cleaner.DiskUsage()
	return DiskHealth{
		Writes: stats.Writes.Load(), WriteTime: time.Duration(stats.WriteTime.Load()),
		Syncs: stats.Syncs.Count(commitlog.SyncBounds), SyncTime: time.Duration(stats.Syncs.Sum()),
		FailedReads: s.handles.FailedReads(), NoDescriptors: errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE),
		UsedPercent: max(retention.UsedPercent(log), retention.UsedPercent(queues)), LimitPercent: limit,
	}
}
