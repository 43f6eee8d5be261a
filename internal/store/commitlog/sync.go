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

// writeLoop writes group after group, and syncs each with sync flush. The records that are appended meanwhile are the next group. With async flush
// it is used only while messages wait for followers.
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
			// Let connections that are ready to run append their records first. On busy cores this makes the group larger, and a
			// sync costs as much CPU as a dozen messages. On idle cores it costs nothing.
			runtime.Gosched()
			if l.waiting.Load() == 0 {
				break
			}
			began, waiting := time.Now(), l.waitingRequests()
			var took time.Duration
			if l.cfg.Sync {
				late.Reset(l.cfg.SyncTimeout)
				took = l.syncPending()
				late.Stop()
			} else {
				l.writePending()
			}
			if l.releaser.waits() { // without followers, a pause gains nothing
				groups.Done(began, took, max(waiting, l.waitingRequests()))
			}
		}
	}
}

// syncPending writes and syncs the records appended so far. It returns how long this took, without their delivery.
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

// syncGroup writes and syncs a group. After an error its waiters have been notified. Log.writing is held.
func (l *Log) syncGroup(g *group) error {
	if err := l.write(g); err != nil {
		l.writeFailed(g, err)
		return err
	}
	g.notifying.Lock()
	l.notifySome(g, OK, nil, func(e *Entry) bool { return e.noWait })
	g.notifying.Unlock()
	if g.requests > 0 && l.releaser.waits() {
		// Let the goroutines run that send the group to followers. The runtime would keep them waiting for this processor during a part of the
		// sync, so that master and followers would sync one after the other.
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

// delivery is a synced group to be dispatched. Without a group it is only a mark: reached is closed when all groups before
// it are delivered.
type delivery struct {
	g       *group
	reached chan struct{}
}

// largeGroup is the number of records from which notifying the senders takes longer than a sync.
const largeGroup = 256

// passOn delivers a synced group. If there is more to sync, another goroutine delivers a large group, so that the disk is
// not idle while responses are sent. A small group is delivered before the next sync, which then covers more records.
// Log.writing is held, so groups are passed on in order.
func (l *Log) passOn(g *group) {
	if l.undelivered.Load() == 0 && (l.waiting.Load() == 0 || len(g.entries) < largeGroup) {
		l.settled(g)
		return
	}
	l.undelivered.Add(1)
	l.deliveries <- delivery{g: g}
}

// deliverLoop delivers the groups that passOn sends it, until Close.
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

// awaitDeliveries blocks until all groups passed on so far are delivered.
func (l *Log) awaitDeliveries() {
	d := delivery{reached: make(chan struct{})}
	l.deliveries <- d
	<-d.reached
}

// SyncTo syncs the log up to off, which must have been written. After an error the log refuses records until
// restart.
func (l *Log) SyncTo(off int64) error {
	l.syncing.Lock()
	defer l.syncing.Unlock()
	if err := l.Err(); err != nil {
		return err
	}
	l.syncFrom.Store(max(int64(time.Since(l.epoch)), 1))
	defer l.syncFrom.Store(0)
	end, newest := l.written.Load(), l.lastTime.Load()
	off = min(off, end)
	for at := l.flushed.Load(); at < off; {
		began := time.Now()
		if err := l.files.Datasync(at); err != nil {
			err = fmt.Errorf("sync %s: %w", l.files.Path(at), err)
			l.fail(err)
			return err
		}
		l.Stats.Syncs.Observe(SyncBounds, int64(time.Since(began)))
		// Everything written to this file before the sync is durable, also beyond off.
		next := l.files.Start(at) + l.cfg.FileSize
		if next <= end { // it is full: see reserve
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

// errNotWritten is for senders whose record was not even written when the timeout expired.
var errNotWritten = errors.New("the disk is too slow: the message was not written before the timeout, and may still be stored")

// expire notifies waiters whose SyncTimeout expired, and runs again while the disk hangs. A record that was written is in
// the log and will be delivered: its sender gets FlushDiskTimeout. A record that was not written may still be lost, so its
// sender must not treat it as stored. It may also still be stored, so a Patient waiter is not notified.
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

// flushEarly is the number of bytes from which the log is synced before FlushInterval has passed, at the next of flushSteps steps. Several
// short syncs delay senders less than a long one.
const (
	flushEarly = 1 << 20
	flushSteps = 5
)

// flushLoop syncs the log at intervals (async flush). It sleeps while nothing is written.
func (l *Log) flushLoop() {
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	last := time.Now() // of the last sync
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
			if size < flushEarly && (step%flushSteps != 0 || size < l.cfg.FlushLeast && time.Since(last) < l.cfg.FlushThorough) {
				continue
			}
			l.flushing.Store(false) // later writes wake the loop again
			if l.SyncTo(end) != nil {
				return
			}
			last = time.Now()
			break
		}
	}
}
