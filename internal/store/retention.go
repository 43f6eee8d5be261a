// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"context"
	"errors"
	"log/slog"

	"github.com/goddard-mq/goddard/internal/disk/reclaim"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/store/commitlog"
	"github.com/goddard-mq/goddard/internal/store/recordsum"
	"github.com/goddard-mq/goddard/internal/store/retention"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// This file connects package retention to the log and to what is derived from it.

func (s *Store) newCleaner() *retention.Cleaner {
	return retention.New(retention.Options{
		Config: func() *RetentionConfig { return &s.config().Retention },
		Logger: s.deps.Logger, FS: s.deps.FS, Clock: s.deps.Clock,
		Root:    s.config().Root,
		LogDirs: func() []string { return s.config().LogDirs() }, StatePath: s.config().retentionPath(),
		Refuse: s.refusal.setDiskFull, Tier: s.deps.Tier, Hold: s.deps.Hold, Segments: s.deps.Segments,
		TopicRetention: s.deps.Topics.TopicRetention, Undelivered: s.deps.State.Needs, MayRemoveEarly: s.deps.Group.MayRemoveEarly,
		Free: s.deps.State.Free, Removed: s.deps.State.Expired, Cleaned: s.deps.State.Cleaned,
		ReplicasNeedBegin: s.deps.Group.ReplicasNeedBegin,
		Compress:          func() bool { return s.compressor.Check() },
	}, retentionLog{s.log, s.deps.Logger, s.checkpoints}, s.derived)
}

// CleanLog allows the next rounds of cleaning to remove expired log files at any hour of the
// day (RocketMQ: DELETE_EXPIRED_COMMITLOG).
func (s *Store) CleanLog() { s.cleaner.CleanSoon() }

// Extent describes the beginning of the log. It does not block.
func (s *Store) Extent() retention.Extent { return s.cleaner.Extent() }

// BeyondSpace returns the physical offset below which the log exceeds a size in bytes, or a disk usage in percent.
func (s *Store) BeyondSpace(bytes int64, level int) int64 { return s.cleaner.BeyondSpace(bytes, level) }

// ExpiryAt returns what decides whether a message was stored up to a time in ms. It does not block.
func (s *Store) ExpiryAt(ms int64) retention.Expiry { return s.cleaner.ExpiryAt(ms) }

// LogBytes returns the uncompressed size of the log, and that of the queues and the key index.
func (s *Store) LogBytes() (log, derived int64) { return s.cleaner.LogBytes() }

// LogSizes returns what compression saves in the log. It does not block.
func (s *Store) LogSizes() retention.LogSizes { return s.cleaner.LogSizes() }

// LogFileBytes returns the size on disk of the log file that contains a physical offset.
func (s *Store) LogFileBytes(offset int64) int64 { return s.cleaner.FileBytes(offset) }

// UsedPercent returns the disk usage that retention compares with its levels.
func (s *Store) UsedPercent() int { return s.cleaner.UsedPercent() }

// Removals returns the watch that finds out whether removed files free space.
func (s *Store) Removals() *reclaim.Watch { return s.cleaner.Removals() }

// LogDisk returns the last measured usage of the disk of the log, or nil.
func (s *Store) LogDisk() *vfs.Usage {
	log, _ := s.cleaner.DiskUsage()
	return log
}

// CleanExpired removes files of queues and index whose messages are no longer in the log.
func (s *Store) CleanExpired() error { return s.derived.RemoveExpired(context.Background()) }

// retentionLog is a retention.Log.
type retentionLog struct {
	*commitlog.Log
	logger      *slog.Logger
	checkpoints *checkpointer
}

func (l retentionLog) RemoveFirst() error {
	if err := l.checkpoints.allowLogBegin(l.Min() + l.Files().FileSize()); err != nil { // a full disk may need the removal first
		l.logger.Warn("cannot record the removal of a log file; after a crash before the next checkpoint, the log is copied again", "err", err)
	}
	return l.Log.RemoveFirst()
}

func (l retentionLog) NextRecord(from, limit int64) (offset int64, ok bool, err error) {
	return l.Resync(from, limit, commitlog.CheckFields)
}

func (l retentionLog) SkipRecords(from, limit int64, old func(ms int64) bool) (end int64) {
	sc := l.Scan(from, limit, commitlog.CheckFields)
	defer sc.Close()
	var r message.Record
	for {
		end := sc.Pos()
		if _, err := sc.Next(&r); err != nil || !old(r.StoreTimestamp) {
			return end
		}
	}
}

// retentionQueues is a retention.Queues.
type retentionQueues struct {
	cfg         *vsync.Pointer[Config]
	log         *commitlog.Log
	tier        Tier // nil if the store has no tier
	queues      *queueTable
	sets        queueSets
	index       *indexer // nil if the key index is disabled
	checkpoints *checkpointer
}

func (l *retentionQueues) All() []retention.Queue { return l.wrap(l.queues.all()) }

func (l *retentionQueues) Of(topic string) []retention.Queue { return l.wrap(l.queues.of(topic)) }

func (l *retentionQueues) wrap(queues []*queue) []retention.Queue {
	wrapped, list := make([]retentionQueue, len(queues)), make([]retention.Queue, len(queues))
	for i, q := range queues {
		wrapped[i] = retentionQueue{l, q}
		list[i] = &wrapped[i]
	}
	return list
}

func (l *retentionQueues) TopicStart(topic string) (offset int64, ok bool) {
	return l.queues.topicStart(topic)
}

func (l *retentionQueues) SetTopicStart(topic string, offset int64) {
	l.queues.setTopicStart(topic, offset)
}

func (l *retentionQueues) Checkpoint(offset int64) error {
	if l.checkpoints.covers(offset) {
		return nil
	}
	return l.checkpoints.checkpoint(false)
}

func (l *retentionQueues) RemoveExpired(ctx context.Context) error {
	logMin := l.log.Min()
	var errs []error
	var packed []*queue // they share one sync, and need no pauses
	for _, q := range l.checkpoints.longQueues() {
		if q.Packed() {
			packed = append(packed, q)
			continue
		}
		removed, err := l.checkpoints.removeExpired(logMin, q)
		errs = append(errs, err)
		if removed > 0 && !sleep.For(ctx, l.cfg.Load().Retention.QueuePause) {
			break
		}
	}
	_, err := l.checkpoints.removeExpired(logMin, packed...)
	errs = append(errs, err)
	if l.index != nil {
		_, err := l.index.x.RemoveExpired(logMin)
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

func (l *retentionQueues) Bytes() int64 {
	bytes := recordsum.Size(l.log.Max() - l.log.Min())
	for _, set := range l.sets {
		bytes += set.Units() * int64(set.Layout().UnitSize())
	}
	if l.index != nil {
		bytes += l.index.x.Bytes()
	}
	return bytes
}

// retentionQueue is a retention.Queue.
type retentionQueue struct {
	all *retentionQueues
	q   *queue
}

func (l *retentionQueue) Topic() string { return l.q.name().Topic }

func (l *retentionQueue) ID() int32 { return l.q.name().QueueID }

func (l *retentionQueue) Start() int64 {
	low, end := l.q.Range(l.all.queues.start(l.q))
	first, next := archivedRange(l.all.tier, l.Topic(), l.ID())
	low, _ = join(low, end, first, next)
	return low
}

func (l *retentionQueue) FirstRecord() (offset int64, ok bool) {
	if l.q.Removed() {
		return 0, false
	}
	low, end := l.q.Range(l.all.queues.start(l.q))
	if low >= end {
		return 0, false
	}
	u, err := l.q.Unit(low)
	return u.PhysicalOffset, err == nil && !u.Filler()
}
