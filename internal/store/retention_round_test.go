// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"sync/atomic"
	"testing"
	"time"
)

func TestRaisedLimitEndsTheRoundOfCleaning(t *testing.T) {
	t.Parallel()
	cfg := hourly(t.TempDir(), time.Hour)
	cfg.Retention.ReservedBytes = 1
	var s *Store
	s = open(t, cfg, func(d *Deps) {
		owner(d).expired = func([]Removal, Cause) { // after the first file
			cfg.Retention.ReservedBytes = 0
			if err := s.Reconfigure(cfg); err != nil {
				t.Error(err)
			}
		}
	})
	fillFiles(t, s, 200)
	files := s.log.Files().Len()
	s.cleaner.Clean(t.Context())
	if got := s.log.Files().Len(); files < 4 || got != files-1 {
		t.Errorf("%d of %d files are left, want all but one", got, files)
	}
}

// Tiered storage looks into the queues to find out whether a log file is needed.
func TestLogFileStaysUntilItsMessagesAreDelivered(t *testing.T) {
	t.Parallel()
	cfg := hourly(t.TempDir(), time.Hour)
	cfg.Retention.ReservedBytes = 1
	var s *Store
	var checked atomic.Bool
	s = open(t, cfg, func(d *Deps) {
		owner(d).OnArrival = func(a Arrival) {
			if a.PhysicalOffset == cfg.LogFileBytes && s.Released() < a.PhysicalOffset && !checked.Swap(true) {
				s.cleaner.Clean(t.Context())
			}
		}
	})
	fillFiles(t, s, 50)
	if begin, _ := s.LogRange(); !checked.Load() || begin > 0 {
		t.Errorf("cleaned during the delivery: %v; the log begins at %d", checked.Load(), begin)
	}
}
