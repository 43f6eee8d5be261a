// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package backup

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/archive"
	"github.com/goddard-mq/goddard/internal/disk/segment"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

func (r *storeRestore) logDir() string { return filepath.Join(r.root, "commitlog") }

// writeLog writes the files of the log that an earlier attempt has not completed.
func (r *storeRestore) writeLog(ctx context.Context, cfg *store.Config) error {
	g, chunks := r.g, r.g.Chunks
	var written []int64
	if err := r.withLog(func(files *segment.Files) error { written = files.Starts(); return nil }); err != nil {
		return err
	}
	for start := g.LogBegin; start < g.LogEnd || start == g.LogBegin; start += g.FileBytes {
		n := 0
		for n < len(chunks) && chunks[n].From < start+g.FileBytes {
			n++
		}
		if slices.Contains(written, start) {
			for _, c := range chunks[:n] {
				r.o.Progress.Done.Add(c.Size)
			}
		} else if err := r.writeLogFile(ctx, cfg, start, chunks[:n]); err != nil {
			return err
		}
		chunks = chunks[n:]
	}
	return vfs.SyncDirs(vfs.OS, r.logDir())
}

// writeLogFile writes a file under another name, and renames it when it is complete and on disk. It then
// compresses the files that are due.
func (r *storeRestore) writeLogFile(ctx context.Context, cfg *store.Config, start int64, chunks []Chunk) error {
	f, err := os.Create(filepath.Join(r.root, "commitlog.part"))
	if err != nil {
		return err
	}
	w := logWriter{Writer: bufio.NewWriterSize(f, 1<<20), at: start}
	for i := 0; i < len(chunks) && err == nil; i++ {
		err = r.writeChunk(ctx, &w, chunks[i])
	}
	if err == nil {
		err = w.finish(start+r.g.FileBytes, r.g.LogEnd)
	}
	if err == nil {
		err = errors.Join(f.Truncate(r.g.FileBytes), f.Sync())
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return err
	}
	if err := os.Rename(f.Name(), filepath.Join(r.logDir(), segment.Name(start))); err != nil {
		return err
	}
	return r.compressLog(ctx, cfg, start, time.UnixMilli(w.lastTime))
}

func (r *storeRestore) writeChunk(ctx context.Context, w *logWriter, c Chunk) error {
	blocks, err := r.o.Archive.Read(ctx, c.Ref, archive.Log)
	if err != nil {
		return err
	}
	for _, block := range blocks {
		if err := eachRecord(block, max(c.From, w.at), c.To, w.add); err != nil {
			return fmt.Errorf("write the records of %s: %w", c.Name, err)
		}
	}
	r.o.Progress.Done.Add(c.Size)
	r.o.Progress.Copied.Add(c.Size)
	return nil
}

// logWriter writes records at their physical offsets.
type logWriter struct {
	*bufio.Writer
	at       int64 // physical offset
	lastTime int64 // store time of the last record, ms
}

func (w *logWriter) add(record []byte, r *message.Record) error {
	w.lastTime = r.StoreTimestamp
	if err := w.fill(r.PhysicalOffset); err != nil {
		return err
	}
	w.at += int64(len(record))
	_, err := w.Write(record)
	return err
}

// maxFiller is the size of the largest record that replaces damaged ones.
const maxFiller = 1 << 20

// fill writes records that belong to no queue up to a physical offset. They replace records that were damaged at the broker. Recovery would
// take a gap for the end of the log.
func (w *logWriter) fill(to int64) error {
	host := netip.AddrPortFrom(netip.IPv4Unspecified(), 0)
	for w.at < to {
		r := message.Record{SysFlag: message.TransactionRollback, PhysicalOffset: w.at, StoreTimestamp: w.lastTime, BornHost: host, StoreHost: host, Topic: []byte("-")}
		size, least := to-w.at, int64(message.RecordSize(&r))
		if size < least {
			return fmt.Errorf("no record fits between the physical offsets %d and %d", w.at, to)
		}
		if size > maxFiller+least {
			size = maxFiller
		}
		r.Body = make([]byte, size-least)
		if _, err := w.Write(message.AppendRecord(nil, &r)); err != nil {
			return err
		}
		w.at += size
	}
	return nil
}

// finish completes a file that ends at fileEnd.
func (w *logWriter) finish(fileEnd, logEnd int64) (err error) {
	if logEnd < fileEnd {
		err = w.fill(logEnd)
	} else {
		_, err = w.Write(binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(nil, uint32(fileEnd-w.at)), message.MagicBlank))
	}
	return errors.Join(err, w.Flush())
}
