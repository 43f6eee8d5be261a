// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/access/auth/useradmin"
	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/grouprate"
	"github.com/goddard-mq/goddard/internal/broker/timedsize"
	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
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
		send:  send,
		back:  &sendBackHandler{sender: b.sender},
		reply: &replyHandler{clock: d.Clock, cfg: b.cfg, sender: b.sender, producers: b.members},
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
			log:         b.log,
			topics:      b.topics,
			groups:      b.groups,
			members:     b.members,
			filters:     b.filters,
			expressions: b.expressions,
		},
		members: &membersHandler{view: b.view, cfg: b.cfg, members: b.members, offsets: b.offsets},
		locks: &lockHandler{
			broker: b.cfg.Load().Identity.Name,
			topics: b.topics,
			locks:  b.locks,
			state:  b.state,
		},
		offsets: &offsetHandler{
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
			view:    b.view,
			log:     b.log,
			tier:    b.tier,
			cfg:     b.cfg,
			topics:  b.topics,
			groups:  b.groups,
			members: b.members,
			offsets: b.offsets,
			store:   b.store,
			wake:    b.wakeConsumers,
			state:   b.state,
			role:    b.role,
		},
		topics: b.newTopicHandler(),
		groups: b.newGroupHandler(),
		definitions: &definitionHandler{
			groups:   b.groups,
			sharing:  b.sharing,
			topics:   b.newTopicHandler(),
			settings: b.settings,
		},
		check: &groupCheckHandler{checker: b.checker, rates: b.rates, pop: b.pop},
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
			lanes:   b.lanes,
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

// applySettings passes changed settings to the parts that keep a copy of them. keys holds the names of the changed
// settings.
func (b *Broker) applySettings(keys []string) error {
	if slices.Contains(keys, "brokerPermission") || changesMappedAddress(keys) {
		b.topics.Advance()
		b.registrar.BrokerChanged()
	}
	if slices.Contains(keys, "registerNameServerPeriod") {
		b.registrar.BrokerChanged() // register now, so that the next wait uses the new period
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

// Gate returns the access control of the broker's ports. An endpoint in this process that calls the broker directly
// must check its own callers with this gate.
func (b *Broker) Gate() router.Gate { return b.gate }

// routes returns the routes of the main port and of the fast port. A route's Inline handler runs on the goroutine that
// reads the connection, and so does the handler of a route without a lane. These handlers must not block.
func (b *Broker) routes(d *Deps) (main, fast []router.Route) {
	h := b.newHandlers(d)
	l := b.lanes
	pops := popHandler{b.Pop(), b.newLiteHandler()}
	sendV1 := router.Rights{Find: needSend(b.topics, "topic", "properties", "batch")}
	sendV2 := router.Rights{Find: needSend(b.topics, "b", "i", "m")}

	both := []router.Route{
		{
			Code:   protocol.SendMessage,
			Name:   "send",
			Access: router.Pub.On(router.Topic).AtMaster(),
			Rights: sendV1,
			Inline: h.send.serveInline,
			Handle: h.send.serveOnLane,
			Lane:   l.send,
		},
		{
			Code:   protocol.SendMessageV2,
			Name:   "send",
			Access: router.Pub.On(router.Topic).AtMaster(),
			Rights: sendV2,
			Inline: h.send.serveInline,
			Handle: h.send.serveOnLane,
			Lane:   l.send,
		},
		{
			Code:   protocol.SendBatchMessage,
			Name:   "send batch",
			Access: router.Pub.On(router.Topic).AtMaster(),
			Rights: sendV2,
			Inline: h.send.serveInline,
			Handle: h.send.serveOnLane,
			Lane:   l.send,
		},
		{
			Code:   protocol.ConsumerSendMsgBack,
			Name:   "send back",
			Access: router.Sub.On(router.Group | router.Message).AtSettledMaster(),
			Handle: h.back.serve,
			Lane:   l.send,
		},
		{
			Code:   protocol.EndTransaction,
			Name:   "end transaction",
			Access: router.Pub.On(router.Message).AtSettledMaster(),
			Inline: h.transactions.endInline,
			Handle: h.transactions.endOnLane,
			Lane:   l.transaction,
		},
		{
			Code:   protocol.SendReplyMessage,
			Name:   "reply",
			Access: router.Pub.On(router.Topic),
			Rights: sendV1,
			Handle: h.reply.serve,
			Lane:   l.reply,
		},
		{
			Code:   protocol.SendReplyMessageV2,
			Name:   "reply",
			Access: router.Pub.On(router.Topic),
			Rights: sendV2,
			Handle: h.reply.serve,
			Lane:   l.reply,
		},
		{
			Code:   protocol.QueryMessage,
			Name:   "query",
			Access: router.Sub.On(router.Topic),
			Handle: h.query.query,
			Lane:   l.query,
		},
		{
			Code:   protocol.QueryAllTopics,
			Name:   "query all topics",
			Access: router.Sub.On(router.Message),
			Handle: h.query.queryAll,
			Lane:   l.query,
		},
		{
			Code:   protocol.ViewMessageByID,
			Name:   "view",
			Access: router.Sub.On(router.Message),
			Handle: h.query.view,
			Lane:   l.query,
		},
		{
			Code:   protocol.RecallMessage,
			Name:   "recall",
			Access: router.Pub.On(router.Topic).AtSettledMaster(),
			Handle: h.timers.recall,
			Lane:   l.query,
		},

		{
			Code:   protocol.AckMessage,
			Name:   "ack",
			Access: popAccess,
			Inline: pops.inline(pops.ack),
			Handle: pops.ack,
			Lane:   l.pull,
		},
		{Code: protocol.BatchAckMessage, Name: "batch ack", Access: popAccess, Handle: pops.batchAck, Lane: l.pull},
		{
			Code:   protocol.ChangeMessageInvisibleTime,
			Name:   "change invisible time",
			Access: popAccess,
			Inline: pops.inline(pops.changeInvisible),
			Handle: pops.changeInvisible,
			Lane:   l.pull,
		},

		{
			Code:   protocol.HeartBeat,
			Name:   "heartbeat",
			Access: router.Sub.On(router.Topic | router.Group),
			Inline: h.heartbeat.serveInline,
			Handle: h.heartbeat.serveOnLane,
			Lane:   l.heartbeat,
		},
		{
			Code:   protocol.RelayConsumers,
			Name:   "relay consumers",
			Access: router.Sub.On(router.Topic | router.Group),
			Handle: h.heartbeat.relay,
			Lane:   l.heartbeat,
		},
		{
			Code:   protocol.UnregisterClient,
			Name:   "unregister client",
			Access: router.Sub.On(router.Group),
			Handle: h.heartbeat.leave,
		},
		{
			Code:   protocol.CheckClientConfig,
			Name:   "check client",
			Access: router.Known.On(router.Cluster),
			Handle: h.heartbeat.checkConfig,
		},
		{
			Code:   protocol.GetConsumerListByGroup,
			Name:   "consumer list",
			Access: router.Sub.On(router.Group),
			Handle: h.members.list,
		},
		{
			Code:   protocol.QueryConsumerOffset,
			Name:   "query offset",
			Access: router.Sub.On(router.Topic | router.Group),
			Handle: h.offsets.query,
		},
		{
			Code:   protocol.UpdateConsumerOffset,
			Name:   "update offset",
			Access: router.Sub.On(router.Topic | router.Group),
			Handle: h.offsets.update,
		},
		{
			Code:   protocol.GetMaxOffset,
			Name:   "max offset",
			Access: router.Sub.On(router.Topic),
			Handle: h.offsets.bounds,
		},
		{
			Code:   protocol.GetMinOffset,
			Name:   "min offset",
			Access: router.Sub.On(router.Topic),
			Handle: h.offsets.bounds,
		},
		{
			Code:   protocol.LockBatchMQ,
			Name:   "lock queues",
			Access: router.Sub.On(router.Topic | router.Group).AtMaster(),
			Handle: h.locks.lock,
		},
		{
			Code:   protocol.UnlockBatchMQ,
			Name:   "unlock queues",
			Access: router.Sub.On(router.Topic | router.Group).AtMaster(),
			Handle: h.locks.unlock,
		},
		{
			Code:   protocol.SearchOffsetByTimestamp,
			Name:   "offset by time",
			Access: router.Sub.On(router.Topic),
			Handle: h.offsets.search,
			Lane:   l.offset,
		},
		{
			Code:   protocol.GetEarliestMsgStoreTime,
			Name:   "earliest time",
			Access: router.Sub.On(router.Topic),
			Handle: h.offsets.earliest,
			Lane:   l.offset,
		},
		{
			Code:   protocol.QueryAssignment,
			Name:   "query assignment",
			Access: router.Sub.On(router.Topic | router.Group),
			Handle: h.assign.query,
			Lane:   l.rebalance,
		},
	}
	both = slices.Concat(both, b.liteRoutes(), viewHandler{b.view}.routes(b.lanes), b.backupRoutes(d),
		b.upgrade.Routes(l.rebalance), b.adminRoutes(h))
	both = append(both, popControlHandler{b.view, b.modes, b.cfg, b.log}.routes(l)...)
	both = append(both, useradmin.Routes(d.Users, b.gate, b.storeHost().String())...)
	main = append(both[:len(both):len(both)],
		router.Route{
			Code:   protocol.PullMessage,
			Name:   "pull",
			Access: router.Sub.On(router.Topic | router.Group),
			Inline: h.pull.serveInline,
			Handle: h.pull.serveOnLane,
			Lane:   l.pull,
		},
		router.Route{Code: protocol.PopMessage, Name: "pop", Access: popAccess, Handle: pops.pop, Lane: l.pull},
		router.Route{Code: protocol.PeekMessage, Name: "peek", Access: popAccess, Handle: pops.peek, Lane: l.pull},
		router.Route{
			Code:   protocol.Notification,
			Name:   "notification",
			Access: popAccess,
			Handle: pops.notification,
			Lane:   l.pull,
		},
		router.Route{Code: protocol.PollingInfo, Name: "polling info", Access: popAccess, Handle: pops.pollingInfo},
		router.Route{
			Code:   protocol.LitePullMessage,
			Name:   "lite pull",
			Access: router.Sub.On(router.Topic | router.Group),
			Inline: h.pull.serveInline,
			Handle: h.pull.serveOnLane,
			Lane:   l.pull,
		},
	)
	return b.withRights(main), b.withRights(both)
}

// adminRoutes returns the routes for the requests of administration tools and of slaves.
func (b *Broker) adminRoutes(h *handlers) []router.Route {
	routes := []router.Route{
		{
			Code:   protocol.UpdateAndCreateTopic,
			Name:   "update topic",
			Access: router.Create.On(router.Topic).AtMaster(),
			Handle: b.registered(h.topics.update),
		},
		{
			Code:   protocol.UpdateAndCreateTopicList,
			Name:   "update topics",
			Access: router.Create.On(router.Topic).AtMaster(),
			Handle: b.registered(h.topics.updateList),
		},
		{
			Code:   protocol.DeleteTopicInBroker,
			Name:   "delete topic",
			Access: router.Delete.On(router.Topic).AtMaster(),
			Handle: h.topics.remove,
		},
		{
			Code:   protocol.GetAllTopicConfig,
			Name:   "all topics",
			Access: router.List.On(router.Topic),
			Handle: h.topics.all,
		},
		{
			Code:   protocol.GetSystemTopicListFromBroker,
			Name:   "system topics",
			Access: router.List.On(router.Topic),
			Handle: h.topics.system,
		},
		{Code: protocol.GetTopicConfig, Name: "topic", Access: router.Get.On(router.Topic), Handle: h.topics.get},

		{
			Code:   protocol.UpdateAndCreateSubscriptionGroup,
			Name:   "update group",
			Access: router.Create.On(router.Group).AtMaster(),
			Handle: b.registered(h.groups.update),
		},
		{
			Code:   protocol.UpdateAndCreateSubscriptionGroupList,
			Name:   "update groups",
			Access: router.Create.On(router.Group).AtMaster(),
			Handle: b.registered(h.groups.updateList),
		},
		{
			Code:   protocol.DeleteSubscriptionGroup,
			Name:   "delete group",
			Access: router.Delete.On(router.Group).AtMaster(),
			Handle: h.groups.remove,
		},
		{
			Code:   protocol.GetAllSubscriptionGroupConfig,
			Name:   "all groups",
			Access: router.List.On(router.Group),
			Handle: h.groups.all,
		},
		{
			Code:   protocol.GetSubscriptionGroupConfig,
			Name:   "group",
			Access: router.Get.On(router.Group),
			Handle: h.groups.get,
		},
		{
			Code:   protocol.UpdateAndGetGroupForbidden,
			Name:   "group forbidden",
			Access: router.Update.On(router.Topic | router.Group).AtMaster(),
			Handle: h.groups.forbidden,
		},

		{
			Code:   protocol.CheckConsumerGroups,
			Name:   "check groups",
			Access: router.List.On(router.Group),
			Handle: h.check.serve,
		},
		{
			Code:   protocol.GetConsumerConnectionList,
			Name:   "consumer connections",
			Access: router.Get.On(router.Group),
			Handle: h.members.consumers,
		},
		{
			Code:   protocol.GetProducerConnectionList,
			Name:   "producer connections",
			Access: router.Get.On(router.Cluster),
			Handle: h.members.producers,
		},
		{
			Code:   protocol.GetAllProducerInfo,
			Name:   "all producers",
			Access: router.Get.On(router.Cluster),
			Handle: h.members.allProducers,
		},
		{
			Code:   protocol.QueryTopicConsumeByWho,
			Name:   "groups of topic",
			Access: router.Get.On(router.Topic),
			Handle: h.members.groupsOfTopic,
		},
		{
			Code:   protocol.QueryTopicsByConsumer,
			Name:   "topics of group",
			Access: router.Get.On(router.Group),
			Handle: h.members.topicsOfGroup,
		},
		{
			Code:   protocol.QuerySubscriptionByConsumer,
			Name:   "subscription",
			Access: router.Get.On(router.Topic | router.Group),
			Handle: h.members.subscription,
		},

		{
			Code:   protocol.GetAllConsumerOffset,
			Name:   "all offsets",
			Access: router.Internal.On(router.Cluster),
			Handle: h.offsets.all,
		},
		{
			Code:   protocol.GetAllDelayOffset,
			Name:   "all delay offsets",
			Access: router.Internal.On(router.Cluster),
			Handle: h.replicas.delayOffsets,
		},
		{
			Code:   protocol.ResumeCheckHalfMessage,
			Name:   "resume checks",
			Access: router.Update.On(router.Message).AtSettledMaster(),
			Handle: h.transactions.resume,
			Lane:   b.lanes.admin,
		},
		{
			Code:   protocol.ListTransactions,
			Name:   "list transactions",
			Access: router.Get.On(router.Topic).AtMaster(),
			Handle: h.transactions.list,
			Lane:   b.lanes.stats,
		},
		{
			Code:   protocol.ListTimers,
			Name:   "list timers",
			Access: router.Get.On(router.Topic).AtMaster(),
			Handle: h.timers.list,
			Lane:   b.lanes.stats,
		},
		{
			Code:   protocol.CancelTimer,
			Name:   "cancel timer",
			Access: router.Update.On(router.Topic).AtSettledMaster(),
			Handle: h.timers.cancel,
			Lane:   b.lanes.query,
		},
		{
			Code:   protocol.InvokeBrokerToResetOffset,
			Name:   "reset offset",
			Access: router.Update.On(router.Topic | router.Group).AtMaster(),
			Handle: h.reset.reset,
		},
		{
			Code:   protocol.CloneGroupOffset,
			Name:   "clone offset",
			Access: router.Update.On(router.Topic | router.Group).AtMaster(),
			Handle: h.reset.clone,
		},
		{
			Code:   protocol.QueryCorrectionOffset,
			Name:   "correction offset",
			Access: router.Get.On(router.Topic),
			Handle: h.reset.correction,
			Lane:   b.lanes.stats,
		},

		{
			Code:   protocol.GetConsumerRunningInfo,
			Name:   "running info of consumer",
			Access: router.Get.On(router.Group),
			Handle: h.calls.runningInfo,
		},
		{
			Code:   protocol.ConsumeMessageDirectly,
			Name:   "consume directly",
			Access: router.Sub.On(router.Group | router.Message),
			Handle: h.calls.consumeDirectly,
		},
		{
			Code:   protocol.InvokeBrokerToGetConsumerStatus,
			Name:   "status of consumers",
			Access: router.Get.On(router.Topic | router.Group),
			Handle: h.calls.status,
		},

		{
			Code:   protocol.QueryConsumeQueue,
			Name:   "queue entries",
			Access: router.Get.On(router.Topic),
			Handle: h.queues.entries,
			Lane:   b.lanes.stats,
		},
		{
			Code:   protocol.CleanExpiredConsumeQueue,
			Name:   "clean expired queues",
			Access: router.Update.On(router.Cluster),
			Handle: h.queues.cleanExpired,
		},
		{
			Code:   protocol.CleanUnusedTopic,
			Name:   "clean unused topics",
			Access: router.Update.On(router.Cluster),
			Handle: h.queues.cleanUnused,
		},
		{
			Code:   protocol.DeleteExpiredCommitLog,
			Name:   "delete expired log",
			Access: router.Update.On(router.Cluster),
			Handle: h.queues.cleanLog,
		},

		{
			Code:   protocol.ReadCompacted,
			Name:   "read compacted messages",
			Access: router.Internal.On(router.Cluster),
			Handle: compactedHandler{b.tier.Compactor}.read,
			Lane:   b.lanes.backup,
		},
		{
			Code:   protocol.GetTopicSize,
			Name:   "topic size",
			Access: router.Get.On(router.Topic),
			Handle: h.stats.topicSize(b.tier, timedsize.New(b.store)),
			Lane:   b.lanes.stats,
		},
		{
			Code:   protocol.GetTopicStatsInfo,
			Name:   "topic stats",
			Access: router.Get.On(router.Topic),
			Handle: h.stats.topic,
			Lane:   b.lanes.stats,
		},
		{
			Code:   protocol.GetConsumeStats,
			Name:   "consume stats",
			Access: router.Get.On(router.Topic | router.Group),
			Handle: h.stats.consume,
			Lane:   b.lanes.stats,
		},
		{
			Code:   protocol.QueryConsumeTimeSpan,
			Name:   "consume time span",
			Access: router.Get.On(router.Topic | router.Group),
			Handle: h.stats.timeSpan,
			Lane:   b.lanes.stats,
		},
		{
			Code:   protocol.ViewBrokerStatsData,
			Name:   "broker stats",
			Access: router.Get.On(router.Cluster),
			Handle: h.stats.view,
		},
		{
			Code:   protocol.GetBrokerConsumeStats,
			Name:   "broker consume stats",
			Access: router.List.On(router.Group),
			Handle: h.stats.broker,
			Lane:   b.lanes.stats,
		},

		{
			Code:   protocol.GetBrokerConfig,
			Name:   "broker config",
			Access: router.Get.On(router.Cluster),
			Handle: h.config.get,
		},
		{
			Code:   protocol.UpdateBrokerConfig,
			Name:   "update broker config",
			Access: router.Update.On(router.Cluster),
			Handle: h.config.update,
		},
		{
			Code:   protocol.GetSharedSettings,
			Name:   "shared settings",
			Access: router.Get.On(router.Cluster),
			Handle: h.definitions.sharedSettings,
		},
		{
			Code:   protocol.ApplyDefinitions,
			Name:   "apply definitions",
			Access: router.Create.On(router.Topic | router.Group).AtMaster(),
			Handle: h.definitions.apply,
		},
		{
			Code:   protocol.GetTopicDefinition,
			Name:   "topic definition",
			Access: router.Get.On(router.Topic),
			Handle: h.definitions.topic,
		},
		{
			Code:   protocol.GetResends,
			Name:   "resent dead letters",
			Access: router.Get.On(router.Topic),
			Handle: h.topics.resends.get,
		},
		{
			Code:   protocol.AddResends,
			Name:   "mark dead letters as resent",
			Access: router.Pub.On(router.Topic),
			Handle: h.topics.resends.add,
		},
		{
			Code:   protocol.GetGroupDemand,
			Name:   "demand of groups",
			Access: router.Internal.On(router.Cluster),
			Handle: h.rates.ServeDemand,
		},
		{
			Code:   protocol.GetState,
			Name:   "state",
			Access: router.Internal.On(router.Cluster),
			Handle: h.replicas.tablePage,
		},
		{
			Code:   protocol.GetDamagedLog,
			Name:   "damaged log",
			Access: router.Internal.On(router.Cluster),
			Handle: h.replicas.damagedLog,
		},
		{Code: protocol.GetLog, Name: "log", Access: router.Internal.On(router.Cluster), Handle: h.replicas.logPart},
		{
			Code:   protocol.CheckTakeover,
			Name:   "check takeover",
			Access: router.Get.On(router.Cluster),
			Handle: h.replicas.checkTakeover,
			Lane:   b.lanes.takeover,
		},
		{
			Code:   protocol.ActAsMaster,
			Name:   "act as master",
			Access: router.Internal.On(router.Cluster),
			Handle: b.registered(h.replicas.actAsMaster),
		},
		{
			Code:   protocol.GetBrokerHAStatus,
			Name:   "replication status",
			Access: router.Get.On(router.Cluster),
			Handle: h.replicas.haStatus,
		},
		{
			Code:   protocol.ExchangeBrokerHAInfo,
			Name:   "replication address",
			Access: router.Internal.On(router.Cluster),
			Handle: h.replicas.haInfo,
		},
		{
			Code:   protocol.GetBrokerEpochCache,
			Name:   "epochs",
			Access: router.Get.On(router.Cluster),
			Handle: h.replicas.epochs,
		},
		{
			Code:   protocol.NotifyBrokerRoleChanged,
			Name:   "role changed",
			Access: router.Internal.On(router.Cluster),
			Handle: b.role.RoleChanged,
		},
		{
			Code:   protocol.GetBrokerRuntimeInfo,
			Name:   "runtime info",
			Access: router.Get.On(router.Cluster),
			Handle: h.runtime.serve,
		},

		{
			Code:   protocol.SetMessageRequestMode,
			Name:   "set request mode",
			Access: router.Update.On(router.Topic | router.Group).AtMaster(),
			Handle: h.assign.setMode,
		},
		{
			Code:   protocol.GetAllMessageRequestMode,
			Name:   "all request modes",
			Access: router.Internal.On(router.Cluster),
			Handle: h.assign.allModes,
		},
	}
	for i := range routes {
		if routes[i].Lane == nil {
			routes[i].Lane = b.lanes.admin
		}
	}
	return routes
}

// registerWait is the longest time for which Broker.registered delays a response.
const registerWait = time.Second

// registered wraps a handler that changes topics. The wrapper delays the response until the reachable name servers know
// the change, so that the client can request the route of a new topic immediately.
func (b *Broker) registered(handle router.HandlerFunc) router.HandlerFunc {
	return func(x *remoting.Exchange) (*remoting.Command, error) {
		resp, err := handle(x)
		if err == nil {
			// Wait on a new goroutine, not on the lane. Otherwise a name server that does not respond would delay all
			// admin requests.
			reply := x.ReplyTo()
			go func() {
				ctx, cancel := context.WithTimeout(b.background.Context(), registerWait)
				defer cancel()
				b.registrar.Wait(ctx)
				reply.Send(resp)
			}()
			return nil, nil
		}
		return nil, err
	}
}
