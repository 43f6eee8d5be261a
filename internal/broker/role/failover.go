// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package role

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/registration"
	"github.com/goddard-mq/goddard/internal/broker/replication"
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
//   - Master: the broker accepts messages. When it loses this role, it goes back to waiting.
//
// A follower becomes the master without closing its store.
//
// A replaced master must be reopened: it closes, opens again and registers again, while the process keeps running (see
// ReopenError). Its log, queues and tables may contain messages that the new master lacks. Reopening recovers the store
// in the same way as a restart.
type failover struct {
	*member
	identity *replication.Identity
	epochs   *replication.EpochFile
	lostLog  *replication.LostParts
	damage   logRepair
	vitals   vitals
	// instance is a random id that tells the current run of the broker from its earlier runs. The broker chooses it
	// when it starts, and saves it on its disk.
	instance string
	// previous holds the ids of the broker's earlier starts, separated by commas. The broker reads them from its disk.
	//
	// The controllers use this list of start ids to detect a broker that runs on an old copy of its data. For example,
	// the controllers have seen the starts A and B, and the disk is then restored from a copy made before B. The broker
	// now reports only A, so the controllers know that its data is old. See replication.Saved.
	previous string
	// suspect is the reason why this broker may have lost messages that it had confirmed, or "" if there is none. A
	// broker with such a reason is called suspect.
	suspect string
	// asyncFlush is true if this broker confirms messages before they are on disk (ASYNC_FLUSH).
	asyncFlush bool
	// partialAcks is true if a master may acknowledge a message before all in-sync replicas have it
	// (allAckInSyncStateSet=false). The master then needs a lease, which is the controllers' promise to elect no other
	// master for a short time. See replication.Replica.Leased.
	partialAcks bool

	// savedLog is a copy of identity.Log, the id of the commit log, that any goroutine may read. All replicas of one
	// log have the same id, and unrelated logs have different ids.
	savedLog atomic.Pointer[string]
	// noRoom is true if this broker is a replica that is being moved here from another server, and the master's log
	// does not fit on the local disk. The method roomFor sets it. The broker's heartbeats then report the disk as full.
	noRoom atomic.Bool

	// Each field below limits how often one kind of fault is logged.
	unreachable faultlog.Fault // The controllers cannot be reached.
	foreign     faultlog.Fault // A controller that this broker contacts belongs to another cluster.
	disk        faultlog.Fault // The disk of this master does not work.
	kept        faultlog.Fault // All followers lag, but the controllers leave followers in the in-sync set.
	unelected   faultlog.Fault // This master has resigned, but no other master was elected.

	// ready is closed when the controllers have admitted the broker to its broker group.
	ready chan struct{}
	// wake receives a value when followDecisions has something to do.
	wake chan struct{}
	// ask receives a value when the broker should send a heartbeat at once, for example to fetch a new decision of the
	// controllers.
	ask chan struct{}
	// lost receives a value when a follower has disconnected.
	lost chan struct{}
	// handOver receives a value when the controllers want this master to hand over to another broker.
	handOver chan struct{}
	// fullSince is the time at which this master found its disk full. A master with a full disk may delete messages
	// before they expire, but it is better that a broker with free space takes over. The controllers' health advice
	// normally says whether there is such a broker. Without that advice, the master deletes nothing early until
	// handOverWait has passed since fullSince.
	//
	// Only the store's cleaner uses the field, in mayRemoveEarly, so it needs no lock.
	fullSince time.Time
	// registration is the number that the controllers have assigned to the broker when it registered. The broker gets a
	// new number each time it starts or reopens. It sends the number in heartbeats and in reports to the master, so
	// that the receivers can recognize data from an earlier start. The field is set before f.ready is closed.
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
	// wasMaster is true if the broker has been the master at any time since it was opened. It stays true when the
	// broker is replaced.
	wasMaster bool
	// leaving is true if the broker is about to stop. The broker then does not switch to a new role, even if the
	// controllers decide one.
	leaving bool
	// failed is the error that failover.run has to return, or nil.
	failed error
	// logEndAtRoleStart is the offset at which the log ended when the broker took its current role. A new master delays
	// requests such as pops and send-backs until its log is readable up to this offset (see failover.settling).
	//
	// The last messages of the log become readable only when the other replicas confirm them. A consumer may already
	// have received such a message from the old master, and may send it back for a retry. The new master cannot create
	// that retry until it can read the message.
	logEndAtRoleStart int64
	// registrations maps the id of each broker in the group to its newest registration number, as reported by the
	// controllers. A broker gets a new number at each start.
	//
	// The master uses the map to keep a follower from joining the in-sync set because of an outdated progress report.
	// For example, the map has 5, and a report carries the number 4. The follower sent that report before its restart,
	// and may have had other data then, so the report does not count. The controllers check the number as well, and
	// would not add the follower to the set with the number 4.
	registrations map[int64]int64

	// stops is true once the broker has begun a planned stop. The broker's heartbeats pass this flag to the
	// controllers.
	stops atomic.Bool
	// stopsSent counts the finished heartbeats, answered or failed, that have announced the planned stop. Before it
	// stops, the broker waits briefly until it has sent one to each controller. A controller that misses the
	// announcement could mistake the stop for a failure.
	stopsSent atomic.Int32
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
	// When the broker is reopened, d.Reopened may say that the log must be truncated, or that confirmed messages may be
	// lost. Save these facts before acting on them, so that they survive a crash.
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
		f.suspect = cmp.Or(f.suspect, protocol.SuspectDamage+", or the list of its epochs")
		if err := f.identity.Save(func(s *replication.Saved) { s.Suspect = f.suspect }); err != nil {
			return err
		}
	}
	if _, err := f.epochs.Repair(); err != nil {
		f.log.Warn("cannot write the epochs of the log and their backup again", "err", err)
	}
	if f.partialAcks {
		f.log.Warn("allAckInSyncStateSet=false: the last acknowledged messages are lost if inSyncReplicas brokers "+
			"fail at the same time",
			"inSyncReplicas", d.Config().Replicas)
	}
	st.Replicated = true
	st.SameBoot = f.identity.Boot == d.Boot.ID()
	st.End = max(f.identity.End, 0)
	st.Group = storeGroup{f}
	// A consumer must not read a message that later disappears in a failover. So the option Wait hides each message
	// from consumers until the replicas have confirmed it. With the option Keep, the message stays hidden even after
	// its send has timed out.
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

// saveReopening saves two facts in config/replica.json, so that the broker still knows them after a crash:
//   - the offset at which the log must be truncated,
//   - the reason why the broker may have lost messages.
//
// Both come from e, the error that made the broker close and open again, for example because its log was damaged.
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
	// The disk is too full to write config/replica.json. Delete this broker's log to free space, and try again. With an
	// empty suffix, SetAside deletes the files instead of renaming them.
	//
	// The broker would delete this log anyway when it reopens, because the log is too far behind: the master has
	// already removed the messages that come next.
	if err := store.SetAside(f.d.FS, &f.d.Files, ""); err != nil {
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
	f.suspect = cmp.Or(f.suspect, DamagedAt(offset))
	return f.identity.Save(func(s *replication.Saved) { s.Suspect = f.suspect })
}

// DamagedAt returns a text which says that the log is damaged at the given physical offset. A broker reports this
// text to the controllers as the reason why it may have lost messages.
func DamagedAt(offset int64) string {
	return fmt.Sprintf("%s at offset %d", protocol.SuspectDamage, offset)
}

func (f *failover) logOpened() error {
	end := f.store.LogEnd()
	if err := errors.Join(f.epochs.Truncate(end), f.lostLog.Truncate(end)); err != nil {
		return err
	}
	newest := f.identity.Epoch
	// Check whether a Java broker has run on this store. Goddard writes each new epoch to config/replica.json first,
	// and then to the epoch file. A Java broker writes only the epoch file, so it can leave a newer epoch there.
	//
	// After such a run, assume that messages may be lost, because a Java broker does not record its losses.
	if e := f.epochs.All(); len(e) > 0 && e[len(e)-1].Number > newest {
		newest = e[len(e)-1].Number
		f.suspect = cmp.Or(f.suspect, "its newest epoch is not known to it")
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
		f.suspect = cmp.Or(f.suspect, unappliedSuspect(err))
	}
	return nil
}

// closed records in config/replica.json that the store was closed cleanly, so all confirmed messages are on disk.
//
// With ASYNC_FLUSH, a broker confirms messages that are only in memory, and a reboot of the machine can lose them. If
// the broker starts after a reboot and finds no record of a clean close, it assumes that it has lost messages.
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

// delaysMaster reports whether this broker is a replaced master that holds up the sends of the new master. It does so
// while it is still in the in-sync set, because it copies nothing until it has been reopened as a follower. The result
// is false if the broker is about to stop.
//
// While the result is true, this broker should not forward a client's send to the new master, because the client would
// never get the response:
//  1. The new master does not respond until this broker has copied the message.
//  2. To start copying, this broker must close and open again.
//  3. Closing the broker closes the client's connection, before the response has arrived.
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
	return background.RunAll(ctx, f.measure, f.heartbeats, f.followDecisions)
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
		return nil, nil
	}
}

// lead makes the broker the master of its group for the given epoch, and returns the background tasks of a master. The
// last two arguments are the physical offsets at which the log currently starts and ends.
func (f *failover) lead(epoch int32, begin, end int64) ([]background.Task, error) {
	if err := f.state.CatchUp(); err != nil {
		return nil, err
	}
	// Refuse to become the master if this broker has failed to apply a change to its tables (topics, offsets and so
	// on). The other brokers copy the master's tables, so the whole group would lose that change.
	//
	// The broker may become the master despite a missing change if the controllers elected it knowingly, for example
	// because an operator forced the election. The broker assumes this if both conditions hold:
	//   - It registered as suspect, so the controllers knew that it may have lost data.
	//   - It has not had a complete copy of a master's tables since it was opened (WasComplete). Such a copy repairs
	//     the reported loss, so a change that is missing afterwards is a new loss.
	if err := f.state.Unapplied(); err != nil && (f.suspect == "" || f.state.WasComplete()) {
		return nil, lacksChange(err)
	}
	if err := f.setLogID(cmp.Or(f.identity.Log, f.newLogID())); err != nil {
		return nil, err
	}
	promoted := f.endsInMirror()
	if len(f.epochs.All()) == 0 {
		// The log has no epochs (terms of a master) yet, but it may already hold messages. Let the first epoch start
		// where the log begins, so that every message belongs to an epoch.
		end = begin
	}
	if err := f.epochs.Begin(replication.Epoch{Number: epoch, Start: end}); err != nil {
		return nil, err
	}
	if err := f.promote(SyncMaster, func() (*protocol.Error, error) {
		f.update()
		if promoted {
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

// refusalOfGroup tells the store's metrics whether the broker is writable. It returns nil if this broker can accept a
// message now, or can forward it to the master. Otherwise it returns the reason for the refusal. It implements
// store.Group.Refusal.
func (f *failover) refusalOfGroup() error {
	if f.mirroring.Load() {
		// This broker is a mirror: it copies a broker of another cluster, and refuses all sends from clients. That is
		// normal for a mirror and not a fault of the replica group, so report no error.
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
