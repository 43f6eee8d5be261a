// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// This file has the routes of features whose handlers are created together with their routes.

package broker

import (
	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/handler"
	"github.com/goddard-mq/goddard/internal/broker/handler/admin"
	"github.com/goddard-mq/goddard/internal/broker/handler/clients"
	"github.com/goddard-mq/goddard/internal/broker/handler/replicas"
	"github.com/goddard-mq/goddard/internal/broker/handler/rights"
	"github.com/goddard-mq/goddard/internal/broker/replica/backupsource"
	"github.com/goddard-mq/goddard/internal/broker/replica/mirror"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func (b *Broker) backupRoutes(d *Deps) []router.Route {
	snapshots := backupsource.New(backupsource.Deps{
		FS: d.FS, Root: b.cfg.Load().Store.Root, Store: b.store, State: b.state, Topics: b.topics, Metadata: d.Metadata, Tier: b.tier,
		Provenance:  b.provenance,
		Segments:    b.tier.Segments,
		ReadSegment: b.tier.Compactor.ReadSegment,
		Leads:       func() bool { return b.role.Leads() && !b.role.Settling() && b.role.Isolation() == nil },
		Describe: func(s *protocol.BackupSnapshot) (err error) {
			cfg := b.cfg.Load()
			s.Version, s.Format, s.FileBytes, s.Settings = d.Version, b.format.Stored(), cfg.Store.LogFileBytes, map[string]string{}
			for _, key := range protocol.BackupSettings {
				s.Settings[key], _ = config.Get(cfg, key)
			}
			s.AccessControl = new(b.gate.Guard != nil && !b.gate.Guard.LogOnly())
			s.Changed, err = b.sharing.Settings.Unshared()
			return err
		},
	})
	h := replicas.BackupHandler{Source: snapshots, Gate: b.gate}
	access := router.Internal.On(router.Cluster)
	return []router.Route{
		{
			Code:   protocol.BeginBackup,
			Name:   "begin backup",
			Access: access,
			Handle: h.Begin,
			Pool:   b.pools.Backup,
		},
		{
			Code:   protocol.ReadBackup,
			Name:   "read backup",
			Access: access,
			Handle: h.Read,
			Pool:   b.pools.Backup,
		},
	}
}

func (b *Broker) viewRoutes() []router.Route {
	h := admin.ViewHandler{View: b.view}
	access := router.Get.On(router.Topic | router.Group)
	return []router.Route{
		{
			Code:   protocol.GetMessageState,
			Name:   "message state",
			Access: access,
			Handle: h.Message,
			Pool:   b.pools.Query,
		},
		{
			Code:   protocol.PreviewLiteMove,
			Name:   "preview offsets of lite group",
			Access: access,
			Handle: h.PreviewMove,
			Pool:   b.pools.Stats,
		},
		{
			Code:   protocol.ListLiteTopics,
			Name:   "list lite topics",
			Access: access,
			Handle: h.LiteTopics,
			Pool:   b.pools.Stats,
		},
	}
}

func (b *Broker) liteRoutes() []router.Route {
	s := b.lite
	h := b.newLiteHandler()
	ofTopic, ofGroup := router.Get.On(router.Topic).AtMaster(), router.Get.On(router.Group).AtMaster()
	return []router.Route{
		{
			Code:   protocol.PopLiteMessage,
			Name:   "pop lite",
			Access: popAccess,
			Handle: h.Pop,
			Pool:   b.pools.Pull,
		},
		{
			Code:   protocol.LiteSubscriptionCtl,
			Name:   "lite subscription",
			Access: popAccess,
			Handle: h.Subscribe,
			Pool:   b.pools.Heartbeat,
		},
		{
			Code:   protocol.GetBrokerLiteInfo,
			Name:   "lite topics of broker",
			Access: router.List.On(router.Topic),
			Handle: clients.LiteInfo(s.BrokerInfo),
			Pool:   b.pools.Stats,
		},
		{
			Code:   protocol.GetParentTopicInfo,
			Name:   "parent topic",
			Access: ofTopic,
			Handle: clients.LiteInfo(s.ParentInfo),
			Pool:   b.pools.Stats,
		},
		{
			Code:   protocol.GetLiteTopicInfo,
			Name:   "lite topic",
			Access: ofTopic,
			Handle: clients.LiteInfo(h.TopicInfo),
			Pool:   b.pools.Rebalance,
		},
		{
			Code:   protocol.GetLiteClientInfo,
			Name:   "lite client",
			Access: ofGroup,
			Handle: b.enforcer().WithRightToParent(clients.LiteInfo(s.ClientInfo)),
			Pool:   b.pools.Stats,
		},
		{
			Code:   protocol.GetLiteGroupInfo,
			Name:   "lite group",
			Access: ofGroup,
			Handle: b.enforcer().WithRightToParent(clients.LiteInfo(s.GroupInfo)),
			Pool:   b.pools.Stats,
		},
		{
			Code:   protocol.TriggerLiteDispatch,
			Name:   "lite dispatch",
			Access: router.Update.On(router.Group).AtMaster(),
			Handle: h.Dispatch,
			Pool:   b.pools.Stats,
		},
	}
}

// withMirror adds the route for mirrors of this broker, and restricts all routes if the broker is a mirror itself.
func (b *Broker) withMirror(d *Deps, routes []router.Route) []router.Route {
	provider := &mirror.Provider{
		Store: b.store, Format: b.format, Tier: b.tier.Tier, Metadata: d.Metadata, Gate: b.gate,
		Unshared: b.sharing.Settings.Unshared, KeyValues: d.KeyValues,
		Leads: func() bool { return b.role.Leads() && !b.role.Settling() && b.role.Isolation() == nil },
	}
	routes = append(routes, router.Route{
		Code: protocol.ReadForMirror, Name: "read for mirror", Access: router.Internal.On(router.Cluster), Pool: b.pools.Mirror,
		Handle: func(x *remoting.Exchange) (*remoting.Command, error) {
			ctx, cancel := handler.WhileConnected(x.Conn)
			defer cancel()
			return provider.Serve(ctx, x)
		},
	})
	if b.mirror != nil {
		for i := range routes {
			routes[i] = b.mirror.Restrict(routes[i])
		}
	}
	return routes
}

func (b *Broker) pauseRoute() router.Route {
	return router.Route{
		Code:   protocol.PauseMember,
		Name:   "pause member",
		Access: router.Update.On(router.Group).AtMaster(),
		Handle: b.newGroupHandler().Pause,
		Pool:   b.pools.Admin,
	}
}

func (b *Broker) popControlRoutes() []router.Route {
	h := clients.PopControlHandler{View: b.view, State: b.state, Modes: b.modes, Config: b.cfg, Logger: b.log}
	both := router.Topic | router.Group
	return []router.Route{
		{
			Code:   protocol.SkipMessages,
			Name:   "skip messages",
			Access: router.Update.On(both).AtSettledMaster(),
			Handle: h.Skip,
			Pool:   b.pools.Query,
		},
		{
			Code:   protocol.PreviewSkip,
			Name:   "preview skip",
			Access: router.Get.On(both).AtMaster(),
			Handle: h.Skip,
			Pool:   b.pools.Query,
		},
		{
			Code:   protocol.RenewHeldMessages,
			Name:   "renew held messages",
			Access: router.Sub.On(router.Group).AtMaster(),
			Handle: h.RenewHeld,
			Pool:   b.pools.Pull,
		},
		{
			Code:   protocol.GetConsumeMode,
			Name:   "consume mode",
			Access: popAccess,
			Handle: h.Mode,
			Pool:   b.pools.Pull,
		},
	}
}

func (b *Broker) mergedRoute(d *Deps) router.Route {
	h := &clients.MergedHandler{
		Gate:        b.gate,
		Sender:      b.sender,
		Quotas:      d.Quotas,
		SendMetrics: b.metrics.Requests.Of(protocol.SendMessageV2),
	}
	return router.Route{
		Code:   protocol.SendMessages,
		Name:   "send merged",
		Access: router.Pub.On(router.Topic).AtMaster(),
		Rights: router.Rights{Find: rights.NeedMerged(b.topics)},
		Inline: h.ServeInline,
		Handle: h.ServeOnPool,
		Pool:   b.pools.Send,
	}
}
