// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package commitlog

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"syscall"
	"time"
)

// commitRounds is how many groups a caller of Commit writes, also for others, before it passes the work to the ticker.
const commitRounds = 8

// Commit writes the records appended so far. If another goroutine is writing, that goroutine will write them, too, and
// Commit returns at once. With sync flush, and if messages wait for followers, it only wakes the goroutine that writes.
func (l *Log) Commit() {
	if l.waiting.Load() == 0 {
		return
	}
	if l.cfg.Sync || l.releaser.waits() {
		wake(l.wakeWriter)
		return
	}
	// If the lock is taken, its holder will write these records: it checks for pending records again after it releases the
	// lock. Records appended after that check have their own Commit.
	for round := 0; l.waiting.Load() > 0; round++ {
		if round == commitRounds {
			wake(l.commitNow)
			return
		}
		if !l.writing.TryLock() {
			return
		}
		if g := l.takePending(); g != nil {
			_ = l.writeAndSettle(g) // the waiters are notified
		}
		l.writing.Unlock()
	}
}

// writeAndSettle writes a group and passes it to settled. After an error its waiters have been notified. Log.writing is held.
func (l *Log) writeAndSettle(g *group) error {
	if err := l.write(g); err != nil {
		l.writeFailed(g, err)
		return err
	}
	l.settled(g)
	if !l.flushing.Load() && l.flushing.CompareAndSwap(false, true) {
		wake(l.wakeFlusher)
	}
	return nil
}

// deliver publishes a group to readers and notifies its waiters.
func (l *Log) deliver(g *group, status Status) {
	l.confirmed.Store(g.end)
	l.cfg.Dispatch(g.entries, g.end)
	l.notifyWaiters(g, status, nil)
	l.delivered.Store(g.end)
	l.recycleGroup(g)
}

// write writes the records of a group to the files. The error is a prepareError if nothing was written.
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
	for _, s := range g.spans {
		if err := l.files.WriteAt(s.chunk.mem[s.from:s.to], s.chunk.base.Load()+int64(s.from)); err != nil {
			return fmt.Errorf("write the commit log at %d: %w", s.chunk.base.Load()+int64(s.from), err)
		}
	}
	for _, s := range g.spans {
		s.chunk.readable.Store(int64(s.to))
	}
	l.written.Store(g.end)
	if n := len(g.entries); n > 0 && g.entries[n-1].StoreTimestamp > 0 { // otherwise it is a copied blank, or damaged
		l.lastTime.Store(g.entries[n-1].StoreTimestamp)
	}
	if l.cfg.Written != nil {
		l.cfg.Written(g.begin, g.end)
	}
	return nil
}

// writeFailed notifies the waiters of a group that could not be written. After a temporary error it also undoes the group
// and everything appended since. Nothing of it was acknowledged or visible.
func (l *Log) writeFailed(g *group, err error) {
	if !temporary(err) {
		l.fail(err)
		l.notifyWaiters(g, ServiceNotAvailable, err)
		return
	}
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
	if before := (prepareError{}); !errors.As(err, &before) && g.end > l.kept { // below, it has written what was there
		l.rest = g.end
		_ = l.removeRest() // otherwise Retry does it
	}
	l.logSuspended(err)
	l.notifyWaiters(g, ServiceNotAvailable, suspended)
	if late != nil {
		l.notifyWaiters(late, ServiceNotAvailable, suspended)
	}
}

// removeRest removes what a failed write has left behind the end of the log. If later records were shorter, recovery would find it behind them.
// Log.writing is held.
func (l *Log) removeRest() error {
	if l.rest == 0 {
		return nil
	}
	l.syncing.Lock()
	defer l.syncing.Unlock()
	l.reserving.Lock()
	defer l.reserving.Unlock()
	if err := l.zeroFrom(l.written.Load(), l.rest); err != nil {
		return err
	}
	l.rest = 0
	return nil
}

func (l *Log) logSuspended(err error) {
	l.suspended.Failed(l.cfg.Logger, slog.LevelError, ErrSuspended.Error(), "err", err, "remedy", remedy(err))
}

// prepareError is returned if there is no file or no space for the next records. Nothing of the records was written.
type prepareError struct{ error }

func (e prepareError) Unwrap() error { return e.error }

// temporary reports whether the log can continue after a failed write. After other errors it is not known what the write
// left on the disk.
func temporary(err error) bool {
	var before prepareError
	return errors.As(err, &before) || noSpace(err) || errors.Is(err, syscall.ENOMEM)
}

func noSpace(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}

// remedy returns what an operator can do about a temporary error.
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

// notifyWaiters notifies all waiters of a group that were not notified yet.
func (l *Log) notifyWaiters(g *group, status Status, err error) {
	g.notifying.Lock()
	defer g.notifying.Unlock()
	l.notifySome(g, status, err, func(*Entry) bool { return true })
	g.notified = true
}

// notifySome notifies the waiters whose entries match. The group's notifying lock is held.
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
			a.PhysicalOffset, a.QueueOffset, a.StoreTimestamp, a.Count = e.PhysicalOffset, e.QueueOffset, e.StoreTimestamp, int(max(e.count, e.Messages))
			if e.count > 1 {
				a.PhysicalOffsets = g.physical(i, int(e.count))
			}
			a.Bytes = g.bytes(i, int(e.count))
			if e.Queued { // otherwise it is a state record of the broker
				l.Stats.stored(a.Count, a.Bytes, now-e.start)
			}
		} else {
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

// tickEvery is how long a record may wait if its appender never calls Commit.
const tickEvery = 5 * time.Millisecond

// tickLoop commits records that nobody else commits. It sleeps while nothing is appended.
func (l *Log) tickLoop() {
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	for {
		select {
		case <-l.done:
			return
		case <-l.commitNow:
			l.Commit()
			continue
		case <-l.wakeTicker:
		}
		timer.Reset(tickEvery)
		select {
		case <-l.done:
			return
		case <-l.commitNow:
		case <-timer.C:
		}
		l.ticking.Store(false) // later appends wake the loop again
		l.Commit()
	}
}

// Drain blocks until all records appended before are as durable as configured. Those that need not wait for followers are also
// dispatched, and their waiters notified.
func (l *Log) Drain() {
	if l.cfg.Sync {
		l.syncPending()
		l.awaitDeliveries()
		return
	}
	l.writePending()
}

// writePending writes the records appended so far (async flush).
func (l *Log) writePending() {
	l.writing.Lock()
	defer l.writing.Unlock()
	if g := l.takePending(); g != nil {
		_ = l.writeAndSettle(g) // the waiters are notified
	}
}
