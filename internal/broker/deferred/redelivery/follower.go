// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package redelivery

import (
	"context"
	"log/slog"
	"math"
	"sort"
	"time"

	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// Store is the part of the message store that redelivery reads from and appends to.
type Store interface {
	QueueIDs(topic string) []int32
	QueueRange(topic string, queueID int32) (begin, end int64)
	Entries(topic string, queueID int32, from int64, count int) []store.QueueEntry
	ReadRecord(dst []byte, physicalOffset int64, r *message.Record) ([]byte, error)
	ReadProperties(buffer []byte, physicalOffset int64, r *message.Record) ([]byte, error)
	Append(m *store.Message, w store.Waiter)
	ParentOf(m *store.Message) int32
	Commit()
	Sync() error
	LogEnd() int64
	Released() int64 // physical offset below which all messages are in their queues
}

// Position is the offset of the next entry that a Follower reads. It advances when the delivered messages are stored.
// That normally means that they are written to the log with ASYNC_FLUSH, or synced to disk with SYNC_FLUSH.
//
// An implementation saves the position for the next start, and must call Store.Sync before it does so. After a crash,
// the saved position may then be too low, but never too high. Without the sync, a power failure with ASYNC_FLUSH could
// lose messages that the saved position has passed.
type Position interface {
	Load() int64
	Store(offset int64)
}

// Batch is a run of entries of a queue.
type Batch struct {
	Offset  int64 // of the first entry
	End     int64 // of the queue
	Entries []store.QueueEntry
}

const (
	batchCount = 256 // entries that a Follower reads at once
	retryAfter = 100 * time.Millisecond
)

// FollowerConfig configures a Follower.
type FollowerConfig struct {
	Queue    store.QueueName
	Position Position
	Logger   *slog.Logger
	// Handle processes a batch. It returns how many entries, counted from the first, never need to be handled again, and
	// how long to wait for the next call. A new message ends the wait.
	Handle func(ctx context.Context, b Batch) (done int, wait time.Duration)
}

// Follower reads one queue of a system topic in order, from a position that survives restarts.
type Follower struct {
	cfg     FollowerConfig
	arrived chan struct{} // holds one element after Arrived
}

// NewFollower returns a follower. It reads nothing before Run.
func NewFollower(cfg FollowerConfig) *Follower {
	return &Follower{cfg: cfg, arrived: make(chan struct{}, 1)}
}

// Arrived wakes the follower after a message was appended to its queue. It does not block.
func (f *Follower) Arrived() {
	select {
	case f.arrived <- struct{}{}:
	default:
	}
}

// Run handles the entries of the queue until ctx ends. It sleeps while there is nothing to do.
func (f *Follower) Run(ctx context.Context, st Store) {
	for ctx.Err() == nil {
		t := time.NewTimer(f.step(ctx, st))
		select {
		case <-ctx.Done():
		case <-f.arrived:
		case <-t.C:
		}
		t.Stop()
	}
}

// step handles one batch and returns how long to wait before the next one.
func (f *Follower) step(ctx context.Context, st Store) (wait time.Duration) {
	q := f.cfg.Queue
	offset, end := MoveIntoQueue(f.cfg.Position, st, q, f.cfg.Logger)
	if offset == end {
		return math.MaxInt64 // until a message arrives
	}
	entries := st.Entries(q.Topic, q.QueueID, offset, batchCount)
	if len(entries) == 0 {
		return retryAfter // not readable yet, or its file is being removed
	}
	done, wait := f.cfg.Handle(ctx, Batch{Offset: offset, End: end, Entries: entries})
	if done > 0 {
		f.cfg.Position.Store(offset + int64(done))
	}
	return wait
}

// PhysicalOffset returns the physical offset of a message that is in a queue. If the queue cannot be read now, it returns 0, so that no
// part of the log counts as delivered.
func PhysicalOffset(st Store, q store.QueueName, offset int64) int64 {
	for _, e := range st.Entries(q.Topic, q.QueueID, offset, 1) {
		return e.PhysicalOffset
	}
	return 0
}

// QueueOffset returns the offset of the first message of a queue at or after a physical offset, or the end of the queue. If a part of the queue
// cannot be read now, or has lost messages, it may return a lower one.
func QueueOffset(st Store, q store.QueueName, physicalOffset int64) int64 {
	begin, end := st.QueueRange(q.Topic, q.QueueID)
	return begin + int64(sort.Search(int(end-begin), func(i int) bool {
		e := st.Entries(q.Topic, q.QueueID, begin+int64(i), 1)
		return len(e) == 0 || e[0].Filler() || e[0].PhysicalOffset >= physicalOffset
	}))
}

// MoveIntoQueue moves a position that lies outside its queue to the nearest offset in it, and returns the offset and the end
// of the queue.
//
// A position lies before the queue when old log files were removed. It lies behind the queue when a crash took back the end
// of the log. Then it must be moved before new messages arrive, which otherwise count as handled: whoever runs a Follower
// calls MoveIntoQueue at the start, before clients are served.
func MoveIntoQueue(p Position, st Store, q store.QueueName, log *slog.Logger) (offset, end int64) {
	saved := p.Load()
	begin, end := st.QueueRange(q.Topic, q.QueueID)
	offset = min(max(saved, begin), end)
	if offset != saved {
		log.Warn("saved position is outside the queue of a system topic; continuing at the nearest message",
			"topic", q.Topic, "queue", q.QueueID, "saved_offset", saved, "next_offset", offset, "queue_begin", begin, "queue_end", end)
		p.Store(offset)
	}
	return offset, end
}
