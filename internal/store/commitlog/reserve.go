// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package commitlog

import (
	"errors"
	"fmt"
	"log/slog"
)

// reserve creates files and reserves their blocks up to off at least, so that a later write cannot find the disk full (if
// the file system supports this). The files stay open until they are full and synced, so that writing and syncing them needs
// no further file descriptor. The error is a prepareError.
func (l *Log) reserve(off int64) error {
	l.reserving.Lock()
	defer l.reserving.Unlock()
	for at := l.reserved.Load(); at < off; at = l.reserved.Load() {
		if !l.files.Has(at) {
			if err := l.create(at); err != nil {
				return prepareError{err}
			}
		}
		if err := l.files.Pin(at); err != nil {
			return prepareError{fmt.Errorf("open log file %s: %w", l.files.Path(at), err)}
		}
		end := min(at+max(l.cfg.PreallocateBytes, 1), l.files.Start(at)+l.cfg.FileSize)
		if err := l.files.Allocate(at, end-at); err != nil {
			return prepareError{fmt.Errorf("reserve %d bytes in %s: %w", end-at, l.files.Path(at), err)}
		}
		l.reserved.Store(end)
	}
	return nil
}

// zeroBytes is how much writeZeros writes at a time.
const zeroBytes = 256 << 10

var zeros [zeroBytes]byte

// writeZeros fills up to 256 KiB after the batch g with zeros, to make later syncs faster. It does so only with sync
// flush. The caller holds Log.writing.
//
// The first sync of a preallocated disk block takes twice as long as later ones, because the file system must also
// record that the block is now in use. With the zeros, one sync pays this cost for many blocks, and the syncs of the
// records that follow are fast.
func (l *Log) writeZeros(g *group) error {
	if g.end-g.begin > zeroBytes/4 {
		// Write no zeros for a large batch, or soon after one. Large batches fill the 256 KiB in a few syncs, so the
		// zeros would cost more time than they save.
		l.zeroed = max(l.zeroed, g.end+zeroBytes)
	}
	// No zeros are needed until a batch ends beyond l.zeroed. The part before that offset already has zeros, was
	// skipped because of a large batch, or holds records that Log.Keep protects.
	if !l.cfg.Sync || g.end <= l.zeroed {
		return nil
	}
	end := min(g.end+zeroBytes, l.reserved.Load(), l.files.Start(g.end)+l.cfg.FileSize)
	if end > g.end {
		if err := l.files.WriteAt(zeros[:end-g.end], g.end); err != nil {
			return fmt.Errorf("write zeros at %d of the commit log: %w", g.end, err)
		}
	}
	l.zeroed = end
	return nil
}

// create creates the log file that contains off, and makes its name and size durable. Otherwise a power cut could remove the
// file with records that were synced. If a step fails, the file is removed: the next attempt must not rely on a sync after a
// failed one.
func (l *Log) create(off int64) error {
	err := l.files.Create(off)
	if err == nil {
		err = l.files.Datasync(off)
	}
	if err == nil {
		err = l.files.SyncDirs()
	}
	if err == nil {
		return nil
	}
	if l.files.Has(off) {
		err = errors.Join(err, l.files.Remove(off))
	}
	return fmt.Errorf("create log file %s: %w", l.files.Path(off), err)
}

// allocateLoop creates log files and reserves their disk space before they are needed, at most one file in advance. So
// a write that a client waits for normally does not have to allocate space, and does not fail because the disk is full.
func (l *Log) allocateLoop() {
	for {
		select {
		case <-l.done:
			return
		case <-l.wakeAllocator:
		}
		switch err := l.reserveAhead(); {
		case err == nil:
			l.prepareFailed.Resolved(l.cfg.Logger, "the next log file can be prepared again")
		case !noSpace(err): // a full disk is logged elsewhere
			l.prepareFailed.Failed(l.cfg.Logger, slog.LevelWarn, "cannot prepare the next log file; messages will be refused when the current one is full",
				"err", err, "remedy", remedy(err))
		}
	}
}

// reserveAhead reserves the next blocks. Writes to the file wait meanwhile, and the file system may have to read from the disk for it. So with
// async flush it waits for the end of a sync, which keeps the disk busy for long.
func (l *Log) reserveAhead() error {
	if !l.cfg.Sync {
		l.syncing.Lock()
		defer l.syncing.Unlock()
	}
	end := l.written.Load()
	return l.reserve(min(end+l.cfg.PreallocateBytes, l.files.Start(end)+2*l.cfg.FileSize))
}

// Retry ends ErrSuspended if there are a file and disk space for the next records.
func (l *Log) Retry() {
	if !errors.Is(l.Writable(), ErrSuspended) {
		return
	}
	l.writing.Lock()
	defer l.writing.Unlock()
	if err := l.eraseLeftover(); err != nil {
		l.logSuspended(err)
		return
	}
	// Reserve enough for the largest group, so that the next one does not fail at once.
	if err := l.reserve(l.written.Load() + min(l.cfg.PreallocateBytes, l.cfg.PendingBytes)); err != nil {
		l.logSuspended(err)
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if errors.Is(l.refusal, ErrSuspended) {
		l.refusal = nil
		l.suspended.Resolved(l.cfg.Logger, "the commit log can be written again: messages are accepted")
	}
}
