// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package backup

// This file compresses the log files of a restore, so that a log that fitted the disk of its master fits an equal one.

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/disk/segment"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/store/retention"
)

// withLog calls use with the log files that are written so far.
func (r *storeRestore) withLog(use func(*segment.Files) error) error {
	handles := segment.NewHandles(vfs.OS, 8)
	files, err := segment.OpenLog(handles, r.g.FileBytes, 0, []string{r.logDir()}, nil)
	if err == nil {
		err = use(files)
		files.Close()
	}
	return errors.Join(err, handles.Close())
}

// compressLog compresses the full log files that a broker would: those whose messages are old enough, and all while the
// disk is short of space. newest is the store time of the last record in the file that begins at a physical offset.
func (r *storeRestore) compressLog(ctx context.Context, cfg *store.Config, start int64, newest time.Time) error {
	if r.g.Format < dataformat.V11 || cfg.CompressAfter < 0 { // The previous version may have to read the directory.
		return nil
	}
	disk, err := vfs.OS.Usage(r.logDir())
	short := err == nil && retention.UsedPercent(&disk) >= cfg.Retention.ShortPercent()
	if !short && time.Since(newest) < cfg.CompressAfter {
		return nil
	}
	return r.withLog(func(files *segment.Files) error {
		for _, f := range files.Infos() {
			if f.Start < r.compressedBelow || f.Start > start || f.Start+r.g.FileBytes >= r.g.LogEnd {
				continue
			}
			if err := files.Compress(f.Start, segment.Hooks{Pace: func(_, _ int64) error { return ctx.Err() }}); err != nil {
				return fmt.Errorf("compress %s: %w", files.Path(f.Start), err)
			}
			r.compressedBelow = f.Start + r.g.FileBytes
		}
		return nil
	})
}

// markCompressed raises the format of the directory if its log has a compressed file, so earlier releases refuse it.
func (r *storeRestore) markCompressed() error {
	return r.withLog(func(files *segment.Files) error {
		if !slices.ContainsFunc(files.Infos(), func(f segment.Info) bool { return f.Compressed }) {
			return nil
		}
		format, err := dataformat.Open(dataformat.Options{FS: vfs.OS, Root: r.root})
		if err != nil {
			return err
		}
		return format.InheritCompression()
	})
}
