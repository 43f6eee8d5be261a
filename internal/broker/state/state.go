// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package state

import (
	"context"
	"log/slog"
	"math"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/deferred/delay"
	"github.com/goddard-mq/goddard/internal/broker/deferred/relocate"
	"github.com/goddard-mq/goddard/internal/broker/deferred/timer"
	"github.com/goddard-mq/goddard/internal/broker/deferred/transaction"
	"github.com/goddard-mq/goddard/internal/broker/state/deletions"
	"github.com/goddard-mq/goddard/internal/broker/state/inventory"
	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/offset"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Deps holds the dependencies of a State.
type Deps struct {
	Logger *slog.Logger
	FS     vfs.FS
	Dir    string         // the config directory
	Host   netip.AddrPort // of the broker, in state records
	// Replica is true if the broker starts as a slave, or waits for the decision of the controllers. Otherwise Lead follows Open.
	Replica bool
	// FixedRole is true if the group has no controllers.
	FixedRole bool
	// CopyPause is the least time between two copies of the tables, and between two attempts to pass on kept offsets.
	CopyPause time.Duration
	// LogFileBytes is the size of a file of the commit log.
	LogFileBytes int64
	Format       *dataformat.Gate
	Inventory    *inventory.Inventory
	// Refusal is that of statelog.TermDeps.
	Refusal func() *protocol.Error
	// MoveSettings and Moved are Settings and Appended of relocate.Deps.
	MoveSettings func() relocate.Settings
	Moved        func(first int64, count int)

	Topics       *topic.Table
	Groups       *group.Table
	Modes        *group.Modes
	Members      *group.Members
	Locks        *group.Locks
	Offsets      *offset.Table
	Delay        *delay.Scheduler
	Timers       *timer.Scheduler
	Transactions *transaction.Manager
}

// State keeps the tables of the brokers of a broker group the same. The calls are: New, then Add and store.Open with
// ForStore, then Open. After that, Follow any number of times, and Lead at most once.
type State struct {
	d      Deps
	log    *slog.Logger
	store  *store.Store // nil before Open
	source struct{ *store.Store }
	list   vsync.Pointer[componentList]

	term     *statelog.Term
	recorder *statelog.Recorder // of a master
	applier  *statelog.Applier  // of a slave
	saved    int64              // the tables in the files contain the state records below this physical offset; -1: the log has none

	opened   atomic.Bool // the tables contain the committed records that the log had at the start
	replayed atomic.Bool // the next start applies the records that are written now: see StartRecording
	known    atomic.Bool // all undelivered messages in the store are known

	lost        vsync.Pointer[[]inventory.Fault] // see lostFiles
	newTypes    newTypes
	mover       *relocate.Mover
	progress    progress
	copier      copier
	kept        *keptOffsets
	keptCommits keptCommits
	commits     commits

	journalWanted chan struct{} // has an element if AllowJournal has refused

	deletions *deletions.Table
	deleting  vsync.Map        // ids of the deletions on which requests work
	resume    chan struct{}    // has an element after a deletion has failed
	deleted   map[string]int64 // topics whose deletion, at a physical offset, was not committed when the broker became the master
	// rebuiltUnknown is the set of the topic names for which the recovery of a replica has created queues, although the
	// state files cover that part of the log and have no such topic.
	rebuiltUnknown vsync.Map
}

// New returns the state of a broker whose tables were read from their files.
func New(d Deps) *State {
	s := &State{d: d, log: d.Logger, saved: d.Offsets.LogOffset(), kept: newKeptOffsets(), deleted: map[string]int64{}}
	s.recorder = statelog.NewRecorder(&s.source, d.Host)
	s.term = statelog.NewTerm(statelog.TermDeps{Recorder: s.recorder, Format: d.Format, Refusal: d.Refusal, StartRecording: s.StartRecording})
	s.applier = statelog.NewApplier(&s.source, s.apply, s.unapplied)
	s.commits.wake, s.copier.wake, s.copier.failed = make(chan struct{}, 1), make(chan struct{}, 1), make(chan struct{}, 1)
	s.progress.searchFrom.Store(math.MaxInt64)
	d.Locks.Record = s.recordLock
	d.Modes.Record, d.Modes.Committed = s.term.Writer(statelog.Mode), s.WaitCommitted
	s.setComponents(nil)
	s.Add(s.builtIn()...)
	s.Add(s.waiting()...)
	s.Add(s.journalFormatComponent())
	return s
}

// Open applies the changes that are in the log, but not in the files.
func (s *State) Open(st *store.Store) error {
	s.store, s.source.Store = st, st
	s.trackFiles()
	for _, c := range s.components() {
		if err := inOrder(c.Open); err != nil {
			return err
		}
	}
	if s.d.Replica {
		s.applier.Start()
		// After a crash, the store can commit records again that the files already contain. Applying those records
		// would undo a later change whose record the log has refused. See saveAfterGaps.
		s.applier.Continue(min(s.saved, st.LogEnd()))
	}
	if s.saved >= 0 {
		if err := inOrder(s.loadSnapshot, s.replay); err != nil {
			return err
		}
	}
	s.opened.Store(true)
	if !s.d.Replica {
		return nil
	}
	if err := s.d.Transactions.Follow(st); err != nil {
		return err
	}
	s.known.Store(true)
	return nil
}

// inOrder calls functions until one returns an error. It skips those that are nil.
func inOrder(steps ...func() error) error {
	for _, step := range steps {
		if step == nil {
			continue
		}
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// CatchUp applies everything that is in the log, also what is not committed yet, because a slave is to become the master. The log must not
// grow from now until Lead has returned, and Follow must have returned.
func (s *State) CatchUp() error { return s.applier.Finish() }

// Lead prepares the tables of a broker that becomes the master, at its start or after CatchUp. Changes that could not be applied stay
// missing: see Unapplied.
func (s *State) Lead() error {
	followed := s.d.Replica
	if lacks := s.Lacks(); followed && len(lacks) > 0 {
		s.log.Warn("this broker becomes the master, although it is no complete copy of the last one", "lacks", lacks)
	}
	if err := inOrder(s.leadWithoutFiles, s.removeRebuiltQueues); err != nil {
		return err
	}
	if followed {
		s.recorder.Start()
	}
	s.leadSkips()
	if f := s.applier.Failure(); f != nil {
		s.log.Error("this broker becomes the master without a change of topics, groups or offsets: check them", "err", f)
		s.applier.ClearFailure()
	}
	s.d.Topics.LogRecovered(s.store.LogEnd())
	s.newTypes.clear()
	s.term.Begin()
	var steps []func() error
	if !followed && s.saved >= 0 {
		steps = append(steps, s.removeUnknownQueues)
	}
	for _, c := range s.components() {
		steps = append(steps, c.Lead)
	}
	if err := inOrder(append(steps, s.saveMode, s.replaceLostFiles)...); err != nil {
		return err
	}
	s.known.Store(true)
	if !s.Recording() { // no slave has to confirm them
		_ = s.resumeDeletions() // runDeletions tries again, and logs the error
	}
	return nil
}

// saveMode saves all tables if the files do not say whether the master writes its changes to the log. If it does, the next start has to apply
// them, and must know from where on. If it does not, older records must not replace them at the next start.
func (s *State) saveMode() error {
	recorded := s.recorder.On()
	if recorded != (s.d.Offsets.LogOffset() >= 0) {
		if err := s.d.Offsets.Flush(); err != nil {
			return err
		}
	}
	s.replayed.Store(recorded)
	return nil
}

// Tasks returns the tasks of a master. settled blocks until all messages of earlier masters are readable, and returns false if ctx ends
// before. Until then, the queues of delayed and timed messages may end before the progress of the last master, and lack messages that cancel
// others. The ends of transactions must not be saved yet, because the next master may not have them.
func (s *State) Tasks(settled func(ctx context.Context) bool) []func(context.Context) error {
	tasks := []func(context.Context) error{s.recordOffsets, s.recordProgress, s.saveAfterGaps}
	for _, c := range s.components() {
		if c.Run == nil {
			continue
		}
		tasks = append(tasks, func(ctx context.Context) error {
			if !settled(ctx) {
				return inOrder(c.notRun)
			}
			return c.Run(ctx)
		})
	}
	return tasks
}

// EndLateTransactions is called after Lead if the last master may have been a Java broker: see transaction.Manager.EndLate.
func (s *State) EndLateTransactions() error { return s.d.Transactions.EndLate() }

// Cut is called when the log of a slave continues at a physical offset with the records of another master.
func (s *State) Cut(end int64) {
	s.applier.Cut(end)
	for _, c := range s.components() {
		if c.Cut == nil {
			continue
		}
		if err := c.Cut(end); err != nil {
			s.log.Error("cannot save a table after a change of the master; it is saved again with the consumer offsets",
				"table", c.Name, "err", err)
		}
	}
}

// NewMaster is called before Follow with the end of the log, which the new master may not have.
func (s *State) NewMaster(end int64) {
	s.Cut(end)
	s.newTypes.clear()
}

// Rewind saves the tables for a start with a log that ends at a physical offset.
func (s *State) Rewind(end int64) error {
	return inOrder(func() error { return s.d.Transactions.Rewind(end) }, s.d.Offsets.Flush)
}

// removeUnknownQueues removes the queues that recovery has created for deleted topics: see TopicExists.
func (s *State) removeUnknownQueues() error {
	unknown := map[string]int64{}
	s.addUnknownTopics(unknown, s.store.LogEnd())
	return s.store.Copier().RemoveOldQueues(unknown)
}

// removeRebuiltQueues removes the queues that the recovery of a replica has rebuilt for deleted topics. Otherwise a new
// topic of such a name would begin with the old messages. A replica normally removes these queues when it copies the
// master's topics, but it can become the master without that copy.
func (s *State) removeRebuiltQueues() error {
	defer s.rebuiltUnknown.Clear()
	if s.lostFiles() != nil || s.applier.Failure() != nil { // a topic may be missing although nobody has deleted it
		return nil
	}
	ends := map[string]int64{}
	for key := range s.rebuiltUnknown.Range {
		name := key.(string)
		if s.d.Topics.IsSystem(name) || protocol.IsLMQ(name) {
			continue
		}
		ends[name] = s.saved
		if c := s.d.Topics.Get(name); c != nil {
			ends[name] = min(s.saved, c.Since)
		}
	}
	return s.store.Copier().RemoveOldQueues(ends)
}

// addUnknownTopics sets a physical offset for each topic that has queues, but no settings.
func (s *State) addUnknownTopics(physicalOffsets map[string]int64, at int64) {
	for _, q := range s.store.OrdinaryQueues() {
		if t := s.d.Topics; t.Get(q.Topic) == nil && !t.IsSystem(q.Topic) && !protocol.IsLMQ(q.Topic) {
			physicalOffsets[q.Topic] = at
		}
	}
}

// limitOffsets sets committed offsets beyond the end of their queue to the end. They exist after a crash that removed messages, and at a
// new master that lacks messages. That one does not know what consumers have read from the last master.
func (s *State) limitOffsets(newMaster bool) {
	offsets, last := 0, ""
	for _, name := range s.d.Offsets.Topics() {
		if !s.d.Topics.Exists(name) {
			continue // an administrator may restore the settings of the topic
		}
		n := s.d.Offsets.TruncateTopic(name, newMaster, func(queue int32) int64 {
			if next := s.store.NextOffset(name, queue); next > 0 {
				return next
			}
			_, end := s.store.QueueRange(name, queue) // a new replica lacks a queue whose messages are all in the tiered store
			return end
		})
		if offsets += n; n > 0 {
			last = name
		}
	}
	if offsets > 0 {
		s.log.Warn("consumer offsets were beyond the end of their queue and are set to the end: the last messages were lost in a crash, or with the last master",
			"offsets", offsets, "last_topic", last)
	}
}

// Sync makes everything durable that must be so before the file of offsets is written. That contains the physical offset below which
// all tables contain the state records: see LogOffset.
func (s *State) Sync() error {
	if !s.opened.Load() {
		return nil
	}
	if s.LogOffset() >= 0 || s.saved >= 0 && !s.known.Load() { // or a master that starts forgets the records now: see saveMode
		if err := s.flush(); err != nil {
			return err
		}
	}
	return s.store.Sync()
}

// LogOffset returns the physical offset below which the tables contain all state records, or -1 if there are none.
func (s *State) LogOffset() int64 {
	switch {
	case !s.opened.Load() || !s.d.Replica && !s.Leads(): // the start has failed
		return s.saved
	case s.Leads() && !s.recorder.On():
		return -1
	}
	return s.applier.Applied()
}
