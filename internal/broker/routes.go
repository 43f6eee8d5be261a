// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

import (
	"slices"

	"github.com/goddard-mq/goddard/internal/access/auth/useradmin"
	"github.com/goddard-mq/goddard/internal/access/router"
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
	l := b.pools
	pops := popHandler{b.Pop(), b.newLiteHandler(), b.members, b.Gate()}
	sendV1 := router.Rights{Find: needSend(b.topics, "topic", "properties", "batch")}
	sendV2 := router.Rights{Find: needSend(b.topics, "b", "i", "m")}

	both := []router.Route{
		{
			Code:   protocol.SendMessage,
			Name:   "send",
			Access: router.Pub.On(router.Topic).AtMaster(),
			Rights: sendV1,
			Inline: h.send.serveInline,
			Handle: h.send.serveOnPool,
			Pool:   l.send,
		},
		{
			Code:   protocol.SendMessageV2,
			Name:   "send",
			Access: router.Pub.On(router.Topic).AtMaster(),
			Rights: sendV2,
			Inline: h.send.serveInline,
			Handle: h.send.serveOnPool,
			Pool:   l.send,
		},
		{
			Code:   protocol.SendBatchMessage,
			Name:   "send batch",
			Access: router.Pub.On(router.Topic).AtMaster(),
			Rights: sendV2,
			Inline: h.send.serveInline,
			Handle: h.send.serveOnPool,
			Pool:   l.send,
		},
		b.mergedRoute(d),
		{
			Code:   protocol.ConsumerSendMsgBack,
			Name:   "send back",
			Access: router.Sub.On(router.Group | router.Message).AtSettledMaster(),
			Handle: h.back.serve,
			Pool:   l.send,
		},
		{
			Code:   protocol.EndTransaction,
			Name:   "end transaction",
			Access: router.Pub.On(router.Message).AtSettledMaster(),
			Inline: h.transactions.endInline,
			Handle: h.transactions.endOnPool,
			Pool:   l.transaction,
		},
		{
			Code:   protocol.SendReplyMessage,
			Name:   "reply",
			Access: router.Pub.On(router.Topic),
			Rights: sendV1,
			Handle: h.reply.serve,
			Pool:   l.reply,
		},
		{
			Code:   protocol.SendReplyMessageV2,
			Name:   "reply",
			Access: router.Pub.On(router.Topic),
			Rights: sendV2,
			Handle: h.reply.serve,
			Pool:   l.reply,
		},
		{
			Code:   protocol.QueryMessage,
			Name:   "query",
			Access: router.Sub.On(router.Topic),
			Handle: h.query.query,
			Pool:   l.query,
		},
		{
			Code:   protocol.QueryAllTopics,
			Name:   "query all topics",
			Access: router.Sub.On(router.Message),
			Handle: h.query.queryAll,
			Pool:   l.query,
		},
		{
			Code:   protocol.ViewMessageByID,
			Name:   "view",
			Access: router.Sub.On(router.Message),
			Handle: h.query.view,
			Pool:   l.query,
		},
		{
			Code:   protocol.RecallMessage,
			Name:   "recall",
			Access: router.Pub.On(router.Topic).AtSettledMaster(),
			Handle: h.timers.recall,
			Pool:   l.query,
		},

		{
			Code:   protocol.AckMessage,
			Name:   "ack",
			Access: popAccess,
			Inline: pops.inline(pops.ack),
			Handle: pops.ack,
			Pool:   l.pull,
		},
		{Code: protocol.BatchAckMessage, Name: "batch ack", Access: popAccess, Handle: pops.batchAck, Pool: l.pull},
		{
			Code:   protocol.ChangeMessageInvisibleTime,
			Name:   "change invisible time",
			Access: popAccess,
			Inline: pops.inline(pops.changeInvisible),
			Handle: pops.changeInvisible,
			Pool:   l.pull,
		},

		{
			Code:   protocol.HeartBeat,
			Name:   "heartbeat",
			Access: router.Sub.On(router.Topic | router.Group),
			Inline: h.heartbeat.serveInline,
			Handle: h.heartbeat.serveOnPool,
			Pool:   l.heartbeat,
		},
		{
			Code:   protocol.RelayConsumers,
			Name:   "relay consumers",
			Access: router.Sub.On(router.Topic | router.Group),
			Handle: h.heartbeat.relay,
			Pool:   l.heartbeat,
		},
		{
			Code: protocol.EndLongPolls,
			Name: "end long polls",
			// No special right is needed, because a client can end only the long polls of its own connection.
			Access: router.Known.On(router.Cluster),
			Handle: b.longPolls.serveEnd,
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
			Access: router.Sub.On(router.Topic | router.Group).AtCurrentCopy(),
			Inline: h.offsets.queryInline,
			Handle: h.offsets.queryOnPool,
			Pool:   l.query,
		},
		{
			Code:   protocol.UpdateConsumerOffset,
			Name:   "update offset",
			Access: router.Sub.On(router.Topic | router.Group).AtCurrentCopy(),
			Handle: h.offsets.update,
		},
		{
			Code:   protocol.GetMaxOffset,
			Name:   "max offset",
			Access: router.Sub.On(router.Topic).AtCurrentCopy(),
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
			Access: router.Sub.On(router.Topic).AtCurrentCopy(),
			Handle: h.offsets.search,
			Pool:   l.offset,
		},
		{
			Code:   protocol.GetEarliestMsgStoreTime,
			Name:   "earliest time",
			Access: router.Sub.On(router.Topic),
			Handle: h.offsets.earliest,
			Pool:   l.offset,
		},
		{
			Code:   protocol.QueryAssignment,
			Name:   "query assignment",
			Access: router.Sub.On(router.Topic | router.Group),
			Handle: h.assign.query,
			Pool:   l.rebalance,
		},
	}
	both = slices.Concat(both, b.liteRoutes(), viewHandler{b.view}.routes(b.pools), b.backupRoutes(d),
		b.upgrade.Routes(l.rebalance), b.scrubber.Routes(l.admin), b.adminRoutes(h))
	both = append(both, popControlHandler{b.view, b.modes, b.cfg, b.log}.routes(l)...)
	both = append(both, b.pauseRoute(), search.Route(b.topics, b.store))
	both = append(both, useradmin.Routes(d.Users, b.gate, b.storeHost().String())...)
	main = append(both[:len(both):len(both)],
		router.Route{
			Code:   protocol.PullMessage,
			Name:   "pull",
			Access: router.Sub.On(router.Topic | router.Group).AtCurrentCopy(),
			Inline: h.pull.serveInline,
			Handle: h.pull.serveOnPool,
			Pool:   l.pull,
		},
		router.Route{Code: protocol.PopMessage, Name: "pop", Access: popAccess, Handle: pops.pop, Pool: l.pull},
		router.Route{Code: protocol.PeekMessage, Name: "peek", Access: popAccess, Handle: pops.peek, Pool: l.pull},
		router.Route{
			Code:   protocol.Notification,
			Name:   "notification",
			Access: popAccess,
			Handle: pops.notification,
			Pool:   l.pull,
		},
		router.Route{Code: protocol.PollingInfo, Name: "polling info", Access: popAccess, Handle: pops.pollingInfo},
		router.Route{
			Code:   protocol.LitePullMessage,
			Name:   "lite pull",
			Access: router.Sub.On(router.Topic | router.Group).AtCurrentCopy(),
			Inline: h.pull.serveInline,
			Handle: h.pull.serveOnPool,
			Pool:   l.pull,
		},
	)
	return b.withRights(main), b.withRights(both)
}
