// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package retention

import (
	"context"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/observe/events"
)

// Segments keeps wanted messages after their log file is removed. Where it does, they no longer keep the file. Its
// methods are called in cleaning rounds, and only Tidy and Move may block for long. The argument end is the physical
// offset at which the first log file ends.
type Segments interface {
	// Tidy is called at the start of each round. It removes the messages that are no longer wanted, or have no room.
	Tidy(ctx context.Context, r *Round)
	// Moves reports whether Move would save all wanted messages of the file. If not, the Hold decides whether it stays.
	Moves(end int64) bool
	// Move is called before each removal of a log file, whatever Moves has reported. The file stays after an error.
	Move(ctx context.Context, end int64, r *Round) error
	// EndMove is called when that file is removed, or stays. Until then, no other broker copies a file to the same disk.
	EndMove()
	// Copying returns how many bytes a disk has twice, because a move or a compression of any broker has not ended yet.
	// Any goroutine may call it.
	Copying(device uint64) int64
	// Urgent reports whether the file should go although the disk is not full yet. Large backlogs free no space when
	// they move, so they must have left the log before other topics need the space behind them.
	Urgent(end int64) bool
	// PlainBytes returns the uncompressed size of the segments.
	PlainBytes() int64
	// SharedBytes returns the size of the segments of all brokers on the disk, and of the logs of the other brokers. It
	// returns 0 if none of them has segments.
	SharedBytes() int64
	// MovedBelow returns the physical offset below which the master has moved all wanted messages.
	MovedBelow() int64
}

// Round is what Segments needs to know of a round of cleaning.
type Round struct {
	Now time.Time // is the current time for computing the ages of messages
	// Moves is the result of Segments.Moves for the file that Move is called for.
	Moves bool
	// ReplicasFull is true at a master that must remove log files, because too few of its replicas have room.
	ReplicasFull bool
	// Compressing is the result of Cleaner.AwaitsCompression.
	Compressing bool
	// LogBytes returns the uncompressed size of the log, and that of the queues and the key index.
	LogBytes func() (log, derived int64)
	// MeasureDisks renews the refusal of a full disk. A long move must call it at intervals.
	MeasureDisks func()
	// Removed is called with the messages that have left the segments.
	Removed func(r []Removal, why Cause)
}

func (r *round) forSegments() *Round {
	c := r.c
	return &Round{
		Now:          r.now,
		ReplicasFull: c.o.ReplicasNeedBegin != nil && c.o.ReplicasNeedBegin() > 0,
		Compressing:  c.AwaitsCompression(),
		LogBytes:     c.LogBytes,
		MeasureDisks: c.MeasureDisks,
		Removed:      r.report,
	}
}

// causeAfterMove is like cause, but the wanted messages of the file are in segments if the result is not "".
func (r *round) causeAfterMove(ctx context.Context, fileEnd int64, mayExpire bool) Cause {
	segments := r.c.o.Segments
	r.moves = sync.OnceValue(func() bool { return segments != nil && segments.Moves(fileEnd) })
	why := r.cause(fileEnd, mayExpire)
	if why == "" || segments == nil {
		return why
	}
	// The file must go right after Move has last asked what is wanted. The caller repeats a failed checkpoint.
	_ = r.c.queues.Checkpoint(fileEnd)
	round := r.forSegments()
	round.Moves = r.moves()
	err := segments.Move(ctx, fileEnd, round)
	if err == nil {
		return why
	}
	r.keepReason = err
	_, clean, _ := r.cfg.DiskLevels()
	if ctx.Err() == nil && (r.tooLarge() || r.c.usedPercent() > clean) && r.c.mayLog("kept for segments") {
		r.c.o.Logger.Warn("a log file stays, because its wanted messages cannot move to segments",
			"err", err, "used_percent", r.c.usedPercent(), events.Health.Attr())
	}
	return ""
}

func (c *Cleaner) endMove() {
	if c.o.Segments != nil {
		c.o.Segments.EndMove()
	}
}

// copyMargin is the part of a disk, in percent, up to which the copy of a log file does not count as used.
const copyMargin = 4

// usage measures the disk of a directory. It leaves out the copy of a log file that is about to be removed, because a move
// must not make brokers refuse sends or hand over their roles.
func (c *Cleaner) usage(dir string) (vfs.Usage, error) {
	u, err := c.o.FS.Usage(dir)
	if err == nil && c.o.Segments != nil {
		twice := min(c.o.Segments.Copying(u.Device), u.Usable()/100*copyMargin, u.Total-u.Free)
		u.Free += twice
		u.Available += twice
	}
	return u, err
}

// segmentBytes returns the uncompressed size of the segments.
func (c *Cleaner) segmentBytes() int64 {
	if c.o.Segments == nil {
		return 0
	}
	return c.o.Segments.PlainBytes()
}

// movedBelow returns the physical offset below which no broker of the group needs the log.
func (c *Cleaner) movedBelow() int64 {
	if c.o.Segments == nil {
		return 0
	}
	return c.o.Segments.MovedBelow()
}
