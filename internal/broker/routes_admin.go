// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

import (
	"context"
	"time"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/deferred/timer/timedsize"
	"github.com/goddard-mq/goddard/internal/broker/handler/admin"
	"github.com/goddard-mq/goddard/internal/broker/handler/replicas"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// adminRoutes returns the routes for the requests of administration tools and of slaves.
func (b *Broker) adminRoutes(h *handlers) []router.Route {
	namespaces := admin.NamespaceHandler{Limits: b.limits, RequireFinished: b.requireFinishedForMetadata}
	deletion := admin.NamespaceDeletion{
		Removals:        b.newRemovals(),
		Limits:          b.limits,
		Retries:         b.retries,
		RequireFinished: b.requireFinishedForMetadata,
	}
	sizes := &admin.SizeHandler{Stats: h.stats, Tiers: b.tier, Timed: timedsize.New(b.store)}
	routes := []router.Route{
		{
			Code:   protocol.ListNamespaces,
			Name:   "list namespaces",
			Access: router.Get.On(router.Topic),
			Handle: namespaces.List,
		},
		{
			Code:   protocol.LimitNamespace,
			Name:   "limit namespace",
			Access: router.Update.On(router.Cluster),
			Handle: namespaces.Limit,
		},
		{
			Code:   protocol.GetNamespaceContents,
			Name:   "get namespace contents",
			Access: router.Get.On(router.Cluster).AtMaster(),
			Handle: deletion.Contents,
		},
		{
			Code:   protocol.DeleteNamespace,
			Name:   "delete namespace",
			Access: router.Manage.On(router.Cluster),
			Handle: deletion.Mark,
		},
		{
			Code:   protocol.UpdateAndCreateTopic,
			Name:   "update topic",
			Access: router.Create.On(router.Topic).AtMaster(),
			Handle: b.registered(h.topics.Update),
		},
		{
			Code:   protocol.UpdateAndCreateTopicList,
			Name:   "update topics",
			Access: router.Create.On(router.Topic).AtMaster(),
			Handle: b.registered(h.topics.UpdateList),
		},
		{
			Code:   protocol.SetQueueNumbers,
			Name:   "number queues",
			Access: router.Update.On(router.Topic).AtMaster(),
			Handle: h.topics.SetNumbers,
		},
		{
			Code:   protocol.DeleteTopicInBroker,
			Name:   "delete topic",
			Access: router.Delete.On(router.Topic).AtMaster(),
			Handle: h.topics.Remove,
		},
		{
			Code:   protocol.DeleteTopicInBrokerList,
			Name:   "delete topics",
			Access: router.Delete.On(router.Topic).AtMaster(),
			Handle: h.topics.RemoveList,
		},
		{
			Code:   protocol.PlanPurge,
			Name:   "plan purge",
			Access: router.Get.On(router.Topic).AtSettledMaster(),
			Handle: b.purges.Plan,
		},
		{
			Code:   protocol.PurgeTopic,
			Name:   "purge topic",
			Access: router.Delete.On(router.Topic).AtSettledMaster(),
			Handle: b.purges.Purge,
		},
		{
			Code:   protocol.TrimQueue,
			Name:   "trim queue",
			Access: router.Delete.On(router.Topic).AtSettledMaster(),
			Handle: b.purges.Trim,
		},
		{
			Code:   protocol.GetAllTopicConfig,
			Name:   "all topics",
			Access: router.List.On(router.Topic),
			Handle: h.topics.All,
		},
		{
			Code:   protocol.GetSystemTopicListFromBroker,
			Name:   "system topics",
			Access: router.List.On(router.Topic),
			Handle: h.topics.System,
		},
		{Code: protocol.GetTopicConfig, Name: "topic", Access: router.Get.On(router.Topic), Handle: h.topics.Get},

		{
			Code:   protocol.UpdateAndCreateSubscriptionGroup,
			Name:   "update group",
			Access: router.Create.On(router.Group).AtMaster(),
			Handle: b.registered(h.groups.Update),
		},
		{
			Code:   protocol.UpdateAndCreateSubscriptionGroupList,
			Name:   "update groups",
			Access: router.Create.On(router.Group).AtMaster(),
			Handle: b.registered(h.groups.UpdateList),
		},
		{
			Code:   protocol.DeleteSubscriptionGroup,
			Name:   "delete group",
			Access: router.Delete.On(router.Group).AtMaster(),
			Handle: h.groups.Remove,
		},
		{
			Code:   protocol.DeleteSubscriptionGroupList,
			Name:   "delete groups",
			Access: router.Delete.On(router.Group).AtMaster(),
			Handle: h.groups.RemoveList,
		},
		{
			Code:   protocol.GetAllSubscriptionGroupConfig,
			Name:   "all groups",
			Access: router.List.On(router.Group),
			Inline: h.groups.All,
			Handle: h.groups.ListLight,
			Pool:   b.pools.Stats,
		},
		{
			Code:   protocol.GetSubscriptionGroupConfig,
			Name:   "group",
			Access: router.Get.On(router.Group),
			Handle: h.groups.Get,
		},
		{
			Code:   protocol.UpdateAndGetGroupForbidden,
			Name:   "group forbidden",
			Access: router.Update.On(router.Topic | router.Group).AtMaster(),
			Handle: h.groups.Forbidden,
		},

		{
			Code:   protocol.CheckConsumerGroups,
			Name:   "check groups",
			Access: router.List.On(router.Group),
			Handle: h.check.Serve,
		},
		{
			Code:   protocol.GetConsumerConnectionList,
			Name:   "consumer connections",
			Access: router.Get.On(router.Group),
			Handle: h.members.Consumers,
		},
		{
			Code:   protocol.GetProducerConnectionList,
			Name:   "producer connections",
			Access: router.Get.On(router.Cluster),
			Handle: h.members.Producers,
		},
		{
			Code:   protocol.GetAllProducerInfo,
			Name:   "all producers",
			Access: router.Get.On(router.Cluster),
			Handle: h.members.AllProducers,
		},
		{
			Code:   protocol.QueryTopicConsumeByWho,
			Name:   "groups of topic",
			Access: router.Get.On(router.Topic),
			Handle: h.members.GroupsOfTopic,
		},
		{
			Code:   protocol.ListReaders,
			Name:   "readers of topic",
			Access: router.Get.On(router.Cluster),
			Handle: h.groups.Readers,
		},
		{
			Code:   protocol.QueryTopicsByConsumer,
			Name:   "topics of group",
			Access: router.Get.On(router.Group),
			Handle: h.members.TopicsOfGroup,
		},
		{
			Code:   protocol.QuerySubscriptionByConsumer,
			Name:   "subscription",
			Access: router.Get.On(router.Topic | router.Group),
			Handle: h.members.Subscription,
		},

		{
			Code:   protocol.GetAllConsumerOffset,
			Name:   "all offsets",
			Access: router.Internal.On(router.Cluster),
			Handle: h.offsets.All,
		},
		{
			Code:   protocol.GetAllDelayOffset,
			Name:   "all delay offsets",
			Access: router.Internal.On(router.Cluster),
			Handle: h.replicas.DelayOffsets,
		},
		{
			Code:   protocol.ResumeCheckHalfMessage,
			Name:   "resume checks",
			Access: router.Update.On(router.Message).AtSettledMaster(),
			Handle: h.transactions.Resume,
			Pool:   b.pools.Admin,
		},
		{
			Code:   protocol.ListTransactions,
			Name:   "list transactions",
			Access: router.Get.On(router.Topic).AtMaster(),
			Handle: h.transactions.List,
			Pool:   b.pools.Stats,
		},
		{
			Code:   protocol.ListTimers,
			Name:   "list timers",
			Access: router.Get.On(router.Topic).AtMaster(),
			Handle: h.timers.List,
			Pool:   b.pools.Stats,
		},
		{
			Code:   protocol.CancelTimer,
			Name:   "cancel timer",
			Access: router.Update.On(router.Topic).AtSettledMaster(),
			Handle: h.timers.Cancel,
			Pool:   b.pools.Query,
		},
		{
			Code:   protocol.DeliverTimer,
			Name:   "deliver timer",
			Access: router.Update.On(router.Topic).AtSettledMaster(),
			Handle: h.timers.Deliver,
			Pool:   b.pools.Query,
		},
		{
			Code:   protocol.InvokeBrokerToResetOffset,
			Name:   "reset offset",
			Access: router.Update.On(router.Topic | router.Group).AtMaster(),
			Handle: h.reset.Reset,
		},
		{
			Code:   protocol.CloneGroupOffset,
			Name:   "clone offset",
			Access: router.Update.On(router.Topic | router.Group).AtMaster(),
			Handle: h.reset.Clone,
		},
		{
			Code:   protocol.DeleteOffsets,
			Name:   "delete offsets",
			Access: router.Update.On(router.Topic | router.Group).AtSettledMaster(),
			Handle: h.reset.Delete,
		},
		{
			Code:   protocol.DeleteDepartedOffsets,
			Name:   "delete offsets of departed members",
			Access: router.Update.On(router.Topic | router.Group).AtSettledMaster(),
			Handle: h.reset.DeleteDeparted,
		},
		{
			Code:   protocol.PreviewDeleteOffsets,
			Name:   "preview deletion of offsets",
			Access: router.Get.On(router.Topic | router.Group).AtMaster(),
			Handle: h.reset.Delete,
		},
		{
			Code:   protocol.GetLogHolds,
			Name:   "holds of the log",
			Access: router.Get.On(router.Topic).AtMaster(),
			Handle: admin.HoldHandler{Topics: b.topics, Holds: b.holds, Gate: b.gate, Running: b.background.Context}.Serve,
		},
		{
			Code:   protocol.QueryCorrectionOffset,
			Name:   "correction offset",
			Access: router.Get.On(router.Topic),
			Handle: h.reset.Correction,
			Pool:   b.pools.Stats,
		},

		{
			Code:   protocol.GetConsumerRunningInfo,
			Name:   "running info of consumer",
			Access: router.Get.On(router.Group),
			Handle: h.calls.RunningInfo,
		},
		{
			Code:   protocol.ConsumeMessageDirectly,
			Name:   "consume directly",
			Access: router.Sub.On(router.Group | router.Message),
			Handle: h.calls.ConsumeDirectly,
		},
		{
			Code:   protocol.InvokeBrokerToGetConsumerStatus,
			Name:   "status of consumers",
			Access: router.Get.On(router.Topic | router.Group),
			Handle: h.calls.Status,
		},

		{
			Code:   protocol.QueryConsumeQueue,
			Name:   "queue entries",
			Access: router.Get.On(router.Topic),
			Handle: h.queues.Entries,
			Pool:   b.pools.Stats,
		},
		{
			Code:   protocol.CleanExpiredConsumeQueue,
			Name:   "clean expired queues",
			Access: router.Update.On(router.Cluster),
			Handle: h.queues.CleanExpired,
		},
		{
			Code:   protocol.CleanUnusedTopic,
			Name:   "clean unused topics",
			Access: router.Update.On(router.Cluster),
			Handle: h.queues.CleanUnused,
		},
		{
			Code:   protocol.DeleteExpiredCommitLog,
			Name:   "delete expired log",
			Access: router.Update.On(router.Cluster),
			Handle: h.queues.CleanLog,
		},

		{
			Code:   protocol.ReadCompacted,
			Name:   "read compacted messages",
			Access: router.Internal.On(router.Cluster),
			Handle: replicas.CompactedHandler{Compactor: b.tier.Compactor}.Read,
			Pool:   b.pools.Backup,
		},
		{
			Code:   protocol.ReadSegments,
			Name:   "read messages in segments",
			Access: router.Internal.On(router.Cluster),
			Handle: replicas.SegmentsHandler{Segments: b.tier.Segments}.Read,
			Pool:   b.pools.Backup,
		},
		{
			Code:   protocol.AskForRoom,
			Name:   "ask for room",
			Access: router.Internal.On(router.Cluster),
			Handle: replicas.SegmentsHandler{Segments: b.tier.Segments}.MakeRoom,
			Pool:   b.pools.Backup,
		},
		{
			Code:   protocol.GetNamespaceUsage,
			Name:   "namespace usage",
			Access: router.Get.On(router.Topic),
			Handle: admin.UsageHandler{Meter: b.budget.Meter}.Usage,
			Pool:   b.pools.Stats,
		},
		{
			Code:   protocol.GetTopicSize,
			Name:   "topic size",
			Access: router.Get.On(router.Topic),
			Handle: sizes.Size,
			Pool:   b.pools.Stats,
		},
		{
			Code:   protocol.GetTopicContents,
			Name:   "topic contents",
			Access: router.Get.On(router.Topic),
			Handle: sizes.Contents,
			Pool:   b.pools.Stats,
		},
		{
			Code:   protocol.GetTopicStatsInfo,
			Name:   "topic stats",
			Access: router.Get.On(router.Topic),
			Handle: h.stats.Topic,
			Pool:   b.pools.Stats,
		},
		{
			Code:   protocol.GetConsumeStats,
			Name:   "consume stats",
			Access: router.Get.On(router.Topic | router.Group),
			Handle: h.stats.Consume,
			Pool:   b.pools.Stats,
		},
		{
			Code:   protocol.QueryConsumeTimeSpan,
			Name:   "consume time span",
			Access: router.Get.On(router.Topic | router.Group),
			Handle: h.stats.TimeSpan,
			Pool:   b.pools.Stats,
		},
		{
			Code:   protocol.ViewBrokerStatsData,
			Name:   "broker stats",
			Access: router.Get.On(router.Cluster),
			Handle: h.stats.View,
		},
		{
			Code:   protocol.GetBrokerConsumeStats,
			Name:   "broker consume stats",
			Access: router.List.On(router.Group),
			Handle: h.stats.Broker,
			Pool:   b.pools.Stats,
		},

		{
			Code:   protocol.GetBrokerConfig,
			Name:   "broker config",
			Access: router.Get.On(router.Cluster),
			Handle: h.config.Get,
		},
		{
			Code:   protocol.UpdateBrokerConfig,
			Name:   "update broker config",
			Access: router.Update.On(router.Cluster),
			Handle: h.config.Update,
		},
		{
			Code:   protocol.UnsetBrokerConfig,
			Name:   "unset broker config",
			Access: router.Update.On(router.Cluster),
			Handle: h.config.Unset,
		},
		{
			Code:   protocol.PreviewChange,
			Name:   "preview change",
			Access: router.Get.On(router.Cluster),
			Handle: admin.PreviewChange(b.losses.guard, b.newStallChecker(), admin.Identities{Topics: b.topics, Groups: b.groups, Learnt: b.learnt}),
		},
		{
			Code:   protocol.PreviewSettings,
			Name:   "preview settings",
			Access: router.Get.On(router.Cluster),
			Handle: h.config.Preview,
		},
		{
			Code:   protocol.GetSharedSettings,
			Name:   "shared settings",
			Access: router.Get.On(router.Cluster),
			Handle: h.definitions.SharedSettings,
		},
		{
			Code:   protocol.ApplyDefinitions,
			Name:   "apply definitions",
			Access: router.Create.On(router.Topic | router.Group).AtMaster(),
			Handle: h.definitions.Apply,
		},
		{
			Code:   protocol.GetTopicDefinition,
			Name:   "topic definition",
			Access: router.Get.On(router.Topic),
			Handle: h.definitions.Topic,
		},
		{
			Code:   protocol.GetResends,
			Name:   "resent dead letters",
			Access: router.Get.On(router.Topic),
			Handle: h.topics.Removals.Resends.Get,
		},
		{
			Code:   protocol.AddResends,
			Name:   "mark dead letters as resent",
			Access: router.Pub.On(router.Topic).AtMaster(),
			Handle: h.topics.Removals.Resends.Add,
		},
		{
			Code:   protocol.ClaimResend,
			Name:   "claim dead letters for a resend",
			Access: router.Pub.On(router.Topic).AtMaster(),
			Handle: h.topics.Removals.Resends.Claim,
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
			Handle: h.replicas.TablePage,
		},
		{
			Code:   protocol.GetDamagedLog,
			Name:   "damaged log",
			Access: router.Internal.On(router.Cluster),
			Handle: h.replicas.DamagedLog,
		},
		{Code: protocol.GetLog, Name: "log", Access: router.Internal.On(router.Cluster), Handle: h.replicas.LogPart},
		{
			Code:   protocol.CheckTakeover,
			Name:   "check takeover",
			Access: router.Get.On(router.Cluster),
			Handle: h.replicas.CheckTakeover,
			Pool:   b.pools.Takeover,
		},
		{
			Code:   protocol.ActAsMaster,
			Name:   "act as master",
			Access: router.Internal.On(router.Cluster),
			Handle: b.registered(h.replicas.ActAsMaster),
		},
		{
			Code:   protocol.GetBrokerHAStatus,
			Name:   "replication status",
			Access: router.Get.On(router.Cluster),
			Handle: h.replicas.HAStatus,
		},
		{
			Code:   protocol.ExchangeBrokerHAInfo,
			Name:   "replication address",
			Access: router.Internal.On(router.Cluster),
			Handle: h.replicas.HAInfo,
		},
		{
			Code:   protocol.GetBrokerEpochCache,
			Name:   "epochs",
			Access: router.Get.On(router.Cluster),
			Handle: h.replicas.Epochs,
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
			Handle: h.runtime.Serve,
		},

		{
			Code:   protocol.SetMessageRequestMode,
			Name:   "set request mode",
			Access: router.Update.On(router.Topic | router.Group).AtMaster(),
			Handle: h.assign.SetMode,
		},
		{
			Code:   protocol.GetAllMessageRequestMode,
			Name:   "all request modes",
			Access: router.Internal.On(router.Cluster),
			Handle: h.assign.AllModes,
		},
	}
	for i := range routes {
		if routes[i].Pool == nil {
			routes[i].Pool = b.pools.Admin
		}
	}
	return routes
}

// RegisterWait limits how long the response to an admin request waits for the name servers to learn of the change, such
// as a new topic.
const RegisterWait = time.Second

// registered wraps a handler that changes what the broker registers with the name servers, such as its topics.
//
// The wrapper delays the response until all reachable name servers know the change, for at most RegisterWait. So a
// client that has created a topic can ask for its route at once.
func (b *Broker) registered(handle router.HandlerFunc) router.HandlerFunc {
	return func(x *remoting.Exchange) (*remoting.Command, error) {
		resp, err := handle(x)
		if err == nil {
			// Wait on a new goroutine, not on a worker goroutine of the admin requests. Otherwise a name server that
			// does not respond would delay all admin requests.
			reply := x.ReplyTo()
			go func() {
				ctx, cancel := context.WithTimeout(b.background.Context(), RegisterWait)
				defer cancel()
				b.registrar.Wait(ctx)
				reply.Send(resp)
			}()
			return nil, nil
		}
		return nil, err
	}
}
