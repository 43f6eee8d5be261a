// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

// GET_STATE (900010, Goddard only): a slave asks before it copies the tables. See package statelog.

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/group"
	"github.com/goddard-mq/goddard/internal/broker/redelivery"
	"github.com/goddard-mq/goddard/internal/broker/statelog"
	"github.com/goddard-mq/goddard/internal/broker/timer"
	"github.com/goddard-mq/goddard/internal/header"
	"github.com/goddard-mq/goddard/internal/javajson"
	"github.com/goddard-mq/goddard/internal/protocol"
	"github.com/goddard-mq/goddard/internal/remoting"
	"github.com/goddard-mq/goddard/internal/statefile"
	"github.com/goddard-mq/goddard/internal/vfs"
)

// groupState keeps the tables of the brokers of a replica group the same.
type groupState struct {
	*Broker
	fs       vfs.FS
	recorder *statelog.Recorder // of a master
	applier  *statelog.Applier  // of a slave

	mu            sync.Mutex
	timerProgress *timer.Progress             // of the master; nil if this broker is the master
	delivered     func() redelivery.Delivered // by the last master: see findDelivered
	// searchFrom is the physical offset from which on the log has the messages in delivered, until all of them were skipped. The next master
	// has to know them, too. Else it is math.MaxInt64.
	searchFrom atomic.Int64

	deleted map[string]int64 // topics whose deletion, at a physical offset, was not committed when the broker became the master

	waiting struct {
		mu      sync.Mutex
		replies []remoting.ReplyTo // to commits of offsets
		saving  []chan error       // of saveOffsets
		stopped bool               // no more records are written
		wake    chan struct{}      // has an element if there are any
	}
}

// createState creates the state of the replica group when the store is open.
func (b *Broker) createState(fsys vfs.FS) error {
	s := &groupState{Broker: b, fs: fsys, recorder: statelog.NewRecorder(b.store, b.storeHost())}
	s.applier = statelog.NewApplier(b.store, b.log, s.apply)
	s.waiting.wake = make(chan struct{}, 1)
	s.searchFrom.Store(math.MaxInt64)
	b.state = s
	if !b.isMaster() {
		s.applier.Start()
	}
	from := b.offsets.LogOffset()
	if from < 0 {
		return nil
	}
	if err := inOrder(s.load, func() error { return s.applier.Replay(from) }); err != nil || !b.isMaster() {
		return err
	}
	b.newTypes.clear()
	return inOrder(s.removeUnknownQueues, s.findDelivered)
}

// inOrder calls functions until one returns an error.
func inOrder(steps ...func() error) error {
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// removeUnknownQueues removes the queues that recovery has created for deleted topics: see topicExists.
func (s *groupState) removeUnknownQueues() error {
	unknown := map[string]int64{}
	for _, q := range s.store.Queues() {
		if s.topics.Get(q.Topic) == nil && !s.topics.IsSystem(q.Topic) && !protocol.IsLMQ(q.Topic) {
			unknown[q.Topic] = s.store.LogEnd()
		}
	}
	return s.store.RemoveOldQueues(unknown)
}

// started saves all tables of a broker that has started as a master. As long as it has no slaves, it makes changes that are not in the log.
// They must not be replaced by older ones at the next start.
func (s *groupState) started() error {
	if s.offsets.LogOffset() < 0 {
		return nil
	}
	return inOrder(s.topics.Flush, s.groups.Flush, s.offsets.Flush)
}

// lead prepares the tables of a slave that becomes the master. The log must not grow meanwhile, and follow must have returned.
func (s *groupState) lead() error {
	if err := s.applier.Finish(); err != nil {
		return err
	}
	s.topics.LogRecovered(s.store.LogEnd())
	s.newTypes.clear()
	s.recorder.Start()
	s.commitKept()
	s.limitOffsets(true)
	_, groups := s.groups.All()
	for _, c := range groups {
		ensureRetryTopic(s.topics, c)
	}
	return inOrder(s.findDelivered, s.transactions.Lead, s.openTimers, s.saveFirst)
}

// saveFirst saves the tables of the first master of a group. From then on, the next start applies the changes that are in the log: until now the
// file does not say from where on.
func (s *groupState) saveFirst() error {
	if s.offsets.LogOffset() >= 0 {
		return nil
	}
	return s.offsets.Flush()
}

// commitKept commits the offsets that the last master has not received.
func (s *groupState) commitKept() {
	for q, offset := range s.slave.kept.take() {
		if t := s.topics.Get(q.topic); t == nil || ofDeletedTopic(q.since, t) {
			continue
		}
		if at, ok := s.offsets.Query(q.topic, q.group, q.queue); !ok || at < offset {
			s.offsets.Commit(q.topic, q.group, q.queue, offset)
		}
	}
}

// follow keeps the tables of a slave like those of its master until ctx ends.
func (s *groupState) follow(ctx context.Context) error {
	return runAll(ctx, s.slave.runTables, s.slave.sendOffsets, s.applier.Run, s.transactions.RunSlave)
}

// complete returns a channel that is closed when the slave has all tables of its master.
func (s *groupState) complete() <-chan struct{} { return s.slave.tables.complete }

// lacksTables reports whether this broker has not copied the tables of its master since it was opened. Clients with an old route may take a
// server for the master that has lost its disk.
func (s *groupState) lacksTables() bool {
	return s.failover != nil && !s.isMaster() && !s.slave.tables.copied.Load()
}

// syncState makes everything durable that must be so before the file of offsets is written. That contains the physical offset below which
// all tables contain the state records: see stateLogOffset.
func (b *Broker) syncState() error {
	if b.store == nil { // it could not be opened
		return nil
	}
	if b.stateLogOffset() >= 0 {
		if err := inOrder(b.topics.Flush, b.groups.Flush, b.state.save); err != nil {
			return err
		}
	}
	return b.store.Sync()
}

// snapshot is what the slaves need besides the tables that have a file of their own.
type snapshot struct {
	Locks  []group.LockChange `json:"locks"`
	Timers *timer.Progress    `json:"timers"` // nil if this broker delivers timed messages itself
}

// save saves the snapshot, and the progress of delayed messages at a slave. A broker without slaves does not need them.
func (s *groupState) save() error {
	c := snapshot{Locks: s.locks.All(time.Now()), Timers: s.progressOfTimers()}
	if err := statefile.Write(s.fs, s.path(), javajson.Marshal(&c, javajson.Bare)); err != nil {
		return fmt.Errorf("save queue locks and the progress of timed messages: %w", err)
	}
	if s.isMaster() {
		return nil // its scheduler does this
	}
	return s.delay.Save()
}

func (s *groupState) path() string {
	return filepath.Join(s.cfg.Load().Store.Root, "config", "groupState.json")
}

func (s *groupState) load() error {
	var c snapshot
	_, err := statefile.Load(s.fs, s.path(), func(b []byte) error { return javajson.Unmarshal(b, &c) })
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("read queue locks and the progress of timed messages: %w", err)
	}
	s.restore(&c)
	return nil
}

func (s *groupState) restore(c *snapshot) {
	s.locks.Restore(c.Locks, time.Now())
	s.setTimerProgress(c.Timers)
}

func (s *groupState) setTimerProgress(p *timer.Progress) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.timerProgress = p
}

func (s *groupState) progressOfTimers() *timer.Progress {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.timerProgress
}

// findDelivered makes the schedulers skip the delayed and timed messages that the last master has delivered after it wrote down its progress.
// They are searched when the first message is due, because a new master must accept messages at once.
func (s *groupState) findDelivered() error {
	from, end := s.store.LogEnd(), s.store.LogEnd()
	if at := s.delay.LogOffset(); at > 0 { // a Java master does not say it
		from = min(from, at)
	}
	if p := s.progressOfTimers(); p != nil {
		from = min(from, p.LogOffset)
	}
	s.searchFrom.Store(from)
	s.delivered = sync.OnceValue(func() redelivery.Delivered {
		found, err := redelivery.FindDelivered(s.store, from, end)
		if err != nil {
			s.log.Error("some delayed messages are delivered again, because the log cannot be read", "err", err)
		}
		return found
	})
	s.delay.SetDelivered(s.delivered)
	return nil
}

// delayProgress returns the progress of delayed messages for the slaves.
func (s *groupState) delayProgress() []byte {
	return s.delay.Snapshot(min(s.searchFrom.Load(), s.store.Released()))
}

// timedProgress returns the progress of timed messages for the slaves.
func (s *groupState) timedProgress() timer.Progress {
	p := s.timers.Progress()
	p.LogOffset = min(p.LogOffset, s.searchFrom.Load())
	return p
}

// openTimers opens the index of timed messages. One that was a slave continues where its master was.
func (s *groupState) openTimers() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	err := s.timers.Open(s.store, s.timerProgress, s.delivered)
	if err == nil {
		s.timerProgress = nil
	}
	return err
}

const (
	// skipTime is how long a new master takes at most to skip the messages that the last one has delivered. All of them are due.
	skipTime         = 10 * time.Second
	progressInterval = time.Second // between two records with the progress of delayed and timed messages
	progressBytes    = 64 << 20    // of the log, after which it is written also if it is the same: so much a new master has to read
)

// recordProgress writes the progress of delayed and timed messages to the log until ctx ends, if there are slaves.
func (s *groupState) recordProgress(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return nil
	case <-s.recorder.Started():
	}
	var timers timer.Progress
	var added time.Time
	deliveries, last := int64(-1), int64(0)
	for {
		released := s.store.Released()
		old := released-last >= progressBytes
		if s.searchFrom.Load() < math.MaxInt64 && s.timers.HasAdded() && !s.failover.settling() {
			if added.IsZero() {
				added = time.Now()
			}
			if time.Since(added) > skipTime {
				s.searchFrom.Store(math.MaxInt64)
				old = true
			}
		}
		if n := s.delay.Deliveries(); n != deliveries || old {
			s.recorder.Append(statelog.Delay, s.delayProgress())
			deliveries, last = n, released
		}
		if p := s.timedProgress(); p.ReadTime != timers.ReadTime || p.Due != timers.Due || old {
			s.recorder.Append(statelog.Timer, javajson.Marshal(&p, javajson.Bare))
			timers, last = p, released
		}
		waitFor(ctx, progressInterval, nil)
		if ctx.Err() != nil {
			return nil
		}
	}
}

// stateArrived is called by the store for each state record that was committed. A master has made the changes itself.
func (b *Broker) stateArrived(content []byte, physicalOffset int64) {
	if b.state != nil {
		b.state.applier.Add(content, physicalOffset)
	}
}

// record writes a change of a table to the log, if the broker is a master with slaves.
func (b *Broker) record(kind string) func(change []byte) {
	return func(change []byte) {
		if b.state != nil { // nil before the store is open
			b.state.recorder.Append(kind, change)
		}
	}
}

func (b *Broker) recordLock(c group.LockChange) {
	if b.recorded() {
		b.record(statelog.Lock)(javajson.Marshal(&c, javajson.Bare))
	}
}

// recorded reports whether changes are written to the log.
func (b *Broker) recorded() bool { return b.state != nil && b.state.recorder.On() }

// committed blocks until the slaves have all changes.
func (b *Broker) committed() error {
	if b.state == nil {
		return nil
	}
	return b.state.recorder.Wait()
}

// stateLogOffset returns the physical offset below which the tables contain all state records, or -1 if there are none.
func (b *Broker) stateLogOffset() int64 {
	if b.state == nil || b.isMaster() && !b.recorded() {
		return -1
	}
	return b.state.applier.Applied()
}

// apply applies a change of the master.
func (s *groupState) apply(kind string, change []byte, physicalOffset int64) error {
	switch kind {
	case statelog.Topic:
		deleted, changed, err := s.topics.Apply(change)
		s.newTypes.applied(changed, physicalOffset)
		if err != nil || deleted == "" {
			return err
		}
		return s.removeCopied(deleted, physicalOffset)
	case statelog.Group:
		return s.groups.Apply(change)
	case statelog.Mode:
		return s.modes.Apply(change)
	case statelog.Offsets:
		return s.offsets.Apply(change)
	case statelog.Lock:
		var c group.LockChange
		if err := javajson.Unmarshal(change, &c); err != nil {
			return fmt.Errorf("decode a queue lock: %w", err)
		}
		s.locks.Apply(&c, time.Now())
		return nil
	case statelog.Delay:
		return s.delay.Apply(change)
	case statelog.Timer:
		p := new(timer.Progress)
		if err := javajson.Unmarshal(change, p); err != nil {
			return fmt.Errorf("decode the progress of timed messages: %w", err)
		}
		s.setTimerProgress(p)
		return nil
	case statelog.Mark:
		return nil
	case statelog.Reload:
		if s.slave != nil {
			s.slave.forgetTables()
		}
		return nil
	}
	return fmt.Errorf("unknown kind %.32q: is the master a newer version?", kind)
}

// removeCopied deletes a topic that the master has deleted. Its queues may have messages of a new topic of that name already. It does not
// wait for the disk, because thousands of topics may be deleted: see syncState.
func (s *groupState) removeCopied(name string, physicalOffset int64) error {
	s.offsets.MarkDeleted(name, physicalOffset)
	s.topics.ApplyDeletion(name)
	s.offsets.RemoveTopic(name)
	if s.broadcast != nil { // nil while the broker starts
		s.broadcast.RemoveTopic(name)
		s.stats.RemoveTopic(name)
	}
	if physicalOffset < s.store.Readable() {
		return s.store.RemoveOldQueues(map[string]int64{name: physicalOffset})
	}
	if s.deleted == nil {
		s.deleted = map[string]int64{}
	}
	s.deleted[name] = physicalOffset
	return nil
}

// offsetsInterval is the time between two records with the offsets that were committed.
const offsetsInterval = 200 * time.Millisecond

// recordOffsets writes the committed offsets to the log until ctx ends. Commits that wait for a response are written at once.
func (s *groupState) recordOffsets(ctx context.Context) error {
	committed := make(chan error, 1)
	if len(s.deleted) > 0 {
		s.recorder.Barrier(func(err error) { committed <- err })
	}
	for {
		select {
		case <-ctx.Done():
			s.stopWaiting() // the slaves are disconnected
			return nil
		case err := <-committed:
			if err != nil { // the slaves are late
				waitFor(ctx, offsetsInterval, s.waiting.wake)
				s.recorder.Barrier(func(err error) { committed <- err })
			} else if err := s.store.RemoveOldQueues(s.deleted); err != nil {
				s.log.Error("cannot remove the queues of deleted topics", "topics", len(s.deleted), "err", err)
			}
		case <-s.waiting.wake:
		case <-s.offsets.Changed():
			waitFor(ctx, offsetsInterval, s.waiting.wake)
		}
		s.writeOffsets()
	}
}

// writeOffsets writes the offsets that have changed, and blocks until they are committed if somebody waits for them.
func (s *groupState) writeOffsets() {
	w := &s.waiting
	w.mu.Lock()
	replies, saving := w.replies, w.saving
	w.replies, w.saving = nil, nil
	w.mu.Unlock()
	for change := s.offsets.TakeChanges(); change != nil; change = s.offsets.TakeChanges() {
		s.recorder.Append(statelog.Offsets, change)
	}
	if len(replies) == 0 && len(saving) == 0 {
		return
	}
	answer, err := okEmpty, s.recorder.Wait()
	if err != nil {
		answer = refusalOf(err)
	}
	for _, reply := range replies {
		reply.Send(answer)
	}
	for _, saved := range saving {
		saved <- err
	}
}

// saveOffsets blocks until the progress of all groups is on disk, and the slaves have it.
func (s *groupState) saveOffsets() error {
	if err := s.offsets.Flush(); err != nil || !s.recorder.On() {
		return err
	}
	w, saved := &s.waiting, make(chan error, 1)
	w.mu.Lock()
	stopped := w.stopped
	if !stopped {
		w.saving = append(w.saving, saved)
	}
	w.mu.Unlock()
	if stopped {
		return errStopping
	}
	notify(w.wake)
	return <-saved
}

// errStopping is the response to changes that the slaves may not have.
var errStopping = protocol.Errorf(protocol.ServiceNotAvailable, "the broker is being stopped, and the slaves may not have this change")

// stopWaiting answers the commits that wait, and all later ones.
func (s *groupState) stopWaiting() {
	w := &s.waiting
	w.mu.Lock()
	replies, saving := w.replies, w.saving
	w.replies, w.saving, w.stopped = nil, nil, true
	w.mu.Unlock()
	for _, reply := range replies {
		reply.Send(refusalOf(errStopping))
	}
	for _, saved := range saving {
		saved <- errStopping
	}
}

// answerCommitted answers a request that has committed offsets when the slaves have them.
func (s *groupState) answerCommitted(reply remoting.ReplyTo) {
	w := &s.waiting
	w.mu.Lock()
	stopped := w.stopped
	if !stopped {
		w.replies = append(w.replies, reply)
	}
	w.mu.Unlock()
	if stopped {
		reply.Send(refusalOf(errStopping))
		return
	}
	select {
	case w.wake <- struct{}{}:
	default:
	}
}

// whenCommitted sends a response when the slaves have all changes. It returns the response if there is nothing to wait for, else nil.
func (s *groupState) whenCommitted(x *remoting.Exchange, resp *remoting.Command) *remoting.Command {
	if !s.recorder.On() {
		return resp
	}
	reply := x.ReplyTo()
	s.recorder.Committed(func(err error) {
		if err != nil {
			resp = refusalOf(err)
		}
		reply.Send(resp)
	})
	return nil
}

// refusalOf returns the response for an error.
func refusalOf(err error) *remoting.Command {
	if e, ok := errors.AsType[*protocol.Error](err); ok {
		return refusal(e.Code, e.Remark)
	}
	return refusal(protocol.SystemError, err.Error())
}

// serve serves GET_STATE.
func (s *groupState) serve(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.GetStateHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	if !s.isMaster() {
		return nil, protocol.Errorf(protocol.SlaveNotAvailable, "this broker is a slave, too")
	}
	s.recorder.Start()
	end := s.store.LogEnd() // before anything is read: a change that is recorded meanwhile is applied again
	timers := s.timedProgress()
	locks, next := s.locks.Part(req.After, time.Now())
	resp := jsonAnswer(&snapshot{Locks: locks, Timers: &timers})
	resp.Header = header.Of(protocol.GetStateResponse{Recorder: s.recorder.ID(), LogOffset: end, Next: next})
	if !req.Committed {
		return resp, nil
	}
	reply := x.ReplyTo()
	s.recorder.Barrier(func(err error) {
		if err != nil {
			resp = refusalOf(err)
		}
		reply.Send(resp)
	})
	return nil, nil
}
