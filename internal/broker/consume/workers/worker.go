// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package workers

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// repeatAfter is the interval at which a master repeats its report, and a request for credit that waits.
	repeatAfter = 5 * time.Second
	// creditLife is how long credit waits for a pop. It covers the way from a notification to the pop that follows it.
	creditLife = 200 * time.Millisecond
)

// Worker is a member of a consumer group at one master. Its methods may be called concurrently, and do not block.
type Worker struct {
	key
	set       *Set
	usedUntil time.Time // guarded by Set.mu

	held    atomic.Int32
	limit   atomic.Int32
	watched atomic.Bool // watchers is not empty

	mu       sync.Mutex
	watchers []subscription
	credit   int
	creditAt time.Time
	reserved int  // credit that attempts in progress are using
	want     int  // credit to ask for
	refused  bool // the home has had no room, so the next request waits there
	closed   bool
	// changed is nil unless a goroutine runs report. interrupt ends the wait of that goroutine for credit.
	changed   chan struct{}
	interrupt context.CancelFunc
}

// subscription names the requests to wake. In a group with deliver.to=all, its group is the internal name of the member.
type subscription struct{ group, topic string }

// Held returns the number of messages that the worker has got from this master, and has not finished. It is 0 for nil.
func (w *Worker) Held() int {
	if w == nil {
		return 0
	}
	return int(w.held.Load())
}

// Limit returns the most messages that the worker may hold in the cluster, or 0 if there is no limit or w is nil.
func (w *Worker) Limit() int {
	if w == nil {
		return 0
	}
	return int(w.limit.Load())
}

func (w *Worker) setLimit(limit int) {
	if w.Limit() != limit {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.limit.Store(int32(limit))
		w.reconsiderLocked()
	}
}

// Add counts a message that the worker has got. w may be nil.
func (w *Worker) Add() {
	if w == nil {
		return
	}
	w.held.Add(1)
	if w.Limit() > 0 {
		w.mu.Lock()
		defer w.mu.Unlock()
		if w.reserved == 0 { // Otherwise the home has counted the message as credit.
			w.reportLocked()
		}
	}
}

// Release counts a message that the worker has finished or lost. w may be nil.
func (w *Worker) Release() {
	if w == nil {
		return
	}
	w.held.Add(-1)
	if w.Limit() > 0 || w.watched.Load() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.reconsiderLocked()
	}
}

// Watch has the requests of a subscription woken once, when the worker holds fewer messages.
func (w *Worker) Watch(group, topic string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.watchLocked(subscription{group, topic})
}

func (w *Worker) watchLocked(s subscription) {
	if !slices.Contains(w.watchers, s) {
		w.watchers = append(w.watchers, s)
	}
	w.watched.Store(true)
}

// wakeLocked wakes the watchers on another goroutine, because the caller may hold any lock.
func (w *Worker) wakeLocked() {
	for _, s := range w.watchers {
		go w.set.wake(s.group, s.topic)
	}
	w.watchers = nil
	w.watched.Store(false)
}

// reconsiderLocked is called when the worker may have more room.
func (w *Worker) reconsiderLocked() {
	w.refused = false
	w.wakeLocked()
	if w.Limit() > 0 {
		w.reportLocked()
	}
}

// Room returns how many of want messages a worker with a limit may get now. If that is 0, the requests of the subscription are woken
// when it may have changed, and asking reports whether the home is about to answer.
//
// With reserve, no other call gets the same room. If the result is not 0, the caller then has to pass it to Settle.
func (w *Worker) Room(group, topic string, want int, reserve bool) (n int, asking bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if n = min(w.credit, want); n > 0 {
		if reserve {
			w.credit = 0
			w.reserved += n
		}
		return n, false
	}
	w.watchLocked(subscription{group, topic})
	if w.isFullLocked() {
		return 0, false
	}
	if w.want == 0 {
		w.want = want
		w.reportLocked()
	}
	return 0, true
}

// IsFull reports whether Room would return 0 without asking the home. If so, the requests of the subscription are woken when that may
// have changed.
func (w *Worker) IsFull(group, topic string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	full := w.Limit() > 0 && w.isFullLocked()
	if full {
		w.watchLocked(subscription{group, topic})
	}
	return full
}

func (w *Worker) isFullLocked() bool {
	return w.credit == 0 && (w.refused || w.Held()+w.reserved >= w.Limit())
}

// Settle ends a reservation of Room. The messages that the worker has got must have been counted by Add.
func (w *Worker) Settle(reserved int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.reserved -= reserved
	w.reconsiderLocked()
}

// Forgo returns unused credit, so that other broker groups can get it.
func (w *Worker) Forgo() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.credit > 0 {
		w.credit = 0
		w.reportLocked()
	}
}

// reportLocked has the home told the present state.
func (w *Worker) reportLocked() {
	if w.closed {
		return
	}
	if w.changed == nil {
		w.changed = make(chan struct{}, 1)
		w.set.reporting.Go(w.report)
	}
	select {
	case w.changed <- struct{}{}:
	default:
	}
	if w.interrupt != nil {
		w.interrupt()
	}
}

// report keeps the home informed, with one request at a time, until the worker holds and wants nothing.
func (w *Worker) report() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for known := false; w.set.ctx.Err() == nil; {
		select {
		case <-w.changed:
		default:
		}
		if time.Since(w.creditAt) >= creditLife {
			w.credit = 0
		}
		claim := protocol.CreditHeader{ConsumerGroup: w.group, MemberID: w.member, Limit: w.limit.Load()}
		if claim.Limit > 0 {
			claim.Held, claim.Want, claim.Wait = int32(w.Held()+w.reserved+w.credit), int32(w.want), w.refused
		}
		active := claim.Held > 0 || claim.Want > 0
		if !active && !known {
			break
		}
		known = active
		w.claimLocked(&claim)
		if active && w.want == 0 {
			w.pauseLocked()
		}
	}
	w.changed, w.want, w.refused = nil, 0, false
}

// claimLocked sends a request to the home, with w.mu unlocked, and applies the answer.
func (w *Worker) claimLocked(claim *protocol.CreditHeader) {
	ctx, cancel := context.WithCancel(w.set.ctx)
	defer cancel()
	if claim.Wait {
		w.interrupt = cancel
	}
	w.mu.Unlock()
	granted := w.set.homes.claim(ctx, claim)
	w.mu.Lock()
	w.interrupt = nil
	switch {
	case claim.Want == 0:
		return
	case granted > 0:
		w.credit += granted
		w.creditAt, w.want, w.refused = time.Now(), 0, false
	case len(w.changed) > 0: // The answer is outdated.
		return
	case claim.Wait: // The requests ask again if they still wait.
		w.want, w.refused = 0, false
		w.reportLocked()
	default:
		w.refused = true
	}
	w.wakeLocked()
}

// pauseLocked waits, with w.mu unlocked, until there is something to report.
func (w *Worker) pauseLocked() {
	pause, changed := repeatAfter, w.changed
	if w.credit > 0 {
		pause = creditLife - time.Since(w.creditAt)
	}
	w.mu.Unlock()
	defer w.mu.Lock()
	select {
	case <-changed:
	case <-time.After(pause):
	case <-w.set.ctx.Done():
	}
}
