// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"runtime"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/access/quota"
	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/consume/broadcast"
	"github.com/goddard-mq/goddard/internal/broker/consume/canary"
	"github.com/goddard-mq/goddard/internal/broker/consume/grouprate"
	"github.com/goddard-mq/goddard/internal/broker/consume/lite"
	"github.com/goddard-mq/goddard/internal/broker/consume/longpoll"
	"github.com/goddard-mq/goddard/internal/broker/consume/pop"
	"github.com/goddard-mq/goddard/internal/broker/consume/subgroup"
	"github.com/goddard-mq/goddard/internal/broker/deferred/delay"
	"github.com/goddard-mq/goddard/internal/broker/deferred/timer"
	"github.com/goddard-mq/goddard/internal/broker/deferred/transaction"
	"github.com/goddard-mq/goddard/internal/broker/produce"
	"github.com/goddard-mq/goddard/internal/broker/produce/dedup"
	"github.com/goddard-mq/goddard/internal/broker/replica/cutover"
	"github.com/goddard-mq/goddard/internal/broker/replica/datasettings"
	"github.com/goddard-mq/goddard/internal/broker/replica/isolation"
	"github.com/goddard-mq/goddard/internal/broker/replica/mirror"
	"github.com/goddard-mq/goddard/internal/broker/replica/registration"
	"github.com/goddard-mq/goddard/internal/broker/replica/role"
	"github.com/goddard-mq/goddard/internal/broker/replica/upgrade"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/state/inventory"
	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/offset"
	"github.com/goddard-mq/goddard/internal/broker/table/retry"
	"github.com/goddard-mq/goddard/internal/broker/table/stats"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/compact"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/scrub"
	"github.com/goddard-mq/goddard/internal/broker/view/groupcheck"
	"github.com/goddard-mq/goddard/internal/broker/view/groupview"
	"github.com/goddard-mq/goddard/internal/broker/view/groupview/backlog"
	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/disk/archive"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/environ"
	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/transport/clusterkey"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/filter"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Deps holds the dependencies of a broker. A field is optional unless its comment says otherwise.
type Deps struct {
	Logger  *slog.Logger
	Metrics prometheus.Registerer
	// Recovering reports the progress of the log recovery. New calls it at intervals with the current physical offset
	// and the end of the log. It must not block.
	Recovering func(offset, end int64)
	// Clock provides the time of day to all parts of the broker. If it is nil, they use the machine's clock.
	Clock store.Clock
	// FS is the file system of the data directory. If it is nil, the broker uses vfs.OS.
	FS vfs.FS
	// Boot provides two facts about the machine. If Boot is nil, the broker gets them from the operating system.
	//   - The boot id. If it has changed, the machine has restarted, and may have lost writes that were not synced.
	//   - The time since boot. Failover measures its timeouts with it, such as the master's lease from the controllers.
	Boot *environ.Boot
	// Slaves is the listener that accepts the connections of slaves while this broker is the master. Run serves and
	// closes it. If it is nil, the broker cannot have slaves.
	Slaves net.Listener
	// Server is the id of the server that runs this broker. The broker reports it to the controllers when it registers.
	Server string
	// Groups is the number of broker groups that this server is configured to run. The broker does not use the number
	// itself, but reports it to the controllers when it registers. If servers report different numbers, the controllers
	// use the highest (see controller.State.GroupCount).
	Groups int
	// ClockOffset, if set, returns how far the clock of this machine is ahead of the clocks of most other servers. The
	// broker reports a large offset to the controllers.
	ClockOffset func() time.Duration
	// Copying, if set, reports whether a replica of the broker group is being moved to this server. It also returns the
	// maximum rate at which that replica may copy the log, in bytes per second. A rate of 0 means no limit.
	Copying func() (moving bool, rate int64)
	// Key is the cluster key, with which servers authenticate each other. It is nil if the cluster has no key.
	Key *clusterkey.Key
	// Memory limits the memory for requests and responses. The broker shares this limit with the other roles of the
	// process, such as the name server. If Memory is nil, each port gets its own limit.
	Memory *budget.Budget

	// Metadata is this server's copy of the cluster's metadata, such as the definitions of topics and consumer groups.
	// If it is nil, the broker starts with empty metadata that it keeps only in memory.
	Metadata *metadata.Store
	// Pinned holds the names of the settings that were given as flags or environment variables. Cluster-wide values
	// do not override these settings.
	Pinned []string
	// InFile holds the names of the settings in the configuration file. A slave does not inherit these settings from
	// its master.
	InFile []string

	// Gate performs the access control for requests. Gate.Key need not be set, because the broker fills it from
	// Deps.Key.
	Gate router.Gate
	// Quotas provides the rate limits of consumer groups.
	Quotas *quota.Limiter
	// Users holds the user accounts of the cluster. It is required if access control is on, that is, if Gate.Guard is
	// set.
	Users *auth.Directory
	// Archive stores the messages of tiered topics. If it is nil, the broker opens the archive at tieredStoreURL.
	Archive *archive.Archive
	// Mirror holds the state of mirroring, in which this cluster copies another cluster. It is nil if the broker group
	// was never mirrored. Mirroring requires controllers.
	Mirror *mirror.Site
	// Routes holds request handlers that belong to other parts of this process. The broker serves them on its ports,
	// together with its own handlers.
	Routes []router.Route

	// KeyValues returns the key-value settings of the name server in this process. The broker needs them only for
	// mirroring, in which a second cluster keeps a copy of this one. The second cluster asks this broker for the users
	// and settings to copy, including those of the name server.
	KeyValues func() map[string]map[string]string

	// Version is the version of the binary, which the broker reports in its runtime information.
	Version string
	// Timings holds the intervals and timeouts of failover. The zero value means role.DefaultTimings.
	Timings role.Timings

	// noTopicsFile is true if the data directory had no topics.json when the broker was opened.
	noTopicsFile bool
	// reopened is the reason why the process has closed the broker and is now opening it again. It is nil when the
	// process opens the broker for the first time.
	reopened *role.ReopenError
	// started is the time from which the broker counts its uptime. It is zero if no [Server] runs the broker.
	//
	// A Server passes the same time again when it reopens its broker, for example to truncate the log. So reopening
	// does not reset the uptime.
	started time.Time

	// ScrubParts adds checks to the broker's periodic scan for damaged data (see package scrub). These checks cover
	// files outside the store, such as those of the controller and the name server. ScrubParts may be empty.
	ScrubParts []scrub.Part
}

func (d *Deps) timings() role.Timings { return cmp.Or(d.Timings, role.DefaultTimings) }

// Broker stores messages and delivers them to consumers. Create a Broker with New, call Serve and Run concurrently, and
// stop it with Shutdown.
type Broker struct {
	shares *shares

	cfg     *config.Live[Config]
	log     *slog.Logger
	metrics *metrics
	// ip is the address that the broker advertises to clients. It is also part of message ids.
	ip netip.Addr

	// The following parts keep files in the data directory. storage.go opens and closes them.
	lock         io.Closer
	inventory    *inventory.Inventory
	format       *dataformat.Gate
	topics       *topic.Table
	groups       *group.Table
	modes        *group.Modes
	filters      *group.Filters
	offsets      *offset.Table
	retries      *retry.Owners
	subgroups    *subgroup.Table
	canary       *canary.Service
	purges       purgeHandler
	delay        *delay.Scheduler
	timers       *timer.Scheduler
	transactions *transaction.Manager
	store        *store.Store
	tier         compact.Tiers
	state        *state.State

	role     *role.Role
	mirror   *mirror.Follower // nil unless Deps.Mirror is set
	cutover  *cutover.Table
	upgrade  *upgrade.Upgrade
	scrubber *scrub.Scrubber
	gate     router.Gate

	// The following parts hold the state of connected clients.
	members      *group.Members
	relays       relays
	lite         *lite.Service
	locks        *group.Locks
	broadcast    *offset.Broadcast
	broadcasts   *broadcast.Service
	pendingPulls *longpoll.PendingPulls
	longPolls    *longPolls
	rates        *grouprate.Limiter
	pop          *pop.Service

	// The following parts connect to name servers, controllers and other brokers.
	client        *remoting.Client // sends every request that is not a registration, including heartbeats
	registrations *remoting.Client // only registers this broker with the name servers
	nameServers   *route.NameServers
	registrar     *registration.Registrar

	sender      *produce.Sender
	windows     *dedup.Windows
	levels      *delayLevels
	expressions *filter.Cache
	stats       *stats.Set
	view        *groupview.View
	checker     *groupcheck.Checker
	settings    *settingsHandler
	sharing     *sharing
	inherited   *datasettings.Settings[Config]
	isolation   *isolation.Policy

	pools *pools
	ports *ports

	background *background.Group
	stall      stallWatch
	stopping   vsync.Once
	stopped    error // the result of the first call of Shutdown
}

// New opens the data directory and recovers the log. After a crash, recovery may take minutes. If ctx ends first, New
// stops and returns an error. If New succeeds, the caller must call Shutdown.
func New(ctx context.Context, cfg Config, d Deps) (*Broker, error) {
	d.Logger = cmp.Or(d.Logger, slog.New(slog.DiscardHandler))
	d.FS = cmp.Or(d.FS, vfs.OS)
	d.Metadata = cmp.Or(d.Metadata, metadata.InMemory())
	if d.Metrics == nil {
		d.Metrics = prometheus.NewRegistry()
	}
	b := &Broker{log: d.Logger.With("broker", cfg.Identity.Name), background: background.NewGroup()}
	b.gate = d.Gate
	b.gate.Key = d.Key
	b.gate.Namespaces = b.newNamespaceEdge()
	var warning string
	var err error
	if b.ip, warning, err = cfg.Identity.advertise(d.Key, thisMachine); err != nil {
		return nil, err
	}
	if cfg.Replication.Controller { // the broker is a slave until the controller assigns a role
		cfg.Identity.Role, cfg.Identity.ID = Slave, role.UnknownID
	}
	for _, warning := range []string{warning, cfg.Identity.masterID()} {
		if warning != "" {
			b.log.Warn(warning)
		}
	}
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	// Check the controllers' addresses here and not in Config.Validate. A server that runs its own controller validates
	// its settings earlier, before it knows these addresses.
	if cfg.Replication.Controller && len(cfg.Replication.Controllers) == 0 {
		return nil, errors.New("enableControllerMode=true needs controllerAddr, the addresses of the controllers")
	}
	b.cfg = config.NewLive(cfg)
	if b.metrics, err = newMetrics(d.Metrics); err != nil {
		return nil, fmt.Errorf("register metrics: %w", err)
	}
	b.shares = newShares(b.cfg, d.Memory)
	for _, step := range []func(context.Context, *Deps) error{
		// Lock the directory before any file is opened, because another broker may be using it.
		b.lockDirectory,
		b.openInventory, // repairs damaged state files, so it must run before any of them is read
		b.openFormat,
		b.followSettings,
		b.inheritSettings,
		b.createClientTables,
		b.openTables, // must run before openStore, because log recovery needs to know which topics exist
		b.createRegistrar,
		b.createIsolation,
		b.addLocalTables,
		b.openTier,
		b.createCompactor,
		b.createMirror,
		b.openStore,
		b.resizeStore,
		b.openCutover,
		b.openUpgrade,
		b.addComparisons,
		b.openAgreements,
		b.openSubgroups,
		b.openCanary,
		b.createBroadcasts,
		b.openPop,
		b.createLite,
		b.openPurges,
		// startRole must come after all steps that add a table, such as the topics, to b.state. The log contains
		// changes to these tables, and startRole applies those changes.
		b.startRole,
		b.openScrubber,
		b.createParts,
		b.createServers,
	} {
		// If ctx is canceled before the store is open, skip the remaining steps, each of which may wait for a slow
		// disk.
		//
		// Once the store is open, run all steps even if ctx is canceled. They bring the topics and offsets up to date
		// with the recovered log, and that must happen before b.close saves these tables.
		err := ctx.Err()
		if err == nil || b.store != nil {
			err = step(ctx, &d)
		}
		if err != nil {
			if closeErr := b.close(); closeErr != nil {
				// Include err only as text, without wrapping it. It may be context.Canceled, which callers treat as a
				// normal stop. They would then overlook closeErr.
				return nil, fmt.Errorf("%v; %w", err, closeErr)
			}
			return nil, err
		}
	}
	return b, nil
}

// createClientTables creates the tables that describe connected clients. These tables exist only in memory.
func (b *Broker) createClientTables(context.Context, *Deps) error {
	b.members = group.NewMembers(group.MembersOptions{
		Logger:   b.log,
		Expiry:   func() time.Duration { return b.cfg.Load().Clients.ChannelExpiry },
		RealTime: func() bool { return b.cfg.Load().Groups.RealTimeNotify },
		MaxSize:  func() int { return b.shares.part.Table(maxMembersSize) },
	})
	b.locks = group.NewLocks(func() time.Duration { return b.cfg.Load().Groups.LockLife })
	b.longPolls = newLongPolls(b)
	b.pendingPulls = longpoll.New(longpoll.Config{
		Capacity:    func() int { return b.cfg.Load().Pools.PullCapacity },
		Workers:     b.cfg.Load().Pools.PullWorkers,
		SlowWorkers: max(runtime.GOMAXPROCS(0)/2, 1), // slow pulls evaluate filters, so they are CPU-bound
	})
	return nil
}

// resizeStore updates the store's memory limits. New calls it right after it has opened the store.
//
// Opening the store can take minutes after a crash. The brokers of a process divide its memory among themselves, and
// this broker's share may have changed in that time.
func (b *Broker) resizeStore(context.Context, *Deps) error {
	b.shares.setStore(b.store)
	return b.shares.configureStore()
}

// createRegistrar creates the clients that connect to name servers, controllers and other brokers, and the registrar
// that registers this broker with the name servers.
func (b *Broker) createRegistrar(_ context.Context, d *Deps) error {
	rc := remoting.DefaultConfig()
	rc.Logger = b.log
	rc.Sign = router.Signer(b.gate.Guard.Credentials())
	// Another Goddard server may shut down while a request of this broker is on its way. If the connection closed
	// before the response, this broker would not know whether its request was executed.
	//
	// A stopping server avoids that for peers that it recognizes as Goddard: it asks them to send no new requests, and
	// still answers those that are on their way (see remoting.Server.Shutdown). It recognizes them by LanguageGo
	// together with the default rc.Version.
	rc.Language = remoting.LanguageGo
	b.client = remoting.NewClient(nil, d.Key.Dial, rc)
	// With many topics, a registration can take a second. A heartbeat to a controller could time out if it had to wait
	// for that. So registrations get their own client. They then never share a connection with heartbeats, even if one
	// server is both a controller and a name server.
	b.registrations = remoting.NewClient(nil, d.Key.Dial, rc)
	addrs := route.Addresses{Fixed: b.cfg.Load().Names.Addrs}
	b.nameServers = route.NewNameServers(addrs, route.AsServer(b.client), routeTimeout)
	id := &b.cfg.Load().Identity
	others := grouprate.Masters{Cluster: id.Cluster, Broker: id.Name, NameServers: b.nameServers, Client: b.client}
	b.rates = grouprate.New(grouprate.Deps{Rate: d.Quotas.GroupRate, Others: others.Demands})
	b.registrar = registration.New(registration.Options{
		Logger:     b.log,
		Client:     b.registrations,
		Topics:     b.topics,
		Config:     func() *registration.Config { return &b.cfg.Load().Names },
		Broker:     func() registration.Broker { return b.role.Registration() },
		Registered: func(addr, haAddr string) { b.role.MasterFound(addr, haAddr) },
	})
	return nil
}

// createRole creates b.role, which decides whether the broker is the master. The store needs some callbacks from
// b.role, and createRole adds them to forStore. So createRole must run before the store is opened.
func (b *Broker) createRole(d *Deps, forStore *store.Deps) (err error) {
	b.role, err = role.New(role.Deps{
		Memory:  d.Memory,
		Logger:  b.log,
		FS:      d.FS,
		Boot:    d.Boot,
		Files:   b.cfg.Load().Store,
		Format:  b.format,
		Timings: d.timings(),
		Server:  d.Server,
		Groups:  d.Groups,
		Copying: d.Copying,
		Config:  func() *role.Config { return &b.cfg.Load().Replication },
		Broker:  func() registration.Broker { return b.cfg.Load().registered() },
		Identity: func() (running, configured role.Identity) {
			return b.cfg.Load().Identity.role(), b.cfg.Configured().Identity.role()
		},
		Assign: func(to role.Identity) error {
			return b.cfg.Update(func(c *Config) error {
				c.Identity.Role, c.Identity.ID = to.Kind, to.ID
				return nil
			})
		},
		Key:          d.Key,
		Slaves:       d.Slaves,
		Client:       b.client,
		Registrar:    b.registrar,
		State:        b.state,
		Inventory:    b.inventory,
		Background:   b.background,
		Isolated:     b.pendingPulls.WakeAll,
		Subscription: b.subscriptionOf,
		MemberID:     b.memberOn,
		Reopened:     d.reopened,
		Inherit:      b.inherited.Fetch,
		ClockOffset:  d.ClockOffset,
		Tier:         b.tier.Use,
		Mirror:       b.mirror,
	}, forStore)
	return err
}

// createParts creates the parts of the broker that can be built only after the store and the tables (topics, offsets
// and so on) are open. Examples are b.sender, which stores the messages of producers, and b.checker, which finds stuck
// consumer groups.
func (b *Broker) createParts(_ context.Context, d *Deps) error {
	b.view = &groupview.View{
		Topics:      b.topics,
		Groups:      b.groups,
		Members:     b.members,
		Offsets:     b.offsets,
		Store:       b.store,
		Pop:         b.pop,
		Lite:        b.lite,
		Backlog:     backlog.Estimator{Store: b.store, Members: b.members, Filters: b.filters},
		Locks:       b.locks,
		Sides:       b.canary.Sides(),
		SkipRemoved: b.tier.Compactor.SkipRemoved,
		Slowest:     b.broadcasts.Slowest,
	}
	b.view.Light = newLightLag(b.view, b.state, b.role.Leads)
	tables := &groupcheck.Tables{
		Broker:      b.cfg.Load().Identity.Name,
		Master:      b.role.IsMaster,
		Topics:      b.topics,
		Groups:      b.groups,
		Members:     b.members,
		Locks:       b.locks,
		Offsets:     b.offsets,
		Store:       b.store,
		Pops:        b.view.Pops,
		Unordered:   b.pop.Unordered,
		RateLimited: b.rates.Limits,
		OtherSides:  b.view.OtherSides,
	}
	hidden := groupcheck.NewHiddenQueues(tables, b.log)
	b.checker = groupcheck.New(groupcheck.Config{
		Logger:   b.log,
		Now:      d.Clock.Now,
		Groups:   tables.Source(),
		Limits:   func() groupcheck.Limits { return groupcheck.Limits(b.cfg.Load().Groups.Check) },
		Heads:    b.pop.Heads,
		InParent: b.view.InParent,
		Totals:   b.view.Totals,
		Lanes:    b.canary.Faults,
		Hidden:   hidden.Faults,
	})
	b.windows = b.newWindows(d.Clock)
	b.sender = b.newSender()
	b.topics.SetHooks(topic.Hooks{
		Record:    b.state.Recorder(statelog.Topic),
		Committed: b.state.WaitCommitted,
		LogEnd:    b.store.LogEnd,
		Created:   func(c *topic.Config) { b.state.TopicCreated(c.TopicName, c.ReadQueueNums) },
		Expanded:  b.startInNewQueues,
		Shrunk:    hidden.Shrunk,
		Changed:   b.topicsChanged,
	})
	return nil
}

// storeHost returns the address of this broker as it appears in stored messages and in message ids.
func (b *Broker) storeHost() netip.AddrPort {
	return netip.AddrPortFrom(b.ip, uint16(b.cfg.Load().Identity.Port))
}

// topicsChanged informs the other parts of the broker that topics were created, changed or deleted.
func (b *Broker) topicsChanged(names []string) {
	b.registrar.TopicsChanged(names)
	b.sharing.changed(metadata.Topics, names...)
	for _, name := range names {
		b.windows.Changed(name)
		if b.topics.Get(name) == nil {
			b.wakeConsumers(name) // waiting consumers get the error that the topic does not exist
		}
	}
}

// storeTotals returns the counters of the store from which the statistics compute their rates.
func (b *Broker) storeTotals() stats.Totals {
	i := b.store.Info()
	return stats.Totals{Put: i.Appended, Found: i.GetsFound, Miss: i.GetsMiss, Transferred: i.Transferred}
}

// createServers creates the request handlers, the tables that map request codes to them, and a server for each port.
func (b *Broker) createServers(_ context.Context, d *Deps) error {
	b.pools = newPools(&b.cfg.Load().Pools)
	if err := b.metrics.registerGauges(b); err != nil {
		return fmt.Errorf("register metrics: %w", err)
	}
	b.settings = &settingsHandler{
		inventory:    b.inventory,
		sharing:      b.sharing,
		inherited:    b.inherited,
		cfg:          b.cfg,
		gate:         b.Gate(),
		log:          b.log,
		apply:        b.applySettings,
		registered:   b.WaitRegistered,
		applyRole:    b.role.ApplyIdentity,
		checkUpgrade: b.checkUpgradeFor,
		clock:        d.Clock,
		version:      protocol.NewDataVersion(d.Clock.Now()),
	}
	main, fast := b.routes(d)
	main, fast = b.cutover.AddTo(main, b.pools.admin), b.cutover.AddTo(fast, b.pools.admin)
	main, fast = b.withMirror(d, slices.Concat(main, d.Routes)), b.withMirror(d, slices.Concat(fast, d.Routes))
	rc := router.Config{
		Logger:    b.log,
		Role:      "broker",
		Observer:  b.metrics.requests,
		Gate:      b.Gate(),
		Forwarder: b.role.Forwarder(b.Gate()),
	}
	b.ports = newPorts(router.New(rc, main), router.New(rc, fast), func() remoting.Config {
		return b.connectionConfig(d)
	})
	return nil
}

const (
	// maxEventLoops limits the number of event loops. An event loop is a goroutine that serves many connections, and
	// handles their ready requests as one batch. More loops would spread the same requests over smaller batches, which
	// is less efficient.
	maxEventLoops = 16
	// eventLoopsFrom is the number of connections at which the broker starts to use event loops, in which one goroutine
	// serves many connections. With fewer connections, that is no faster than a goroutine for each connection.
	eventLoopsFrom = 16
)

func (b *Broker) connectionConfig(d *Deps) remoting.Config {
	c := remoting.DefaultConfig()
	c.Logger = b.log
	c.Memory = d.Memory
	c.TLS = d.Key.ServerConfig()
	c.AcceptPlain = d.Key.AcceptPlain
	c.AfterBatch = b.store.Commit
	c.EventLoops = min(runtime.GOMAXPROCS(0), maxEventLoops)
	c.EventLoopsFrom = eventLoopsFrom
	c.ConnClosed = func(conn *remoting.Conn, _ error) {
		b.pendingPulls.DropConn(conn.ID())
		b.longPolls.disconnect(conn)
		b.relays.disconnect(conn, b.members)
	}
	// Config.Validate has already checked the addresses, so there is no error.
	c.ProxyProtocolFrom, _ = remoting.ParseAddresses(b.cfg.Load().Clients.ProxyProtocol)
	return c
}

// Config returns the current settings. The caller must not modify them.
func (b *Broker) Config() *Config { return b.cfg.Load() }

// Serve accepts connections on the main port and on the fast port, which may be nil. It returns nil after Shutdown.
//
// The fast port is RocketMQ's VIP channel, to which clients before 4.5 send their messages. Its number is always that
// of the main port minus 2, because clients compute it that way. It does not serve the requests with which consumers
// fetch messages, such as pulls and pops.
func (b *Broker) Serve(main, fast net.Listener) error { return b.ports.serve(main, fast) }
