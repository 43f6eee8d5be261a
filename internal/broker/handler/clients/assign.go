// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// QUERY_ASSIGNMENT (400), SET_MESSAGE_REQUEST_MODE (401), GET_ALL_MESSAGE_REQUEST_MODE (402): the broker assigns the queues of
// a topic to the members of a group. Clients with clientRebalance=false send a request for each topic every 20 s.

package clients

import (
	"context"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/brokerconfig"
	"github.com/goddard-mq/goddard/internal/broker/consume/pop"
	"github.com/goddard-mq/goddard/internal/broker/handler"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/routing/assign"
	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// AssignHandler serves the requests above. It runs on a pool, because it may have to wait for a name server.
type AssignHandler struct {
	Config  *config.Live[brokerconfig.Config]
	Topics  *topic.Table
	Groups  *group.Table
	Members *group.Members
	Modes   *group.Modes
	Routes  *route.Cache
}

const (
	RouteTimeout = 3 * time.Second  // for a response from the name servers
	routeMaxAge  = 10 * time.Second // of a cached route
)

// Query serves protocol.QueryAssignment.
func (h *AssignHandler) Query(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.QueryAssignmentBody
	if err := handler.DecodeBody(x, &req); err != nil {
		return nil, err
	}
	cfg := &h.Config.Load().Pop
	mode := requestMode(h.Modes, cfg, req.Topic, req.ConsumerGroup)
	ctx, cancel := context.WithTimeout(context.Background(), RouteTimeout)
	defer cancel()
	queues := h.queuesOf(ctx, req.Topic)
	if x.Context().Err() != nil {
		return nil, handler.ErrClientGone
	}
	if len(queues) == 0 {
		return handler.JSON(protocol.QueueAssignments{}), nil // the client keeps its queues
	}
	settings, consumers := h.Groups.Get(req.ConsumerGroup), h.Members.Consumers(req.ConsumerGroup)
	switch {
	case req.MessageModel == protocol.Broadcasting:
	case settings.DeliversToAll() && protocol.IsRetryTopic(req.Topic): // retries come with the pops of their topic
		queues = nil
	case settings.DeliversToAll(): // each member pops from all queues. A paused member must keep its progress alive
		mode = &protocol.MessageRequestMode{Mode: protocol.ModePop}
		queues = assignQueues(nil, mode, req.ClientID, queues, nil)
	case consumers.Paused(settings, req.ClientID):
		queues = nil
	case cfg.Balance:
		strategy, ok := assign.ByName(req.StrategyName)
		if !ok || consumers == nil || req.ClientID == "" {
			return handler.JSON(protocol.QueueAssignments{}), nil
		}
		queues = assignQueues(strategy, mode, req.ClientID, queues, consumers.Active(settings).ClientIDs())
	}
	body := protocol.QueueAssignments{MessageQueueAssignments: []protocol.QueueAssignment{}}
	for _, q := range queues {
		body.MessageQueueAssignments = append(body.MessageQueueAssignments, protocol.QueueAssignment{MessageQueue: q, Mode: mode.Mode})
	}
	return handler.JSON(body), nil
}

// requestMode returns whether the members of a group that let the broker assign queues pull or pop the messages of a topic.
func requestMode(modes *group.Modes, cfg *pop.Config, topic, group string) *protocol.MessageRequestMode {
	if mode := modes.Get(topic, group); mode != nil {
		return mode
	}
	if protocol.IsRetryTopic(topic) {
		return &protocol.MessageRequestMode{Mode: protocol.ModePull}
	}
	return &protocol.MessageRequestMode{Mode: cfg.DefaultMode, PopShareQueueNum: cfg.DefaultShare}
}

// assignQueues returns the queues of a member. In POP mode members share queues: with all others, or with the next
// PopShareQueueNum members (RocketMQ: QueryAssignmentProcessor.allocate4Pop).
func assignQueues(strategy assign.Strategy, mode *protocol.MessageRequestMode, self string, queues []protocol.MessageQueue, members []string) []protocol.MessageQueue {
	assign.Sort(queues, members)
	if mode.Mode != protocol.ModePop {
		return strategy.Assign(self, queues, members)
	}
	with := int(mode.PopShareQueueNum)
	if with <= 0 || with >= len(members)-1 {
		var all []protocol.MessageQueue
		for _, q := range queues {
			q.QueueID = protocol.AnyQueue
			if n := len(all); n == 0 || all[n-1] != q {
				all = append(all, q)
			}
		}
		return all
	}
	at := slices.Index(members, self)
	switch {
	case at < 0:
		return nil
	case len(members) > len(queues): // each member gets one
		return []protocol.MessageQueue{queues[at%len(queues)]}
	}
	sharing := make([]string, with+1)
	for i := range sharing {
		sharing[i] = members[(at+i)%len(members)]
	}
	return assign.AssignEach(strategy, sharing, queues, members)
}

// SetMode serves protocol.SetMessageRequestMode.
func (h *AssignHandler) SetMode(x *remoting.Exchange) (*remoting.Command, error) {
	var mode protocol.MessageRequestMode
	if err := handler.DecodeBody(x, &mode); err != nil {
		return nil, err
	}
	switch {
	case protocol.IsRetryTopic(mode.Topic):
		return nil, protocol.Errorf(protocol.NoPermission, "retry topic is not allowed to set mode")
	case h.Topics.Get(mode.Topic) == nil:
		return nil, protocol.Errorf(protocol.TopicNotExist, "topic[%s] not exist", mode.Topic)
	case h.Groups.Get(mode.ConsumerGroup) == nil:
		return nil, protocol.Errorf(protocol.SubscriptionGroupNotExist, "subscription group [%s] does not exist", mode.ConsumerGroup)
	case mode.Mode != protocol.ModePull && mode.Mode != protocol.ModePop:
		return nil, protocol.Errorf(protocol.InvalidParameter, "mode [%s] is neither PULL nor POP", mode.Mode)
	}
	if err := h.Modes.Set(mode); err != nil {
		return nil, err
	}
	return handler.OK, nil
}

// AllModes returns all modes, or a part of them to a slave.
func (h *AssignHandler) AllModes(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.AllModesHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	if req.After != nil {
		part, next := h.Modes.Part(*req.After)
		answer := handler.JSON(protocol.MessageRequestModes{MessageRequestModeMap: part})
		answer.Header = header.Of(protocol.AllModesResponse{Next: next})
		return answer, nil
	}
	all := h.Modes.All()
	if all == nil {
		all = map[string]map[string]*protocol.MessageRequestMode{}
	}
	return handler.JSON(protocol.MessageRequestModes{MessageRequestModeMap: all}), nil
}

// queuesOf returns the readable queues of a topic on all brokers, or nil if there is no such topic or no name server responds. The
// caller may sort them. Without name servers, and for LMQ topics, which are not registered, it returns those of this broker.
func (h *AssignHandler) queuesOf(ctx context.Context, topic string) []protocol.MessageQueue {
	cfg := h.Config.Load()
	if len(cfg.Names.Addrs) > 0 && !(cfg.Store.LMQ.Enable && protocol.IsLMQ(topic)) {
		r, err := h.Routes.GetRecent(ctx, topic, routeMaxAge)
		if err != nil {
			return nil
		}
		return slices.Clone(r.Read)
	}
	t := h.Topics.Get(topic)
	if t == nil || !protocol.CanRead(t.Perm) {
		return nil
	}
	var queues []protocol.MessageQueue
	for q := range handler.QueueIDs(ctx, t.ReadQueueNums) {
		queues = append(queues, protocol.MessageQueue{BrokerName: cfg.Identity.Name, QueueID: q, Topic: topic})
	}
	return queues
}
