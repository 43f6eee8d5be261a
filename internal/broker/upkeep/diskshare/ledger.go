// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package diskshare

import (
	"sync"

	"github.com/goddard-mq/goddard/internal/disk/copyturn"
)

// Ledger holds the claims of the brokers of a process, and lets one of them at a time copy a log file to a disk. The zero
// value is ready to use, and safe for concurrent use.
type Ledger struct {
	copyturn.Turns

	mu     sync.Mutex
	claims map[string]Claim // by the directory of the broker's store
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

// Copied is called by the broker that has the turn, for each segment that it writes to the disk of its log. Otherwise the
// other brokers would take these bytes for other data until its next Post.
func (l *Ledger) Copied(root string, device uint64, bytes int64) {
	l.Wrote(device, bytes)
	l.mu.Lock()
	defer l.mu.Unlock()
	if c, posted := l.claims[root]; posted {
		c.Bytes += bytes
		l.claims[root] = c
	}
}
