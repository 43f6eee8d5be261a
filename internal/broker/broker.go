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

	"github.com/prometheus/client_golang/prometheus"

	"github.com/goddard-mq/goddard/internal/access/quota/quotaroute"
	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/brokerconfig"
	"github.com/goddard-mq/goddard/internal/broker/consume/broadcast"
	"github.com/goddard-mq/goddard/internal/broker/consume/canary"
	"github.com/goddard-mq/goddard/internal/broker/consume/firstgroup"
	"github.com/goddard-mq/goddard/internal/broker/consume/grouprate"
	"github.com/goddard-mq/goddard/internal/broker/consume/growth"
	"github.com/goddard-mq/goddard/internal/broker/consume/inorder"
	"github.com/goddard-mq/goddard/internal/broker/consume/lite"
	"github.com/goddard-mq/goddard/internal/broker/consume/longpoll"
	"github.com/goddard-mq/goddard/internal/broker/consume/newqueue"
	"github.com/goddard-mq/goddard/internal/broker/consume/permit"
	"github.com/goddard-mq/goddard/internal/broker/consume/pop"
	"github.com/goddard-mq/goddard/internal/broker/consume/readers"
	"github.com/goddard-mq/goddard/internal/broker/consume/subgroup"
	"github.com/goddard-mq/goddard/internal/broker/deferred/delay"
	"github.com/goddard-mq/goddard/internal/broker/deferred/timer"
	"github.com/goddard-mq/goddard/internal/broker/deferred/transaction"
	"github.com/goddard-mq/goddard/internal/broker/handler"
	"github.com/goddard-mq/goddard/internal/broker/handler/admin"
	"github.com/goddard-mq/goddard/internal/broker/handler/clients"
	"github.com/goddard-mq/goddard/internal/broker/produce"
	"github.com/goddard-mq/goddard/internal/broker/produce/dedup"
	"github.com/goddard-mq/goddard/internal/broker/produce/producers"
	"github.com/goddard-mq/goddard/internal/broker/replica/cutover"
	"github.com/goddard-mq/goddard/internal/broker/replica/datasettings"
	"github.com/goddard-mq/goddard/internal/broker/replica/heartbeat"
	"github.com/goddard-mq/goddard/internal/broker/replica/isolation"
	"github.com/goddard-mq/goddard/internal/broker/replica/mirror"
	"github.com/goddard-mq/goddard/internal/broker/replica/registration"
	"github.com/goddard-mq/goddard/internal/broker/replica/role"
	"github.com/goddard-mq/goddard/internal/broker/replica/upgrade"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/state/binding"
	"github.com/goddard-mq/goddard/internal/broker/state/history"
	"github.com/goddard-mq/goddard/internal/broker/state/inventory"
	"github.com/goddard-mq/goddard/internal/broker/state/learnt"
	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/namespacelimit"
	"github.com/goddard-mq/goddard/internal/broker/table/offset"
	"github.com/goddard-mq/goddard/internal/broker/table/retry"
	"github.com/goddard-mq/goddard/internal/broker/table/stats"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/hold"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/lost"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/namespaceusage"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/retain"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/scrub"
	"github.com/goddard-mq/goddard/internal/broker/view/brokermetrics"
	"github.com/goddard-mq/goddard/internal/broker/view/groupcheck"
	"github.com/goddard-mq/goddard/internal/broker/view/groupview"
	"github.com/goddard-mq/goddard/internal/broker/view/groupview/backlog"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/disk/provenance"
	"github.com/goddard-mq/goddard/internal/disk/undelete"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/filter"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Broker stores messages and delivers them to consumers. Create a Broker with New, call Serve and Run concurrently, and
// stop it with Shutdown.
type Broker struct {
	shares *brokerconfig.Shares

	cfg     *config.Live[Config]
	log     *slog.Logger
	metrics *brokermetrics.Metrics
	// ip is the address that the broker advertises to clients. It is also part of message ids.
	ip netip.Addr

	// The following parts keep files in the data directory. storage.go opens and closes them.
	lock         io.Closer
	provenance   *provenance.Keeper
	inventory    *inventory.Inventory
	undelete     *undelete.FS
	format       *dataformat.Gate
	topics       *topic.Table
	limits       *namespacelimit.Limiter
	groups       *group.Table
	modes        *group.Modes
	filters      *group.Filters
	offsets      *offset.Table
	history      *history.History
	learnt       *learnt.Table
	retries      *retry.Owners
	subgroups    *subgroup.Table
	canary       *canary.Service
	purges       admin.PurgeHandler
	coordinated  *clients.CoordinatedHandler
	delay        *delay.Scheduler
	timers       *timer.Scheduler
	transactions *transaction.Manager
	store        *store.Store
	tier         retain.Tiers
	state        *state.State

	role     *role.Role
	mirror   *mirror.Follower // nil unless Deps.Mirror is set
	cutover  *cutover.Table
	upgrade  *upgrade.Upgrade
	scrubber *scrub.Scrubber
	deleted  *scrub.Deleted
	holds    *hold.Service
	losses   losses
	lost     *lost.Ledger
	gate     router.Gate

	// The following parts hold the state of connected clients.
	members      *group.Members
	relays       clients.Relays
	connections  *clients.Connections
	lite         *lite.Service
	locks        *group.Locks
	broadcast    *offset.Broadcast
	broadcasts   *broadcast.Service
	pendingPulls *longpoll.PendingPulls
	longPolls    *clients.LongPolls
	rates        *grouprate.Limiter
	permits      *permit.Rules
	redirector   *growth.Redirector
	growth       *growth.Service
	inOrder      *inorder.Table
	pop          *pop.Service
	readers      *readers.List
	newQueues    *newqueue.Starter
	firstGroups  *firstgroup.Rule
	bindings     *binding.Table
	budget       *namespaceusage.Budget

	// The following parts connect to name servers, controllers and other brokers.
	client        *remoting.Client // sends every request that is not a registration, including heartbeats
	registrations *remoting.Client // only registers this broker with the name servers; nil with Deps.Registrations
	heartbeats    *heartbeat.Sender
	newClient     func(remoting.Handler) *remoting.Client
	nameServers   *route.NameServers
	registrar     *registration.Registrar

	sender      *produce.Sender
	windows     *dedup.Windows
	producers   *producers.Table
	levels      *brokerconfig.DelayLevels
	expressions *filter.Cache
	stats       *stats.Set
	view        *groupview.View
	checker     *groupcheck.Checker
	settings    *admin.SettingsHandler
	sharing     *admin.Sharing
	inherited   *datasettings.Settings[Config]
	// unsetAtStart has the keys of the settings that were unset while the broker did not run.
	unsetAtStart []string
	isolation    *isolation.Policy

	pools *handler.Pools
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
	if b.ip, warning, err = cfg.Identity.Advertise(d.Key, brokerconfig.ThisMachine); err != nil {
		return nil, err
	}
	if cfg.Replication.Controller { // the broker is a slave until the controller assigns a role
		cfg.Identity.Role, cfg.Identity.ID = brokerconfig.Slave, role.UnknownID
	}
	for _, warning := range []string{warning, cfg.Identity.UseMasterID()} {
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
	if b.metrics, err = brokermetrics.New(d.Metrics); err != nil {
		return nil, fmt.Errorf("register metrics: %w", err)
	}
	b.shares = brokerconfig.NewShares(b.cfg, d.Memory)
	for _, step := range []func(context.Context, *Deps) error{
		// Lock the directory before any file is opened, because another broker may be using it.
		b.lockDirectory,
		b.checkRivals,
		b.checkRoot,
		b.openInventory, // repairs damaged state files, so it must run before any of them is read
		b.openFormat,
		b.followSettings,
		b.inheritSettings,
		b.keepLimits,
		b.createClientTables,
		b.openTables, // must run before openStore, because log recovery needs to know which topics exist
		b.openLearnt,
		b.shareKeptLimits,
		b.createRegistrar,
		b.createIsolation,
		b.createBindings,
		b.addLocalTables,
		b.openLedger,
		b.openProvenance,
		b.openTier,
		b.createCompactor,
		b.createHolds,
		b.openSegments,
		b.createMirror,
		b.openStore,
		b.resizeStore,
		b.openCutover,
		b.openUpgrade,
		b.addComparisons,
		b.openAgreements,
		b.createProducers,
		b.openSubgroups,
		b.createInOrder,
		b.registerOrderlyTopics,
		b.openCanary,
		b.createGrowth,
		b.createPermits,
		b.createFirstGroups,
		b.createBroadcastOffsets,
		b.createBroadcasts,
		b.createStarter,
		b.openPop,
		b.createLite,
		b.connectReaders,
		b.addClientState,
		b.createBudget,
		b.openPurges,
		b.openHistory,
		b.createClosingQueues,
		b.createCoordinator,
		// startRole must come after all steps that add a table, such as the topics, to b.state. The log contains
		// changes to these tables, and startRole applies those changes.
		b.startRole,
		b.saveName,
		b.openScrubber,
		b.createParts,
		b.connectHolds,
		b.createLossGuard,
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

// resizeStore updates the store's memory limits. New calls it right after it has opened the store.
//
// Opening the store can take minutes after a crash. The brokers of a process divide its memory among themselves, and
// this broker's share may have changed in that time.
func (b *Broker) resizeStore(context.Context, *Deps) error {
	b.shares.SetStore(b.store)
	return b.shares.ConfigureStore()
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
		InOrder:     b.inOrder,
		Learnt:      b.learnt,
		Divider:     b.canary.Divider(),
		SkipRemoved: b.tier.Compactor.SkipRemoved,
		Readers:     b.readers,
		MemberLabel: b.broadcasts.Label,
		State:       b.state,
		History:     b.history,
	}
	b.view.Light = newLightLag(b.view, b.state, b.role.Leads)
	tables := &groupcheck.Tables{
		Core:        b.core(),
		Broker:      b.cfg.Load().Identity.Name,
		Master:      b.role.IsMaster,
		Locks:       b.locks,
		Readers:     b.readers,
		Pops:        b.view.Pops,
		Unordered:   b.pop.Unordered,
		TookFIFO:    b.pop.TookFIFO,
		RateLimited: b.rates.Limits,
		OtherGroups: b.view.OtherGroups,
		CheckFilter: b.newReadFilters().Check,
		Rollouts:    b.permits.Rollouts,
		Growth:      b.growth,
		Reserved:    b.reservedForLane,
		Assignee:    b.coordinated.Rosters.Owner,
	}
	hidden := groupcheck.NewHiddenQueues(tables, b.log)
	b.checker = groupcheck.New(groupcheck.Config{
		Logger:    b.log,
		Now:       d.Clock.Now,
		Groups:    tables.Source(),
		Limits:    func() groupcheck.Limits { return groupcheck.Limits(b.cfg.Load().Groups.Check) },
		Heads:     b.pop.Heads,
		MayHave:   tables.MayHave,
		WriteOnly: tables.WriteOnlyTopics,
		InParent:  b.view.InParent,
		Members:   b.view.MemberTotals,
		Totals:    b.view.Totals,
		Lanes:     b.canary.Faults,
		Hidden:    hidden.Faults,
		Missing:   tables.MissingGroups,
		Holds:     b.holds.Faults,
	})
	b.windows = b.newWindows(d.Clock)
	b.sender = b.newSender()
	b.topics.SetHooks(topic.Hooks{
		Record:    b.state.Term().Writer(statelog.Topic),
		Committed: b.state.WaitCommitted,
		LogEnd:    b.store.LogEnd,
		Created: func(c *topic.Config) {
			b.state.TopicCreated(c.TopicName, c.ReadQueueNums)
			b.coordinated.Rosters.TopicCreated(c.TopicName)
			b.bindings.Created(c)
			b.newQueues.Created(c)
		},
		Expanding: b.newQueues.Expanding,
		Expanded:  b.newQueues.Expanded,
		Shrunk:    hidden.Shrunk,
		Changed:   b.topicsChanged,
	})
	return nil
}

// storeHost returns the address of this broker as it appears in stored messages and in message ids.
func (b *Broker) storeHost() netip.AddrPort {
	return netip.AddrPortFrom(b.ip, uint16(b.cfg.Load().Identity.Port))
}

// storeTotals returns the counters of the store from which the statistics compute their rates.
func (b *Broker) storeTotals() stats.Totals {
	i := b.store.Info()
	return stats.Totals{Put: i.Appended, Found: i.GetsFound, Miss: i.GetsMiss, Transferred: i.Transferred}
}

// createServers creates the request handlers, the tables that map request codes to them, and a server for each port.
func (b *Broker) createServers(_ context.Context, d *Deps) error {
	b.connections = b.newConnections()
	b.longPolls = clients.NewLongPolls(b.background, b.connections, b.pendingPulls, b.pop)
	b.pools = handler.NewPools(&b.cfg.Load().Pools)
	if err := b.metrics.RegisterGauges(b.metricSources()); err != nil {
		return fmt.Errorf("register metrics: %w", err)
	}
	b.settings = &admin.SettingsHandler{
		Inventory:    b.inventory,
		Store:        b.store,
		Sharing:      b.sharing,
		Inherited:    b.inherited,
		Guard:        b.losses.guard,
		Limits:       b.losses.keeper,
		Config:       b.cfg,
		Gate:         b.Gate(),
		Logger:       b.log,
		Apply:        b.applySettings,
		Registered:   b.WaitRegistered,
		ApplyRole:    b.role.ApplyIdentity,
		RegisteredID: func() int64 { return b.role.Registration().ID },
		CheckUpgrade: b.checkUpgradeFor,
		Clock:        d.Clock,
		Version:      protocol.NewDataVersion(d.Clock.Now()),
	}
	main, fast := b.routes(d)
	main, fast = b.cutover.AddTo(main, b.pools.Admin), b.cutover.AddTo(fast, b.pools.Admin)
	others := quotaroute.CheckChanges(d.Routes, b.checkQuota)
	main, fast = b.withMirror(d, slices.Concat(main, others)), b.withMirror(d, slices.Concat(fast, others))
	rc := router.Config{
		Logger:    b.log,
		Role:      "broker",
		Observer:  b.metrics.Requests,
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
	c.Compression = d.Compression
	c.TLS = d.Key.ServerConfig()
	c.AcceptPlain = d.Key.AcceptPlain
	c.AfterBatch = b.store.Commit
	c.EventLoops = min(runtime.GOMAXPROCS(0), maxEventLoops)
	c.EventLoopsFrom = eventLoopsFrom
	c.ConnClosed = func(conn *remoting.Conn, _ error) {
		b.pendingPulls.DropConn(conn.ID())
		b.connections.Disconnect(conn)
		b.relays.Disconnect(conn, b.members)
	}
	// Config.Validate has already checked the addresses, so there is no error.
	c.ProxyProtocolFrom, _ = remoting.ParseAddresses(b.cfg.Load().Clients.ProxyProtocol)
	return c
}

// Config returns the current settings. The caller must not modify them.
func (b *Broker) Config() *Config { return b.cfg.Load() }

// GivenConfig is like Config, but has the lower limits that the broker does not apply to its data.
func (b *Broker) GivenConfig() Config { return b.cfg.Plain() }

// Serve accepts connections on the main port and on the fast port, which may be nil. It returns nil after Shutdown.
//
// The fast port is RocketMQ's VIP channel, to which clients before 4.5 send their messages. Its number is always that
// of the main port minus 2, because clients compute it that way. It does not serve the requests with which consumers
// fetch messages, such as pulls and pops.
func (b *Broker) Serve(main, fast net.Listener) error { return b.ports.serve(main, fast) }
