// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package budget

import (
	"context"
	"time"
)

// Reservation is the memory of one request or response. It grows step by step, for example with each message, and is
// released as a whole. Only one goroutine at a time may use it. The zero value has no limit.
type Reservation struct {
	account   *Account
	held      int     // bytes that the account holds for this reservation
	used      int     // the part of held that callers have asked for; the rest is reserved ahead
	missing   int     // the argument of the last Grow if that call failed, otherwise 0
	most      int     // the upper limit of used, or 0 for no limit
	waiter    *waiter // the wait that Notify has started, or nil
	overdrawn bool    // this reservation has taken the Overdraft of its account
}

// Reservation returns an empty reservation, which the caller must release.
func (a *Account) Reservation() Reservation { return Reservation{account: a} }

// Account returns the account of the reservation, which may be nil.
func (r *Reservation) Account() *Account {
	if r == nil {
		return nil
	}
	return r.account
}

// Grow adds n bytes if that needs no wait, and reports whether it did. It may reserve up to SmallBytes ahead, so that
// a read of many small messages rarely locks the budget.
func (r *Reservation) Grow(n int) bool {
	if r == nil {
		return true
	}
	if r.most > 0 && r.used+n > r.most {
		r.missing = n
		return false
	}
	if r.Waiting() {
		return false
	}
	r.endWait()
	if lack := r.used + n - r.held; lack > 0 {
		ahead := min(4*r.used, SmallBytes)
		got := r.account.tryBetween(lack, max(lack, ahead))
		if got == 0 {
			r.missing = n
			return false
		}
		r.held += got
	}
	r.used += n
	r.missing = 0
	return true
}

// GrowExact reserves exactly n more bytes if that needs no wait, and reports whether it did.
func (r *Reservation) GrowExact(n int) bool {
	if !r.Account().TryReserve(n) {
		return false
	}
	r.add(n)
	return true
}

// GrowControl is like GrowExact, but follows the rules of Account.TryControl: it may use the reserve of the budget.
func (r *Reservation) GrowControl(n int) bool {
	if !r.Account().TryControl(n) {
		return false
	}
	r.add(n)
	return true
}

// add records n bytes that the account has just granted.
func (r *Reservation) add(n int) {
	if r == nil {
		return
	}
	r.held += n
	r.used += n
	r.missing = 0
}

// GrowUrgent tries Grow first. If that fails, it tries GrowControl, but only if the account holds at most SmallBytes.
// A peer that has stopped reading its responses therefore cannot fill the reserve.
func (r *Reservation) GrowUrgent(n int) bool {
	if r.Grow(n) {
		return true
	}
	return r.account.Held() <= SmallBytes && r.GrowControl(n)
}

// GrowBefore reserves exactly n more bytes, and waits for them until the deadline or the end of ctx. The reservation
// keeps its bytes during the wait, so it should be empty. The error wraps ErrNoMemory.
func (r *Reservation) GrowBefore(ctx context.Context, n int, deadline time.Time) error {
	if r.GrowExact(n) {
		return nil
	}
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	if err := r.account.Reserve(ctx, n); err != nil {
		return err
	}
	r.add(n)
	return nil
}

// GrowOrWait adds n bytes. If they are not free, it releases the reservation, and waits for the old and the new bytes
// together. After an error the reservation is empty.
func (r *Reservation) GrowOrWait(ctx context.Context, n int) error {
	if r.Grow(n) {
		return nil
	}
	total := r.used + n
	err := r.Wait(ctx, total)
	if err == nil {
		r.used = total
	}
	return err
}

// Set changes the size of the reservation to n bytes that are in memory already. It never waits, and may exceed all
// limits. r must not be nil.
func (r *Reservation) Set(n int) {
	r.account.Charge(max(n-r.held, 0))
	r.account.Release(max(r.held-n, 0))
	r.held = n
	r.used = n
}

// SetMost makes Grow fail above a total number of bytes; 0 means no such limit. r must not be nil.
func (r *Reservation) SetMost(bytes int) { r.most = bytes }

// Used returns the size of the reservation, without the bytes that are reserved ahead.
func (r *Reservation) Used() int {
	if r == nil {
		return 0
	}
	return r.used
}

// Shrink undoes Grow for n bytes that are not needed after all. They stay reserved for the next Grow.
func (r *Reservation) Shrink(n int) {
	if r != nil {
		r.used = max(r.used-n, 0)
	}
}

// Missing returns the argument of the last Grow if that call failed, otherwise 0.
func (r *Reservation) Missing() int {
	if r == nil {
		return 0
	}
	return r.missing
}

// Wait releases the reservation, and waits until Grow will succeed for n bytes. See Account.Reserve for the error.
func (r *Reservation) Wait(ctx context.Context, n int) error {
	if r.Account() == nil {
		return nil
	}
	r.Release()
	err := r.account.Reserve(ctx, n)
	if err == nil {
		r.held = n
	}
	return err
}

// Notify starts a wait for the Missing bytes, and returns at once. ready is called on a new goroutine when the bytes
// are reserved or the account is closed. That can happen before Notify returns, or after Release. If the reservation is
// already Waiting, it keeps its place in the queue and its first function.
func (r *Reservation) Notify(ready func()) {
	n := r.Missing()
	if n <= 0 || r.account == nil || r.Waiting() {
		return
	}
	r.endWait()
	if r.held >= n { // an earlier wait got the bytes after Grow had failed
		r.used = 0
		go ready()
		return
	}
	r.Release()
	r.missing = n
	stored := make(chan struct{}) // delays ready, which may use r, until r.waiter is set
	r.waiter = r.account.enqueue(n, func() {
		<-stored
		ready()
	})
	close(stored)
}

// Waiting reports whether the wait of Notify continues.
func (r *Reservation) Waiting() bool { return r != nil && r.waiter != nil && r.waiter.waits() }

// endWait ends the wait of Notify, and takes the bytes if they were granted.
func (r *Reservation) endWait() {
	if r.waiter != nil && r.waiter.cancel() {
		r.held += int(r.waiter.bytes)
	}
	r.waiter = nil
}

// Take moves the bytes of another reservation of the same account to r.
func (r *Reservation) Take(from *Reservation) {
	if r.Account() == nil {
		return
	}
	r.held += from.held
	r.used += from.used
	from.held = 0
	from.used = 0
}

// Release returns all bytes to the budget, and ends a wait or an overdraft. The reservation can be used again.
func (r *Reservation) Release() {
	if r == nil {
		return
	}
	r.endWait()
	r.account.Release(r.held)
	r.held = 0
	r.used = 0
	r.missing = 0
	if r.overdrawn {
		r.overdrawn = false
		r.account.endOverdraft()
	}
}

type contextKey struct{}

// NewContext returns a context that carries r, for a call within this process that returns messages. The callee adds
// the bytes of the messages to r, and the caller releases r.
func NewContext(ctx context.Context, r *Reservation) context.Context {
	return context.WithValue(ctx, contextKey{}, r)
}

// FromContext returns the reservation of NewContext, or nil.
func FromContext(ctx context.Context) *Reservation {
	r, _ := ctx.Value(contextKey{}).(*Reservation)
	return r
}
