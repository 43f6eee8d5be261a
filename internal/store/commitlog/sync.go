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

// writeLoop writes one group of records after the other. With sync flush, it also syncs each group. The records that
// are appended meanwhile form the next group. With async flush, the loop has work only while messages wait for
// followers, because otherwise the caller of Commit writes the records itself.
func (l *Log) writeLoop() {
	late := time.AfterFunc(time.Hour, l.expire)
	late.Stop()
	defer late.Stop()
	var groups linger.Groups
	defer groups.Close()
	for {
		select {
		case <-l.wakeWriter:
		case <-l.done:
			return
		}
		for {
			groups.Wait(l.pendingRequests, l.wakeWriter)
			// Yield, so that connections that are ready to run can append their records first. If the cores are busy,
			// this makes the group larger and so saves syncs. Each sync costs as much CPU time as a dozen messages. If
			// the cores are idle, Gosched returns at once.
			runtime.Gosched()
			if l.waiting.Load() == 0 {
				break
			}
			began := time.Now()
			waiting := l.waitingRequests()
			var took time.Duration
			if l.cfg.Sync {
				late.Reset(l.cfg.SyncTimeout)
				took = l.syncPending()
				late.Stop()
			} else {
				l.writePending()
			}
			if l.releaser.waits() { // A pause between groups helps only if there are followers.
				groups.Done(began, took, max(waiting, l.waitingRequests()))
			}
		}
	}
}

// syncPending writes and syncs the records that were appended so far, and then calls passOn to deliver them. It returns
// the duration of the write and the sync.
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
		l.passOn(g)
	}
	return took
}

// syncGroup writes and syncs a group of records. If it returns an error, it has already notified the waiters of the
// group. The caller holds Log.writing.
func (l *Log) syncGroup(g *group) error {
	if err := l.write(g); err != nil {
		l.writeFailed(g, err)
		return err
	}
	g.notifying.Lock()
	l.notifySome(g, OK, nil, func(e *Entry) bool { return e.noWait })
	g.notifying.Unlock()
	if g.requests > 0 && l.releaser.waits() {
		// Yield, so that the goroutines that send the group to the followers run before the sync starts. Otherwise they
		// could not run on this processor during a part of the sync, and the followers would sync after the master
		// instead of at the same time.
		runtime.Gosched()
	}
	began := time.Since(l.epoch)
	if err := l.SyncTo(g.end); err != nil {
		l.notifyWaiters(g, ServiceNotAvailable, err)
		return err
	}
	l.priority.synced(began, time.Since(l.epoch))
	return nil
}

// delivery is an item for deliverLoop. It is either a synced group of records to deliver, or a marker without a
// group. When deliverLoop receives a marker, it has delivered all earlier groups, and closes the marker's channel
// to report that.
type delivery struct {
	g       *group
	reached chan struct{}
}

// largeGroup is the number of records that makes a group count as large. For a large group, notifying the senders takes
// longer than a sync, so passOn may let the next sync run meanwhile.
const largeGroup = 256

// passOn delivers a synced group of records, or hands the group to deliverLoop. A large group goes to deliverLoop if
// more records wait for a sync, so that the disk is not idle while responses are sent. A small group is delivered
// before the next sync begins. More records arrive during that short delay, and share the next sync. The caller holds
// Log.writing, so groups are passed on in order.
func (l *Log) passOn(g *group) {
	if l.undelivered.Load() == 0 && (l.waiting.Load() == 0 || len(g.entries) < largeGroup) {
		l.settled(g)
		return
	}
	l.undelivered.Add(1)
	l.deliveries <- delivery{g: g}
}

// deliverLoop delivers the groups of records that it receives from passOn. It runs until the log is closed.
func (l *Log) deliverLoop() {
	for d := range l.deliveries {
		if d.g != nil {
			l.settled(d.g)
			l.undelivered.Add(-1)
		}
		if d.reached != nil {
			close(d.reached)
		}
	}
}

// awaitDeliveries blocks until deliverLoop has delivered all groups of records that it has received so far.
func (l *Log) awaitDeliveries() {
	d := delivery{reached: make(chan struct{})}
	l.deliveries <- d
	<-d.reached
}

// SyncTo syncs the log up to the physical offset off. The records below off must already be written. After an error,
// the log refuses records until the broker restarts.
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
		// A sync covers the whole file. So Log.flushed can advance over everything that was written to this file before
		// the sync, even beyond the offset off.
		next := l.files.Start(at) + l.cfg.FileSize
		if next <= end { // The file is full and synced, so it may be closed. Log.reserve has kept it open.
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

// expire notifies the waiters whose SyncTimeout has expired. It schedules itself again as long as the disk hangs.
//
// A record that was written is in the log and will be delivered, so its sender gets FlushDiskTimeout. A record that
// was not written yet may still be lost, so its sender gets an error. But the write may also succeed later.
//
// A waiter that embeds Patient is an exception. After an error it would append its message again, and the message
// could be stored twice. So such a waiter gets no error, and waits until the write ends.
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
				l.notifySome(g, FlushDiskTimeout, nil, overdue)
			} else {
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
			}
		}
	}
	l.mu.Unlock()
	for _, w := range waiters {
		l.Stats.Failed.Add(1)
		w.Appended(&Appended{Status: UnknownError, Err: errNotWritten})
	}
	for _, w := range waiters {
		w.Flush()
	}
	if l.inFlight.Load() != nil {
		time.AfterFunc(l.cfg.SyncTimeout/10, l.expire)
	}
}

// With async flush, flushLoop checks the log flushSteps times in each FlushInterval. If at least flushEarly bytes are
// not synced at a check, it syncs them without waiting for the end of the interval. Several short syncs delay senders
// less than one long sync.
const (
	flushEarly = 1 << 20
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
			end := l.written.Load()
			size := end - l.flushed.Load()
			intervalEnds := step%flushSteps == 0
			worthSync := size >= l.cfg.FlushLeast || time.Since(lastSync) >= l.cfg.FlushThorough
			due := size >= flushEarly || (intervalEnds && worthSync)
			if !due {
				continue
			}
			l.flushing.Store(false) // From here on, the next write wakes this loop again.
			if l.SyncTo(end) != nil {
				return
			}
			lastSync = time.Now()
			break
		}
	}
}
