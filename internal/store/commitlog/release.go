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

// Release determines when messages are released: they become readable, and their senders are notified. The zero value is
// for a log without followers: messages are released when they are as durable as configured.
type Release struct {
	// Wait: messages also wait until Log.Confirm was called with the end of their group or a higher offset. Senders of
	// messages with NoWait are notified before.
	Wait bool
	// Timeout is the longest time that a group waits for Confirm. Then it is released, and its senders get
	// FlushSlaveTimeout. 0: no limit.
	Timeout time.Duration
	// Few: there are fewer followers than there should be. Senders get SlaveNotAvailable instead of OK.
	Few bool
	// Keep, with Wait: after Timeout the senders are notified, but the messages wait on. Close does not release them either. In a
	// group with a controller, the next master may not have them.
	Keep bool
	// Failed, with Keep: no message will be confirmed any longer. Their senders get ServiceNotAvailable with this error at once, also those
	// of messages that are written later.
	Failed error
}

// releaser holds the groups that are as durable as configured, but not released yet.
//
//	write ──> (sync) ──> settled ──> groups ──Confirm, timeout──> deliver
//	                        └─────────── direct ───────────────────┘
//
// Groups are added by one goroutine at a time, and leave the list in the same order.
type releaser struct {
	// direct: nobody waits for followers, and no group is in the list or being delivered from it. So the next group is
	// delivered by the goroutine that wrote or synced it.
	direct   atomic.Bool
	bytes    atomic.Int64 // of the log in the list
	requests atomic.Int32 // in the list

	releasing vsync.Mutex // held by the goroutine that delivers groups of the list; see Log.release

	mu        vsync.Mutex
	policy    Release
	closed    bool
	confirmed int64        // Confirm was called with this offset
	current   func() int64 // see Log.ConfirmWith; nil: not used
	groups    []heldGroup
	alarm     *time.Timer // calls Log.release when the first group may have waited for Timeout
	alarmSet  bool
}

// heldGroup is a group that waits since a moment.
type heldGroup struct {
	*group
	since time.Time
	late  bool // its senders were notified, although it still waits
}

// SetRelease determines when messages are released from now on, also those that wait already.
func (l *Log) SetRelease(policy Release) {
	r := &l.releaser
	r.mu.Lock()
	r.policy = policy
	if policy != (Release{}) {
		r.direct.Store(false)
	}
	if r.alarmSet { // for another timeout
		r.alarm.Reset(0)
	}
	r.mu.Unlock()
	l.release()
}

// Confirm releases the messages below offset, because enough followers have them. Offsets that are lower than an earlier one
// have no effect. Their senders are notified by the calling goroutine, or by one that is doing this already.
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

// ReleaseTo is like Confirm, but returns when the messages are released.
func (l *Log) ReleaseTo(offset int64) {
	l.Confirm(offset)
	l.Drain()
	l.releaser.releasing.Lock()
	defer l.releaser.releasing.Unlock()
	l.releaseLocked()
}

// ConfirmWith is like Confirm with an offset that can also decrease: current is called immediately before messages are released. It must
// not use the log. The caller repeats ConfirmWith when the offset has increased.
func (l *Log) ConfirmWith(current func() int64) {
	r := &l.releaser
	r.mu.Lock()
	r.current = current
	r.mu.Unlock()
	l.release()
}

// waitingRequests returns the number of requests whose messages wait to be written, or for followers. Those that are being written or synced do not
// count.
func (l *Log) waitingRequests() int { return l.pendingRequests() + int(l.releaser.requests.Load()) }

// pendingRequests returns the number of requests whose messages wait to be written.
func (l *Log) pendingRequests() int { return int(l.requests.Load()) }

// waits reports whether messages wait for followers.
func (r *releaser) waits() bool {
	if r.direct.Load() {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.policy.Wait
}

// settled accepts a group that is as durable as configured. It is called for one group at a time, in log order.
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

// release delivers the groups that need not wait any longer. If another goroutine is doing this, it returns at once: the other
// one checks again after it has released the lock.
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

// ready reports whether next has something to do.
func (r *releaser) ready() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.groups) == 0 {
		return r.policy == Release{} && !r.direct.Load()
	}
	_, ok := r.firstLocked()
	return ok
}

// next removes and returns the first group if it need not wait any longer, with the status for its senders. The caller has
// delivered the one before.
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

// firstLocked returns the status of the first group, and whether it need not wait any longer. If it has to wait, the alarm
// is set.
func (r *releaser) firstLocked() (Status, bool) {
	first, stored := r.groups[0], OK
	if r.policy.Few {
		stored = SlaveNotAvailable
	}
	switch {
	case first.end <= r.confirmed || r.current != nil && first.end <= r.current():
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

// setAlarmLocked sets the alarm for the first group that may wait no longer than Timeout.
func (r *releaser) setAlarmLocked() {
	if r.alarmSet || r.closed || r.policy.Timeout <= 0 && r.policy.Failed == nil {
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

// alarmed is called when a group may have waited long enough.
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

// FailWaiting notifies the senders of all messages that wait for followers. The messages stay in the log, and may be released later.
func (l *Log) FailWaiting(status Status, err error) {
	l.notifyHeld(0, status, fmt.Errorf("%w: %w", ErrUnconfirmed, err))
	l.release()
}

// notifyHeld notifies the senders of the groups that have waited for a time.
func (l *Log) notifyHeld(age time.Duration, status Status, err error) {
	r := &l.releaser
	r.releasing.Lock() // no group is delivered meanwhile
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

// releaseAll releases all groups when the log is closed. Senders whose messages are not confirmed get FlushSlaveTimeout. With
// Release.Keep, unconfirmed messages are not released, and it is not known what becomes of them.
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

// Cut ends the log at off, the start of a record that is not released yet. It is for a follower whose master does not have the
// records from there on. Nothing may be appended meanwhile.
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
		return fmt.Errorf("%w: a log that ends at %d, and is released up to %d, cannot be cut at %d", ErrPosition, l.pos, l.confirmed.Load(), off)
	}
	end := l.pos
	l.kept, l.evicted = min(l.kept, off), min(l.evicted, off)
	r.cut(off)
	l.pos, l.chunk = off, l.tail.rewind(off)
	l.written.Store(off)
	l.flushed.Store(min(l.flushed.Load(), off))
	err := l.zeroFrom(off, end)
	if err == nil {
		return nil
	}
	l.refusal = err // the old records may still be on disk, and must not follow new ones
	return err
}

// zeroFrom removes the part [off, end) of the log from the files durably.
func (l *Log) zeroFrom(off, end int64) error {
	l.reserved.Store(min(l.reserved.Load(), off)) // zeros have no blocks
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

// cut removes the records from off on from the list. Their queues continue with the offsets of these records. Log.mu is held.
func (r *releaser) cut(off int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.confirmed = min(r.confirmed, off) // other records may follow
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
