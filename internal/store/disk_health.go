// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"crypto/rand"
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/segment"
	"github.com/goddard-mq/goddard/internal/store/commitlog"
	"github.com/goddard-mq/goddard/internal/store/retention"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// DiskHealth is how well the disk of a store works. Counts and times are totals since Open.
type DiskHealth struct {
	Writes, Syncs       int64 // of the log
	WriteTime, SyncTime time.Duration
	FailedReads         int64 // of log and queues
	NoDescriptors       bool  // no file can be opened now
	// UsedPercent is how full the fullest disk is. Above LimitPercent, messages are removed early or refused.
	UsedPercent, LimitPercent int
	// WantedBegin is the physical offset at which the log should begin because the disk is too full, or 0.
	WantedBegin int64
	// CannotFree is true if the disk is above LimitPercent, and removing files frees no space on it.
	CannotFree bool
}

// Disk reports the health and the free space of the disks of a store.
type Disk struct {
	cfg     *vsync.Pointer[Config]
	log     *commitlog.Log
	handles *segment.Handles
	cleaner *retention.Cleaner
}

// Probe reads from the disk and returns its health. It blocks while the disk hangs, which Stuck reports. Calls must not overlap.
func (d *Disk) Probe() DiskHealth {
	err := d.log.Probe()
	stats, cfg := &d.log.Stats, &d.cfg.Load().Retention
	_, clean, limit := cfg.DiskLevels()
	if cfg.CleanForcibly {
		limit = min(limit, clean)
	}
	log, queues := d.cleaner.DiskUsage()
	return DiskHealth{
		Writes: stats.Writes.Load(), WriteTime: time.Duration(stats.WriteTime.Load()),
		Syncs: stats.Syncs.Count(commitlog.SyncBounds), SyncTime: time.Duration(stats.Syncs.Sum()),
		FailedReads: d.handles.FailedReads(), NoDescriptors: errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE),
		UsedPercent: max(retention.UsedPercent(log), retention.UsedPercent(queues)), LimitPercent: limit,
		WantedBegin: d.cleaner.WantedBegin(),
		CannotFree:  d.cleaner.CannotFree(),
	}
}

// Failed returns the I/O error after which the log accepts nothing until it is opened again, or nil. Its last records may not be on disk.
func (d *Disk) Failed() error { return d.log.Err() }

// testWriteBytes is larger than the usual chunk of a thin volume, so that a test needs space that the volume has not mapped.
const testWriteBytes = 1 << 20

// TestWrite writes, syncs and removes a file beside the newest file of the log. It blocks while the disk hangs.
func (d *Disk) TestWrite() error {
	fsys := d.handles.FS()
	path := filepath.Join(filepath.Dir(d.log.Files().Path(d.log.Max())), ".write-test")
	f, err := fsys.Open(path, os.O_RDWR|os.O_CREATE|os.O_TRUNC)
	if err != nil {
		return err
	}
	data := make([]byte, testWriteBytes)
	_, _ = rand.Read(data) // It never fails. Random bytes cannot be compressed.
	if _, err = f.WriteAt(data, 0); err == nil {
		err = f.Datasync()
	}
	return errors.Join(err, f.Close(), fsys.Remove(path))
}

// Stuck returns how long the current write, sync or probe of the log has taken so far, or 0 if there is none.
func (d *Disk) Stuck() time.Duration {
	return max(d.log.WriteElapsed(), d.log.SyncElapsed(), d.log.ProbeElapsed())
}

// RoomFor returns an error if the disk lacks the space for a number of further bytes in the log, see retention.Cleaner.RoomFor.
func (d *Disk) RoomFor(bytes int64) error { return d.cleaner.RoomFor(bytes) }
