// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package faultfs

import (
	"math"
	"time"
)

// Forever is the delay of an operation that hangs.
const Forever = time.Duration(math.MaxInt64)

// Syncs reports whether the operation is a sync of a file, a directory or the whole disk.
func (o Op) Syncs() bool { return o.Kind == OpSync || o.Kind == OpSyncDir || o.Kind == OpSyncAll }

// Delay sets a function that returns how long an operation takes. nil: no time. It also applies to the operations in progress, so
// Delay(nil) ends a hang, as do AfterKill and AfterPowerCut. Each Open counts as OpOpen. Stat, Size, Usage and Close never wait.
//
// Operations wait side by side, and have their effect at the end.
func (d *Disk) Delay(f func(Op) time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.delay = f
	d.wakeLocked()
}

// wakeLocked lets the operations in progress compute their delay again.
func (d *Disk) wakeLocked() {
	if d.delayChanged != nil {
		close(d.delayChanged)
		d.delayChanged = nil
	}
}

// waitLocked releases the lock for the time that an operation takes.
func (d *Disk) waitLocked(op Op) {
	if d.delay == nil {
		return
	}
	for began, done := time.Now(), false; !done && d.delay != nil && !d.off; {
		takes := d.delay(op)
		if takes <= time.Since(began) {
			return
		}
		var over <-chan time.Time
		if takes != Forever {
			over = time.After(takes - time.Since(began))
		}
		if d.delayChanged == nil {
			d.delayChanged = make(chan struct{})
		}
		changed := d.delayChanged
		d.mu.Unlock()
		select {
		case <-over:
			done = true
		case <-changed:
		}
		d.mu.Lock()
	}
}
