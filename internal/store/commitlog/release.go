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
	// Wait makes messages also wait for followers. A group of records that were written together then waits until
	// Log.Confirm is called with an offset at or after the end of that group. Senders of messages with NoWait are
	// notified without waiting.
	Wait bool
	// Timeout is the longest time that a group of records waits for Log.Confirm. After that time the group is released,
	// and its senders get FlushSlaveTimeout. Zero means no limit.
	Timeout time.Duration
	// Few is true if there are fewer followers than required. Messages are still stored, but their senders get
	// SlaveNotAvailable instead of OK.
	Few bool
	// Keep has an effect only if Wait is true. With Keep, a message that the followers have not confirmed is never
	// released, neither after Timeout nor by Close. After Timeout its sender is notified, but the message stays
	// unreadable. A replica group with a controller needs this, because the next master may not have the message. A
	// consumer could otherwise read a message that disappears in the failover.
	Keep bool
	// Failed has an effect only if Keep is true. The caller sets Failed to an error when it knows that no further
	// message will be confirmed, so that waiting is useless. The senders of waiting messages, and of messages that are
	// written later, get ServiceNotAvailable with this error at once.
	Failed error
}

// releaser holds a list of groups, which are batches of records. These groups are written, and with sync flush also
// synced, but they are not released to readers and senders yet.
//
//	write ──> (sync) ──> settled ──> groups ──Confirm, timeout──> deliver
//	                        └─────────── direct ───────────────────┘
//
// Groups are added by one goroutine at a time, and leave the list in the same order.
type releaser struct {
	// direct is true if the next group of records can bypass the releaser's list. The goroutine that has written or
	// synced that group then delivers the group itself. This requires that messages do not wait for followers, that the
	// list is empty, and that no group from the list is still being delivered.
	direct   atomic.Bool
	bytes    atomic.Int64 // is the total size in bytes of the waiting groups of records
	requests atomic.Int32 // is the number of requests whose records are in the waiting groups

	releasing vsync.Mutex // is held by the goroutine that delivers groups from the list; see Log.release

	mu        vsync.Mutex
	policy    Release
	closed    bool
	confirmed int64        // is the highest offset that Log.Confirm has received
	current   func() int64 // is the function from Log.ConfirmWith, or nil
	groups    []heldGroup
	alarm     *time.Timer // calls Log.alarmed when Release.Timeout may have expired for the first group
	alarmSet  bool
}

// heldGroup is a group of written records that waits to be released to readers and senders.
type heldGroup struct {
	*group
	since time.Time // is when the group began to wait
	late  bool      // is true if the senders already got a timeout or an error, but the group still waits
}

// SetRelease sets the policy for releasing messages. The policy also applies to messages that are already waiting.
func (l *Log) SetRelease(policy Release) {
	r := &l.releaser
	r.mu.Lock()
	r.policy = policy
	if policy != (Release{}) {
		r.direct.Store(false)
	}
	if r.alarmSet { // The alarm was set for the timeout of the old policy.
		r.alarm.Reset(0)
	}
	r.mu.Unlock()
	l.release()
}

// Confirm tells the log that enough followers have the messages below a physical offset, and the log releases these
// messages. The call has no effect if an earlier call has passed a higher offset. The calling goroutine notifies the
// senders, unless another goroutine is already releasing messages and takes over that work.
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

// ReleaseTo is like Confirm, but blocks until the messages are released.
func (l *Log) ReleaseTo(offset int64) {
	l.Confirm(offset)
	l.Drain()
	l.releaser.releasing.Lock()
	defer l.releaser.releasing.Unlock()
	l.releaseLocked()
}

// ConfirmWith is like Confirm, but for a confirmed offset that can also decrease. If the log stored such an offset,
// the stored value could be too high by the time it is used. So ConfirmWith takes a function, current, which the
// log calls to get the offset immediately before it releases messages. current must not use the log. The caller
// must call ConfirmWith again whenever the offset has increased.
func (l *Log) ConfirmWith(current func() int64) {
	r := &l.releaser
	r.mu.Lock()
	r.current = current
	r.mu.Unlock()
	l.release()
}

// waitingRequests returns the number of requests whose messages wait to be written or wait for followers. It does not
// count requests whose messages are being written or synced.
func (l *Log) waitingRequests() int { return l.pendingRequests() + int(l.releaser.requests.Load()) }

// pendingRequests returns the number of requests whose messages wait to be written.
func (l *Log) pendingRequests() int { return int(l.requests.Load()) }

// waits reports whether the policy makes messages wait for followers (Release.Wait), even if no message is waiting now.
func (r *releaser) waits() bool {
	if r.direct.Load() {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.policy.Wait
}

// settled takes a group of records that is written, and with sync flush also synced. If the group has nothing to wait
// for, settled delivers it at once: its records become readable, and its senders are notified. Otherwise settled adds
// the group to the releaser's list of waiting groups. It is called for one group at a time, in log order.
func (l *Log) settled(g *group) {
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
	r.groups = append(r.groups, heldGroup{group: g, since: time.Now()})
	r.bytes.Add(g.end - g.begin)
	r.requests.Add(g.requests)
	r.mu.Unlock()
	l.release()
}

// release delivers the groups of records that no longer have to wait for followers. If another goroutine is already
// delivering, release returns at once. No group is forgotten, because that goroutine checks the list again after it
// unlocks releaser.releasing.
func (l *Log) release() {
	r := &l.releaser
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

// ready reports whether releaser.next has work. That is the case if a group of records can be released, or if no group
// waits and new groups may bypass the list again (see releaser.direct).
func (r *releaser) ready() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.groups) == 0 {
		return r.policy == Release{} && !r.direct.Load()
	}
	_, ok := r.firstLocked()
	return ok
}

// next removes the first group of records from the releaser's list, and returns the group with the status for its
// senders. It returns nil if the list is empty or the first group must still wait. The caller must have delivered the
// previous group.
func (r *releaser) next() (*group, Status) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.groups) == 0 {
		r.groups = nil
		r.direct.Store(r.policy == Release{})
		return nil, OK
	}
	status, ok := r.firstLocked()
	if !ok {
		return nil, OK
	}
	g := r.groups[0].group
	r.groups[0] = heldGroup{}
	r.groups = r.groups[1:]
	r.bytes.Add(g.begin - g.end)
	r.requests.Add(-g.requests)
	return g, status
}

// firstLocked returns the status for the senders of the oldest waiting group of records, and reports whether that group
// can be released. If the group must still wait, firstLocked sets the alarm for its timeout.
func (r *releaser) firstLocked() (Status, bool) {
	first := r.groups[0]
	stored := OK
	if r.policy.Few {
		stored = SlaveNotAvailable
	}
	switch {
	case first.end <= r.confirmed || (r.current != nil && first.end <= r.current()):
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

// setAlarmLocked sets the timer releaser.alarm. The timer fires when Release.Timeout expires for the oldest group of
// records whose senders are not notified yet.
func (r *releaser) setAlarmLocked() {
	waitsForever := r.policy.Timeout <= 0 && r.policy.Failed == nil
	if r.alarmSet || r.closed || waitsForever {
		return
	}
	for _, g := range r.groups {
		if !g.late {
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

// alarmed is called by the timer releaser.alarm. It notifies the senders of the groups of records whose timeout has
// expired, and releases those groups if the policy allows that.
func (l *Log) alarmed() {
	r := &l.releaser
	r.mu.Lock()
	r.alarmSet = false
	policy := r.policy
	r.mu.Unlock()
	switch {
	case policy.Failed != nil:
		l.notifyHeld(0, ServiceNotAvailable, policy.Failed)
	case policy.Keep:
		l.notifyHeld(policy.Timeout, FlushSlaveTimeout, ErrUnconfirmed)
	}
	l.release()
}

// FailWaiting reports the given status and error to the senders of all messages that wait for followers. The messages
// stay in the log, and may be released later.
func (l *Log) FailWaiting(status Status, err error) {
	l.notifyHeld(0, status, fmt.Errorf("%w: %w", ErrUnconfirmed, err))
	l.release()
}

// notifyHeld notifies the senders of all groups of records that have waited for at least the duration age. The groups
// stay in the list.
func (l *Log) notifyHeld(age time.Duration, status Status, err error) {
	r := &l.releaser
	r.releasing.Lock() // No group is delivered while this function notifies the senders.
	defer r.releasing.Unlock()
	var late []*group
	r.mu.Lock()
	for i := range r.groups {
		if g := &r.groups[i]; !g.late && time.Since(g.since) >= age {
			g.late = true
			late = append(late, g.group)
		}
	}
	r.mu.Unlock()
	for _, g := range late {
		l.notifyWaiters(g, status, err)
	}
}

// releaseAll releases all waiting groups of records when the log is closed. Senders of unconfirmed messages get
// FlushSlaveTimeout. With Release.Keep, unconfirmed messages are not released and their senders get an error, because
// it is unknown whether the next master has these messages.
func (l *Log) releaseAll() {
	r := &l.releaser
	r.mu.Lock()
	r.closed = true
	r.alarm.Stop()
	r.mu.Unlock()
	r.releasing.Lock()
	l.releaseLocked()
	r.releasing.Unlock()
	l.notifyHeld(0, ServiceNotAvailable, ErrClosed)
}

// Cut truncates the log at the physical offset off, which must be the start of a record that is not released yet. A
// follower uses Cut to remove records that its master does not have. Nothing may be appended during the call.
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
	l.kept = min(l.kept, off)
	l.evicted = min(l.evicted, off)
	r.cut(off)
	l.pos = off
	l.chunk = l.tail.rewind(off)
	l.written.Store(off)
	l.flushed.Store(min(l.flushed.Load(), off))
	err := l.zeroFrom(off, end)
	if err == nil {
		return nil
	}
	l.refusal = err // Refuse new records: recovery could find the old, unerased records after them.
	return err
}

// zeroFrom erases the range [off, end) of physical offsets in the log files, in a way that survives a crash.
func (l *Log) zeroFrom(off, end int64) error {
	l.reserved.Store(min(l.reserved.Load(), off)) // Zeroing frees the disk blocks, so they must be reserved again.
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

// cut removes the records at or above the physical offset off from the waiting groups. The queue offsets of the removed
// records will be assigned again, to new records. The caller holds Log.mu.
func (r *releaser) cut(off int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.confirmed = min(r.confirmed, off) // The records that will replace the removed ones are not confirmed.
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
			r.groups[i] = heldGroup{}
			r.groups = r.groups[:i]
		}
	}
}
