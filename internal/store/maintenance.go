// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/store/commitlog"
)

// maintenanceInterval is how often the disks are measured, and writing is tried again after a disk was full.
const maintenanceInterval = time.Second

// maintain measures the disks, resumes writing after temporary failures, and removes old messages, until ctx ends.
func (s *Store) maintain(ctx context.Context) {
	s.cleaner.MeasureDisks()
	lastClean, lastMinute := time.Now(), time.Now()
	tick := time.NewTimer(sleep.UntilBeat(maintenanceInterval))
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			tick.Reset(sleep.UntilBeat(maintenanceInterval))
		}
		s.cleaner.Removals().Commit()
		s.cleaner.MeasureDisks()
		s.log.Retry()
		if time.Since(lastMinute) >= time.Minute {
			lastMinute = time.Now()
			s.putTimes.begin(&s.log.Stats)
		}
		if s.deps.OnlyForDelivery != nil {
			s.cleaner.Survey(s.deps.OnlyForDelivery)
		}
		if time.Since(lastClean) >= s.config().Retention.Interval || s.cleaner.Pressed() {
			lastClean = time.Now()
			s.cleaner.Clean(ctx)
			s.checksums.report(s.checksums.RemoveBelow(s.log.Min()))
		}
	}
}

// putTimes are the numbers of appends by the time that they took, at the start of the current minute.
type putTimes [commitlog.PutBuckets]atomic.Int64

// begin starts a new minute.
func (p *putTimes) begin(stats *commitlog.Stats) {
	for i, n := range stats.PutCounts() {
		p[i].Store(n)
	}
}

// since returns the numbers since the minute started.
func (p *putTimes) since(stats *commitlog.Stats) (counts [commitlog.PutBuckets]int64) {
	for i, n := range stats.PutCounts() {
		counts[i] = max(n-p[i].Load(), 0)
	}
	return counts
}
