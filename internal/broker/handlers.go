// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

import (
	"cmp"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/broker/consume/grouprate"
	"github.com/goddard-mq/goddard/internal/routing/route"
)

// handlers contains the handlers of all requests.
type handlers struct {
	send         *sendHandler
	back         *sendBackHandler
	reply        *replyHandler
	pull         *pullHandler
	rates        *grouprate.Limiter
	query        *queryHandler
	replicas     *replicaHandler
	timers       *timerHandler
	transactions *transactionHandler
	heartbeat    *heartbeatHandler
	members      *membersHandler
	locks        *lockHandler
	offsets      *offsetHandler
	reset        *resetHandler
	topics       *topicHandler
	groups       *groupHandler
	definitions  *definitionHandler
	check        *groupCheckHandler
	calls        *clientCallHandler
	queues       *queueHandler
	stats        *statsHandler
	config       *settingsHandler
	runtime      *runtimeHandler
	assign       *assignHandler
}

func (b *Broker) newHandlers(d *Deps) *handlers {
	send := &sendHandler{gate: b.gate, sender: b.sender}
	return &handlers{
		send: send,
		back: &sendBackHandler{sender: b.sender},
		reply: &replyHandler{
			clock:      d.Clock,
			cfg:        b.cfg,
			role:       b.role,
			background: b.background,
			sender:     b.sender,
			producers:  b.members,
		},
		pull:  b.newPullHandler(),
		rates: b.rates,
		query: &queryHandler{
			locate: b.transactions.Locate,
			cfg:    b.cfg,
			gate:   b.gate,
			topics: b.topics,
			store:  b.store,
			tier:   b.tier,
		},
		timers:       b.timerHandler(),
		transactions: &transactionHandler{sender: b.sender, transactions: b.transactions},
		replicas:     &replicaHandler{b.role, b.state},
		heartbeat: &heartbeatHandler{
			cfg:         b.cfg,
			relays:      &b.relays,
			role:        b.role,
			log:         b.log,
			topics:      b.topics,
			groups:      b.groups,
			members:     b.members,
			filters:     b.filters,
			expressions: b.expressions,
		},
		members: &membersHandler{view: b.view, cfg: b.cfg, groups: b.groups, members: b.members, offsets: b.offsets},
		locks: &lockHandler{
			broker:  b.cfg.Load().Identity.Name,
			topics:  b.topics,
			groups:  b.groups,
			members: b.members,
			locks:   b.locks,
			state:   b.state,
		},
		offsets: &offsetHandler{
			sides:   b.canary.Sides(),
			cfg:     b.cfg,
			tier:    b.tier,
			topics:  b.topics,
			groups:  b.groups,
			offsets: b.offsets,
			store:   b.store,
			state:   b.state,
			role:    b.role,
		},
		reset: &resetHandler{
			view:       b.view,
			log:        b.log,
			tier:       b.tier,
			cfg:        b.cfg,
			topics:     b.topics,
			groups:     b.groups,
			members:    b.members,
			offsets:    b.offsets,
			store:      b.store,
			broadcasts: b.broadcasts,
			wake:       b.wakeConsumers,
			state:      b.state,
			role:       b.role,
		},
		topics: b.newTopicHandler(),
		groups: b.newGroupHandler(),
		definitions: &definitionHandler{
			groups:   b.newGroupHandler(),
			sharing:  b.sharing,
			topics:   b.newTopicHandler(),
			settings: b.settings,
		},
		check: &groupCheckHandler{checker: b.checker, groups: b.groups, rates: b.rates, pop: b.pop, canary: b.canary},
		calls: &clientCallHandler{
			cfg:     b.cfg,
			members: b.members,
			topics:  b.topics,
			groups:  b.groups,
			store:   b.store,
		},
		queues: &queueHandler{topics: b.topics, members: b.members, filters: b.filters, store: b.store},
		stats: &statsHandler{
			clock:    d.Clock,
			progress: b.view,
			cfg:      b.cfg,
			topics:   b.topics,
			groups:   b.groups,
			store:    b.store,
			stats:    b.stats,
			windows:  b.windows,
		},
		config: b.settings,
		runtime: &runtimeHandler{
			format:  b.format,
			role:    b.role,
			state:   b.state,
			tier:    b.tier.Tier,
			memory:  d.Memory,
			access:  b.gate.Guard.Mode(),
			cfg:     b.cfg,
			store:   b.store,
			stats:   b.stats,
			delay:   b.delay,
			levels:  b.levels.current,
			pools:   b.pools,
			started: cmp.Or(d.started, time.Now()),
			version: d.Version,
		},
		assign: &assignHandler{
			cfg:     b.cfg,
			topics:  b.topics,
			groups:  b.groups,
			members: b.members,
			modes:   b.modes,
			routes:  route.NewCache(route.Config{Logger: b.log, MaxTopics: maxRoutes}, b.nameServers),
		},
	}
}

// applySettings passes changed settings to the parts of the broker that keep their own copy of a setting. The argument
// lists the names of the changed settings.
func (b *Broker) applySettings(keys []string) error {
	if slices.Contains(keys, "brokerPermission") || slices.Contains(keys, namespace.Setting) || changesMappedAddress(keys) {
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
	return b.shares.configureStore()
}
