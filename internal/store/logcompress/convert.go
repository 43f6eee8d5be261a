// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package logcompress

// This file compresses or unpacks one file.

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/segment"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/store/retention"
)

var (
	errDamaged  = errors.New("it is damaged")
	errNoRoom   = errors.New("the disk has no room for the copy")
	errSettings = errors.New("the file is no longer due")
)

const (
	// copyPercent is the usage of the disk up to which a compressed copy may fill it. The rest is for the progress of
	// consumers.
	copyPercent = 97
	// pendingFiles is the number of originals whose space may be outstanding. With more, the work waits for a spacePause.
	pendingFiles = 2
	spacePause   = 250 * time.Millisecond
)

// conversion is a job in progress.
type conversion struct {
	*Compressor
	job
	ctx     context.Context
	dir     string
	device  uint64
	pacer   pacer
	written int64 // is the size of the copy so far
}

// convert blocks until it has the turn for a disk, and then does a job.
func (c *Compressor) convert(ctx context.Context, j job, device uint64) error {
	if c.o.Cleaner.Removals().State().Pending >= pendingFiles*c.files.FileSize() {
		sleep.For(ctx, spacePause)
		return nil
	}
	if !c.o.Turns.BeginLaterCopy(ctx, device) {
		return ctx.Err()
	}
	v := &conversion{Compressor: c, job: j, ctx: ctx, dir: filepath.Dir(c.files.Path(j.start)), device: device}
	v.pacer.begin()
	var err error
	if j.unpack {
		err = v.unpackFile()
	} else {
		err = v.compressFile()
	}
	c.o.Turns.EndCopy(device)
	c.o.Cleaner.MeasureDisks()
	return err
}

func (v *conversion) compressFile() error {
	if err := v.checkRoom(0, copyPercent); err != nil {
		return err
	}
	return v.files.Compress(v.start, segment.Hooks{Pace: v.step, Replace: v.replace})
}

// prepare does what must precede the use of a compressed copy. It comes last, so that a file which does not shrink is
// hardly read, and raises no format.
func (v *conversion) prepare() error {
	end := v.start + v.files.FileSize()
	var stopped error
	err := v.o.Log.Verify(v.start, end, func() error {
		stopped = v.rest()
		return stopped
	})
	if stopped != nil {
		return stopped
	}
	if err != nil {
		return fmt.Errorf("%w: %w", errDamaged, err)
	}
	if err := v.o.Log.Checkpoint(end); err != nil {
		return fmt.Errorf("write a checkpoint: %w", err)
	}
	return v.o.Format.MarkCompressed()
}

func (v *conversion) unpackFile() error {
	if err := v.checkRoom(v.files.FileSize(), v.unpackPercent()); err != nil {
		return err
	}
	if err := v.files.Unpack(v.start, segment.Hooks{Pace: v.step, Replace: v.replace}); err != nil {
		return err
	}
	if after, _ := v.o.Config(); after < 0 && v.o.Cleaner.LogSizes().Compressed == 0 {
		v.o.Logger.Info("all log files are unpacked")
	}
	return nil
}

// unpackPercent returns the usage of the disk up to which files are unpacked. It lies below the usage at which stale
// messages go, and below that at which backlogs shrink or are refused.
func (v *conversion) unpackPercent() int {
	_, levels := v.o.Config()
	_, clean, refuse := levels.DiskLevels()
	return min(clean-3, refuse*5/6) - 1
}

// checkRoom returns errNoRoom if some more bytes would fill the disk above a usage in percent.
func (v *conversion) checkRoom(bytes int64, percent int) error {
	disk, err := v.o.FS.Usage(v.dir)
	if err != nil {
		return err
	}
	after := vfs.Usage{Total: disk.Total, Free: disk.Free - bytes, Available: disk.Available - bytes}
	if after.Available <= 0 || retention.UsedPercent(&after) > percent {
		return errNoRoom
	}
	return nil
}

// replace replaces the original with the finished copy, and watches whether that frees space.
func (v *conversion) replace(original string, do func() error) error {
	if !v.unpack {
		if err := v.prepare(); err != nil {
			return err
		}
	}
	return v.o.Cleaner.Removals().RemoveFull(v.ctx, original, do)
}

// step is called between the steps of a copy, with its size so far.
func (v *conversion) step(_, written int64) error {
	grown := written - v.written
	v.written = written
	var err error
	switch {
	case grown == 0:
	case v.unpack: // The copy stays, so it counts as used space.
		err = v.checkRoom(v.files.FileSize()-written, v.unpackPercent())
	default:
		v.o.Turns.Wrote(v.device, grown)
		err = v.checkRoom(0, copyPercent)
	}
	if err != nil {
		return err
	}
	return v.rest()
}

// rest leaves the processor to others, unless space is short or a move waits. It returns an error if the job must end.
func (v *conversion) rest() error {
	after, _ := v.o.Config()
	if after < 0 && !v.unpack {
		return errSettings
	}
	v.pacer.rest(v.ctx, v.urgent)
	return v.ctx.Err()
}

func (v *conversion) urgent() bool {
	return (!v.unpack && v.o.Cleaner.ShortOfSpace()) || v.o.Turns.Awaited(v.device)
}
