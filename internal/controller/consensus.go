// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/sleep"
)

// These constants set the timing of raft. The leader sends a heartbeat at every second tick. A voter that receives no
// heartbeat starts an election after 0.5 to 1 s.
const (
	tick           = 50 * time.Millisecond
	heartbeatTicks = 2
	electionTicks  = 10
)

// maxJournal is the size in bytes above which a snapshot replaces the journal of raft entries. If the snapshot itself
// is larger, the journal may grow further.
const maxJournal = 1 << 20

// machine is the state that raft replicates. Only the goroutine of consensus calls its methods.
type machine interface {
	// restore replaces the state by the content of a snapshot.
	restore(state []byte) error
	// apply changes the state by a committed entry of the raft log.
	apply(entry []byte) error
	// applyNodes changes the list of servers by a committed change of raft's configuration.
	applyNodes(changes []*raftpb.ConfChangeSingle, context []byte) error
	// check returns an error if restore, apply or applyNodes could not decode b. kind says which of them would get b.
	check(kind content, b []byte) error
	// encode returns the state as the content of a snapshot.
	encode() ([]byte, error)
}

// sender delivers raft messages to the other controllers. Only the goroutine of consensus calls it.
type sender interface {
	// send queues a message and does not block. The message may be lost.
	send(*raftpb.Message)
}

// observer follows the progress of raft. Only the goroutine of consensus calls its methods.
type observer interface {
	// leads is called when the leader may have changed. leader is 0 if there is none. self is true if this server is
	// the leader.
	leads(leader uint64, self bool)
	// tick is called after each step of raft that was more than an exchange of heartbeats. It is also called every
	// 50 ms, or every 250 ms while another leader is heard.
	tick(now time.Time)
}

// consensus is the loop around raft.RawNode. Its fields belong to the goroutine that executes run, which this package
// calls the goroutine of consensus. Other goroutines use call or tryCall.
type consensus struct {
	log      *slog.Logger
	storage  *storage
	machine  machine
	sender   sender
	observer observer
	calls    chan func()
	// done is closed when run has returned.
	done chan struct{}

	node    *raft.RawNode
	conf    *raftpb.ConfState // The present voters and learners.
	applied uint64            // The index of the last entry that was applied.
	leader  uint64            // The id of the leader, or 0 if there is none.
	self    bool              // This server is the leader.
	// full limits the log lines about a full disk.
	full faultlog.Fault
	// contradicted limits the log lines about messages that contradict the stored state. See restart.
	contradicted faultlog.Fault
	// paused is true if stored has waited for disk space, and the observer has not been told the leader again since.
	paused bool

	ledTerm uint64    // The last term in which this server knew a leader.
	ticks   uint64    // The number of calls of tickRaft.
	heard   time.Time // When the last heartbeat of the leader arrived.

	// heartbeats counts the raft heartbeats and their responses in the present step.
	heartbeats int
	// eventful is true if raft has stored, applied or elected something since the observer's last tick.
	eventful bool

	// reading holds the callbacks of confirm for which the other voters have not been asked yet.
	reading []func(leads bool)
	// reads holds the callbacks of confirm that wait for the answers of the voters. The key is the number of the
	// question.
	reads map[uint64][]func(leads bool)
	// lastRead is the number of the last question to the voters.
	lastRead uint64
}

// newConsensus returns a raft loop for a storage. The caller must call attach before open.
func newConsensus(s *storage, log *slog.Logger) *consensus {
	return &consensus{
		log:     log,
		storage: s,
		calls:   make(chan func(), 256),
		done:    make(chan struct{}),
		reads:   map[uint64][]func(bool){},
	}
}

// attach sets the parts that the raft loop calls. They are created after the loop, because they also call the loop.
func (c *consensus) attach(m machine, s sender, o observer) {
	c.machine = m
	c.sender = s
	c.observer = o
}

// call queues f for the goroutine of consensus, and does not wait until f has run. It blocks while the queue is full,
// and may return false if run has ended.
func (c *consensus) call(f func()) bool {
	select {
	case c.calls <- f:
		return true
	case <-c.done:
		return false
	}
}

// tryCall is like call, but never blocks. It returns false if the queue is full.
func (c *consensus) tryCall(f func()) bool {
	select {
	case c.calls <- f:
		return true
	default:
		return false
	}
}

// confirm checks with the other voters that this server is still the leader, and later calls f with the result. If the
// result is true, this server was the leader at some time after the call of confirm, and every event that was committed
// before that call has been applied.
func (c *consensus) confirm(f func(leads bool)) { c.reading = append(c.reading, f) }

// sendReads asks the other voters whether this server is still the leader.
func (c *consensus) sendReads() {
	switch {
	case c.node.BasicStatus().RaftState != raft.StateLeader:
		c.failReads()
	case len(c.reading) > 0:
		c.lastRead++
		c.reads[c.lastRead] = c.reading
		c.reading = nil
		c.node.ReadIndex(binary.BigEndian.AppendUint64(nil, c.lastRead))
	}
}

// failReads calls all waiting callbacks of confirm with false, because this server is not the leader.
func (c *consensus) failReads() {
	for _, reads := range c.reads {
		c.reading = append(c.reading, reads...)
	}
	for _, f := range c.reading {
		f(false)
	}
	clear(c.reads)
	c.reading = nil
}

// open restores the state of the last snapshot and starts raft.
func (c *consensus) open() error {
	snapshot, err := c.storage.Snapshot()
	if err != nil {
		return err
	}
	c.applied = snapshot.GetMetadata().GetIndex()
	c.conf = snapshot.GetMetadata().GetConfState()
	if c.applied > 0 {
		if err := c.machine.restore(snapshot.GetData()); err != nil {
			return fmt.Errorf("read the controller's state: %w", err)
		}
	}
	return c.start()
}

// start creates the raft node from the stored log and vote.
func (c *consensus) start() (err error) {
	c.node, err = raft.NewRawNode(&raft.Config{
		ID:                        c.storage.nodeID,
		ElectionTick:              electionTicks,
		HeartbeatTick:             heartbeatTicks,
		Storage:                   c.storage,
		Applied:                   c.applied,
		MaxSizePerMsg:             1 << 20,
		MaxCommittedSizePerReady:  math.MaxUint64,
		MaxInflightMsgs:           64,
		MaxUncommittedEntriesSize: 4 << 20,
		CheckQuorum:               true,
		PreVote:                   true,
		DisableProposalForwarding: true,
		StepDownOnRemoval:         true,
		Logger:                    raftLogger{c.log},
	})
	if voters := c.conf.GetVoters(); err == nil && len(voters) == 1 && voters[0] == c.storage.nodeID {
		return c.node.Campaign() // This server is the only voter, so it need not wait for a timeout.
	}
	return err
}

// run handles ticks and queued calls until ctx ends. It returns an error if the disk has failed or the state is
// damaged. After such an error, the server must not vote any more.
func (c *consensus) run(ctx context.Context) error {
	defer close(c.done)
	clock := raftClock{due: time.Now().Add(tick)}
	timer := time.NewTimer(tick)
	defer timer.Stop()
	for routine := false; ; {
		if err := c.handleReady(ctx); err != nil {
			return err
		}
		if c.paused {
			c.paused = false
			c.observer.leads(c.leader, c.self)
		}
		if !routine || c.eventful {
			c.eventful = false
			c.observer.tick(time.Now())
		}
		if c.node.HasReady() {
			routine = false
			continue
		}
		now := time.Now()
		wait := clock.plan(now, c.self, c.follows() && now.Sub(c.heard) <= restWhileHeard)
		timer.Reset(wait)
		var first func()
		select {
		case <-ctx.Done():
			return nil
		case <-timer.C:
		case first = <-c.calls:
		}
		woken := time.Now()
		for range clock.take(woken) {
			c.tickRaft()
		}
		routine = first != nil && c.runCalls(first) && woken.Sub(now) < wait
	}
}

// runCalls runs a call and the others that wait, so that their entries share one sync of the disk. It reports whether
// all of them were raft heartbeats or responses to them.
func (c *consensus) runCalls(first func()) (onlyHeartbeats bool) {
	c.heartbeats = 0
	first()
	others := len(c.calls)
	for range others {
		(<-c.calls)()
	}
	return c.heartbeats == 1+others
}

// follows reports whether this server knows a leader, and is not the leader itself.
func (c *consensus) follows() bool { return c.leader != 0 && !c.self }

// maxElectionBackoff is the highest number of times that a candidate doubles the time for which it waits for votes.
const maxElectionBackoff = 3

// tickRaft advances the clock of raft. At a candidate, the clock runs slower after each election without a winner. The
// reason is that a voter with a slow disk may need longer to store its vote than the first timeout allows, and the
// majority may depend on that voter.
func (c *consensus) tickRaft() {
	status := c.node.BasicStatus()
	if status.Lead != 0 || c.ledTerm == 0 {
		c.ledTerm = status.GetTerm()
	}
	failed := max(status.GetTerm(), c.ledTerm+1) - (c.ledTerm + 1)
	c.ticks++
	if status.RaftState != raft.StateCandidate || c.ticks%(1<<min(failed, maxElectionBackoff)) == 0 {
		c.node.Tick()
	}
}

// handleReady does the work that raft has prepared. It first stores the new entries, then sends the messages, and then
// applies the committed entries.
func (c *consensus) handleReady(ctx context.Context) error {
	c.sendReads()
	for c.node.HasReady() {
		rd := c.node.Ready()
		c.eventful = c.eventful || rd.SoftState != nil || len(rd.CommittedEntries) > 0 || rd.MustSync
		if rd.SoftState != nil {
			c.leader = rd.SoftState.Lead
			c.self = rd.SoftState.RaftState == raft.StateLeader
		}
		if !raft.IsEmptySnap(rd.Snapshot) {
			if err := c.install(ctx, rd.Snapshot, rd.HardState); err != nil {
				return err
			}
		}
		if err := c.stored(ctx, c.storage.write(rd.HardState, rd.Entries, rd.MustSync)); err != nil {
			return fmt.Errorf("the controller cannot store its state: %w", err)
		}
		for _, m := range rd.Messages {
			c.sender.send(m)
		}
		for _, e := range rd.CommittedEntries {
			if err := c.apply(ctx, e); err != nil {
				return err
			}
		}
		if rd.SoftState != nil {
			c.observer.leads(c.leader, c.self)
		}
		// Every entry that was committed before these reads has been applied, either above or in an earlier round.
		for _, r := range rd.ReadStates {
			id := binary.BigEndian.Uint64(r.RequestCtx)
			for _, f := range c.reads[id] {
				f(true)
			}
			delete(c.reads, id)
		}
		c.node.Advance(rd)
	}
	if c.storage.journal.Size() > maxJournal && c.storage.journal.SnapshotDue() {
		return c.compact(ctx)
	}
	return nil
}

// stored takes the error of a write to the storage, and returns the error that remains. If disk space or file
// descriptors have run out, stored retries until everything is on disk. Meanwhile this controller sends no raft
// messages, so nobody learns of anything that is not stored. The process keeps running, because it may also have
// brokers.
func (c *consensus) stored(ctx context.Context, err error) error {
	for vfs.Exhausted(err) {
		c.paused = true
		c.observer.leads(0, false) // The other voters may elect another leader meanwhile.
		c.full.Failed(c.log, slog.LevelError,
			"the disk is full or no file can be opened: this controller takes part again when it can store its state",
			"err", err)
		if !sleep.For(ctx, fullPause) {
			return err
		}
		if err = c.storage.saveBoth(); err == nil {
			c.full.Resolved(c.log, "this controller takes part again")
		}
	}
	return err
}

// fullPause is the time between two attempts to write to a full disk.
const fullPause = 500 * time.Millisecond

// install replaces the state by a snapshot of the leader.
func (c *consensus) install(ctx context.Context, s *raftpb.Snapshot, h *raftpb.HardState) error {
	if err := c.stored(ctx, c.storage.install(s, h)); err != nil {
		return fmt.Errorf("store snapshot of the controller's leader: %w", err)
	}
	c.applied = s.GetMetadata().GetIndex()
	c.conf = s.GetMetadata().GetConfState()
	return c.machine.restore(s.GetData())
}

// apply passes a committed entry to the machine. The entry is an event, or a change of the controllers.
func (c *consensus) apply(ctx context.Context, e *raftpb.Entry) error {
	c.applied = e.GetIndex()
	switch e.GetType() {
	case raftpb.EntryNormal:
		if len(e.GetData()) == 0 { // Each new leader begins with an empty entry.
			return nil
		}
		return c.machine.apply(e.GetData())
	case raftpb.EntryConfChangeV2:
		change := new(raftpb.ConfChangeV2)
		if err := proto.Unmarshal(e.GetData(), change); err != nil {
			return fmt.Errorf("decode change of controllers: %w", err)
		}
		conf, err := c.applyChange(change)
		if err != nil {
			c.log.Error("an impossible change of the controllers is ignored", "entry", e.GetIndex(), "err", err)
			return nil
		}
		c.conf = conf
		if err := c.machine.applyNodes(change.GetChanges(), change.GetContext()); err != nil {
			return err
		}
		// A new server needs a snapshot that lists it, because raft refuses any other snapshot.
		return c.compact(ctx)
	}
	return fmt.Errorf("raft entry of type %s is not supported", e.GetType())
}

// applyChange changes the voters and learners. It returns an error if the change is impossible after the earlier
// changes, for example because it removes all voters. No controller proposes such a change, but a forged message can
// contain one. The error depends only on the log, so all controllers ignore the same changes.
func (c *consensus) applyChange(change *raftpb.ConfChangeV2) (conf *raftpb.ConfState, err error) {
	defer func() {
		// For an impossible change, raft panics before it has modified anything.
		if r := recover(); r != nil {
			err = fmt.Errorf("%v", r)
		}
	}()
	added := 0
	for _, one := range change.GetChanges() {
		if one.GetType() != raftpb.ConfChangeRemoveNode {
			added++
		}
	}
	if added > 0 && len(c.conf.GetVoters())+len(c.conf.GetLearners())+added > 2*maxNodes {
		return nil, errors.New("there would be too many controllers")
	}
	return c.node.ApplyConfChange(change), nil
}

// compact stores a snapshot of the present state, which replaces the older entries of the log.
func (c *consensus) compact(ctx context.Context) error {
	state, err := c.machine.encode()
	if err != nil {
		return err
	}
	return c.stored(ctx, c.storage.compact(c.applied, c.conf, state))
}

// takeOver starts an election at once, even if the other voters have heard from the leader a moment ago. It is called
// when the leader's process has ended.
func (c *consensus) takeOver() {
	if voters := c.conf.GetVoters(); len(voters) == 1 && voters[0] == c.leader {
		c.log.Warn("the only controller that can elect masters has ended: start it again. If it is lost for good, " +
			"see 'goddard cluster recover --help'")
		return
	}
	c.log.Info("the process of the controller's leader has ended, starting an election")
	if err := c.node.Step(&raftpb.Message{
		Type: raftpb.MsgTimeoutNow.Enum(),
		From: new(c.leader),
		To:   new(c.storage.nodeID),
	}); err != nil {
		c.log.Warn("cannot start an election", "err", err)
	}
}

// step passes a message of another controller to raft.
func (c *consensus) step(m *raftpb.Message) {
	if m.GetTo() != c.storage.nodeID {
		return // The message is for an earlier server that had this address.
	}
	defer func() {
		if r := recover(); r != nil {
			c.restart(fmt.Sprint(r))
		}
	}()
	if m.GetType() == raftpb.MsgHeartbeat && m.GetFrom() == c.leader && m.GetTerm() == c.ledTerm {
		c.heard = time.Now()
		c.heartbeats++
	} else if m.GetType() == raftpb.MsgHeartbeatResp {
		c.heartbeats++
	}
	if err := c.node.Step(m); err != nil && !errors.Is(err, raft.ErrStepPeerNotFound) &&
		!errors.Is(err, raft.ErrProposalDropped) {
		c.log.Debug("raft message refused", "type", m.GetType().String(), "err", err)
	}
}

// restart creates the raft node again from the stored state. It is called when a message has contradicted that state,
// and raft has panicked. No message was sent since then, so to the other controllers this looks like a restart of the
// process.
func (c *consensus) restart(reason string) {
	c.contradicted.Failed(c.log, slog.LevelError, "a raft message contradicts the stored state: raft starts again",
		"err", reason)
	if err := c.start(); err != nil {
		panic(fmt.Sprintf("start raft again: %v", err))
	}
	c.leader = 0
	c.self = false
	c.observer.leads(0, false)
	c.failReads()
}

// content is the kind of data in a part of a raft message: a snapshot of the state, an event, or a list of servers.
type content int

const (
	contentState content = iota
	contentEvent
	contentNodes
)

// These constants limit the numbers in raft messages. Much higher numbers could overflow, and after that no election
// would be possible.
const (
	// maxTermStep is how far the term of a message may be above the present term.
	maxTermStep = 1 << 32
	// maxIndexStep is how far an index in a message may be above the last stored entry.
	maxIndexStep = 1 << 32
)

// check returns an error for a message that no correct controller sends. The check is needed because raft trusts its
// input: for such a message, raft would panic, or store an entry that cannot be applied.
func (c *consensus) check(m *raftpb.Message) error {
	switch m.GetType() {
	case raftpb.MsgApp, raftpb.MsgAppResp, raftpb.MsgVote, raftpb.MsgVoteResp, raftpb.MsgPreVote, raftpb.MsgPreVoteResp,
		raftpb.MsgHeartbeat, raftpb.MsgHeartbeatResp, raftpb.MsgSnap:
	case raftpb.MsgTimeoutNow:
		if m.GetFrom() != c.leader {
			return errors.New("only the leader can pass on the lead")
		}
	default:
		return errors.New("controllers do not send this type")
	}
	last, err := c.storage.LastIndex()
	if err != nil {
		return err
	}
	status := c.node.BasicStatus()
	from, term := m.GetFrom(), m.GetTerm()
	switch {
	case from == 0 || from == c.storage.nodeID || from > math.MaxInt64:
		return fmt.Errorf("sender %d is invalid", from)
	case term == 0 || term > status.GetTerm()+maxTermStep:
		return fmt.Errorf("term %d is invalid, the present one is %d", term, status.GetTerm())
	case max(m.GetIndex(), m.GetCommit(), m.GetRejectHint()) > last+maxIndexStep:
		return errors.New("an index is too high")
	case m.GetType() == raftpb.MsgAppResp && !m.GetReject() && m.GetIndex() > last:
		return fmt.Errorf("entry %d is confirmed, but the last one is %d", m.GetIndex(), last)
	case m.GetType() == raftpb.MsgHeartbeat && m.GetCommit() > max(last, status.GetCommit()):
		return fmt.Errorf("entry %d is committed, but the last one here is %d: if this is reported again and again, "+
			"the controller's directory is an old copy: remove it, then this server joins the cluster again as a "+
			"new one", m.GetCommit(), last)
	case m.GetType() == raftpb.MsgSnap && c.hasSnapshot(m.GetSnapshot()):
		return nil
	case m.GetType() == raftpb.MsgSnap:
		return c.checkSnapshot(m.GetSnapshot(), term, last)
	}
	pending, err := c.pendingSize(status.GetCommit(), min(m.GetIndex(), last))
	if err != nil {
		return err
	}
	for i, e := range m.GetEntries() {
		if e.GetIndex() != m.GetIndex()+uint64(i)+1 || e.GetTerm() > term || e.GetTerm() == 0 {
			return fmt.Errorf("entry %d of term %d is out of order", e.GetIndex(), e.GetTerm())
		}
		pending += entrySize(e)
		if len(e.GetData()) > maxEntry || pending > maxPending {
			return fmt.Errorf("entry %d is too large, or too many are not committed", e.GetIndex())
		}
		if err := c.checkEntry(e); err != nil {
			return fmt.Errorf("entry %d: %w", e.GetIndex(), err)
		}
	}
	return nil
}

// These constants limit the size of entries, in bytes. Limits are needed because an entry stays in memory at least
// until it is committed.
const (
	// maxEvent is the size of the largest event, except for changes of the metadata.
	maxEvent = 128 << 10
	// maxEntry is the size of the largest entry of any kind.
	maxEntry = metadata.MaxChange + maxEvent
	// maxPending is the size of all uncommitted entries that a follower accepts. A leader accepts much less.
	maxPending = 64 << 20
)

// entrySize returns an estimate of the memory that an entry needs, in bytes.
func entrySize(e *raftpb.Entry) int { return len(e.GetData()) + 512 }

// pendingSize returns the size of the stored entries whose index is above committed, and at most last.
func (c *consensus) pendingSize(committed, last uint64) (n int, err error) {
	if last <= committed {
		return 0, nil
	}
	entries, err := c.storage.Entries(committed+1, last+1, math.MaxUint64)
	for _, e := range entries {
		n += entrySize(e)
	}
	return n, err
}

// checkEntry returns an error if apply could not decode an entry.
func (c *consensus) checkEntry(e *raftpb.Entry) error {
	switch e.GetType() {
	case raftpb.EntryNormal:
		if len(e.GetData()) == 0 {
			return nil
		}
		return c.machine.check(contentEvent, e.GetData())
	case raftpb.EntryConfChangeV2:
		change := new(raftpb.ConfChangeV2)
		if err := proto.Unmarshal(e.GetData(), change); err != nil {
			return err
		}
		return c.machine.check(contentNodes, change.GetContext())
	}
	return fmt.Errorf("type %s is not supported", e.GetType())
}

// hasSnapshot reports whether all entries of a snapshot are already committed here, so that raft will ignore the
// snapshot. A leader sends a snapshot again and again while a slow controller reads it. Checking every copy would keep
// that controller busy for a long time.
func (c *consensus) hasSnapshot(s *raftpb.Snapshot) bool {
	status := c.node.BasicStatus()
	index := s.GetMetadata().GetIndex()
	return index > 0 && index <= status.GetCommit()
}

// checkSnapshot returns an error for a snapshot that no leader sends. term is the term of the message, and last is the
// index of the last stored entry.
func (c *consensus) checkSnapshot(s *raftpb.Snapshot, term, last uint64) error {
	meta := s.GetMetadata()
	if meta.GetIndex() == 0 || meta.GetIndex() > last+maxIndexStep || meta.GetTerm() == 0 || meta.GetTerm() > term {
		return fmt.Errorf("snapshot %d of term %d is invalid", meta.GetIndex(), meta.GetTerm())
	}
	conf := meta.GetConfState()
	if len(conf.GetVoters()) == 0 || len(conf.GetVoters())+len(conf.GetLearners()) > 2*maxNodes {
		return errors.New("the snapshot has no voters, or too many controllers")
	}
	return c.machine.check(contentState, s.GetData())
}

// raftLogger writes the messages of the raft library to the log, most of them at debug level. They name servers by
// hexadecimal ids, and are useful only to developers.
type raftLogger struct{ log *slog.Logger }

func (l raftLogger) Debug(v ...any)              {}
func (l raftLogger) Debugf(string, ...any)       {}
func (l raftLogger) Info(v ...any)               { l.log.Debug("raft: " + fmt.Sprint(v...)) }
func (l raftLogger) Infof(f string, v ...any)    { l.log.Debug("raft: " + fmt.Sprintf(f, v...)) }
func (l raftLogger) Warning(v ...any)            { l.log.Debug("raft: " + fmt.Sprint(v...)) }
func (l raftLogger) Warningf(f string, v ...any) { l.log.Debug("raft: " + fmt.Sprintf(f, v...)) }
func (l raftLogger) Error(v ...any)              { l.log.Warn("raft: " + fmt.Sprint(v...)) }
func (l raftLogger) Errorf(f string, v ...any)   { l.log.Warn("raft: " + fmt.Sprintf(f, v...)) }
func (l raftLogger) Fatal(v ...any)              { panic("raft: " + fmt.Sprint(v...)) }
func (l raftLogger) Fatalf(f string, v ...any)   { panic("raft: " + fmt.Sprintf(f, v...)) }
func (l raftLogger) Panic(v ...any)              { panic("raft: " + fmt.Sprint(v...)) }
func (l raftLogger) Panicf(f string, v ...any)   { panic("raft: " + fmt.Sprintf(f, v...)) }
