// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package commitlog

import (
	"sync/atomic"
	"time"
)

// syncPriority lets the syncs that senders wait for go before readers of a backlog. I/O priorities of the kernel do not achieve that: the queue
// is usually in the device, or in the host of a virtual machine.
//
// A sync that is slower than usual reserves the disk for a multiple of its delay. Readers that have just waited for the disk pause while it is
// reserved. So readers lose nothing while the disk has time for both, and those that read from the page cache never do.
type syncPriority struct {
	usual    time.Duration // of a sync; Log.writing is held
	reserved atomic.Int64  // until this time, ns since the epoch
}

const (
	reserveFactor = 9                      // so syncs are delayed for about a tenth of the time
	maxReserve    = 100 * time.Millisecond // ahead of now
	minDiskRead   = 500 * time.Microsecond // a quicker read has not waited for a busy disk
	maxPauseRatio = 20                     // of a pause to the read before it: readers advance even if syncs are slow for another reason
)

// synced records a sync. The times are since the epoch.
func (p *syncPriority) synced(began, ended time.Duration) {
	took := ended - began
	switch {
	case p.usual == 0:
		p.usual = took
	case took < p.usual:
		p.usual -= (p.usual - took) / 8
	default: // slowly, so that the delays themselves do not become usual
		p.usual += (min(took, 4*p.usual) - p.usual) / 256
	}
	if delay := took - 2*p.usual; delay > 0 {
		from := max(time.Duration(p.reserved.Load()), ended)
		p.reserved.Store(int64(min(from+reserveFactor*delay, ended+maxReserve)))
	}
}

// pause returns how long a reader pauses now, after a read that took so long.
func (p *syncPriority) pause(now, took time.Duration) time.Duration {
	if took < minDiskRead {
		return 0
	}
	return max(min(time.Duration(p.reserved.Load())-now, maxPauseRatio*took), 0)
}

// YieldToSyncs is called after a read from the files that took so long. With sync flush, it sleeps for up to 100 ms if syncs are being delayed.
func (l *Log) YieldToSyncs(took time.Duration) {
	time.Sleep(l.priority.pause(time.Since(l.epoch), took))
}
