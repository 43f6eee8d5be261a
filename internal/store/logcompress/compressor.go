// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package logcompress

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/copyturn"
	"github.com/goddard-mq/goddard/internal/disk/segment"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/store/retention"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// Log is what a Compressor needs of the commit log. Offsets are physical.
type Log interface {
	Files() *segment.Files
	// Max returns the end of what is written.
	Max() int64
	// Delivered returns the end of the records that are confirmed, and in their queues.
	Delivered() int64
	// StoreTime returns the store time, in ms, of the record at an offset.
	StoreTime(offset int64) (ms int64, err error)
	// Checkpoint returns when a checkpoint covers all records below an offset.
	Checkpoint(offset int64) error
	// Verify returns an error if a record in [from, limit) is damaged. It calls step about once for each MiB, and
	// returns its error.
	Verify(from, limit int64, step func() error) error
}

// Format is the data format of a store's directory. It is a *dataformat.Gate.
type Format interface {
	// MayCompress reports whether the directory may get compressed files. It does not block.
	MayCompress() bool
	// MarkCompressed is called before a file is replaced with a compressed one.
	MarkCompressed() error
}

// Options are the settings and dependencies of a Compressor.
type Options struct {
	// Config returns compressLogAfter, and the settings of retention.
	Config  func() (after time.Duration, levels *retention.Config)
	Logger  *slog.Logger
	FS      vfs.FS
	Clock   retention.Clock
	Log     Log
	Cleaner *retention.Cleaner
	Turns   *copyturn.Turns
	Format  Format // is nil if the files must stay as they are
}

// Compressor compresses and unpacks the files of a log. Its methods may be called concurrently.
type Compressor struct {
	o     Options
	files *segment.Files
	wake  chan struct{}
	// copiedFile is the start of the file for which PaceCopy has last looked at the disk.
	copiedFile atomic.Int64
	fault      faultlog.Fault
	roomFault  faultlog.Fault

	mu vsync.Mutex
	// fullAt has the time at which a plain file became full, and retryAt the earliest time for another attempt after a
	// failure. Their keys are the starts of the files.
	fullAt, retryAt map[int64]time.Time
}

// New returns a Compressor. The caller must call Run, and must call Check about once a second.
func New(o Options) *Compressor {
	c := &Compressor{
		o:       o,
		files:   o.Log.Files(),
		wake:    make(chan struct{}, 1),
		fullAt:  map[int64]time.Time{},
		retryAt: map[int64]time.Time{},
	}
	c.copiedFile.Store(-1)
	return c
}

// job is a file to be compressed or unpacked.
type job struct {
	start  int64
	unpack bool
}

// Check starts the work that is due. It reports whether a broker on the log's disk has files to compress.
func (c *Compressor) Check() (pending bool) {
	j, due := c.next()
	if due {
		select {
		case c.wake <- struct{}{}:
		default:
		}
	}
	disk, _ := c.o.Cleaner.DiskUsage()
	return (due && !j.unpack) || (disk != nil && c.o.Turns.Compressing(disk.Device))
}

// next returns the oldest file that is due.
func (c *Compressor) next() (j job, due bool) {
	after, _ := c.o.Config()
	if c.o.Format == nil || (after >= 0 && !c.o.Format.MayCompress()) || c.o.Cleaner.Removals().State().KeepsDeleted {
		return j, false
	}
	files := c.files.Infos()
	anyAge := after == 0 || c.o.Cleaner.ShortOfSpace()
	delivered, end := c.o.Log.Delivered(), c.o.Log.Max()
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	maps.DeleteFunc(c.retryAt, func(_ int64, at time.Time) bool { return !now.Before(at) })
	maps.DeleteFunc(c.fullAt, func(start int64, _ time.Time) bool {
		f, ok := c.files.Info(start)
		return !ok || !f.Compressible
	})
	for _, f := range files {
		_, failed := c.retryAt[f.Start]
		switch {
		case failed:
		case after < 0 || f.Start+c.files.FileSize() > end: // After a truncation, appends need a plain file to be quick.
			if f.Compressed {
				return job{start: f.Start, unpack: true}, true
			}
		// A file is full when a later one has a record.
		case f.Compressible && f.Start+c.files.FileSize() < delivered && (anyAge || c.ageLocked(f.Start) >= after):
			return job{start: f.Start}, true
		}
	}
	return j, false
}

// ageLocked returns how long a file has been full. The first record of the next file shows that. If that record is damaged
// or lies in the future, the age counts from now.
func (c *Compressor) ageLocked(start int64) time.Duration {
	now := c.o.Clock.Now()
	at, known := c.fullAt[start]
	if !known {
		at = now
		if ms, err := c.o.Log.StoreTime(start + c.files.FileSize()); err == nil && ms < now.UnixMilli() {
			at = time.UnixMilli(ms)
		}
		c.fullAt[start] = at
	}
	return now.Sub(at)
}

// Run does the work until ctx ends.
func (c *Compressor) Run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.wake:
			c.work(ctx)
		}
	}
}

// work converts files until none is due.
func (c *Compressor) work(ctx context.Context) {
	endCompressing := func() {}
	defer func() {
		endCompressing()
		c.o.Cleaner.MeasureDisks() // So retention learns that the work has caught up.
	}()
	for j, due := c.next(); due && ctx.Err() == nil; j, due = c.next() {
		disk, err := c.o.FS.Usage(filepath.Dir(c.files.Path(j.start)))
		if err != nil {
			c.failed(j, err)
			continue
		}
		endLast := endCompressing
		endCompressing = func() {}
		if !j.unpack {
			endCompressing = c.o.Turns.BeginCompressing(disk.Device)
		}
		endLast()
		if err := c.convert(ctx, j, disk.Device); err != nil && ctx.Err() == nil {
			c.failed(j, err)
		}
	}
}

const (
	// A file is tried again after retryPause, or after damagePause if it has damage. An attempt reads the whole file,
	// and scrubbing needs time to repair it.
	retryPause  = 30 * time.Second
	damagePause = time.Hour
)

// failed notes that a job must wait. Removals for lack of space do not wait for it meanwhile.
func (c *Compressor) failed(j job, err error) {
	pause := retryPause
	path := c.files.Path(j.start)
	switch {
	case errors.Is(err, errSettings):
		return
	case !c.files.Has(j.start), errors.Is(err, segment.ErrChanged):
	case j.unpack && errors.Is(err, errNoRoom):
		if after, _ := c.o.Config(); after >= 0 {
			break
		}
		c.roomFault.Failed(c.o.Logger, slog.LevelWarn,
			"log files stay compressed, because the disk has no room to unpack them: add space, or wait until they expire",
			"files", c.o.Cleaner.LogSizes().Compressed)
	case j.unpack:
		c.fault.FailedWith(c.o.Logger, slog.LevelWarn, "cannot unpack a log file, retrying", err, "file", path, "err", err)
	default:
		if errors.Is(err, errDamaged) {
			pause = damagePause
		}
		c.fault.FailedWith(c.o.Logger, slog.LevelWarn, "cannot compress a log file, retrying", err, "file", path, "err", err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	at := time.Now().Add(pause)
	c.retryAt[j.start] = at
	if after, _ := c.o.Config(); errors.Is(err, errNoRoom) && j.unpack == (after < 0) { // The other files on this disk would fail too.
		for _, start := range c.files.Starts() {
			if filepath.Dir(c.files.Path(start)) == filepath.Dir(path) && c.retryAt[start].Before(at) {
				c.retryAt[start] = at
			}
		}
	}
}
