// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package commitlog

import (
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/vsync"
)

// Release is the policy that determines when messages are released. To release a message means to make it readable and
// to notify its sender. The zero value is for a log without followers: a message is released when it is written, or
// with sync flush when it is synced.
type Release struct {
	// Wait is true if a written message must wait until the followers confirm that they have copied it (Log.Confirm).
	// While the message waits, consumers cannot read it and its sender gets no result. If several messages were written
	// together, each waits until all of them are confirmed.
	//
	// If a message has the option NoWait, its sender is notified without waiting for followers.
	Wait bool
	// Timeout is the longest time that senders wait for the followers' confirmation. Zero means no limit. After this
	// time, the senders get FlushSlaveTimeout. Their messages also become readable, unless Release.Keep is set.
	Timeout time.Duration
	// Few is true if there are fewer followers than required. Messages are still stored, but their senders get
	// SlaveNotAvailable instead of OK.
	Few bool
	// Keep is true if a message must stay unreadable until the followers confirm it, however long that takes. When
	// Timeout expires, the sender is notified, but the message stays unreadable. Closing the log does not make it
	// readable either. Keep has an effect only if Wait is true.
	//
	// A broker group with automatic failover sets Keep, because a new master may lack the unconfirmed messages. Without
	// Keep, a consumer could read a message that disappears in a failover.
	Keep bool
	// Failed is normally nil. Set it to an error if the followers will confirm no more messages. All senders that wait
	// for a confirmation, now or later, then get ServiceNotAvailable with this error at once.
	//
	// If you set Failed, also set the field Release.Keep to true, which hides unconfirmed messages from consumers.
	// Otherwise consumers could read a message whose sender got an error.
	Failed error
}

// releaser keeps records unreadable until the followers confirm that they have copied them. These records are already
// written, and with sync flush also synced.
//
// Records that were written together wait together, as one batch. The batches become readable in log order. The Release
// policy says how long they wait.
type releaser struct {
	// direct is true if a written batch becomes readable at once, without waiting for followers. This needs two
	// conditions:
	//   - The Release policy is the zero value, under which nothing waits for followers.
	//   - No batch is still waiting because of an earlier policy. A new batch must not become readable before older
	//     ones.
	direct atomic.Bool
	// bytes is the total size of the records that are written, but still wait for the followers to confirm them.
	bytes atomic.Int64
	// requests is the number of send requests whose records still wait for the followers to confirm them.
	requests atomic.Int32

	// releasing is held by the goroutine that makes waiting batches of records readable and notifies their senders.
	releasing vsync.Mutex

	mu        vsync.Mutex
	policy    Release
	closed    bool
	confirmed int64 // is the offset up to which followers have confirmed the log (Log.Confirm); Log.Cut can lower it
	// replicatedEnd is the function that was passed to Log.ConfirmWith, or nil. It returns the physical offset up to
	// which enough followers have copied the records. A batch of records becomes readable when either this function or
	// a call of Log.Confirm has confirmed it.
	replicatedEnd func() int64
	groups        []unconfirmedGroup // holds the batches of records that wait for followers, oldest first
	// alarm is the timer that enforces the time limit Release.Timeout. It calls Log.onTimeout.
	alarm    *time.Timer
	alarmSet bool
}

// unconfirmedGroup is a batch of written records that waits for the followers. Readers cannot see these records yet.
type unconfirmedGroup struct {
	*group
	since time.Time // is when the batch began to wait
	// sendersNotified is true if the senders already got a timeout or an error. The records themselves still wait for
	// the followers.
	sendersNotified bool
}

// SetRelease sets the policy that determines when written messages become readable and their senders are notified. The
// policy also applies to messages that are already waiting for followers.
func (l *Log) SetRelease(policy Release) {
	r := &l.releaser
	r.mu.Lock()
	r.policy = policy
	if policy != (Release{}) {
		r.direct.Store(false)
	}
	// The timer is still set for the old policy's timeout. Fire it now, so that the waiting records are checked against
	// the new timeout.
	if r.alarmSet {
		r.alarm.Reset(0)
	}
	r.mu.Unlock()
	l.release()
}

// Confirm tells the log that enough followers have the messages below a physical offset. The log then makes these
// messages readable and notifies their senders. The call has no effect if an earlier call has passed a higher offset.
//
// Normally the calling goroutine does this work. If another goroutine is already making messages readable, that
// goroutine handles these messages too, and Confirm returns at once.
func (l *Log) Confirm(offset int64) {
	r := &l.releaser
	r.mu.Lock()
	higher := offset > r.confirmed
	r.confirmed = max(r.confirmed, offset)
	r.mu.Unlock()
	if higher {
		l.release()
	}
}

// ReleaseTo tells the log that the messages below a physical offset no longer have to wait for followers. It blocks
// until these messages are readable and their senders are notified. In contrast, Log.Confirm may return before that.
//
// ReleaseTo also writes all messages that were appended but not yet written.
func (l *Log) ReleaseTo(offset int64) {
	l.Confirm(offset)
	l.Drain()
	l.releaser.releasing.Lock()
	l.releaseLocked()
	l.releaser.releasing.Unlock()
	// Followers may have confirmed more messages while this goroutine held the lock. Make those readable too, because
	// Log.Confirm leaves that work to the holder of the lock.
	l.release()
}

// ConfirmWith is like Confirm, but the caller can withdraw the confirmation. Instead of an offset, the caller passes a
// function that returns the offset up to which enough followers have copied the messages. The function must not call
// methods of the Log.
//
// The log calls the function just before it makes messages readable. To withdraw a confirmation, return a lower offset
// than before. For example, return 0 once the broker has lost its right to act as master.
//
// The log does not poll the function, so call ConfirmWith again each time the offset has increased.
func (l *Log) ConfirmWith(replicatedEnd func() int64) {
	r := &l.releaser
	r.mu.Lock()
	r.replicatedEnd = replicatedEnd
	r.mu.Unlock()
	l.release()
}

// waitingRequests returns the number of send requests that wait for the next write, or for the followers' confirmation.
// It does not count the requests that are being written or synced.
func (l *Log) waitingRequests() int { return l.pendingRequests() + int(l.releaser.requests.Load()) }

// pendingRequests returns the number of requests whose messages wait to be written.
func (l *Log) pendingRequests() int { return int(l.requests.Load()) }

// waits reports whether the current policy requires messages to wait for followers (Release.Wait). The result does not
// depend on whether a message is waiting right now.
func (r *releaser) waits() bool {
	if r.direct.Load() {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.policy.Wait
}

// finishBatch takes over a batch of records that has been written, and with sync flush also synced. It is called for
// one batch at a time, in log order.
//
// If the records need not wait for followers, finishBatch makes them readable and notifies their senders. Otherwise it
// adds the batch to the list that waits for the followers' confirmation.
func (l *Log) finishBatch(g *group) {
	r := &l.releaser
	if r.direct.Load() {
		l.deliver(g, OK)
		return
	}
	g.notifying.Lock()
	l.notifySome(g, OK, nil, func(e *Entry) bool { return e.noWait })
	g.notifying.Unlock()
	r.mu.Lock()
	r.direct.Store(false)
	r.groups = append(r.groups, unconfirmedGroup{group: g, since: time.Now()})
	r.bytes.Add(g.end - g.begin)
	r.requests.Add(g.requests)
	r.mu.Unlock()
	l.release()
}

// release finds the records that no longer have to wait for followers, makes them readable, and notifies their senders.
// If another goroutine is already doing this, release leaves the work to that goroutine and returns at once.
func (l *Log) release() {
	r := &l.releaser
	// Check for work again after each Unlock. Another goroutine may have found the lock taken, and left its records to
	// this one.
	for r.ready() && r.releasing.TryLock() {
		l.releaseLocked()
		r.releasing.Unlock()
	}
}

func (l *Log) releaseLocked() {
	for {
		g, status := l.releaser.next()
		if g == nil {
			return
		}
		l.deliver(g, status)
	}
}

// ready reports whether a call of releaser.next has work to do. Usually that means that the oldest batch of records has
// finished waiting for followers, and must be made readable.
func (r *releaser) ready() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.groups) == 0 {
		// The list of waiting batches is empty. If the policy is Release{}, which never waits for followers, new
		// batches can skip that list from now on. Turning on this shortcut (r.direct) also counts as work, so return
		// true if it is still off.
		return r.policy == Release{} && !r.direct.Load()
	}
	_, ok := r.checkOldestLocked()
	return ok
}

// next removes the oldest batch of records from the list that waits for followers. It returns the batch and the status
// for its senders. It returns nil if no batch has finished waiting.
//
// The caller must pass the batch to Log.deliver before it takes another one, so that records become readable in log
// order.
func (r *releaser) next() (*group, Status) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.groups) == 0 {
		r.groups = nil
		r.direct.Store(r.policy == Release{})
		return nil, OK
	}
	status, ok := r.checkOldestLocked()
	if !ok {
		return nil, OK
	}
	g := r.groups[0].group
	r.groups[0] = unconfirmedGroup{}
	r.groups = r.groups[1:]
	r.bytes.Add(g.begin - g.end)
	r.requests.Add(-g.requests)
	return g, status
}

// checkOldestLocked reports whether the oldest waiting batch of records may become readable now. If so, the returned
// Status is the result for the batch's senders, such as OK or FlushSlaveTimeout.
//
// If the batch must wait longer and Release.Timeout is set, checkOldestLocked also makes sure that a timer will call
// Log.onTimeout.
func (r *releaser) checkOldestLocked() (Status, bool) {
	first := r.groups[0]
	stored := OK
	if r.policy.Few {
		stored = SlaveNotAvailable
	}
	switch {
	case first.end <= r.confirmed || (r.replicatedEnd != nil && first.end <= r.replicatedEnd()):
		return stored, true
	case r.policy.Wait && r.policy.Keep:
		r.setAlarmLocked()
		return OK, false
	case r.closed:
		return FlushSlaveTimeout, true
	case !r.policy.Wait:
		return stored, true
	case r.policy.Timeout <= 0:
		return OK, false
	}
	left := r.policy.Timeout - time.Since(first.since)
	if left <= 0 {
		return FlushSlaveTimeout, true
	}
	r.setAlarmLocked()
	return OK, false
}

// setAlarmLocked starts the timer that limits how long records wait for followers. The timer is set for the oldest
// batch of records whose senders still wait for a result.
func (r *releaser) setAlarmLocked() {
	waitsForever := r.policy.Timeout <= 0 && r.policy.Failed == nil
	if r.alarmSet || r.closed || waitsForever {
		return
	}
	for _, g := range r.groups {
		if !g.sendersNotified {
			left := max(r.policy.Timeout-time.Since(g.since), 0)
			if r.policy.Failed != nil {
				left = 0
			}
			r.alarmSet = true
			r.alarm.Reset(left)
			return
		}
	}
}

// onTimeout ends the wait of senders whose records the followers have not confirmed in time. The timer releaser.alarm
// calls it.
func (l *Log) onTimeout() {
	r := &l.releaser
	r.mu.Lock()
	r.alarmSet = false
	policy := r.policy
	r.mu.Unlock()
	switch {
	case policy.Failed != nil:
		// The followers will confirm nothing more. So all waiting senders get the error, however short their wait was.
		l.notifyUnconfirmed(0, ServiceNotAvailable, policy.Failed)
	case policy.Keep && policy.Timeout > 0:
		// Only notify the senders whose time is over. Their records stay unreadable.
		l.notifyUnconfirmed(policy.Timeout, FlushSlaveTimeout, ErrUnconfirmed)
	}
	// l.release does two things here:
	//   - It makes the records whose timeout has expired readable, and gives their senders FlushSlaveTimeout. The
	//     exception is policy.Keep, which hides records from consumers until the followers confirm them.
	//   - It restarts the timer if there are newer records whose timeout has not expired yet.
	l.release()
}

// FailWaiting reports the given status and error to the senders of all messages that wait for followers. The messages
// stay in the log, and can still become readable later.
func (l *Log) FailWaiting(status Status, err error) {
	l.notifyUnconfirmed(0, status, fmt.Errorf("%w: %w", ErrUnconfirmed, err))
	l.release()
}

// notifyUnconfirmed reports a status and an error to the senders that have waited at least minWait for the followers'
// confirmation. Their records stay unreadable and continue to wait.
func (l *Log) notifyUnconfirmed(minWait time.Duration, status Status, err error) {
	r := &l.releaser
	// Hold r.releasing until the senders are notified. Without the lock, the wrong senders could get the error:
	//  1. This function adds a *group, which holds a batch of records, to the slice "late".
	//  2. The followers confirm these records, so another goroutine makes them readable. The log no longer needs the
	//     *group, and reuses it for new records.
	//  3. This function reports the error to the senders of the new records.
	r.releasing.Lock()
	defer r.releasing.Unlock()
	var late []*group
	r.mu.Lock()
	for i := range r.groups {
		if g := &r.groups[i]; !g.sendersNotified && time.Since(g.since) >= minWait {
			g.sendersNotified = true
			late = append(late, g.group)
		}
	}
	r.mu.Unlock()
	for _, g := range late {
		l.notifyWaiters(g, status, err)
	}
}

// releaseAll is called when the log is closed. It notifies all senders that still wait for followers. Normally, the
// result is the same as after a timeout: the unconfirmed messages become readable, and their senders get
// FlushSlaveTimeout.
//
// If the policy Release.Keep is set, the unconfirmed messages stay unreadable and their senders get an error, because
// the next master may not have these messages.
func (l *Log) releaseAll() {
	r := &l.releaser
	r.mu.Lock()
	r.closed = true
	r.alarm.Stop()
	r.mu.Unlock()
	r.releasing.Lock()
	l.releaseLocked()
	r.releasing.Unlock()
	l.notifyUnconfirmed(0, ServiceNotAvailable, ErrClosed)
}

// Cut truncates the log at the given physical offset. A follower uses Cut to remove records that its master does not
// have.
//
// The offset must be the start of a record. Cut cannot remove records that consumers can already read, so the offset
// must not be below Log.Confirmed. Nothing may be appended during the call.
func (l *Log) Cut(off int64) error {
	l.writing.Lock()
	defer l.writing.Unlock()
	if l.cfg.Sync {
		l.awaitDeliveries()
	}
	r := &l.releaser
	r.releasing.Lock()
	defer r.releasing.Unlock()
	l.syncing.Lock()
	defer l.syncing.Unlock()
	l.reserving.Lock()
	defer l.reserving.Unlock()
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.refusal != nil:
		return l.refusal
	case off == l.pos:
		return nil
	case l.pending != nil || off < l.confirmed.Load() || off > l.pos:
		return fmt.Errorf("%w: a log that ends at %d, and is released up to %d, cannot be cut at %d", ErrPosition,
			l.pos, l.confirmed.Load(), off)
	}
	end := l.pos
	l.reappendEnd = min(l.reappendEnd, off)
	l.evicted = min(l.evicted, off)
	r.cut(off)
	l.pos = off
	l.tail.rewind(off)
	l.chunk = nil // New records must not overwrite the removed ones, which a caller of ViewWritten may still use.
	l.written.Store(off)
	l.flushed.Store(min(l.flushed.Load(), off))
	err := l.zeroFrom(off, end)
	if err == nil {
		return nil
	}
	// Erasing has failed, so refuse all new records from now on. The removed records may still be in the file, and new
	// records must not be mixed with them. For example, suppose that A and B were removed, and a new record C
	// overwrites only A. Recovery could then take B for the record that follows C.
	l.refusal = err
	return err
}

// zeroFrom erases the range [off, end) of physical offsets in the log files, in a way that survives a crash.
func (l *Log) zeroFrom(off, end int64) error {
	l.reserved.Store(min(l.reserved.Load(), off)) // Erasing frees preallocated disk space, so allocate it again later.
	if _, err := l.files.RemoveFrom(off); err != nil {
		return fmt.Errorf("cut the commit log at %d: %w", off, err)
	}
	if l.files.Has(off) {
		if err := l.files.Zero(off, min(end, l.files.Start(off)+l.cfg.FileSize)-off); err != nil {
			return fmt.Errorf("cut the commit log at %d: %w", off, err)
		}
		if err := l.files.Datasync(off); err != nil {
			return fmt.Errorf("cut the commit log at %d: %w", off, err)
		}
	}
	if err := l.files.SyncDirs(); err != nil {
		return fmt.Errorf("cut the commit log at %d: %w", off, err)
	}
	return nil
}

// cut removes the records at or above the given physical offset from the batches that wait for followers. The queue
// offsets of the removed records will be assigned again, to new records. The caller holds Log.mu.
func (r *releaser) cut(off int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	// Lower the confirmed offset to the cut. New records will be written from there on, and the followers have not
	// confirmed those. This hides nothing from readers, because Log.Cut removes only records that are not readable yet.
	r.confirmed = min(r.confirmed, off)
	for i, g := range slices.Backward(r.groups) {
		if g.end <= off {
			return
		}
		keep := len(g.entries)
		for keep > 0 && g.entries[keep-1].PhysicalOffset >= off {
			keep--
			g.entries[keep].undoLocked()
		}
		clear(g.entries[keep:])
		g.entries = g.entries[:keep]
		r.bytes.Add(max(g.begin, off) - g.end)
		g.end = max(g.begin, off)
		if g.begin >= off {
			r.requests.Add(-g.requests)
			r.groups[i] = unconfirmedGroup{}
			r.groups = r.groups[:i]
		}
	}
}
