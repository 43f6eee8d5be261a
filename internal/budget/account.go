// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package budget

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
)

const noMemory = "the server's memory for messages is in use: try again later, or give the server more with --memory"

// Refusal is ErrNoMemory as the remark of a response in the classic protocol.
const Refusal = "[OVERLOAD]system busy, start flow control for a while, " + noMemory

var (
	// ErrNoMemory is wrapped by the error of a wait that has ended without memory. Its text is meant for the client.
	ErrNoMemory = errors.New(noMemory)
	// ErrStalled is wrapped by the reason that Peer.Close gets.
	ErrStalled = errors.New("the peer holds memory that others need, and does not read its responses or complete its request")
)

// Peer describes for whom an account holds memory.
type Peer struct {
	Kind string // one of a few words, such as classic, grpc, http or replication
	Addr string
	// Progress returns how many bytes the peer has sent and taken so far, and whether the server waits for the peer to send or take more. It is
	// called while memory is short, may use the account, and must not block. If it is nil, the peer is never closed.
	Progress func() (moved uint64, awaited bool)
	// Close closes the connection of a stalled peer. It is called at most once, and must not block. It is required with Progress.
	Close func(reason error)
	// Overdraft is used by Reservation.GrowOrOverdraw. If it is nil, that method only waits for free memory.
	Overdraft Overdraft
}

// owner is a user, or an account without a user.
type owner struct {
	user       string
	accounts   int
	held       int64
	waiters    []*waiter // the oldest first
	start      int64     // see fairQueue
	shortUntil int64     // shortage.round until which the owner counts as short of memory
}

// Account holds the memory of one connection. It is safe for concurrent use.
type Account struct {
	budget    *Budget
	overdrawn atomic.Bool // a reservation of this account has taken peer.Overdraft
	closing   atomic.Bool // BeginClose was called

	// Guarded by budget.mu.
	peer     Peer
	owner    *owner
	self     owner
	held     int64
	index    int // in budget.holders, while held is positive
	closed   bool
	progress progress
}

// Open returns a new account, which the caller must close.
func (b *Budget) Open(p Peer) *Account {
	if b == nil {
		return nil
	}
	a := &Account{budget: b, peer: p}
	a.owner = &a.self
	return a
}

// SetAddr changes the address that snapshots show.
func (a *Account) SetAddr(addr string) {
	if a != nil {
		a.budget.mu.Lock()
		defer a.budget.mu.Unlock()
		a.peer.Addr = addr
	}
}

// SetUser sets an authenticated user as the owner of the account. With "", the account is its own owner.
func (a *Account) SetUser(name string) {
	if a == nil {
		return
	}
	b := a.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	if a.closed || a.owner.user == name {
		return
	}
	waiters := b.queue.removeAll(a)
	a.setOwnerLocked(name)
	for _, w := range waiters {
		b.queue.push(w)
	}
	b.grantLocked()
}

func (a *Account) setOwnerLocked(user string) {
	users := a.budget.users
	a.owner.held -= a.held
	if a.owner != &a.self {
		a.owner.accounts--
		if a.owner.accounts == 0 {
			delete(users, a.owner.user)
		}
	}
	a.owner = &a.self
	if user != "" {
		if users[user] == nil {
			users[user] = &owner{user: user}
		}
		a.owner = users[user]
		a.owner.accounts++
	}
	a.owner.held += a.held
}

// TryReserve reserves n bytes if that needs no wait, and reports whether it did. It never succeeds ahead of waiting callers, unless the account
// stays within SmallBytes. So a caller that has nothing to deliver without the bytes should wait, not try again.
func (a *Account) TryReserve(n int) bool { return n <= 0 || a.tryBetween(n, n) > 0 }

// tryBetween reserves most bytes, or else least, or else 0, and returns the number.
func (a *Account) tryBetween(least, most int) int {
	if a == nil {
		return most
	}
	b := a.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	if a.closed {
		return 0
	}
	for _, n := range [...]int64{int64(most), int64(least)} {
		small := a.held+n <= SmallBytes && b.small+n <= b.reserve()/2
		if small || b.availableLocked(a.owner, n) {
			a.addLocked(n)
			return int(n)
		}
	}
	b.denied++
	b.noteShortageLocked(a.owner)
	return 0
}

// TryControl is TryReserve for replication, heartbeats, acknowledgements and admin requests. It passes waiting callers,
// and may use all of the emergency reserve.
func (a *Account) TryControl(n int) bool {
	if a == nil {
		return true
	}
	b := a.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	if a.closed || b.used+int64(n) > b.capacity+b.reserve() {
		return false
	}
	a.addLocked(int64(n))
	return true
}

// Reserve reserves n bytes, and waits for its turn if necessary. If ctx ends or the account is closed before, the error wraps ErrNoMemory.
func (a *Account) Reserve(ctx context.Context, n int) error {
	if a.TryReserve(n) {
		return nil
	}
	ready := make(chan struct{})
	w := a.enqueue(n, func() { close(ready) })
	select {
	case <-ready:
	case <-ctx.Done():
	}
	if !w.cancel() {
		return fmt.Errorf("no room for %d bytes: %w", n, ErrNoMemory)
	}
	return nil
}

// Charge counts n bytes that are in memory already, also beyond all limits.
func (a *Account) Charge(n int) {
	if a == nil || n == 0 {
		return
	}
	b := a.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	if a.closed {
		return
	}
	a.addLocked(int64(n))
	if b.used > b.capacity {
		b.noteShortageLocked(nil)
	}
}

// Release returns n bytes that were reserved or charged. After Close it does nothing.
func (a *Account) Release(n int) {
	if a == nil || n == 0 {
		return
	}
	a.budget.mu.Lock()
	defer a.budget.mu.Unlock()
	a.addLocked(-min(int64(n), a.held))
	a.budget.grantLocked()
}

// Held returns the bytes that the account holds.
func (a *Account) Held() int64 {
	if a == nil {
		return 0
	}
	a.budget.mu.Lock()
	defer a.budget.mu.Unlock()
	return a.held
}

// Close returns all bytes of the account and ends its waits. Later reservations fail.
func (a *Account) Close() {
	if a == nil {
		return
	}
	a.BeginClose()
	b := a.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	a.closed = true
	for _, w := range b.queue.removeAll(a) {
		go w.ready()
	}
	a.addLocked(-a.held)
	a.setOwnerLocked("")
	b.grantLocked()
}

// addLocked changes the bytes of the account by n.
func (a *Account) addLocked(n int64) {
	if n == 0 {
		return
	}
	b := a.budget
	if a.held == 0 {
		a.index = len(b.holders)
		b.holders = append(b.holders, a)
	}
	if a.held <= SmallBytes {
		b.small -= a.held
	}
	a.held += n
	if a.held <= SmallBytes {
		b.small += a.held
	}
	a.owner.held += n
	b.used += n
	if a.held == 0 {
		last := len(b.holders) - 1
		b.holders[last].index = a.index
		b.holders[a.index] = b.holders[last]
		b.holders[last] = nil
		b.holders = b.holders[:last]
	}
}
