// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package commitlog

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"sort"
	"syscall"
	"time"
)

// commitRounds is the maximum number of writes in one call of Commit. Commit also writes the records that other
// goroutines append during the call, so under steady load it would otherwise never return. After this many writes,
// Commit leaves the rest to the background goroutine tickLoop.
const commitRounds = 8

// Commit starts the writing of the records that were appended so far.
//
// With async flush, Commit normally writes them itself. If another goroutine is already writing, Commit returns at
// once, and the records are written after that goroutine has finished.
//
// With sync flush, or if messages must wait for followers, Commit only wakes the background goroutine writeLoop.
func (l *Log) Commit() {
	if l.waiting.Load() == 0 {
		return
	}
	if l.cfg.Sync || l.releaser.waits() {
		wake(l.wakeWriter)
		return
	}
	for round := 0; l.waiting.Load() > 0; round++ {
		if round == commitRounds {
			wake(l.commitNow)
			return
		}
		if !l.writing.TryLock() {
			// If another Commit holds the lock, it will write the waiting records. But the lock may be held by a method
			// such as Drain, which would leave them unwritten. So schedule a new call of Commit in the background.
			l.scheduleCommit()
			return
		}
		if g := l.takePending(); g != nil {
			_ = l.writeAndFinish(g) // writeAndFinish has reported any error to the senders of the records.
		}
		l.writing.Unlock()
	}
}

// writeAndFinish writes a batch of records to the log files. The records then become readable, either at once or after
// the followers have confirmed them.
//
// If the write fails, writeAndFinish notifies the senders of the records and returns the error. The caller holds
// Log.writing.
func (l *Log) writeAndFinish(g *group) error {
	if err := l.write(g); err != nil {
		l.writeFailed(g, err)
		return err
	}
	l.stored(g)
	l.finishBatch(g)
	if !l.flushing.Load() && l.flushing.CompareAndSwap(false, true) {
		wake(l.wakeFlusher)
	}
	return nil
}

// stored passes a batch of records to the callback Config.Stored, with which the message store saves their checksums.
// The batch has been written, and with sync flush also synced. The caller holds Log.writing.
func (l *Log) stored(g *group) {
	if l.cfg.Stored != nil {
		l.cfg.Stored(g.entries)
	}
}

// deliver makes a batch of records visible to readers, and reports the given status to their senders.
func (l *Log) deliver(g *group, status Status) {
	l.confirmed.Store(g.end)
	l.cfg.Dispatch(g.entries, g.end)
	l.notifyWaiters(g, status, nil)
	l.delivered.Store(g.end)
	l.recycleGroup(g)
}

// write writes a batch of records to the files of the log. If it cannot create a file or reserve disk space for the
// batch, it writes nothing, and the error has the type prepareError.
func (l *Log) write(g *group) error {
	l.writeFrom.Store(max(int64(time.Since(l.epoch)), 1))
	defer func() {
		l.Stats.Writes.Add(1)
		l.Stats.WriteTime.Add(int64(l.WriteElapsed()))
		l.writeFrom.Store(0)
	}()
	if g.end > l.reserved.Load() {
		if err := l.reserve(g.end); err != nil {
			return err
		}
	}
	if g.end > l.reserved.Load()-l.cfg.PreallocateBytes/2 {
		wake(l.wakeAllocator)
	}
	if err := l.writeZeros(g); err != nil {
		return err
	}
	// This takes one pwrite system call for each chunk that holds a part of the batch.
	for _, s := range g.spans {
		if err := l.files.WriteAt(s.chunk.mem[s.from:s.to], s.chunk.base.Load()+int64(s.from)); err != nil {
			return fmt.Errorf("write the commit log at %d: %w", s.chunk.base.Load()+int64(s.from), err)
		}
	}
	l.summarize(g)
	for _, s := range g.spans {
		s.chunk.readable.Store(int64(s.to))
	}
	l.written.Store(g.end)
	// Remember the store time of the newest written record. Log.Flushed reports that time once the record is synced.
	//
	// Ignore an entry without a store time. A follower creates such an entry as a placeholder for a message that was
	// lost in a damaged part of the master's log.
	if n := len(g.entries); n > 0 && g.entries[n-1].StoreTimestamp > 0 {
		l.lastTime.Store(g.entries[n-1].StoreTimestamp)
	}
	awaited := g.requests > 0 && l.releaser.waits()
	forwarded := awaited && l.cfg.Forward != nil && l.cfg.Forward()
	if !forwarded && l.cfg.Written != nil {
		l.cfg.Written(g.begin, g.end)
	}
	g.wokeSenders = awaited && !forwarded
	return nil
}

// summarize passes the records of a written batch to Config.Summarize, chunk by chunk. It skips copied records.
func (l *Log) summarize(g *group) {
	if l.cfg.Summarize == nil || g.requests == 0 {
		return
	}
	entries := g.entries
	for _, s := range g.spans {
		end := s.chunk.base.Load() + int64(s.to)
		n := sort.Search(len(entries), func(i int) bool { return entries[i].PhysicalOffset >= end })
		l.cfg.Summarize(s.chunk.mem[s.from:s.to], entries[:n])
		entries = entries[n:]
	}
}

// writeFailed reports a write error to the senders of a batch of records, and makes the log refuse new records. If the
// error is temporary, such as a full disk, the log can resume later (see Log.Retry).
func (l *Log) writeFailed(g *group, err error) {
	if !temporary(err) {
		l.fail(err)
		l.notifyWaiters(g, ServiceNotAvailable, err)
		return
	}
	// Remove the batch and all later records from memory, as if they had never been appended. That is safe, because
	// none of these records was acknowledged or visible to readers.
	suspended := fmt.Errorf("%w: %w", ErrSuspended, err)
	l.mu.Lock()
	late := l.takePendingLocked()
	if l.refusal == nil {
		l.refusal = suspended
	}
	for _, undo := range []*group{late, g} {
		if undo == nil {
			continue
		}
		for i := len(undo.entries) - 1; i >= 0; i-- {
			undo.entries[i].undoLocked()
		}
	}
	l.pos = g.begin
	l.chunk = l.tail.rewind(g.begin)
	l.mu.Unlock()
	// Erase the bytes that the failed write may have left in the file, but only if the batch ends after l.reappendEnd.
	// Up to that offset, the file holds records from before a restart, and the failed write was only writing them a
	// second time. Erasing them would lose messages. (See "Restart with replication" in package store.)
	nothingWritten := errors.As(err, new(prepareError))
	if !nothingWritten && g.end > l.reappendEnd {
		l.leftoverEnd = g.end
		_ = l.eraseLeftover() // If this fails, Log.Retry erases the bytes before the log accepts records again.
	}
	l.logSuspended(err)
	l.notifyWaiters(g, ServiceNotAvailable, suspended)
	if late != nil {
		l.notifyWaiters(late, ServiceNotAvailable, suspended)
	}
}

// eraseLeftover erases the bytes that a failed write has left in the file after the end of the log. The caller holds
// Log.writing.
//
// The next write may be too short to overwrite all of these bytes. For example, if the failed write left 1,000 bytes
// and the next write has 300, then 700 old bytes would follow the new records. Recovery could take them for records.
func (l *Log) eraseLeftover() error {
	if l.leftoverEnd == 0 {
		return nil
	}
	l.syncing.Lock()
	defer l.syncing.Unlock()
	l.reserving.Lock()
	defer l.reserving.Unlock()
	if err := l.zeroFrom(l.written.Load(), l.leftoverEnd); err != nil {
		return err
	}
	l.leftoverEnd = 0
	return nil
}

func (l *Log) logSuspended(err error) {
	l.suspended.Failed(l.cfg.Logger, slog.LevelError, ErrSuspended.Error(), "err", err, "remedy", remedy(err))
}

// prepareError means that a write to the log could not begin, because creating a log file or reserving disk space has
// failed, for example for lack of file descriptors, memory or permission. No byte of the records was written.
type prepareError struct{ error }

func (e prepareError) Unwrap() error { return e.error }

// temporary reports whether the log can continue after a write has failed with err. The log can continue if the write
// had not begun, or if disk space or memory was lacking. After any other error, it is unknown what the write has left
// on the disk.
func temporary(err error) bool {
	var before prepareError
	return errors.As(err, &before) || noSpace(err) || errors.Is(err, syscall.ENOMEM)
}

func noSpace(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}

// remedy returns advice for the operator on how to fix a failed write to the commit log, such as "raise the disk
// quota".
func remedy(err error) string {
	switch {
	case errors.Is(err, syscall.EMFILE):
		return "raise the limit of open files of this process (ulimit -n, LimitNOFILE)"
	case errors.Is(err, syscall.ENFILE):
		return "raise the machine's limit of open files (fs.file-max)"
	case errors.Is(err, syscall.ENOMEM):
		return "give the machine or the container more memory"
	case errors.Is(err, syscall.ENOSPC):
		return "free some space on the disk"
	case errors.Is(err, syscall.EDQUOT):
		return "raise the disk quota"
	case errors.Is(err, fs.ErrPermission):
		return "give the broker's user write permission for the directory"
	}
	return "check the disk; writing is retried every second"
}

// notifyWaiters reports the result of a batch of records to their senders. It skips the senders that already have a
// result.
func (l *Log) notifyWaiters(g *group, status Status, err error) {
	g.notifying.Lock()
	defer g.notifying.Unlock()
	l.notifySome(g, status, err, func(*Entry) bool { return true })
	g.notified = true
}

// notifySome reports a result to the senders of those records in g for which match returns true. The caller holds
// g.notifying.
func (l *Log) notifySome(g *group, status Status, err error, match func(*Entry) bool) {
	now := time.Since(l.epoch)
	for i := range g.entries {
		e := &g.entries[i]
		if e.waiter == nil || !match(e) {
			continue
		}
		a := &g.result
		*a = Appended{Status: status, Err: err, GroupSize: len(g.entries)}
		if status.Stored() {
			a.PhysicalOffset = e.PhysicalOffset
			a.QueueOffset = e.QueueOffset
			a.QueueID = e.queueID
			a.StoreTimestamp = e.StoreTimestamp
			a.Count = int(max(e.count, e.Messages))
			if e.count > 1 {
				a.PhysicalOffsets = g.physical(i, int(e.count))
			}
			a.Bytes = g.bytes(i, int(e.count))
			// The statistics count only records that are added to a queue. They leave out, for example, the records in
			// which the broker saves its own state.
			if e.Queued {
				l.Stats.stored(a.Count, a.Bytes, now-e.start)
			}
		} else if e.Queued {
			l.Stats.Failed.Add(1)
		}
		e.waiter.Appended(a)
	}
	for i := range g.entries {
		e := &g.entries[i]
		if e.waiter == nil || !match(e) {
			continue
		}
		e.waiter.Flush()
		e.waiter = nil
	}
}

func (g *group) physical(i, count int) []int64 {
	g.offsets = g.offsets[:0]
	for _, e := range g.entries[i : i+count] {
		g.offsets = append(g.offsets, e.PhysicalOffset)
	}
	return g.offsets
}

func (g *group) bytes(i, count int) int64 {
	var n int64
	for _, e := range g.entries[i : i+count] {
		n += int64(len(e.Record))
	}
	return n
}

// tickEvery is the longest time that a record waits to be written if its sender never calls Commit.
const tickEvery = 5 * time.Millisecond

// scheduleCommit makes tickLoop call Commit within tickEvery.
func (l *Log) scheduleCommit() {
	if !l.ticking.Load() && l.ticking.CompareAndSwap(false, true) {
		l.tick.Reset(tickEvery)
	}
}

// tickLoop calls Commit shortly after records were appended, so that they are written even if their sender never calls
// Commit. It sleeps while nothing is appended.
func (l *Log) tickLoop() {
	defer l.tick.Stop()
	for {
		select {
		case <-l.done:
			return
		case <-l.commitNow:
		case <-l.tick.C:
			// Clear l.ticking before calling Commit, so that no record stays unwritten. A record that was appended
			// before the flag is cleared is written by this Commit. A later Append finds the flag false, and starts
			// the timer again.
			l.ticking.Store(false)
		}
		l.Commit()
	}
}

// Drain blocks until all records that were appended before the call are written, and with sync flush also synced.
//
// In a log without followers, the records are then also readable, and their senders have been notified. Drain does not
// wait for the confirmation of followers.
func (l *Log) Drain() {
	if l.cfg.Sync {
		l.syncPending()
		l.awaitDeliveries()
		return
	}
	l.writePending()
}

// writePending writes the records that were appended so far. It is used with async flush.
func (l *Log) writePending() {
	l.writing.Lock()
	defer l.writing.Unlock()
	if g := l.takePending(); g != nil {
		_ = l.writeAndFinish(g) // writeAndFinish has reported any error to the senders of the records.
	}
}
