// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package diskshare

import (
	"context"
	"sync"
)

// Ledger holds the claims of the brokers of a process, and lets one of them at a time copy a log file to a disk. The zero
// value is ready to use, and safe for concurrent use.
type Ledger struct {
	mu     sync.Mutex
	claims map[string]Claim // by the directory of the broker's store
	turns  map[uint64]*turn // by device
}

// turn is the right to copy a log file to a disk.
type turn struct {
	taken  chan struct{} // has an element while a broker has the turn
	copied int64         // is the size of that broker's copy so far
}

// Post replaces the claim of a broker, and returns the claims of all brokers on the same disk.
func (l *Ledger) Post(root string, own Claim) []Claim {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.claims == nil {
		l.claims = map[string]Claim{}
	}
	l.claims[root] = own
	return l.withLocked(root, own)
}

// With returns what Post would, and changes nothing.
func (l *Ledger) With(root string, own Claim) []Claim {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.withLocked(root, own)
}

func (l *Ledger) withLocked(root string, own Claim) []Claim {
	all := []Claim{own}
	for other, c := range l.claims {
		if other != root && c.Disk.Device == own.Disk.Device {
			all = append(all, c)
		}
	}
	return all
}

// Withdraw removes the claim of a broker that is closed.
func (l *Ledger) Withdraw(root string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.claims, root)
}

func (l *Ledger) turnLocked(device uint64) *turn {
	if l.turns == nil {
		l.turns = map[uint64]*turn{}
	}
	if l.turns[device] == nil {
		l.turns[device] = &turn{taken: make(chan struct{}, 1)}
	}
	return l.turns[device]
}

// BeginCopy blocks until no other broker copies a log file to a disk. It returns false if ctx ends before. Otherwise the
// caller must call EndCopy when it has removed its log file, or has given up.
func (l *Ledger) BeginCopy(ctx context.Context, device uint64) bool {
	l.mu.Lock()
	t := l.turnLocked(device)
	l.mu.Unlock()
	select {
	case t.taken <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

// Copied is called by the broker that has the turn, for each segment that it writes to the disk of its log. Otherwise the
// other brokers would take these bytes for other data until its next Post.
func (l *Ledger) Copied(root string, device uint64, bytes int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.turnLocked(device).copied += bytes
	if c, posted := l.claims[root]; posted {
		c.Bytes += bytes
		l.claims[root] = c
	}
}

// Copying returns how many bytes a disk has twice at present, in a log file and in its copy.
func (l *Ledger) Copying(device uint64) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.turnLocked(device).copied
}

// EndCopy lets the next broker copy.
func (l *Ledger) EndCopy(device uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	t := l.turnLocked(device)
	t.copied = 0
	<-t.taken
}
