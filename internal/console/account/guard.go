// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package account

import (
	"maps"
	"net/netip"
	"sync"
	"time"
)

// Remaining returns how long an address has to wait, without counting an attempt.
func (g *Guard) Remaining(addr netip.Addr) time.Duration {
	g.mu.Lock()
	defer g.mu.Unlock()
	if t := g.tries[addr]; t != nil {
		return max(time.Until(t.next), 0)
	}
	return 0
}

// Guard limits how often an address may try passwords: after six failures it has to wait, each time twice as long. A success
// clears only the failures with the same name, so that a user cannot guess the passwords of others.
type Guard struct {
	mu    sync.Mutex // guards tries
	tries map[netip.Addr]*attempts
}

type attempts struct {
	failed map[string]int // by name
	began  time.Time      // the first attempt
	next   time.Time      // the earliest time of the next attempt
}

const (
	FreeTries   = 5
	longestWait = 5 * time.Minute
	failureTime = time.Hour // after which the failures of an address are forgotten
	maxGuarded  = 100_000
)

func NewGuard() *Guard { return &Guard{tries: map[netip.Addr]*attempts{}} }

// Wait returns how long an address has to wait. An attempt that is allowed counts as failed until succeeded is called, so that
// concurrent attempts are limited, too.
func (g *Guard) Wait(addr netip.Addr, name string) time.Duration {
	g.mu.Lock()
	defer g.mu.Unlock()
	now := time.Now()
	t := g.tries[addr]
	if t != nil && now.Before(t.next) {
		return t.next.Sub(now)
	}
	if len(g.tries) >= maxGuarded {
		maps.DeleteFunc(g.tries, func(_ netip.Addr, t *attempts) bool { return now.Sub(t.next) > longestWait })
	}
	if t == nil || now.Sub(t.began) > failureTime {
		t = &attempts{failed: map[string]int{}, began: now}
		g.tries[addr] = t
	}
	t.failed[LoggedName(name)]++
	failed := 0
	for _, n := range t.failed {
		failed += n
	}
	t.next = now
	if failed > FreeTries {
		t.next = now.Add(min(time.Second<<min(failed-FreeTries, 10), longestWait))
	}
	return 0
}

// Succeeded clears the failures of an address with a name.
func (g *Guard) Succeeded(addr netip.Addr, name string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if t := g.tries[addr]; t != nil {
		delete(t.failed, LoggedName(name))
		t.next = time.Now()
	}
}

// LoggedName returns a name from a login, "?" if it cannot be the name of a user: it may be a password.
func LoggedName(name string) string {
	if !userName.MatchString(name) {
		return "?"
	}
	return name
}
