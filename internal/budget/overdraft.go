// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package budget

import (
	"context"
	"fmt"
)

// Overdraft is the permission to exceed the budget. Several accounts share it, and one reservation at a time has it.
//
// It prevents a deadlock. Some requests hold memory and need more to finish, for example to decompress a message. If
// such requests held all memory, they would wait for each other.
type Overdraft chan struct{} // holds one element while a reservation has the permission

// NewOverdraft returns an Overdraft that no reservation has taken.
func NewOverdraft() Overdraft { return make(Overdraft, 1) }

// GrowOrOverdraw adds n bytes for a caller that holds memory and needs more to finish. It waits until the bytes are
// free, or until it gets Peer.Overdraft, which the reservation keeps until it is released. If ctx ends or the account
// is closed first, the error wraps ErrNoMemory.
func (r *Reservation) GrowOrOverdraw(ctx context.Context, n int) error {
	if r.GrowExact(n) {
		return nil
	}
	a := r.account
	extra := a.Reservation()
	defer extra.Release() // runs after Set has charged the same bytes to r
	if !r.overdrawn && !extra.Grow(n) {
		granted := make(chan struct{})
		extra.Notify(func() { close(granted) })
		select {
		case <-granted:
		case a.peer.Overdraft <- struct{}{}:
			r.overdrawn = true
			a.overdrawn.Store(true)
			if a.closing.Load() {
				a.endOverdraft()
			}
		case <-ctx.Done():
		}
		if a.closing.Load() || (!r.overdrawn && !extra.Grow(n)) {
			return fmt.Errorf("no room for %d more bytes: %w", n, ErrNoMemory)
		}
	}
	r.Set(r.used + n)
	return nil
}

// Expand reserves the memory for decompressing packed bytes into at most most bytes. No compression format states the
// size of the result reliably, so Expand calls try with growing limits until try reports that the result fits. The
// reservation keeps the bytes that try has used. See GrowOrOverdraw for the error.
func (r *Reservation) Expand(ctx context.Context, packed, most int, try func(limit int) (used int, fits bool)) error {
	before := r.used
	for limit := min(max(4*packed, 32<<10), most); ; limit = min(4*limit, most) {
		if err := r.GrowOrOverdraw(ctx, before+limit-r.used); err != nil {
			r.Set(before)
			return err
		}
		used, fits := try(limit)
		if fits || limit == most {
			r.Set(before + max(used, 1)) // callers do not release a reservation that looks empty
			return nil
		}
	}
}

// BeginClose gives up the Overdraft for good, while the account keeps its bytes until Close. It is for a connection
// that is closed while responses are queued, because nobody releases the reservations of those responses.
func (a *Account) BeginClose() {
	if a != nil {
		a.closing.Store(true)
		a.endOverdraft()
	}
}

// endOverdraft returns the Overdraft if a reservation of this account has it.
func (a *Account) endOverdraft() {
	if a.overdrawn.Swap(false) {
		<-a.peer.Overdraft
	}
}
