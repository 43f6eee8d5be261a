// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package commitlog

import (
	"errors"
	"fmt"
	"runtime"
	"time"

	"github.com/goddard-mq/goddard/internal/store/linger"
)

// loneBatches is the number of batches in a row with a single request after which writeLoop assumes a single sender.
const loneBatches = 4

// writeLoop is the background goroutine that writes appended records to the log files. It writes all waiting records as
// one batch (a group), and with sync flush it also syncs them. The records that are appended meanwhile form the next
// batch.
//
// With async flush, the goroutine that calls Commit normally writes the records itself. Commit leaves the write to
// writeLoop only if the messages must also wait for followers to copy them.
func (l *Log) writeLoop() {
	late := time.AfterFunc(time.Hour, l.expire)
	late.Stop()
	defer late.Stop()
	var pause linger.Groups
	defer pause.Close()
	lone := 0 // counts the last batches in a row that had a single request
	for {
		select {
		case <-l.wakeWriter:
		case <-l.done:
			return
		}
		for l.waiting.Load() > 0 {
			// With followers and many senders, pause here to collect more records for the next write. Fewer writes save
			// work, because every follower must receive, store and confirm each write.
			//
			// Even a short pause tends to collect many records: the senders of a batch all get their responses at the
			// same time, and most immediately send their next message.
			pause.Wait(l.pendingRequests, l.wakeWriter)
			// Let other goroutines run, so that they can append their records before the next write. More records then
			// share one sync. That is worthwhile, because a sync takes as much CPU time as handling a dozen messages.
			// But Gosched wakes another thread, which is wasted while there is only one sender.
			if lone < loneBatches {
				runtime.Gosched()
			}
			began := time.Now()
			waiting := l.waitingRequests()
			if waiting > 1 {
				lone = 0
			} else {
				lone = min(lone+1, loneBatches)
			}
			var took time.Duration
			if l.cfg.Sync {
				late.Reset(l.cfg.SyncTimeout)
				took = l.syncPending()
				late.Stop()
			} else {
				l.writePending()
			}
			// Compute how long pause.Wait, at the top of this loop, may collect records for the next write. The time
			// depends on how many send requests are waiting to be written, or to be confirmed by followers. Many such
			// requests mean many active senders, so a longer pause is worthwhile.
			if l.releaser.waits() {
				pause.Done(began, took, max(waiting, l.waitingRequests()))
			}
		}
	}
}

// syncPending writes and syncs the records that were appended so far, and returns how long that took. If both steps
// succeed, the records become readable, either at once or after the followers have copied them.
func (l *Log) syncPending() time.Duration {
	l.writing.Lock()
	defer l.writing.Unlock()
	g := l.takePending()
	if g == nil {
		return 0
	}
	l.inFlight.Store(g)
	began := time.Now()
	err := l.syncGroup(g)
	took := time.Since(began)
	l.inFlight.Store(nil)
	if err == nil {
		l.finishSyncedBatch(g)
	}
	return took
}

// syncGroup writes a batch of records to the log files and syncs it. If that fails, syncGroup itself reports the
// failure to the senders of the records, and then returns the error. The caller holds Log.writing.
func (l *Log) syncGroup(g *group) error {
	if err := l.write(g); err != nil {
		l.writeFailed(g, err)
		return err
	}
	g.notifying.Lock()
	l.notifySome(g, OK, nil, func(e *Entry) bool { return e.noWait })
	g.notifying.Unlock()
	if g.wokeSenders {
		// Other goroutines will now send these records to the followers. Go's scheduler may have queued them behind
		// this goroutine, and would not move them to another thread at once when this one blocks in the sync. So let
		// them run first. The master and the followers then sync at the same time, instead of one after the other.
		runtime.Gosched()
	}
	began := time.Since(l.epoch)
	if err := l.SyncTo(g.end); err != nil {
		l.notifyWaiters(g, ServiceNotAvailable, err)
		return err
	}
	l.priority.synced(began, time.Since(l.epoch))
	l.stored(g)
	return nil
}

// delivery is a task for the goroutine deliverLoop. Exactly one of its fields is set.
type delivery struct {
	// g is a batch of records that has just been synced. deliverLoop passes it to Log.finishBatch.
	g *group
	// reached is a channel that deliverLoop closes. This tells awaitDeliveries that all earlier tasks are done.
	reached chan struct{}
}

// largeGroup is the number of records at which a batch counts as large. Normally the goroutine that syncs a batch also
// notifies its senders. For a large batch, notifying takes longer than a disk sync. So if other records are waiting,
// the syncing goroutine passes a large batch to the goroutine deliverLoop, and is free to start the next sync.
const largeGroup = 256

// finishSyncedBatch takes over a batch of records that has just been synced. It makes the records readable and notifies
// their senders, or lets the batch wait for followers. It may leave this work to the goroutine deliverLoop, and return
// before the work is done.
//
// The caller holds Log.writing, which keeps the batches in log order.
func (l *Log) finishSyncedBatch(g *group) {
	// Usually the batch is finished here. That delays the next sync a little, which is useful: more records arrive
	// meanwhile, and share that sync. The batch goes to deliverLoop in two cases:
	//   - It is large, and other records wait for a sync. That sync can then run while the many senders are notified.
	//   - deliverLoop has not finished an earlier batch yet. Batches must become readable in log order.
	if l.undelivered.Load() == 0 && (l.waiting.Load() == 0 || len(g.entries) < largeGroup) {
		l.finishBatch(g)
		return
	}
	l.undelivered.Add(1)
	l.deliveries <- delivery{g: g}
}

// deliverLoop does the work that follows a sync: it makes the synced records readable and notifies their senders,
// unless the records must still wait for followers. It has its own goroutine, so that the next sync can run during this
// work. deliverLoop runs until the log is closed.
func (l *Log) deliverLoop() {
	for d := range l.deliveries {
		if d.g != nil {
			l.finishBatch(d.g)
			l.undelivered.Add(-1)
		}
		if d.reached != nil {
			close(d.reached)
		}
	}
}

// awaitDeliveries blocks until the goroutine deliverLoop has handled all synced records that were sent to it before
// this call. Each of these records is then either readable or waiting for the followers.
func (l *Log) awaitDeliveries() {
	d := delivery{reached: make(chan struct{})}
	l.deliveries <- d
	<-d.reached
}

// SyncTo syncs the log up to the given physical offset. The records below that offset must already be written. After an
// error, the log refuses records until the broker restarts.
func (l *Log) SyncTo(off int64) error {
	l.syncing.Lock()
	defer l.syncing.Unlock()
	if err := l.Err(); err != nil {
		return err
	}
	l.syncFrom.Store(max(int64(time.Since(l.epoch)), 1))
	defer l.syncFrom.Store(0)
	end := l.written.Load()
	newest := l.lastTime.Load()
	off = min(off, end)
	for at := l.flushed.Load(); at < off; {
		began := time.Now()
		if err := l.files.Datasync(at); err != nil {
			err = fmt.Errorf("sync %s: %w", l.files.Path(at), err)
			l.fail(err)
			return err
		}
		l.Stats.Syncs.Observe(SyncBounds, int64(time.Since(began)))
		// Datasync syncs the whole file, not only the part below the requested offset. So the synced position l.flushed
		// advances over everything that was written to this file before SyncTo began.
		next := l.files.Start(at) + l.cfg.FileSize
		// If the file is full, it needs no more writes or syncs. Unpin it, which allows its file handle to be closed.
		if next <= end {
			l.files.Unpin(at)
		}
		at = min(next, end)
		l.flushed.Store(at)
		if at == end {
			l.flushTime.Store(newest)
		}
	}
	return nil
}

// errNotWritten is the error for a sender whose record was not yet written when SyncTimeout expired.
var errNotWritten = errors.New("the disk is too slow: the message was not written before the timeout, and may still " +
	"be stored")

// expire notifies the senders whose records were not synced within SyncTimeout. A timer calls it when a write or a sync
// takes that long.
//
// A sender gets FlushDiskTimeout if its record is already written, and otherwise errNotWritten. A sender that embeds
// [Patient] in its Waiter never gets errNotWritten, and continues to wait instead.
func (l *Log) expire() {
	select {
	case <-l.done:
		return
	default:
	}
	limit := time.Since(l.epoch) - l.cfg.SyncTimeout
	overdue := func(e *Entry) bool { return e.start <= limit }
	givesUp := func(e *Entry) bool { return overdue(e) && !isPatient(e.waiter) }
	if g := l.inFlight.Load(); g != nil && g.notifying.TryLock() {
		if !g.notified && l.inFlight.Load() == g {
			if g.end <= l.written.Load() {
				// The records are written, but not synced. They are in the log, and consumers will receive them.
				l.notifySome(g, FlushDiskTimeout, nil, overdue)
			} else {
				// The write has not ended. It may still fail or succeed.
				l.notifySome(g, UnknownError, errNotWritten, givesUp)
			}
		}
		g.notifying.Unlock()
	}
	l.mu.Lock()
	var waiters []Waiter
	if l.pending != nil {
		for i := range l.pending.entries {
			if e := &l.pending.entries[i]; e.waiter != nil && givesUp(e) {
				waiters = append(waiters, e.waiter)
				e.waiter = nil
				if e.Queued {
					l.Stats.Failed.Add(1)
				}
			}
		}
	}
	l.mu.Unlock()
	for _, w := range waiters {
		w.Appended(&Appended{Status: UnknownError, Err: errNotWritten})
	}
	for _, w := range waiters {
		w.Flush()
	}
	if l.inFlight.Load() != nil {
		// The disk still hangs. Run again soon, to notify the senders that time out later.
		time.AfterFunc(l.cfg.SyncTimeout/10, l.expire)
	}
}

// With async flush, the log normally syncs at most once per FlushInterval. Under heavy load it syncs more often,
// because several short syncs delay senders less than one long sync.
const (
	// flushEarly is the number of unsynced bytes at which the log syncs before the interval is over.
	flushEarly = 1 << 20
	// flushSteps is how many times per interval the log checks the number of unsynced bytes.
	flushSteps = 5
)

// flushLoop syncs the log at intervals. It runs only with async flush, and sleeps while nothing is written.
func (l *Log) flushLoop() {
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	lastSync := time.Now()
	for {
		select {
		case <-l.done:
			return
		case <-l.wakeFlusher:
		}
		for step := 1; ; step++ {
			timer.Reset(l.cfg.FlushInterval / flushSteps)
			select {
			case <-l.done:
				return
			case <-timer.C:
			}
			size := l.written.Load() - l.flushed.Load()
			intervalEnds := step%flushSteps == 0
			worthSync := size >= l.cfg.FlushLeast || time.Since(lastSync) >= l.cfg.FlushThorough
			due := size >= flushEarly || (intervalEnds && worthSync)
			if !due {
				continue
			}
			// Clear l.flushing before reading l.written, so that no write stays unsynced. A write that ended before the
			// flag is cleared is included in this sync. A later write finds the flag false, and wakes this loop again.
			l.flushing.Store(false)
			if l.SyncTo(l.written.Load()) != nil {
				return
			}
			lastSync = time.Now()
			break
		}
	}
}
