// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

import (
	"context"
	"time"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/deferred/timer/timedsize"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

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
			Code:   protocol.DeleteTopicInBrokerList,
			Name:   "delete topics",
			Access: router.Delete.On(router.Topic).AtMaster(),
			Handle: h.topics.removeList,
		},
		{
			Code:   protocol.PlanPurge,
			Name:   "plan purge",
			Access: router.Get.On(router.Topic).AtSettledMaster(),
			Handle: b.purges.plan,
		},
		{
			Code:   protocol.PurgeTopic,
			Name:   "purge topic",
			Access: router.Delete.On(router.Topic).AtSettledMaster(),
			Handle: b.purges.purge,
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
			Code:   protocol.DeleteSubscriptionGroupList,
			Name:   "delete groups",
			Access: router.Delete.On(router.Group).AtMaster(),
			Handle: h.groups.removeList,
		},
		{
			Code:   protocol.GetAllSubscriptionGroupConfig,
			Name:   "all groups",
			Access: router.List.On(router.Group),
			Inline: h.groups.all,
			Handle: h.groups.listLight,
			Pool:   b.pools.stats,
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
			Pool:   b.pools.admin,
		},
		{
			Code:   protocol.ListTransactions,
			Name:   "list transactions",
			Access: router.Get.On(router.Topic).AtMaster(),
			Handle: h.transactions.list,
			Pool:   b.pools.stats,
		},
		{
			Code:   protocol.ListTimers,
			Name:   "list timers",
			Access: router.Get.On(router.Topic).AtMaster(),
			Handle: h.timers.list,
			Pool:   b.pools.stats,
		},
		{
			Code:   protocol.CancelTimer,
			Name:   "cancel timer",
			Access: router.Update.On(router.Topic).AtSettledMaster(),
			Handle: h.timers.cancel,
			Pool:   b.pools.query,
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
			Pool:   b.pools.stats,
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
			Pool:   b.pools.stats,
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
			Pool:   b.pools.backup,
		},
		{
			Code:   protocol.GetTopicSize,
			Name:   "topic size",
			Access: router.Get.On(router.Topic),
			Handle: h.stats.topicSize(b.tier, timedsize.New(b.store)),
			Pool:   b.pools.stats,
		},
		{
			Code:   protocol.GetTopicStatsInfo,
			Name:   "topic stats",
			Access: router.Get.On(router.Topic),
			Handle: h.stats.topic,
			Pool:   b.pools.stats,
		},
		{
			Code:   protocol.GetConsumeStats,
			Name:   "consume stats",
			Access: router.Get.On(router.Topic | router.Group),
			Handle: h.stats.consume,
			Pool:   b.pools.stats,
		},
		{
			Code:   protocol.QueryConsumeTimeSpan,
			Name:   "consume time span",
			Access: router.Get.On(router.Topic | router.Group),
			Handle: h.stats.timeSpan,
			Pool:   b.pools.stats,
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
			Pool:   b.pools.stats,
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
			Pool:   b.pools.takeover,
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
		if routes[i].Pool == nil {
			routes[i].Pool = b.pools.admin
		}
	}
	return routes
}

// registerWait limits how long the response to an admin request waits for the name servers to learn of the change, such
// as a new topic.
const registerWait = time.Second

// registered wraps a handler that changes what the broker registers with the name servers, such as its topics.
//
// The wrapper delays the response until all reachable name servers know the change, for at most registerWait. So a
// client that has created a topic can ask for its route at once.
func (b *Broker) registered(handle router.HandlerFunc) router.HandlerFunc {
	return func(x *remoting.Exchange) (*remoting.Command, error) {
		resp, err := handle(x)
		if err == nil {
			// Wait on a new goroutine, not on a worker goroutine of the admin requests. Otherwise a name server that
			// does not respond would delay all admin requests.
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
