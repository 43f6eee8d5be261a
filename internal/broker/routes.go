// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

import (
	"slices"

	"github.com/goddard-mq/goddard/internal/access/auth/useradmin"
	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/consume/pop/clientclock"
	"github.com/goddard-mq/goddard/internal/broker/handler/clients"
	"github.com/goddard-mq/goddard/internal/broker/handler/rights"
	"github.com/goddard-mq/goddard/internal/broker/view/search"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Gate returns the access control of the broker's ports. Code in the same process, such as the gRPC proxy, can call the
// broker without passing through a port. Such calls must be checked with the returned Gate.
func (b *Broker) Gate() router.Gate { return b.gate }

// routes returns the tables that map request codes to handlers, for the main port and for the fast port (RocketMQ's VIP
// channel).
//
// A route can have two handlers, Inline and Handle. Whether they may block depends on where they run:
//   - Inline runs on the goroutine that reads the connection, and must not block.
//   - Handle runs on the route's Pool, and may block there. If the route has no Pool,
//     Handle runs on the goroutine that reads the connection, and must not block either.
func (b *Broker) routes(d *Deps) (main, fast []router.Route) {
	h := b.newHandlers(d)
	pops := clients.PopHandler{Service: b.pop, Lite: b.newLiteHandler(), Members: b.members, Gate: b.gate}
	pops.QuickRetries = func() bool { return b.cfg.Load().Send.QuickRetries }
	pops.Clocks = &clientclock.Table{Logger: b.log, Now: d.Clock.Now}
	sendV1 := router.Rights{Find: rights.NeedSend(b.topics, "topic", "properties", "batch")}
	sendV2 := router.Rights{Find: rights.NeedSend(b.topics, "b", "i", "m")}
	sendV1.Joins = b.connections.SendJoins("producerGroup")
	sendV2.Joins = b.connections.SendJoins("a")

	both := []router.Route{
		{
			Code:   protocol.SendMessage,
			Name:   "send",
			Access: router.Pub.On(router.Topic).AtMaster(),
			Rights: sendV1,
			Inline: h.send.ServeInline,
			Handle: h.send.ServeOnPool,
			Pool:   b.pools.Send,
		},
		{
			Code:   protocol.SendMessageV2,
			Name:   "send",
			Access: router.Pub.On(router.Topic).AtMaster(),
			Rights: sendV2,
			Inline: h.send.ServeInline,
			Handle: h.send.ServeOnPool,
			Pool:   b.pools.Send,
		},
		{
			Code:   protocol.SendBatchMessage,
			Name:   "send batch",
			Access: router.Pub.On(router.Topic).AtMaster(),
			Rights: sendV2,
			Inline: h.send.ServeInline,
			Handle: h.send.ServeOnPool,
			Pool:   b.pools.Send,
		},
		b.mergedRoute(d),
		{
			Code:   protocol.ConsumerSendMsgBack,
			Name:   "send back",
			Access: router.Sub.On(router.Group | router.Message).AtSettledMaster(),
			Handle: h.back.Serve,
			Pool:   b.pools.Send,
		},
		{
			Code:   protocol.EndTransaction,
			Name:   "end transaction",
			Access: router.Pub.On(router.Message).AtSettledMaster(),
			Inline: h.transactions.EndInline,
			Handle: h.transactions.EndOnPool,
			Pool:   b.pools.Transaction,
		},
		{
			Code:   protocol.SendReplyMessage,
			Name:   "reply",
			Access: router.Pub.On(router.Topic),
			Rights: sendV1,
			Handle: h.reply.Serve,
			Pool:   b.pools.Reply,
		},
		{
			Code:   protocol.SendReplyMessageV2,
			Name:   "reply",
			Access: router.Pub.On(router.Topic),
			Rights: sendV2,
			Handle: h.reply.Serve,
			Pool:   b.pools.Reply,
		},
		{
			Code:   protocol.PushReplyMessageToClient,
			Name:   "relayed reply",
			Access: router.Internal.On(router.Cluster),
			Handle: h.reply.ServeRelayed,
			Pool:   b.pools.Reply,
		},
		{
			Code:   protocol.QueryMessage,
			Name:   "query",
			Access: router.Sub.On(router.Topic),
			Handle: h.query.Query,
			Pool:   b.pools.Query,
		},
		{
			Code:   protocol.FindCopies,
			Name:   "find copies of messages",
			Access: router.Sub.On(router.Message),
			Handle: h.query.Copies,
			Pool:   b.pools.Query,
		},
		{
			Code:   protocol.QueryAllTopics,
			Name:   "query all topics",
			Access: router.Sub.On(router.Message),
			Handle: h.query.QueryAll,
			Pool:   b.pools.Query,
		},
		{
			Code:   protocol.ViewMessageByID,
			Name:   "view",
			Access: router.Sub.On(router.Message),
			Handle: h.query.View,
			Pool:   b.pools.Query,
		},
		{
			Code:   protocol.RecallMessage,
			Name:   "recall",
			Access: router.Pub.On(router.Topic).AtSettledMaster(),
			Handle: h.timers.Recall,
			Pool:   b.pools.Query,
		},

		{
			Code:   protocol.AckMessage,
			Name:   "ack",
			Access: popAccess,
			Inline: pops.Inline(pops.Ack),
			Handle: pops.Ack,
			Pool:   b.pools.Pull,
		},
		{Code: protocol.ClaimCredit, Name: "claim credit", Access: router.Internal.On(router.Cluster), Handle: b.pop.Homes().ServeClaim},
		{Code: protocol.BatchAckMessage, Name: "batch ack", Access: popAccess, Handle: pops.BatchAck, Pool: b.pools.Pull},
		{
			Code:   protocol.ChangeMessageInvisibleTime,
			Name:   "change invisible time",
			Access: popAccess,
			Inline: pops.Inline(pops.ChangeInvisible),
			Handle: pops.ChangeInvisible,
			Pool:   b.pools.Pull,
		},

		{
			Code:   protocol.HeartBeat,
			Name:   "heartbeat",
			Access: router.Sub.On(router.Topic | router.Group),
			Inline: h.heartbeat.ServeInline,
			Handle: h.heartbeat.ServeOnPool,
			Pool:   b.pools.Heartbeat,
		},
		{
			Code:   protocol.RelayConsumers,
			Name:   "relay consumers",
			Access: router.Sub.On(router.Topic | router.Group),
			Handle: h.heartbeat.Relay,
			Pool:   b.pools.Heartbeat,
		},
		{
			Code: protocol.EndLongPolls,
			Name: "end long polls",
			// No special right is needed, because a client can end only the long polls of its own connection.
			Access: router.Known.On(router.Cluster),
			Handle: b.longPolls.ServeEnd,
		},
		{
			Code:   protocol.UnregisterClient,
			Name:   "unregister client",
			Access: router.Sub.On(router.Group),
			Handle: h.heartbeat.Leave,
		},
		{
			Code:   protocol.CheckClientConfig,
			Name:   "check client",
			Access: router.Known.On(router.Cluster),
			Handle: h.heartbeat.CheckConfig,
		},
		{
			Code:   protocol.GetConsumerListByGroup,
			Name:   "consumer list",
			Access: router.Sub.On(router.Group),
			Handle: h.members.List,
		},
		{
			Code:   protocol.QueryConsumerOffset,
			Name:   "query offset",
			Access: router.Sub.On(router.Topic | router.Group).AtCurrentCopy(),
			Inline: h.offsets.QueryInline,
			Handle: h.offsets.QueryOnPool,
			Pool:   b.pools.Query,
		},
		{
			Code:   protocol.UpdateConsumerOffset,
			Name:   "update offset",
			Access: router.Sub.On(router.Topic | router.Group).AtCurrentCopy(),
			Handle: h.offsets.Update,
		},
		{
			Code:   protocol.GetMaxOffset,
			Name:   "max offset",
			Access: router.Sub.On(router.Topic).AtCurrentCopy(),
			Handle: h.offsets.Bounds,
		},
		{
			Code:   protocol.GetMinOffset,
			Name:   "min offset",
			Access: router.Sub.On(router.Topic),
			Handle: h.offsets.Bounds,
		},
		{
			Code:   protocol.LockBatchMQ,
			Name:   "lock queues",
			Access: router.Sub.On(router.Topic | router.Group).AtMaster(),
			Handle: h.locks.Lock,
		},
		{
			Code:   protocol.UnlockBatchMQ,
			Name:   "unlock queues",
			Access: router.Sub.On(router.Topic | router.Group).AtMaster(),
			Handle: h.locks.Unlock,
		},
		{
			Code:   protocol.SearchOffsetByTimestamp,
			Name:   "offset by time",
			Access: router.Sub.On(router.Topic).AtCurrentCopy(),
			Handle: h.offsets.Search,
			Pool:   b.pools.Offset,
		},
		{
			Code:   protocol.GetEarliestMsgStoreTime,
			Name:   "earliest time",
			Access: router.Sub.On(router.Topic),
			Handle: h.offsets.Earliest,
			Pool:   b.pools.Offset,
		},
		{
			Code:   protocol.QueryAssignment,
			Name:   "query assignment",
			Access: router.Sub.On(router.Topic | router.Group),
			Handle: h.assign.Query,
			Pool:   b.pools.Rebalance,
		},
	}
	both = slices.Concat(both, b.liteRoutes(), b.viewRoutes(), b.historyRoutes(), b.backupRoutes(d),
		b.upgrade.Routes(b.pools.Rebalance), b.scrubber.Routes(b.pools.Admin), b.adminRoutes(h))
	both = append(both, b.popControlRoutes()...)
	both = append(both, b.coordinatedRoutes()...)
	both = append(both, b.pauseRoute(), search.Route(b.topics, b.store))
	both = append(both, clients.ReadQueuesRoute(b.newQueueReader(), b.pools.Pull))
	both = append(both, useradmin.Routes(d.Users, b.gate, b.storeHost().String())...)
	main = append(both[:len(both):len(both)],
		router.Route{
			Code:   protocol.PullMessage,
			Name:   "pull",
			Access: router.Sub.On(router.Topic | router.Group).AtCurrentCopy(),
			Inline: h.pull.ServeInline,
			Handle: h.pull.ServeOnPool,
			Pool:   b.pools.Pull,
		},
		router.Route{Code: protocol.PopMessage, Name: "pop", Access: popAccess, Handle: pops.Pop, Pool: b.pools.Pull},
		router.Route{Code: protocol.PeekMessage, Name: "peek", Access: popAccess, Handle: pops.Peek, Pool: b.pools.Pull},
		router.Route{
			Code:   protocol.Notification,
			Name:   "notification",
			Access: popAccess,
			Handle: pops.Notification,
			Pool:   b.pools.Pull,
		},
		router.Route{Code: protocol.PollingInfo, Name: "polling info", Access: popAccess, Handle: pops.PollingInfo},
		router.Route{
			Code:   protocol.LitePullMessage,
			Name:   "lite pull",
			Access: router.Sub.On(router.Topic | router.Group).AtCurrentCopy(),
			Inline: h.pull.ServeInline,
			Handle: h.pull.ServeOnPool,
			Pool:   b.pools.Pull,
		},
	)
	return b.enforcer().WithRights(main), b.enforcer().WithRights(both)
}

// Routes returns the request codes that the broker's main port serves, each with its handler. The reference
// documentation is generated from this list.
func (b *Broker) Routes() []router.Route { return b.ports.main.Routes() }
