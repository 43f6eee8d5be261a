// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

import (
	"cmp"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/broker/brokerconfig"
	"github.com/goddard-mq/goddard/internal/broker/consume/grouprate"
	"github.com/goddard-mq/goddard/internal/broker/handler/admin"
	"github.com/goddard-mq/goddard/internal/broker/handler/clients"
	"github.com/goddard-mq/goddard/internal/broker/handler/replicas"
	"github.com/goddard-mq/goddard/internal/broker/handler/rights"
	"github.com/goddard-mq/goddard/internal/broker/view/faults"
	"github.com/goddard-mq/goddard/internal/routing/route"
)

// handlers contains the handlers of all requests.
type handlers struct {
	send         *clients.SendHandler
	back         *clients.SendBackHandler
	reply        *clients.ReplyHandler
	pull         *clients.PullHandler
	rates        *grouprate.Limiter
	query        *clients.QueryHandler
	replicas     *replicas.ReplicaHandler
	timers       *clients.TimerHandler
	transactions *clients.TransactionHandler
	heartbeat    *clients.HeartbeatHandler
	members      *clients.MembersHandler
	locks        *clients.LockHandler
	offsets      *clients.OffsetHandler
	reset        *admin.ResetHandler
	topics       *admin.TopicHandler
	groups       *admin.GroupHandler
	definitions  *admin.DefinitionHandler
	check        *admin.GroupCheckHandler
	calls        *admin.ClientCallHandler
	queues       *admin.QueueHandler
	stats        *admin.StatsHandler
	config       *admin.SettingsHandler
	runtime      *admin.RuntimeHandler
	assign       *clients.AssignHandler
}

func (b *Broker) resendHandler() *admin.ResendHandler {
	return &admin.ResendHandler{Broker: b.sharing.Group, Sharing: b.sharing, Topics: b.topics, Store: b.store, Learnt: b.learnt}
}

func (b *Broker) newHandlers(d *Deps) *handlers {
	send := &clients.SendHandler{Gate: b.gate, Sender: b.sender, Connections: b.connections, Topics: b.topics}
	topics := b.newTopicHandler()
	resumer := b.newResumer(topics.Removals.Resends)
	return &handlers{
		send: send,
		back: &clients.SendBackHandler{Sender: b.sender},
		reply: &clients.ReplyHandler{
			Clock:      d.Clock,
			Config:     b.cfg,
			Role:       b.role,
			Background: b.background,
			Sender:     b.sender,
			Producers:  b.members,
			Relay:      &clients.ReplyRelay{Broker: b.cfg.Load().Identity.Name, Locator: b.newLocator(), Client: b.client},
		},
		pull:  &clients.PullHandler{Reader: b.newReader(d.Pacer), Connections: b.connections},
		rates: b.rates,
		query: &clients.QueryHandler{
			Locate: b.transactions.Locate,
			Levels: b.levels.Current,
			Groups: b.view,
			Config: b.cfg,
			Gate:   b.gate,
			Topics: b.topics,
			Store:  b.store,
			Role:   b.role,
			Tier:   b.tier,
		},
		timers:       b.timerHandler(),
		transactions: &clients.TransactionHandler{Sender: b.sender, Transactions: b.transactions, Resumer: resumer},
		replicas:     &replicas.ReplicaHandler{Role: b.role, State: b.state, Times: b.tier.Tier},
		heartbeat: &clients.HeartbeatHandler{
			Core:        b.core(),
			Config:      b.cfg,
			Relays:      &b.relays,
			Connections: b.connections,
			Role:        b.role,
			Filters:     b.filters,
			Expressions: b.expressions,
			Joined:      b.pop.Heartbeat,
		},
		members: &clients.MembersHandler{View: b.view, Config: b.cfg, Groups: b.groups, Members: b.members, Offsets: b.offsets, Gate: b.gate},
		locks: &clients.LockHandler{
			Core:    b.core(),
			Broker:  b.cfg.Load().Identity.Name,
			Locks:   b.locks,
			InOrder: b.inOrder,
		},
		offsets: &clients.OffsetHandler{
			Core:    b.core(),
			Starter: b.newQueues,
			First:   b.firstGroups,
			Divider: b.canary.Divider(),
			Config:  b.cfg,
			Tier:    b.tier,
			Role:    b.role,
		},
		reset: &admin.ResetHandler{
			Core:       b.core(),
			View:       b.view,
			Tier:       b.tier,
			Config:     b.cfg,
			Retries:    b.retries,
			Broadcasts: b.broadcasts,
			Canary:     b.canary,
			Wake:       b.wakeConsumers,
			Role:       b.role,
		},
		topics: topics,
		groups: b.newGroupHandler(),
		definitions: &admin.DefinitionHandler{
			Limits:   b.limits,
			Groups:   b.newGroupHandler(),
			Sharing:  b.sharing,
			Topics:   b.newTopicHandler(),
			Settings: b.settings,
		},
		check: &admin.GroupCheckHandler{
			Checker: b.checker,
			Groups:  b.groups,
			Rates:   b.rates,
			Pop:     b.pop,
			Canary:  b.canary,
			View:    b.view,
			Holds:   b.holds,
		},
		calls: &admin.ClientCallHandler{
			Core:   b.core(),
			Config: b.cfg,
		},
		queues: &admin.QueueHandler{Topics: b.topics, Members: b.members, Filters: b.filters, Store: b.store},
		stats: &admin.StatsHandler{
			Clock:    d.Clock,
			Progress: b.view,
			Config:   b.cfg,
			Topics:   b.topics,
			Store:    b.store,
			Stats:    b.stats,
			Windows:  b.windows,
		},
		config: b.settings,
		runtime: &admin.RuntimeHandler{
			Format:  b.format,
			Role:    b.role,
			State:   b.state,
			Tier:    b.tier.Tier,
			Memory:  d.Memory,
			Access:  b.gate.Guard.Mode(),
			Config:  b.cfg,
			Store:   b.store,
			Stats:   b.stats,
			Delay:   b.delay,
			Levels:  b.levels.Current,
			Pools:   b.pools,
			Started: cmp.Or(d.started, time.Now()),
			Version: d.Version,

			Holds:      b.holds,
			Segments:   b.tier.Segments,
			Lost:       b.lost,
			Provenance: b.provenance,
			Faults: &faults.Finder{
				Bindings:     b.bindings,
				Budget:       b.budget,
				Holds:        b.holds,
				Limits:       b.losses.keeper,
				Role:         b.role,
				Segments:     b.tier.Segments,
				Store:        b.store,
				Tier:         b.tier.Tier,
				Transactions: b.transactions,
			},
		},
		assign: &clients.AssignHandler{
			Config:  b.cfg,
			Topics:  b.topics,
			Groups:  b.groups,
			Members: b.members,
			Modes:   b.modes,
			Routes:  route.NewCache(route.Config{Logger: b.log, MaxTopics: maxRoutes}, b.nameServers),
		},
	}
}

// applySettings passes changed settings to the parts of the broker that keep their own copy of a setting. The argument
// lists the names of the changed settings.
func (b *Broker) applySettings(keys []string) error {
	if slices.Contains(keys, "brokerPermission") || slices.Contains(keys, namespace.Setting) || brokerconfig.ChangesMappedAddress(keys) {
		b.topics.Advance()
		b.registrar.BrokerChanged()
	}
	if slices.Contains(keys, "registerNameServerPeriod") {
		b.registrar.BrokerChanged() // register with the name servers now, so that the new interval applies at once
	}
	if slices.Contains(keys, "namesrvAddr") {
		b.nameServers.SetAddresses(b.cfg.Load().Names.Addrs)
		b.registrar.AddressesChanged()
	}
	b.role.SettingsChanged()
	b.upgrade.Wake()
	b.inherited.Changed(keys)
	b.losses.keeper.Changed()
	return b.shares.ConfigureStore()
}

// enforcer returns the access control for the routes.
func (b *Broker) enforcer() rights.Enforcer {
	return rights.Enforcer{
		Gate:         b.gate,
		Store:        b.store,
		Groups:       b.groups,
		Transactions: b.transactions,
		Topics:       b.topics,
		Retries:      b.retries,
		Pop:          b.pop,
	}
}

// maxRoutes is the number of topics whose routes are cached for queue assignments.
const maxRoutes = 10_000

func (b *Broker) newLaneChanges() *admin.LaneChanges {
	return &admin.LaneChanges{Canary: b.canary, Groups: b.groups, Gate: b.gate, Running: b.background.Context}
}

func (b *Broker) newGroupHandler() *admin.GroupHandler {
	inUse := func(name string) bool { return b.members.Consumers(name) != nil || b.offsets.HasGroup(name) }
	return &admin.GroupHandler{
		First:    b.firstGroups,
		Bindings: b.bindings,
		Config:   b.cfg,
		Groups:   b.groups,
		Topics:   b.topics,
		Role:     b.role,
		Sharing:  b.sharing,
		InUse:    inUse,
		Check:    b.checkGroups,
		Lanes:    b.newLaneChanges(),
		View:     b.view,
		Guard:    b.losses.guard,

		Removals: b.newRemovals(),
	}
}

func (b *Broker) newRemovals() *admin.Removals {
	return &admin.Removals{
		Core:         b.core(),
		View:         b.view,
		Canary:       b.canary,
		Timers:       b.timers,
		Delay:        b.delay,
		Transactions: b.transactions,
		Resends:      b.resendHandler(),
	}
}

func (b *Broker) newLiteHandler() *clients.LiteHandler {
	return &clients.LiteHandler{
		Service:     b.lite,
		Background:  b.background,
		NameServers: b.nameServers,
		Broker:      b.cfg.Load().Identity.Name,
		LongPolls:   b.longPolls,
		State:       b.state,
	}
}

func (b *Broker) timerHandler() *clients.TimerHandler {
	return &clients.TimerHandler{
		Config: b.cfg,
		Role:   b.role,
		Sender: b.sender,
		Topics: b.topics,
		Timers: b.timers,
		Delay:  b.delay,
		Store:  b.store,
	}
}

func (b *Broker) newTopicHandler() *admin.TopicHandler {
	return &admin.TopicHandler{Config: b.cfg, Topics: b.topics, Role: b.role, Sharing: b.sharing, Registrar: b.registrar,
		DeletesLater: func(topic string) bool { return b.canary.DeletesLater(topic) },
		Limits:       b.limits,
		Guard:        b.losses.guard,
		Queues:       b.losses.queues,
		Removals:     b.newRemovals()}
}
