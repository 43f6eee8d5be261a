// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package copyturn lets the brokers of a process copy one log file at a time to a disk. Such a copy takes space until
// its original is removed. A move to segments goes first, and the compression of log files uses the remaining time.
package copyturn

import (
	"context"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/sleep"
)

// Turns has one turn for each disk. Disks are named by their device. The zero value is ready to use, and safe for
// concurrent use.
type Turns struct {
	mu    sync.Mutex
	disks map[uint64]*turn
}

// turn is the right to copy a log file to a disk.
type turn struct {
	taken       chan struct{} // has an element while a broker has the turn
	copied      int64         // is the size of that broker's copy so far
	waiting     int           // is the number of calls of BeginCopy that wait
	compressing int           // is the number of brokers that have log files to compress
}

// with calls use for the turn of a disk, while the lock is held. It returns turn.taken.
func (all *Turns) with(device uint64, use func(t *turn)) chan struct{} {
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.disks == nil {
		all.disks = map[uint64]*turn{}
	}
	t := all.disks[device]
	if t == nil {
		t = &turn{taken: make(chan struct{}, 1)}
		all.disks[device] = t
	}
	use(t)
	return t.taken
}

func take(ctx context.Context, taken chan struct{}) bool {
	select {
	case taken <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

// BeginCopy blocks until no other broker copies a log file to a disk. It returns false if ctx ends before. Otherwise the
// caller must call EndCopy when it has removed its log file, or has given up.
func (all *Turns) BeginCopy(ctx context.Context, device uint64) bool {
	taken := all.with(device, func(t *turn) { t.waiting++ })
	defer all.with(device, func(t *turn) { t.waiting-- })
	return take(ctx, taken)
}

// yieldPause is how long BeginLaterCopy stands back before it queues again.
const yieldPause = 50 * time.Millisecond

// BeginLaterCopy is like BeginCopy, but lets all callers of BeginCopy go first.
func (all *Turns) BeginLaterCopy(ctx context.Context, device uint64) bool {
	taken := all.with(device, func(*turn) {})
	for take(ctx, taken) {
		if !all.Awaited(device) {
			return true
		}
		all.EndCopy(device)
		if !sleep.For(ctx, yieldPause) {
			break
		}
	}
	return false
}

// Awaited reports whether a call of BeginCopy waits for a disk.
func (all *Turns) Awaited(device uint64) (awaited bool) {
	all.with(device, func(t *turn) { awaited = t.waiting > 0 })
	return awaited
}

// Wrote is called by the broker that has the turn, when its copy has grown by some bytes.
func (all *Turns) Wrote(device uint64, bytes int64) {
	all.with(device, func(t *turn) { t.copied += bytes })
}

// Copying returns how many bytes a disk has twice at present, in a log file and in its copy.
func (all *Turns) Copying(device uint64) (bytes int64) {
	all.with(device, func(t *turn) { bytes = t.copied })
	return bytes
}

// EndCopy releases the turn, so that the next broker can copy.
func (all *Turns) EndCopy(device uint64) {
	all.with(device, func(t *turn) {
		t.copied = 0
		<-t.taken
	})
}

// BeginCompressing records that a broker on a disk has log files to compress, until it calls end.
func (all *Turns) BeginCompressing(device uint64) (end func()) {
	all.with(device, func(t *turn) { t.compressing++ })
	return func() { all.with(device, func(t *turn) { t.compressing-- }) }
}

// Compressing reports whether a broker on a disk has log files to compress.
func (all *Turns) Compressing(device uint64) (compressing bool) {
	all.with(device, func(t *turn) { compressing = t.compressing > 0 })
	return compressing
}
