// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// HEART_BEAT (34), UNREGISTER_CLIENT (35), CHECK_CLIENT_CONFIG (46).
//
// A heartbeat contains the producer and consumer groups of a client and its subscriptions. It creates missing consumer groups, if
// that is allowed, and their retry topics. A version 2 heartbeat (clients since 5.1.3) has a fingerprint of the subscriptions and
// may leave them out.

package clients

import (
	"cmp"
	"log/slog"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/brokerconfig"
	"github.com/goddard-mq/goddard/internal/broker/consume"
	"github.com/goddard-mq/goddard/internal/broker/handler"
	"github.com/goddard-mq/goddard/internal/broker/replica/role"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/filter"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// HeartbeatHandler serves the requests above. It does not block, except on a pool: the response to a heartbeat with a new group is
// sent when the group and its retry topic are on disk.
type HeartbeatHandler struct {
	state.Core
	Config      *config.Live[brokerconfig.Config]
	Filters     *group.Filters
	Expressions *filter.Cache
	Relays      *Relays
	Connections *Connections
	Role        *role.Role
	// Joined is called after each heartbeat of a member of a consumer group. It must not block.
	Joined func(group string)
	full   faultlog.Fault // see group.Members.Full
}

// ServeInline serves protocol.HeartBeat without blocking.
func (h *HeartbeatHandler) ServeInline(x *remoting.Exchange) (*remoting.Command, error) {
	return h.serve(x, true)
}

// ServeOnPool serves protocol.HeartBeat, and may block.
func (h *HeartbeatHandler) ServeOnPool(x *remoting.Exchange) (*remoting.Command, error) {
	return h.serve(x, false)
}

func (h *HeartbeatHandler) serve(x *remoting.Exchange, inline bool) (*remoting.Command, error) {
	var hb protocol.HeartbeatData
	if err := handler.DecodeBody(x, &hb); err != nil {
		return nil, err
	}
	if err := checkHeartbeat(&hb); err != nil {
		h.Logger.Warn("heartbeat refused", "client", hb.ClientID[:min(len(hb.ClientID), 255)], "addr", x.Conn.RemoteAddr(), "err", err)
		return nil, err
	}
	if h.Members.Full(ConnPeer{x.Conn}, len(x.Request.Body)) {
		h.full.Failed(h.Logger, slog.LevelWarn, "heartbeat refused: the groups and subscriptions of all clients need too much memory", "client", hb.ClientID, "addr", x.Conn.RemoteAddr())
		return nil, protocol.Errorf(protocol.SystemBusy, "the groups and subscriptions of all clients need too much memory: use fewer groups, topics or tags in one client")
	}
	cfg := h.Config.Load()
	settings, created, refused := h.FindGroups(cfg, x.Conn, &hb)
	if len(created) > 0 && inline {
		return nil, router.ErrWouldBlock
	}
	client := clientOf(x, hb.ClientID)
	h.Connections.watch(x.Conn, hb.ClientID)
	known := hb.HeartbeatFingerprint != 0 // version 1 always contains the subscriptions
	for i, g := range settings {
		if g != nil && !h.join(cfg, client, &hb, &hb.ConsumerDataSet[i], g, x.Arrived) {
			known = false
		}
	}
	if cfg.Clients.RegisterProducer {
		for _, p := range hb.ProducerDataSet {
			if p.GroupName != "" {
				h.Members.JoinProducer(client, p.GroupName, x.Arrived)
			}
		}
	}
	if len(hb.ProducerDataSet) > 0 && len(hb.ConsumerDataSet) == 0 {
		h.Role.NoteProducer(x.Conn)
	}
	if err := h.waitDurable(created); err != nil {
		return nil, err
	}
	if refused != nil {
		return nil, refused
	}
	return &remoting.Command{
		Code: protocol.Success, Header: header.Of(protocol.HeartbeatResponse{SupportV2: true, SubChanged: !known}),
	}, nil
}

// unsavedGroup is a consumer group that is not on disk yet, or whose retry topic is not. Groups and topics have
// separate journals, so either can reach the disk first.
type unsavedGroup struct {
	name  string
	retry *topic.Config
}

// FindGroups returns the settings of the consumer groups in a heartbeat, nil for groups that do not exist or are not allowed. It
// creates missing groups and retry topics in memory. created are the groups that are not on disk yet. refused is an error if a
// group was not created because there are too many, or if it has members of another protocol.
func (h *HeartbeatHandler) FindGroups(cfg *brokerconfig.Config, client *remoting.Conn, hb *protocol.HeartbeatData) (settings []*group.Config, created []unsavedGroup, refused error) {
	settings = make([]*group.Config, len(hb.ConsumerDataSet))
	for i := range hb.ConsumerDataSet {
		c := &hb.ConsumerDataSet[i]
		if c.GroupName == "" || cfg.Groups.RejectPull && c.ConsumeType == protocol.ConsumeActively {
			continue
		}
		if refusal := h.Members.Consumers(c.GroupName).RefuseOthers(); refusal != nil {
			refused = refusal
			continue
		}
		isFIFO := func(s *protocol.SubscriptionData) bool { return s != nil && h.Topics.IsFIFO(s.Topic) }
		popsFIFO := c.ConsumeType == protocol.ConsumePop && slices.ContainsFunc(c.SubscriptionDataSet, isFIFO)
		g := h.Groups.FindForConsumer(client, []byte(c.GroupName), popsFIFO)
		if g == nil {
			if cfg.Groups.AutoCreate {
				refused = cmp.Or(h.Groups.Full(), refused)
			}
			h.Groups.Missing().Note(c.GroupName, c.SubscriptionDataSet, time.Now())
			continue // the client gets the error when it pulls
		}
		ordered := slices.ContainsFunc(c.SubscriptionDataSet, func(s *protocol.SubscriptionData) bool {
			if s == nil {
				return false
			}
			t := h.Topics.Get(s.Topic)
			return t != nil && t.Order
		})
		var flag int32
		if c.UnitMode {
			flag = protocol.TopicFlagUnitSub
		}
		// A group without retries needs one queue for the dead letters that an operator resends.
		retry := h.Topics.EnsureRetryIf(h.Groups.Exists, c.GroupName, max(g.RetryQueueNums, 1), ordered, flag)
		if retry == nil {
			continue
		}
		settings[i] = g
		if !h.Topics.Durable(retry) || !h.Groups.Durable(c.GroupName) {
			created = append(created, unsavedGroup{name: c.GroupName, retry: retry})
		}
	}
	return settings, created, refused
}

// waitDurable blocks until new groups and their retry topics are on disk. Concurrent heartbeats share the fsync calls.
func (h *HeartbeatHandler) waitDurable(created []unsavedGroup) error {
	for _, g := range created {
		if err := h.Topics.WaitDurable(g.retry); err != nil {
			return err
		}
		if err := h.Groups.WaitDurable(g.name); err != nil {
			return err
		}
	}
	return nil
}

// join adds the client to a consumer group. It returns false if the client has to send its subscriptions again.
func (h *HeartbeatHandler) join(cfg *brokerconfig.Config, client group.Client, hb *protocol.HeartbeatData, c *protocol.ConsumerData, settings *group.Config, now time.Time) bool {
	m := membershipOf(hb, c)
	m.Notify = settings.NotifyConsumerIDsChangedEnable && cfg.Groups.NotifyChange
	known := h.Members.Join(client, m, now)
	h.Filters.Follow(c.GroupName)
	h.Joined(c.GroupName)
	return known
}

// Leave serves protocol.UnregisterClient.
func (h *HeartbeatHandler) Leave(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.UnregisterClientHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	h.Members.Unregister(ConnPeer{x.Conn}, x.User, &req)
	return handler.OKEmpty, nil
}

// CheckConfig serves protocol.CheckClientConfig.
func (h *HeartbeatHandler) CheckConfig(x *remoting.Exchange) (*remoting.Command, error) {
	var check protocol.CheckClientBody
	if len(x.Request.Body) > 0 {
		if err := handler.DecodeBody(x, &check); err != nil {
			return nil, err
		}
	}
	s := check.SubscriptionData
	switch {
	case s == nil || protocol.IsTagExpression(s.ExpressionType):
		return handler.OK, nil
	case !h.Config.Load().Filter.Properties:
		return nil, consume.RefuseExpression(s.ExpressionType)
	case s.ExpressionType != protocol.ExpressionSQL92:
		return nil, protocol.Errorf(protocol.SubscriptionParseFailed, "unknown type of expression %q", s.ExpressionType)
	}
	if _, err := h.Expressions.Compile(s.SubString); err != nil {
		return nil, protocol.Errorf(protocol.SubscriptionParseFailed, "the expression does not compile: %v", err)
	}
	return handler.OK, nil
}
