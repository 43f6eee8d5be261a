// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package role

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/replica/datasettings"
	"github.com/goddard-mq/goddard/internal/broker/replica/heartbeat"
	"github.com/goddard-mq/goddard/internal/broker/replica/mirror"
	"github.com/goddard-mq/goddard/internal/broker/replica/registration"
	"github.com/goddard-mq/goddard/internal/broker/replica/replication"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/state/inventory"
	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/compression"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/environ"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/transport/clusterkey"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Deps holds the dependencies of a Role.
type Deps struct {
	Logger *slog.Logger
	FS     vfs.FS
	// Files holds the settings of the store, as they were when the broker started.
	Files   store.Config
	Format  *dataformat.Gate
	Timings Timings
	// Memory is the memory budget of the process. It may be nil.
	Memory *budget.Budget
	// Boot provides an id that changes at each reboot of the machine, and a monotonic clock. If Boot is nil, both come
	// from the operating system.
	Boot *environ.Boot

	// Config returns the current settings.
	Config func() *Config
	// Broker returns the names and addresses of the broker, according to the current settings.
	Broker func() registration.Broker
	// Identity returns the role and id with which the broker runs, and those that are configured for its next start.
	Identity func() (running, configured Identity)
	// Assign sets the role and id of the broker, both for the current run and for the next start.
	Assign func(Identity) error

	// Server is the id of the server process in which this broker runs. A server can run brokers of several broker
	// groups, and all of them report this id to the controllers.
	Server string
	// Rack is the rack of the server, or "".
	Rack string
	// Groups is the number of broker groups in this server's settings. A server process runs one broker for each group.
	// For example, with 2 groups it runs one broker of broker-a and one of broker-b.
	//
	// The setting is only a proposal, which the broker sends to the controllers when it registers. They apply the
	// highest proposed number to all servers (controller.State.GroupCount), unless the cluster assigns each group to
	// certain servers (controller.State.Placement).
	Groups int
	// Copying reports whether the cluster is moving a replica from another server to this server. During the move, this
	// broker is the new replica, and must first copy the master's log. The result "rate" limits the speed of that copy,
	// in bytes per second. A rate of 0 means no limit. The function may be nil.
	Copying func() (moving bool, rate int64)
	// Refusal returns why the whole server must accept no messages now, or nil. The function may be nil.
	Refusal func() *protocol.Error
	// ClockOffset returns how far the clock of this machine is ahead of the clocks of most other servers. The function
	// may be nil.
	ClockOffset func() time.Duration
	// Tier reports whether the broker group has messages in tiered storage, and whether this broker is configured for
	// tiered storage.
	Tier func() (needed, configured bool)
	// ProbeTier returns protocol.Holdings.TierReads, and whether all reads have succeeded. It blocks.
	ProbeTier func(context.Context) (reads int32, all bool)
	// Mirror is the component that copies this broker group's data from another cluster. It is nil if the group has
	// never been a mirror.
	Mirror *mirror.Follower

	Key *clusterkey.Key
	// Slaves is the listener of the replication port, to which slaves connect. If it is nil, the broker can have no
	// slaves.
	Slaves     net.Listener
	Client     *remoting.Client
	Heartbeats *heartbeat.Sender
	Registrar  *registration.Registrar
	State      *state.State
	Inventory  *inventory.Inventory
	Background *background.Group
	// Isolated is a callback that Role calls repeatedly while this master is cut off from the cluster. Another broker
	// may already be the new master, so consumers should not wait for messages here.
	//
	// The callback must wake all waiting pulls. The broker then refuses these pulls, which makes their consumers look
	// up the master again.
	Isolated func()
	// MemberID returns the client id of the consumer that has joined the group through the connection with the id conn.
	// It returns "" if there is no such consumer.
	MemberID func(conn uint64, group string) string
	// Reopened says why the broker was closed and is now being opened again. It is the error that the previous Role.Run
	// returned. It is nil when the process opens the broker for the first time.
	Reopened *ReopenError
	// Inherit copies some settings from the master to this broker: those that determine how data is stored. A slave
	// needs these values to build its queues from the master's log. So it calls Inherit before it copies the log, and
	// copies nothing if Inherit fails.
	Inherit func(ctx context.Context, master datasettings.Call) error
}

// Role makes a broker work as the master or as a slave of its broker group, and switches between the two. A starting
// broker makes these calls in this order: New, store.Open, LogOpened, state.State.Open, Start, Run.
type Role struct {
	*member
	mode mode
}

// member holds the parts of a Role that are the same with and without controllers.
type member struct {
	d     Deps
	log   *slog.Logger
	state *state.State
	// store is nil until LogOpened is called.
	store  *store.Store
	status vsync.Pointer[status]

	// mirroring is true while this broker belongs to a mirror, a standby cluster that copies another cluster.
	//
	// A mirror elects no masters, so its brokers register with its controllers only after it has taken over from the
	// other cluster. That registration sets the field to false.
	mirroring atomic.Bool
	// handedOver is true after this broker, which is about to stop, has passed the master role to another broker in
	// Role.HandOver.
	handedOver atomic.Bool
	// mastering is the context of the master's background tasks that write to the log. It is canceled when
	// Role.HandOver has passed the master role to another broker.
	mastering     context.Context
	stopMastering context.CancelFunc
	// forwarded is the number of client requests that this broker is forwarding to its master at the moment.
	forwarded atomic.Int64
	// dismissing is the set of client connections (*remoting.Conn) that Role.dismissLater will close after a delay.
	// These clients want the master, but may have reached this broker through an outdated DNS entry. Closing a
	// connection makes its client reconnect, and look up the master's host name again.
	dismissing vsync.Map

	slave    slave
	replicas replicas
}

// formats returns two data format versions: the newest one that this program supports, and the one of the stored data.
func (m *member) formats() protocol.Formats {
	return protocol.Formats{Format: dataformat.Current, StoredFormat: m.d.Format.Stored()}
}

// side describes this server for the decision whether replication is compressed.
func (m *member) side() compression.Side {
	return compression.Side{Mode: m.d.Config().Compression, Rack: m.d.Rack}
}

// mode decides whether the broker is a master or a slave. It has two implementations: the type "static" follows the
// settings, and the type "failover" follows the controllers.
type mode interface {
	// open is called before the store is opened. It reads the files that this mode needs, such as the list of epochs.
	// It then sets those options of the store and of replication that depend on the mode.
	open(*store.Deps, *replication.MasterOptions, *replication.FollowerOptions) error
	// logOpened is called when the log has been recovered.
	logOpened() error
	// start makes the broker begin its work as a master or as a slave. It is called when the broker's tables (topics,
	// offsets and so on) are loaded.
	start() error
	// closed is called after the store was closed without an error.
	closed() error
	// run runs the tasks that belong to the broker's role until ctx ends. When the role changes, so do the tasks.
	run(ctx context.Context) error
	// admitted returns a channel that is closed when the controllers have admitted the broker to its group and given it
	// an id. Without controllers, the channel is closed from the start.
	admitted() <-chan struct{}
	// describe fills in the role-dependent fields of the registration that the broker sends to the name servers.
	describe(*registration.Broker)
	// masterFound is called when a name server has returned the master's address and the address of its replication
	// port.
	masterFound(addr, haAddr string)
	// update recomputes two things at a master:
	//   - how much of the log may be acknowledged to producers and read by consumers
	//   - what a new message must wait for before it is acknowledged, such as a copy at a slave
	//
	// It is called when, for example, a slave has copied more or a setting has changed. It does not block.
	update()
	// applyIdentity puts changes of the settings brokerRole and brokerId into effect. It reports whether there were any
	// changes. It does not block.
	applyIdentity() bool
	// settling reports whether the broker is a new master that cannot yet deliver all messages that the old master may
	// have delivered. These messages are already in its log, but they become readable only when the other replicas have
	// confirmed them.
	settling() bool
	// inSync reports whether the slave with the given id is in sync. With controllers, that means that the slave is in
	// the in-sync set. Without controllers, it depends on the second argument, the slave's lag in bytes.
	inSync(id, behind int64) bool
	// unready returns the reason why the broker is not ready, for example that it is not in sync with its master. It
	// returns "" if the broker is ready.
	unready() string
	// beginDrain tells the controllers that this broker will stop soon. If the broker is the master, beginDrain tries
	// to pass the master role to another broker, and reports whether that has succeeded. See Role.HandOver.
	beginDrain() (handedOver bool)
	// leave is called before this broker stops. If the broker is the master and has controllers, leave tries to pass
	// the master role to another broker. See Role.Leave.
	leave()

	forwarding
}

// New returns the Role of a broker. It is called before the store is opened: New fills in fields of forStore, and the
// caller then passes forStore to store.Open.
//
// A broker that has controllers must start as a slave with the id UnknownID, because the controllers assign its id and
// role later.
func New(d Deps, forStore *store.Deps) (*Role, error) {
	m := &member{d: d, log: d.Logger, state: d.State}
	m.mastering, m.stopMastering = context.WithCancel(context.Background())
	r := &Role{member: m, mode: newStatic(m)}
	if d.Config().Controller {
		r.mode = newFailover(m)
	}
	m.slave.member = m
	master := replication.MasterOptions{
		Logger:      m.log,
		FileSize:    d.Files.LogFileBytes,
		Changed:     r.mode.update,
		Key:         d.Key,
		Formats:     d.Format,
		Memory:      d.Memory,
		Compression: m.side(),
	}
	m.slave.options = replication.FollowerOptions{
		Logger:      m.log,
		FileSize:    d.Files.LogFileBytes,
		Key:         d.Key,
		Formats:     d.Format,
		CopyDamaged: m.slave.copyDamaged,
		Memory:      d.Memory,
		Compression: m.side(),
	}
	if err := r.mode.open(forStore, &master, &m.slave.options); err != nil {
		return nil, err
	}
	m.slave.track()
	m.replicas.master = replication.NewMaster(master)
	forStore.Written = func(int64, int64) { m.replicas.master.Written() }
	forStore.Forward = m.replicas.master.Forward
	return r, nil
}

// LogOpened passes the opened store to the Role. It must be called after the store has recovered its commit log.
func (r *Role) LogOpened(st *store.Store) error {
	r.store = st
	r.replicas.store = st
	r.slave.options.Log = replication.WithReserve(followerLog{st, st.Copier()}, r.d.FS, r.d.Files.Root)
	r.slave.follower = replication.NewFollower(r.slave.options)
	return r.mode.logOpened()
}

// followerLog lets a follower read its own log (Log), and append the records that arrive from the master (Copier).
// It implements the interface replication.Copy.
type followerLog struct {
	replication.Log
	*store.Copier
}

// Start makes the broker begin its work as a master or as a slave.
func (r *Role) Start() error { return r.mode.start() }

// Closed must be called after the store was closed without an error. A broker with controllers then notes in the file
// config/replica.json that all its messages are on disk.
//
// With ASYNC_FLUSH, a reboot can lose messages that were only in memory. So if the file lacks this note after a reboot,
// the broker reports a possible loss. The controllers then avoid electing it.
func (r *Role) Closed() error { return r.mode.closed() }

// Run runs the tasks that depend on the role, and registers the broker with the name servers, until ctx ends.
//
// Run returns a *ReopenError if the broker needs a restart, for example because another broker has replaced it as the
// master. The caller must then close the broker and open it again, within the same process.
func (r *Role) Run(ctx context.Context) error {
	return background.RunAll(ctx, r.mode.run, func(ctx context.Context) error {
		if r.mirroring.Load() {
			return r.d.Registrar.Run(ctx)
		}
		select {
		case <-r.mode.admitted():
			return r.d.Registrar.Run(ctx)
		case <-ctx.Done():
			return nil
		}
	})
}

// promote makes the broker the master. If the broker was a slave, the caller must first stop the slave's tasks and call
// State.CatchUp.
//
// promote calls checkReady when the broker's tables (topics, offsets and so on) are complete. If checkReady returns an
// error as its second result, the promotion fails with that error.
//
// If the first result of checkReady is not nil, the broker becomes the master, but refuses sends with that error. For
// example, too few replicas may be in sync. A background task checks regularly whether the broker can accept sends
// again.
func (m *member) promote(kind Kind, checkReady func() (*protocol.Error, error)) error {
	m.advance(following, promoting, ErrFollower)
	if err := m.d.Assign(Identity{kind, protocol.MasterID}); err != nil {
		return err
	}
	// Prepare the broker's tables (topics, offsets and so on) for its work as the master.
	//
	// Lead also sets up a search for the delayed and timed messages that the old master has already delivered, so that
	// they are not delivered again. The search runs later (see State.findDelivered).
	if err := m.state.Lead(); err != nil {
		return err
	}
	refusal, err := checkReady()
	if err != nil {
		return err
	}
	// A slave may still hold client requests that it could not forward to the old master. From now on, it serves these
	// requests itself (see forwarder.ask).
	m.advance(promoting, leading, refusal)
	m.d.Registrar.RoleChanged()
	return nil
}

// settlePause is how often a new master checks whether the old master's messages have become readable in its log. They
// become readable when the other replicas have confirmed them.
const settlePause = 10 * time.Millisecond

// masterTasks returns the background tasks of a master.
//
// Some of these tasks handle delayed messages, timed messages and transactions. They save only the progress that the
// slaves have confirmed (see State.Tasks and redelivery.Deliverer). Saving it earlier could lose a message:
//  1. Broker A is the master. It delivers a delayed message by appending a copy to the log. It records in a file
//     outside the log that the message is delivered.
//  2. Broker B is elected before it has the copy.
//  3. A truncates the unconfirmed end of its log, which removes the copy.
//  4. A's file still counts the message as delivered. If A becomes the master again with this file, it skips the
//     message.
func (m *member) masterTasks(settling func() bool) []background.Task {
	tasks := m.state.Tasks(func(ctx context.Context) bool {
		for settling() && ctx.Err() == nil {
			background.Wait(ctx, settlePause, nil)
		}
		return ctx.Err() == nil
	})
	untilHandover := func(ctx context.Context) error {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		defer context.AfterFunc(m.mastering, cancel)()
		return background.RunAll(ctx, tasks...)
	}
	return []background.Task{untilHandover, m.serveSlaves}
}

// slaveTasks returns the background tasks of a broker that copies a master.
func (m *member) slaveTasks() []background.Task {
	return []background.Task{m.slave.follower.Run, func(ctx context.Context) error {
		return reopenForQueueType(m.state.Follow(ctx, &m.slave))
	}}
}

// reopenForQueueType turns a *state.QueueTypeError into a *ReopenError, and returns other errors unchanged.
//
// A QueueTypeError means that the stored consume queues of a topic do not match the topic's attribute queue.type, and
// must be rebuilt. The broker rebuilds queues only while it opens, so it must close and open again.
func reopenForQueueType(err error) error {
	if wrong, ok := errors.AsType[*state.QueueTypeError](err); ok {
		return &ReopenError{Reason: wrong.Error()}
	}
	return err
}

// Settling reports whether the broker is a new master that cannot yet read all messages of the old master. During that
// time, it delays some requests, such as POP and retry requests. For example:
//  1. A consumer receives a message from the old master.
//  2. This broker is elected. It has the message, but cannot read it until the other replicas have confirmed it.
//  3. The consumer asks for a retry of the message. The request has to wait until the message is readable.
func (r *Role) Settling() bool { return r.mode.settling() }

// LacksTables reports whether the broker is a slave that has not copied the master's tables (topics, offsets and so on)
// since it was opened. The result is always false in a group without controllers.
//
// Such a broker must refuse requests that need its tables, with ErrFollower. Its own tables may be wrong, and an answer
// from them could make a consumer skip messages:
//  1. A master loses its disk, and restarts as a slave with empty tables.
//  2. A consumer with an old route asks this broker for its offset, and gets the answer "not found".
//  3. The consumer acts as if its group were new. It may start at the end of the queue, and skip unread messages.
func (r *Role) LacksTables() bool {
	if r.mirroring.Load() && r.d.Mirror.HasTables() {
		// For a broker of a mirror (a standby cluster), the first complete copy of the tables is enough.
		return false
	}
	return r.d.Config().Controller && !r.IsMaster() && !r.state.Copied()
}

// FollowsElectedMaster reports whether the broker is a slave in a group whose master the controllers elect. It reports
// false while the broker copies another cluster as a mirror.
func (r *Role) FollowsElectedMaster() bool {
	return !r.IsMaster() && r.d.Config().Controller && !r.mirroring.Load()
}

// FollowsKnownMaster is like FollowsElectedMaster, but reports false until the controllers have named another broker.
func (r *Role) FollowsKnownMaster() bool {
	f, ok := r.mode.(*failover)
	if !ok || !r.FollowsElectedMaster() {
		return false
	}
	master := f.masterAddr()
	return master != "" && master != f.addr()
}

// Registration returns the description of the broker that is sent to the name servers.
func (r *Role) Registration() registration.Broker {
	b := r.d.Broker()
	r.mode.describe(&b)
	return b
}

// MasterFound is called when a name server has returned the master's address and the address of its replication port.
// Both are empty if the name server knows no master.
func (r *Role) MasterFound(addr, haAddr string) { r.mode.masterFound(addr, haAddr) }

// SettingsChanged applies the settings that decide how a send waits for slaves, such as the number of slaves that must
// have the message. It must be called after the result of Deps.Config has changed.
func (r *Role) SettingsChanged() { r.mode.update() }

// ApplyIdentity puts changes of the settings brokerRole and brokerId into effect, unless the controllers decide the
// role. It reports whether there were any changes. It does not block.
func (r *Role) ApplyIdentity() bool { return r.mode.applyIdentity() }

// Unready returns the reason why the broker is not ready, for example that it is not in sync with its master. It
// returns "" if the broker is ready.
func (r *Role) Unready() string {
	if refusal := r.serverRefusal(); refusal != nil {
		return refusal.Remark
	}
	return r.mode.unready()
}

// HandOver prepares the broker for a planned stop, but does not stop it from serving clients. It announces the stop to
// the controllers, which then prefer other, equally suitable brokers in elections. If the broker is the master,
// HandOver also tries to pass the master role to another broker.
//
// HandOver returns true if another broker has taken over. This broker then forwards the requests of its clients,
// including pulls, to the new master. If HandOver returns false, this broker keeps its role as master or slave. In both
// cases, the announcement of the stop stays in effect.
func (r *Role) HandOver() bool {
	if r.mode.beginDrain() {
		r.handedOver.Store(true)
		r.stopMastering()
	}
	return r.HandedOver()
}

// HandedOver reports whether HandOver has succeeded.
func (r *Role) HandedOver() bool { return r.handedOver.Load() }

// Leave announces to the controllers that the broker is about to stop. A master also stops accepting messages, and
// tries to pass its role to another broker. Without controllers, Leave does nothing.
//
// The method Role.HandOver passes the role too. The two methods differ if no other broker takes over:
//   - After Leave, the master keeps refusing messages.
//   - After HandOver, the master accepts messages again.
func (r *Role) Leave() { r.mode.leave() }

// ReopenError is returned by Role.Run if the broker needs a restart, for example to truncate its commit log. The
// process keeps running: the caller closes the broker and opens it again. This is called reopening.
type ReopenError struct {
	Reason string
	// UseEdits is true if the broker restarts in order to load state files, such as topics.json, that an operator has
	// edited. See failover.decideEdits and inventory.Options.UseEdits.
	UseEdits bool
	// truncate is true if the commit log has to be truncated.
	truncate bool
	// end is the physical offset at which the log must be truncated. The value -1 means that the whole log is unusable.
	end int64
	// tooFarBehind is true if the log is unusable only because the broker has fallen behind. For example, its log ends
	// at offset 1000, but the master has removed old files, and the master's log now begins at 5000. The broker then
	// deletes its log files instead of renaming them, because the master has deleted their messages too.
	tooFarBehind bool
	// suspect is set if the broker may have lost messages that it has acknowledged to its master or to producers. The
	// broker sends it to the controllers when it registers again.
	suspect protocol.Suspicion
}

// Error returns the reason why the broker must be opened again.
func (e *ReopenError) Error() string { return "the broker must be opened again: " + e.Reason }
