// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"time"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/observe/histogram"
	"github.com/goddard-mq/goddard/internal/store/commitlog"
)

// Info is the state of the store, for runtime info, health checks and metrics.
type Info struct {
	LogMin, LogMax, Confirm, Flushed       int64         // physical offsets: start of the log, end of what is written, visible and durable
	DispatchBehind                         int64         // visible bytes that are not in the queues yet
	IndexBehind                            int64         // visible bytes that are not in the index yet
	LockHeld                               time.Duration // duration of the write in progress
	EarliestTimestamp                      int64         // store time of the first message, ms; -1 if there is none
	Appended, AppendedBytes, Failed        int64
	DiskUsedRatio                          float64 // of the log's file system, 0..1
	QueueDiskUsedRatio                     float64
	DiskTotal, DiskFree                    int64         // without what is reserved for root
	DiskFullIn                             time.Duration // until messages are refused, if the usage increases as in the last hour; -1: that is not to be expected
	Writable                               error         // nil, or the reason why messages are refused
	PutTimes                               [13]int64     // appends since the current minute started, by duration, in RocketMQ's buckets (putMessageDistributeTime)
	PutMax, GetMax                         time.Duration
	Gets, GetsFound, GetsMiss, Transferred int64
	Damaged                                int64 // damaged messages and queue entries that reads skipped
	Repairs                                int64 // damaged places in the log, the queues and the key index that were repaired

	// MayLackTail is true if the store was opened after a crash that can have removed messages which were readable.
	MayLackTail bool
	// KeepsRoom is true if retention can keep room on the disk by removing consumed messages.
	KeepsRoom bool
	// CannotFree is true if the disk is too full, and removing files frees no space on it.
	CannotFree bool
	// FewInodes is the usage of a disk that is about to run out of inodes, or nil.
	FewInodes *vfs.Usage
}

var _ = [1]int{}[13-commitlog.PutBuckets]

// AppendTimes returns the numbers of appends since Open by the upper bound of their duration. The last one has no bound.
func (s *Store) AppendTimes() (bounds []int64, counts []int64) {
	for i := range len(commitlog.PutBounds) + 1 {
		counts = append(counts, s.log.Stats.PutTimes.Bucket(i))
	}
	return commitlog.PutBounds, counts
}

// Accepted is like LogEnd, but includes the messages that wait to be written.
func (s *Store) Accepted() int64 { return s.log.Accepted() }

// LogEnd returns the end of the log, a physical offset.
func (s *Store) LogEnd() int64 { return s.log.Max() }

// Released returns the physical offset below which all messages were released: State.Arrived and Deps.State were called for them.
func (s *Store) Released() int64 { return s.log.Delivered() }

// LogRange returns the start of the log and its end, physical offsets. They are equal if the log is empty.
func (s *Store) LogRange() (begin, end int64) { return s.log.Min(), s.log.Max() }

// WholeFrom returns the physical offset at which a crash before this start can have cut off readable messages, or 0.
func (s *Store) WholeFrom() int64 { return s.wholeFrom }

// WriteElapsed returns how long the current write to the log has taken so far, or 0 if there is none. It does not block.
func (s *Store) WriteElapsed() time.Duration { return s.log.WriteElapsed() }

// Info returns the state of the store. It may read from the disk. Counts start at Open, except for PutTimes.
func (s *Store) Info() Info {
	log := s.log
	i := Info{
		LogMin: log.Min(), LogMax: log.Max(), Confirm: log.Confirmed(), LockHeld: log.WriteElapsed(),
		Appended: log.Stats.Appended.Load(), AppendedBytes: log.Stats.Bytes.Load(), Failed: log.Stats.Failed.Load() + s.appender.rejected.Load(),
		Writable: s.Writable(), PutMax: time.Duration(log.Stats.PutMax.Load()), GetMax: time.Duration(s.tieredReader.stats.longest.Load()),
		Gets: s.tieredReader.stats.gets.Load(), GetsFound: s.tieredReader.stats.found.Load(), GetsMiss: s.tieredReader.stats.miss.Load(), Transferred: s.tieredReader.stats.transferred.Load(),
		EarliestTimestamp: -1, Damaged: s.damage.count.Load(), Repairs: s.repairs.Load(),
	}
	i.MayLackTail = s.mayLackTail
	i.KeepsRoom = s.cleaner.KeepsRoom()
	i.CannotFree = s.cleaner.CannotFree()
	i.Flushed, _ = log.Flushed()
	s.dispatched.mu.Lock()
	i.DispatchBehind = max(i.Confirm-s.dispatched.end, 0)
	s.dispatched.mu.Unlock()
	if s.index != nil {
		i.IndexBehind = max(i.Confirm-s.index.pos.Load(), 0)
	}
	if ms, err := log.StoreTime(i.LogMin); err == nil {
		i.EarliestTimestamp = ms
	}
	logDisk, queueDisk := s.cleaner.DiskUsage()
	if logDisk != nil {
		i.DiskUsedRatio, i.DiskTotal, i.DiskFree = logDisk.Ratio(), logDisk.Usable(), logDisk.Available
	}
	if queueDisk != nil {
		i.QueueDiskUsedRatio = queueDisk.Ratio()
	}
	for _, disk := range []*vfs.Usage{queueDisk, logDisk} {
		if disk != nil && disk.FewInodes() {
			i.FewInodes = disk
		}
	}
	i.DiskFullIn = -1
	if d, ok := s.cleaner.DiskFullIn(); ok {
		i.DiskFullIn = d
	}
	i.PutTimes = s.putTimes.since(&log.Stats)
	return i
}

// LogIsFull reports whether messages are refused, and more space on the log's disk might help.
func (s *Store) LogIsFull() bool { return s.Writable() != nil && !s.cleaner.DataDiskIsFuller() }

// Now returns the time by which messages age: see retention.Cleaner.Now.
func (s *Store) Now() time.Time { return s.cleaner.Now() }

// TimeOfDay returns the store time that a message gets now. Unlike Now, it follows a jump of Deps.Clock at once.
func (s *Store) TimeOfDay() time.Time { return s.deps.Clock.Now() }

// Durations is a histogram of durations in nanoseconds. It keeps counting, and callers only read it.
type Durations struct {
	Counts *histogram.Histogram
	Bounds histogram.Bounds
}

// Durations returns how long the appends and the syncs of the log have taken.
func (s *Store) Durations() (appends, syncs Durations) {
	stats := &s.log.Stats
	return Durations{&stats.PutTimes, commitlog.PutBounds}, Durations{&stats.Syncs, commitlog.SyncBounds}
}
