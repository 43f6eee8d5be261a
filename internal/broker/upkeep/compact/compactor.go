// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package compact

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/lost"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/store/compactfile"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/attr"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Config holds the settings of compaction.
type Config struct {
	Interval time.Duration `rmq:"compactionScheduleInternal,ms,min=1"` // the key has RocketMQ's spelling
	MapBytes int64         `rmq:"maxOffsetMapSize,min=1"`              // for the keys of one merge
}

// DefaultConfig returns the default settings.
func DefaultConfig() Config { return Config{Interval: 15 * time.Minute, MapBytes: 100 << 20} }

// Topics is the table of topics.
type Topics interface {
	Get(name string) *topic.Config
	Compacted() []string
}

// Deps holds the dependencies of a Compactor.
type Deps struct {
	Logger *slog.Logger
	Files  compactfile.Files
	Config func() *Config
	Topics Topics
	Lost   *lost.Ledger // may be nil
	// CopyAgain asks for a call of Fetch. It must not block.
	CopyAgain func()
	// Others returns the other brokers of the group, from which a master replaces damaged segments. It may be nil.
	Others func(ctx context.Context) ([]Master, error)
}

// Compactor has the messages of compacted topics that have left the log. The calls are: New, Open, then Run. A replica calls Fetch any number
// of times, and a master calls Lead once. The other methods may be called concurrently at any time.
type Compactor struct {
	d            Deps
	id           string // of this run of the broker
	segmentBytes int
	store        vsync.Pointer[store.Store] // nil before Open
	catalog      catalog
	leads        atomic.Bool
	accepted     atomic.Bool // the catalog is not a lost or stale file, so the segments that it lacks are garbage
	keeping      atomic.Bool
	heldUntil    vsync.Pointer[time.Time]                // see hold
	notKept      vsync.Pointer[map[store.QueueName]bool] // the queues whose last fetch has ended with errNotKept
	starts       vsync.Map                               // physical offsets by topic, see RemoveBefore
	shortage     vsync.Pointer[shortage]                 // the last one
	requests     chan *request
	wake         chan struct{}
	fault        vsync.Pointer[error] // of the last round
	removed      atomic.Int64         // messages, by merges

	working vsync.Mutex // held while segments are written or removed
	written int64       // bytes of segments since garbage was removed
}

// New returns a Compactor.
func New(d Deps) *Compactor {
	return &Compactor{
		d: d, id: rand.Text(), segmentBytes: 4 << 20, requests: make(chan *request), wake: make(chan struct{}, 1),
		catalog: catalog{files: d.Files, queues: map[store.QueueName]*queue{}, damaged: map[string]bool{}},
	}
}

// Open reads the catalog, and imports what a Java broker has compacted in this store.
func (c *Compactor) Open(s *store.Store) error {
	c.working.Lock()
	defer c.working.Unlock()
	if err := c.catalog.load(); err != nil {
		return fmt.Errorf("%w. Put a copy of the file back, or restore a backup. At a replica, remove the file: the master has the messages", err)
	}
	c.store.Store(s)
	for name := range c.queues() {
		if end := s.NextOffset(name.Topic, name.QueueID); end > 0 && s.Local().PhysicalEnd(name.Topic, name.QueueID) > logBegin(s) {
			if err := c.truncate(name, end); err != nil {
				return err
			}
		}
		if err := c.importJava(name); err != nil {
			return err
		}
	}
	return nil
}

func logBegin(s *store.Store) int64 {
	begin, _ := s.LogRange()
	return begin
}

// Lead makes segments and log fit together at a broker that becomes the master, and so has nobody to fetch from.
func (c *Compactor) Lead() error {
	c.working.Lock()
	defer c.working.Unlock()
	s := c.store.Load()
	for _, name := range c.d.Topics.Compacted() {
		if t := c.compacted(name); t != nil {
			for _, conflict := range attr.CompactionConflicts(t.Attributes) {
				c.d.Logger.Warn("a compacted topic has a conflicting attribute: remove that attribute", "topic", name, "conflict", conflict)
			}
		}
	}
	for name := range c.queues() {
		if q := c.get(name); q != nil {
			if err := s.Copier().Continue(name.Topic, name.QueueID, q.Next); err != nil {
				return fmt.Errorf("continue queue %d of the compacted topic %s: %w", name.QueueID, name.Topic, err)
			}
			if err := c.truncate(name, s.NextOffset(name.Topic, name.QueueID)); err != nil {
				return err
			}
		}
		if from, to := c.gap(name); from < to {
			c.d.Logger.Warn("messages of a compacted topic were removed before this broker could compact them: their keys may be missing, or have older values",
				"topic", name.Topic, "queue", name.QueueID, "from", from, "to", to)
			if err := c.newWriter(name, s.LogEnd()).commit(to); err != nil {
				return err
			}
			c.d.Lost.Add(protocol.LostByDamage, name.Topic, to-from)
		}
	}
	c.accepted.Store(true)
	c.leads.Store(true)
	background.Notify(c.wake)
	return nil
}

// roundPause is the longest time between two rounds.
const roundPause = 10 * time.Second

// Run copies and merges, in every role, until ctx ends.
func (c *Compactor) Run(ctx context.Context) error {
	var fault faultlog.Fault
	for scheduled := time.Now(); ; {
		var r *request
		select {
		case <-ctx.Done():
			return nil
		case r = <-c.requests:
		case <-c.wake:
		case <-time.After(min(roundPause, c.d.Config().Interval)):
		}
		all := time.Since(scheduled) >= c.d.Config().Interval && !c.held()
		if all {
			scheduled = time.Now()
		}
		unreplaced := c.replaceDamaged(ctx)
		err := c.round(ctx, r, all)
		if err != nil {
			err = errors.Join(err, unreplaced)
		}
		c.fault.Store(&err)
		if r != nil {
			close(r.done)
		}
		if err == nil {
			fault.Resolved(c.d.Logger, "compaction works again")
		} else if ctx.Err() == nil {
			fault.Failed(c.d.Logger, slog.LevelError, "compaction has failed, retrying", "err", err)
		}
	}
}

// round serves a request, which may be nil, and merges the queues that are due, or all that have new messages.
func (c *Compactor) round(ctx context.Context, r *request, all bool) (first error) {
	c.working.Lock()
	defer c.working.Unlock()
	note := func(name store.QueueName, err error) {
		if first == nil && err != nil && !errors.Is(err, errDeleted) {
			first = fmt.Errorf("queue %d of topic %s: %w", name.QueueID, name.Topic, err)
		}
	}
	for name := range c.queues() {
		note(name, c.removeDeleted(ctx, name))
	}
	if r != nil {
		for _, name := range r.queues {
			note(name, c.copyLog(ctx, name, r.end))
		}
	}
	// The segments of an unknown topic stay: its settings may be restored.
	for name, q := range c.catalog.all() {
		if c.get(name) != nil {
			note(name, c.repair(name))
			note(name, c.mergeIfDue(ctx, name, all))
		} else if c.accepted.Load() && c.d.Topics.Get(name.Topic) != nil {
			c.catalog.replace(name, q, nil)
		}
	}
	if c.accepted.Load() && c.Incomplete() != nil { // otherwise the first Fetch is still to come
		c.d.CopyAgain()
	}
	return errors.Join(first, c.save())
}

// save writes the catalog, and removes the segments that it does not list. c.working is held.
func (c *Compactor) save() error {
	wrote := c.written > 0
	if c.written = 0; !c.accepted.Load() {
		return c.Flush()
	}
	return c.catalog.removeGarbage(wrote)
}

// Flush blocks until the catalog is on disk.
func (c *Compactor) Flush() error { return c.catalog.flush() }

// RemoveTopic forgets the messages of a deleted topic. The files are removed soon.
func (c *Compactor) RemoveTopic(name string) {
	if c.catalog.removeTopic(name) {
		background.Notify(c.wake)
	}
}

// compacted returns the settings of a topic if it is compacted, or nil.
func (c *Compactor) compacted(name string) *topic.Config {
	if t := c.d.Topics.Get(name); t != nil && t.CleanupPolicy == topic.Compaction {
		return t
	}
	return nil
}

// get returns the entry of a queue in the catalog, or nil. A replica can miss a deletion, so the entry may be that of an earlier topic.
func (c *Compactor) get(name store.QueueName) *queue {
	if q := c.catalog.get(name); q != nil {
		if t := c.compacted(name.Topic); t != nil && q.CreatedAt > t.Since {
			return q
		}
	}
	return nil
}

// queues returns the queues of all compacted topics, including those that remain from a higher number of queues.
func (c *Compactor) queues() map[store.QueueName]bool {
	s, topics := c.store.Load(), map[string]bool{}
	names := map[store.QueueName]bool{}
	for _, name := range c.d.Topics.Compacted() {
		if t := c.compacted(name); t != nil && s != nil {
			topics[name] = true
			for id := range min(t.Queues(), protocol.MaxQueues) {
				names[store.QueueName{Topic: name, QueueID: id}] = true
			}
		}
	}
	if len(topics) == 0 {
		return nil
	}
	for _, name := range slices.AppendSeq(s.OrdinaryQueues(), maps.Keys(c.catalog.all())) {
		if topics[name.Topic] {
			names[name] = true
		}
	}
	return names
}

// local returns the range of a queue in the log.
func (c *Compactor) local(name store.QueueName) (low, end int64) {
	return c.store.Load().Local().Range(name.Topic, name.QueueID)
}

// gap returns where the segments of a queue end, and where the log begins. If from < to, the queue has a gap: a range
// of queue offsets that is neither in the segments nor in the log.
//
// A new replica can have a gap, because it cannot copy the part of the log that the master has already deleted.
func (c *Compactor) gap(name store.QueueName) (from, to int64) {
	to, _ = c.local(name) // first: both only grow
	return c.next(name), to
}

// next returns the queue offset at which the segments of a queue end.
func (c *Compactor) next(name store.QueueName) int64 {
	if q := c.get(name); q != nil {
		return q.Next
	}
	return 0
}
