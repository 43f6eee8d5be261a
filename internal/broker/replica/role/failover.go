// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package role

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/replica/registration"
	"github.com/goddard-mq/goddard/internal/broker/replica/replication"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// failover is the mode in which the controllers decide whether a broker is a master or a follower. After the broker has
// registered with the controllers, it is in one of three states:
//   - Waiting: the broker knows no master, and waits for the controllers to decide its role.
//   - Follower: the broker copies from the master. It can become the master, or go back to waiting.
//   - Master: the broker accepts messages. When it loses this role, it closes, opens and registers again (see
//     ReopenError).
type failover struct {
	*member
	identity *replication.Identity
	epochs   *replication.EpochFile
	lostLog  *replication.LostParts
	damage   logRepair
	vitals   vitals
	// instance is a random id that the broker chooses at each start. It lets the controllers detect a disk that was
	// restored from an old backup. The broker sends the id to the controllers, and saves it on disk. At its next start,
	// it must show them the saved id, which an older backup does not have (see failover.previous).
	instance string
	// previous lists the ids of the broker's earlier starts (see failover.instance), separated by commas. The list is
	// stored on disk (see replication.Saved). It lets the controllers detect that the broker runs on an old copy of its
	// data:
	//  1. The broker starts with the id A, and its disk is backed up.
	//  2. The broker restarts with the id B. The controllers remember B.
	//  3. The disk is restored from the backup, so previous lists only A.
	//  4. The controllers see that B is missing from the list, so they know that the data is old.
	previous string
	// suspect is the reason why this broker may have lost messages that it had confirmed, or "" if there is none. A
	// broker with such a reason is called suspect.
	suspect protocol.Suspicion
	// asyncFlush is true if this broker confirms messages before they are on disk (ASYNC_FLUSH).
	asyncFlush bool
	// partialAcks is true with the setting allAckInSyncStateSet=false. A master may then acknowledge a message before
	// all in-sync replicas have it: if a majority has it (replication.Replica.ByMajority), or else while the master has
	// a lease (replication.Replica.Leased). A lease is the controllers' promise to elect no other master for a short
	// time.
	partialAcks bool
	majority    majority

	// savedLog is a copy of identity.Log, the id of the commit log, that any goroutine may read. All replicas of one
	// log have the same id, and unrelated logs have different ids.
	savedLog vsync.Pointer[string]
	// hasPeers is the present value for identity.Peers. peersChanged receives a value when it has to be saved.
	hasPeers     atomic.Bool
	peersChanged chan struct{}
	// noRoom is true if this replica is being moved here from another server, and the master's log does not fit on this
	// server's disk. Heartbeats then report the disk as full, so the controllers rate this broker as unfit to be the
	// master. The method roomFor sets the field.
	noRoom atomic.Bool

	// unreachable limits how often the broker logs problems with the controllers, for example that it cannot reach them
	// or that they refuse its registration.
	unreachable faultlog.Fault
	// foreign limits how often the broker logs the warning that a controller belongs to another cluster.
	foreign faultlog.Fault
	// disk limits how often a master logs the error that its disk does not work.
	disk faultlog.Fault
	// slowFollowers limits how often a master logs that no follower keeps up.
	slowFollowers faultlog.Fault
	// unelected limits how often a master logs the warning that it has tried to resign, but no new master was elected.
	unelected faultlog.Fault

	// ready is closed when the controllers have admitted the broker to its broker group.
	ready chan struct{}
	// wake receives a value when followDecisions has something to do.
	wake chan struct{}
	// ask receives a value when the broker should send a heartbeat at once, for example to fetch a new decision of the
	// controllers.
	ask chan struct{}
	// lost receives a value when a follower has disconnected, or the in-sync set has to change at once for another
	// reason.
	lost chan struct{}
	// handOver receives a value when the controllers want this master to hand over to another broker.
	handOver chan struct{}
	// fullSince is the time at which this master found its disk full. Only the store's cleaner uses the field, in
	// mayRemoveEarly, so it needs no lock.
	fullSince time.Time
	// registration is the number that the controllers assigned to this broker when it registered with them. Each new
	// registration, for example after a restart, gets a new number. The broker includes the number in its heartbeats to
	// the controllers and in its progress reports to the master. So the receivers can recognize outdated ones.
	//
	// The field is set before f.ready is closed.
	registration int64

	mu vsync.Mutex
	// replica tracks the controllers' newest decision and this broker's role in its group. It is nil until the
	// controllers have admitted the broker to the group.
	replica *replication.Replica
	// refusal is the reason why the controllers have refused to admit the broker, or "" if they have not.
	refusal string
	// master is the address of the master that the newest decision of the controllers names.
	master string
	// changed is true if the controllers have given this broker a new role, and the broker has not switched to it yet.
	changed bool
	// wasMaster is true if the broker has been the master at any time since it was opened. It stays true after the
	// broker has lost the master role.
	wasMaster bool
	// leaving is true if the broker is about to stop, and must no longer switch to a new role.
	leaving bool
	// failed is the first error that forces the broker to stop or to reopen, or nil. For example, a follower must
	// reopen to truncate a log that differs from the master's. failover.fail sets the field, and failover.run then
	// returns the error.
	failed error
	// logEndAtRoleStart is the offset at which the log ended when the broker took its current role. A new master delays
	// some requests until its log is readable up to this offset (see Role.Settling).
	logEndAtRoleStart int64
	// registrations maps each broker id to the newest registration number that the controllers have reported for it.
	//
	// A broker gets a new number each time it registers with the controllers, for example after a restart. A follower
	// sends its number whenever it reports its progress to the master. If a report has the number 4 and this map has 5,
	// the master knows that the report is outdated.
	registrations map[int64]int64

	// stopPlanned is true once the broker has begun a planned stop. The broker's heartbeats pass this flag to the
	// controllers, which then prefer other, equally suitable brokers in elections. The flag itself does not prevent
	// this broker from becoming the master.
	stopPlanned atomic.Bool
	// stopsSent counts the heartbeats that have announced the planned stop, whether they succeeded or failed. The
	// method leave waits briefly until the count reaches the number of controllers. Without that wait, a controller
	// could miss the announcement and mistake the stop for a failure.
	stopsSent atomic.Int32
	// passingOn is true while a resigning master waits until its followers have all acknowledged messages. Its
	// heartbeats still say that it is the master, because the controllers would otherwise replace it.
	passingOn atomic.Bool
}

// epochFileName is the name of the file that records at which offset of the log each epoch begins. An epoch is the term
// of one master. The file is in the directory of the store.
const epochFileName = "epochFileCheckpoint"

func newFailover(m *member) *failover {
	return &failover{
		member:        m,
		instance:      rand.Text(),
		asyncFlush:    m.d.Files.Flush == store.AsyncFlush,
		partialAcks:   !m.d.Config().AllAck,
		registrations: map[int64]int64{},
		ready:         make(chan struct{}),
		wake:          make(chan struct{}, 1),
		ask:           make(chan struct{}, 1),
		lost:          make(chan struct{}, 1),
		handOver:      make(chan struct{}, 1),
		peersChanged:  make(chan struct{}, 1),
	}
}

// open prepares the broker for automatic failover, before the store is opened. It reads the broker's identity and saved
// state, the epochs of its log, and the list of damaged parts of the log that no broker of the group could repair.
func (f *failover) open(
	st *store.Deps, master *replication.MasterOptions, follower *replication.FollowerOptions,
) (err error) {
	d := &f.d
	self := d.Broker()
	f.status.Store(&status{following, ErrFollower})
	if f.identity, err = replication.OpenIdentity(d.FS, d.Files.Root, self.Cluster, self.Name); err != nil {
		return err
	}
	f.savedLog.Store(new(f.identity.Log))
	f.hasPeers.Store(f.identity.Peers)
	// The broker may be opening again because it must truncate its log, or because it may have lost messages. Save that
	// to disk before changing the log, so that a crash cannot make the broker forget it.
	if e := d.Reopened; e != nil && (e.truncate || e.suspect != "") {
		if err := f.saveReopening(e); err != nil {
			return err
		}
		e.truncate = false
		e.suspect = ""
	}
	if f.identity.End < 0 {
		if err := f.setAside(); err != nil {
			return err
		}
	}
	if f.epochs, err = replication.OpenEpochs(d.FS, filepath.Join(d.Files.Root, epochFileName)); err != nil {
		return err
	}
	if f.lostLog, err = replication.OpenLostParts(d.FS, LostPartsPath(d.Files.Root)); err != nil {
		f.log.Warn("messages that no broker of the group had undamaged are looked for again", "err", err)
	}
	f.suspect = f.identity.Suspect
	if f.identity.Memory && f.identity.Boot != d.Boot.ID() {
		f.suspect = protocol.SuspectMemory
	}
	if fault := f.epochs.Damage(); fault != nil {
		f.log.Error("the file with the epochs of the log was damaged, and is written again; "+
			"this broker is not elected until it has compared its log with the master's", "err", fault)
		f.suspect = cmp.Or(f.suspect, protocol.SuspectEpochFile)
		if err := f.identity.Save(func(s *replication.Saved) { s.Suspect = f.suspect }); err != nil {
			return err
		}
	}
	if _, err := f.epochs.Repair(); err != nil {
		f.log.Warn("cannot write the epochs of the log and their backup again", "err", err)
	}
	st.Replicated = true
	st.OnlyForDelivery = protocol.OnlyForDelivery
	st.SameBoot = f.identity.Boot == d.Boot.ID()
	st.End = max(f.identity.End, 0)
	st.Group = storeGroup{f}
	// Hide each message from consumers until the replicas have confirmed it (Wait), even if its send has already timed
	// out (Keep). An unconfirmed message could disappear in a failover after a consumer has read it.
	f.replicas.release = store.Release{Wait: true, Keep: true}
	master.Group = f
	master.Timing = groupTiming
	follower.Group = f.membership()
	follower.Timing = groupTiming
	follower.Find = f.origin
	follower.Differs = f.compareWithMaster
	f.slave.lost = f.lostLog
	return nil
}

// saveReopening copies two facts from e to config/replica.json, before the store is opened again:
//   - the offset at which the log must be truncated, if e asks for a truncation,
//   - the reason why messages may have been lost, such as a damaged log, if e has such a reason.
func (f *failover) saveReopening(e *ReopenError) error {
	change := func(s *replication.Saved) {
		s.Suspect = cmp.Or(e.suspect, s.Suspect)
		if e.truncate {
			s.End = e.end
			s.Old = e.tooFarBehind
		}
	}
	err := f.identity.Save(change)
	if !vfs.Exhausted(err) || !e.truncate || e.end >= 0 || !e.tooFarBehind {
		return err
	}
	// The disk is too full to write config/replica.json, so make room by deleting this broker's log. The log was going
	// to be deleted anyway: it cannot be continued, because the master has already removed the messages that come next.
	if err := store.RemoveLog(f.d.FS, &f.d.Files); err != nil {
		return err
	}
	return f.identity.Save(change)
}

// groupTiming returns the intervals and timeouts of the connections between master and followers. A follower retries at
// short intervals, because the master may be unable to acknowledge messages until the follower has connected.
func groupTiming() replication.Timing {
	return replication.Timing{Retry: 50 * time.Millisecond, Heartbeat: heartbeatInterval, Idle: 5 * time.Second}
}

// damaged is called when the store, while it opens, finds that records are missing from the log at the given offset. It
// records in config/replica.json that this broker may have lost messages. It implements store.Group.Damaged.
func (f *failover) damaged(offset int64) error {
	f.suspect = cmp.Or(f.suspect, protocol.SuspectDamageAt(offset))
	return f.identity.Save(func(s *replication.Saved) { s.Suspect = f.suspect })
}

func (f *failover) logOpened() error {
	end := f.store.LogEnd()
	if err := errors.Join(f.epochs.Truncate(end), f.lostLog.Truncate(end)); err != nil {
		return err
	}
	newest := f.identity.Epoch
	// A Java broker does not record whether it has lost messages. So if a Java broker has used this store, assume that
	// messages may be missing. The controllers then avoid electing this broker.
	//
	// Goddard writes each new epoch first to config/replica.json, and then to the epoch file. A Java broker writes only
	// the epoch file. So if the epoch file has the newer epoch, a Java broker has used the store.
	if e := f.epochs.All(); len(e) > 0 && e[len(e)-1].Number > newest {
		newest = e[len(e)-1].Number
		f.suspect = cmp.Or(f.suspect, protocol.SuspectUnknownEpoch)
	}
	return f.identity.Save(func(s *replication.Saved) {
		s.Epoch = newest
		s.Suspect = f.suspect
		s.End = 0
		s.Old = false
	})
}

func (f *failover) start() error {
	f.damage.opened.Store(true)
	f.attachMirror()
	if err := f.state.Unapplied(); err != nil {
		f.suspect = cmp.Or(f.suspect, protocol.SuspectTables(err))
	}
	return nil
}

// closed notes in config/replica.json that all confirmed messages are on disk. It is called after the store was closed
// cleanly. Role.Closed explains why the note is needed.
func (f *failover) closed() error {
	return f.identity.Save(func(s *replication.Saved) { s.Memory = false })
}

func (f *failover) admitted() <-chan struct{}  { return f.ready }
func (f *failover) masterFound(string, string) {}
func (f *failover) applyIdentity() bool        { return false }
func (f *failover) inSync(id, _ int64) bool    { return f.isMember(id) }

func (f *failover) describe(b *registration.Broker) {
	if f.mirroring.Load() {
		f.describeMirror(b)
	} else if b.ID == protocol.MasterID {
		b.StateVersion = int64(f.epoch())
	}
}

// now returns the monotonic time that is passed to replication.Replica.
func (f *failover) now() time.Duration { return f.d.Boot.Elapsed() }

func (f *failover) epoch() int32 {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.replica.Epoch()
}

// join creates f.replica when the controllers have admitted the broker to its group. d is the first decision that the
// broker has received from them. It names the master and the in-sync replicas.
func (f *failover) join(d replication.Decision, masterAddr string) {
	f.mu.Lock()
	f.replica = replication.NewReplica(f.identity.ID, f.identity.Epoch)
	f.mu.Unlock()
	f.learn(d, masterAddr)
}

// learn records the controllers' decision on who is the master and which replicas are in sync. If this broker's role
// changes, the method wakes followDecisions, which makes the switch. A master that has been replaced stops accepting
// messages at once. A decision that is older than the known one has no effect.
func (f *failover) learn(d replication.Decision, masterAddr string) {
	f.mu.Lock()
	if f.replica == nil {
		f.mu.Unlock()
		return
	}
	if known := f.replica.Decision(); d.NewerThan(&known) {
		f.master = masterAddr
	}
	changed := f.replica.Learn(d)
	f.notePeersLocked(nil)
	f.changed = f.changed || changed
	deposed := changed && f.wasMaster
	f.mu.Unlock()
	if deposed {
		f.close()
		f.update()
	}
	if changed {
		background.Notify(f.wake)
	}
}

// close makes the broker refuse all further messages.
func (f *failover) close() { f.status.Store(&status{resigned, ErrFollower}) }

// masterAddr returns the address of the group's master, according to the latest decision received from the controllers.
// The master may be this broker. The result is "" if there is no master.
func (f *failover) masterAddr() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.master
}

// delaysMaster reports whether the new master has to wait for this broker before it can acknowledge a message. That is
// the case if this broker is the old master and is still in the in-sync set. The result is false if the broker is about
// to stop.
func (f *failover) delaysMaster() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.wasMaster && !f.leaving && slices.Contains(f.replica.Decision().InSync, f.identity.ID)
}

// addr returns the address of the broker's main port.
func (f *failover) addr() string { return f.d.Broker().Addr }

// fail makes failover.run return the given error.
func (f *failover) fail(err error) {
	f.mu.Lock()
	f.failed = cmp.Or(f.failed, err)
	f.mu.Unlock()
	background.Notify(f.wake)
}

// run registers the broker with the controllers. It then changes the broker's role whenever the controllers decide so,
// until ctx ends. A *ReopenError asks the caller to close the broker and open it again, within the same process.
func (f *failover) run(ctx context.Context) error {
	if err := f.decideEdits(ctx); err != nil || ctx.Err() != nil {
		return err
	}
	if err := f.runMirror(ctx); err != nil || ctx.Err() != nil {
		return err
	}
	if err := f.register(ctx); err != nil || ctx.Err() != nil {
		return err
	}
	if err := f.d.Assign(Identity{Slave, f.identity.ID}); err != nil {
		return err
	}
	if f.mirroring.Swap(false) {
		f.d.Registrar.RoleChanged()
	}
	close(f.ready)
	return background.RunAll(ctx, f.measure, f.probeTier, f.heartbeats, f.savePeers, f.followDecisions)
}

// followDecisions changes the role of the broker whenever the controllers have decided a change. It runs until ctx ends
// or an error occurs. If this broker was the master and has been replaced, the error is a *ReopenError, which makes the
// broker close and open again.
func (f *failover) followDecisions(ctx context.Context) error {
	stop := func() error { return nil }
	for {
		select {
		case <-ctx.Done():
			return stop()
		case <-f.wake:
		}
		f.mu.Lock()
		changed := f.changed && !f.leaving
		wasMaster := f.wasMaster
		failed := f.failed
		f.mu.Unlock()
		if failed == nil && changed && wasMaster {
			// This broker has lost the master role. It must remove any records that the new master lacks, and undo
			// their effects on its queues and tables, such as a committed offset. The store's recovery code does that,
			// and it runs when the store is opened. So close the broker and open it again.
			failed = f.unusable()
			if failed == nil {
				failed = &ReopenError{Reason: "it is no longer the master of its group"}
			}
		}
		if failed != nil {
			_ = stop()
			return failed
		}
		if !changed {
			continue
		}
		if err := stop(); err != nil {
			return err
		}
		tasks, err := f.begin()
		if err != nil {
			return err
		}
		stop = f.runTasks(ctx, tasks)
	}
}

// runTasks starts the background tasks of a role. The returned function stops the tasks, and waits for them.
func (f *failover) runTasks(ctx context.Context, tasks []background.Task) (stop func() error) {
	ctx, cancel := context.WithCancel(ctx)
	ended := make(chan error, 1)
	go func() {
		err := background.RunAll(ctx, tasks...)
		if err != nil {
			f.fail(err)
		}
		ended <- err
	}()
	return func() error {
		cancel()
		return <-ended
	}
}

// begin gives the broker the role that the controllers have most recently decided for it, such as master or follower.
// It returns the background tasks of that role.
func (f *failover) begin() ([]background.Task, error) {
	for {
		f.mu.Lock()
		d, masterAddr := f.replica.Decision(), f.master
		f.mu.Unlock()
		if d.Master != 0 {
			if err := f.identity.Save(func(s *replication.Saved) { s.Epoch = max(s.Epoch, d.Epoch) }); err != nil {
				return nil, err
			}
		}
		begin, end := f.store.LogRange()
		f.mu.Lock()
		if newest := f.replica.Decision(); newest.Epoch != d.Epoch {
			f.mu.Unlock()
			continue
		}
		f.replica.Begin(f.now(), end)
		role := f.replica.Role()
		f.changed = false
		f.wasMaster = role == replication.RoleMaster
		f.logEndAtRoleStart = end
		f.majority.inherited.Store(d.Quorum > 0)
		f.mu.Unlock()
		f.log.Info("role in the group", "role", role, "epoch", d.Epoch, "master", masterAddr, "in_sync", d.InSync,
			"log_end", end)
		switch role {
		case replication.RoleMaster:
			return f.lead(d.Epoch, begin, end)
		case replication.RoleFollower:
			f.slave.setMaster(masterAddr, "")
			f.state.NewMaster(end)
			return append(f.slaveTasks(), f.watchTables), nil
		}
		f.slave.setMaster("", "")
		background.Notify(f.ask) // An election may wait for the end of this log.
		return nil, nil
	}
}

// lead makes the broker the master of its group for the given epoch, and returns the background tasks of a master. The
// last two arguments are the physical offsets at which the log currently starts and ends.
func (f *failover) lead(epoch int32, begin, end int64) ([]background.Task, error) {
	// A slave applies a change from the log to its tables only after the master has reported that the change is
	// confirmed. So the newest changes may not be applied yet. Apply them now.
	if err := f.state.CatchUp(); err != nil {
		return nil, err
	}
	// Do not become the master if this broker's tables (topics, offsets and so on) lack a change. The slaves would copy
	// these tables, and the whole group would lose the change.
	//
	// The exception is a broker that the controllers have knowingly elected with missing data, for example because an
	// operator forced them to. That is the case if both of these are true:
	//   - The broker warned the controllers of missing data when it registered (f.suspect is set).
	//   - The warning is still current: the broker has not made a complete copy of a master's tables since then
	//     (WasComplete is false).
	if err := f.state.Unapplied(); err != nil && (f.suspect == "" || f.state.WasComplete()) {
		return nil, lacksChange(err)
	}
	if err := f.setLogID(cmp.Or(f.identity.Log, f.newLogID())); err != nil {
		return nil, err
	}
	promoted := f.mirrorAwaitsFirstMaster()
	if len(f.epochs.All()) == 0 {
		// Normally a new epoch (the term of one master) starts at the end of the log. The first epoch starts at the
		// beginning instead, so that any messages that are already in the log belong to an epoch too.
		end = begin
	}
	if err := f.epochs.Begin(replication.Epoch{Number: epoch, Start: end}); err != nil {
		return nil, err
	}
	if err := f.promote(SyncMaster, func() (*protocol.Error, error) {
		f.update()
		if promoted {
			// This cluster was a mirror (a standby copy of another cluster), and this broker is the first master of its
			// group. Mirror.Lead prepares the copied data for use. For example, it finds messages that the new master
			// must still upload to tiered storage.
			return f.refusalOfMaster(false), f.d.Mirror.Lead()
		}
		return f.refusalOfMaster(false), nil
	}); err != nil {
		return nil, err
	}
	return append(f.masterTasks(f.settling), f.watch), nil
}

// unready returns the reason why the broker is not ready, for example that it is not in the in-sync set or that its
// group has no master. It returns "" if the broker is ready.
func (f *failover) unready() string {
	if phase := f.mirrorPhase(); phase != "" && phase != protocol.MirrorPromoted {
		// This broker is a mirror, a standby copy of a broker in another cluster. Report it as ready even if that
		// cluster is down. Otherwise load balancers would stop sending requests to the mirror, just when an operator
		// needs to reach it to make it take over.
		return ""
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.replica == nil {
		if f.refusal != "" {
			return "refused by the controllers: " + f.refusal
		}
		return "not registered with the controllers yet"
	}
	_, avoided := f.vitals.currentAdvice()
	switch d := f.replica.Decision(); {
	case d.Master == 0:
		return "the group has no master"
	case !slices.Contains(d.InSync, f.identity.ID) && slices.Contains(avoided, f.identity.ID):
		return "not in the in-sync set of the group, because this server is impaired: see 'goddard cluster describe'"
	case !slices.Contains(d.InSync, f.identity.ID):
		return "not in the in-sync set of the group yet, copying messages"
	case f.replica.Role() == replication.RoleWaiting:
		return "waiting for the controllers to decide its role"
	}
	return ""
}

// refusalOfGroup returns the reason why a send to this broker would be refused now. It returns nil if the broker can
// store the message, or can forward it to the master. The result is used for the metric goddard_store_writable (see
// store.Group.Refusal).
func (f *failover) refusalOfGroup() error {
	if f.mirroring.Load() {
		// A broker in a mirror (a standby cluster) is not expected to store messages from clients. Return nil, because
		// an error would make the metric goddard_store_writable report this healthy broker as unwritable.
		return nil
	}
	select {
	case <-f.ready:
	default:
		return ErrFollower
	}
	refusal := f.Refusal()
	_, connected := f.slave.follower.Origin()
	if refusal == nil || (connected && !f.IsMaster()) {
		return nil
	}
	return refusal
}

// isMember reports whether a replica is in the in-sync set.
func (f *failover) isMember(id int64) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.replica != nil && slices.Contains(f.replica.Decision().InSync, id)
}
