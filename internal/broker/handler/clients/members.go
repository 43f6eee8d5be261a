// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Connected clients: GET_CONSUMER_LIST_BY_GROUP (38), GET_CONSUMER_CONNECTION_LIST (203), GET_PRODUCER_CONNECTION_LIST (204),
// GET_ALL_PRODUCER_INFO (328).
//
// Groups and topics: QUERY_TOPIC_CONSUME_BY_WHO (300), QUERY_TOPICS_BY_CONSUMER (343), QUERY_SUBSCRIPTION_BY_CONSUMER (345).

package clients

import (
	"maps"
	"slices"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/brokerconfig"
	"github.com/goddard-mq/goddard/internal/broker/handler"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/offset"
	"github.com/goddard-mq/goddard/internal/broker/view/groupview"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/kafkaname"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// MembersHandler serves the requests above.
type MembersHandler struct {
	View    *groupview.View
	Config  *config.Live[brokerconfig.Config]
	Groups  *group.Table
	Members *group.Members
	Offsets *offset.Table
	Gate    router.Gate
}

// List serves protocol.GetConsumerListByGroup.
func (h *MembersHandler) List(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.ConsumerGroupHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	consumers := h.Members.Consumers(req.ConsumerGroup)
	if consumers == nil {
		return handler.Refusal(protocol.SystemError, "no consumer for this group, "+req.ConsumerGroup), nil
	}
	// A paused member is left out. It then gives up its queues, and the other members take them.
	active := consumers.Active(h.Groups.Get(req.ConsumerGroup))
	answer := handler.JSON(protocol.ConsumerIDList{ConsumerIDList: active.ClientIDs()})
	answer.EmptyFields = true
	return answer, nil
}

// Consumers serves protocol.GetConsumerConnectionList.
func (h *MembersHandler) Consumers(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.ConsumerGroupHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	consumers := h.Members.Consumers(req.ConsumerGroup)
	if consumers == nil {
		return nil, protocol.Errorf(protocol.ConsumerNotOnline, "the consumer group[%s] not online", req.ConsumerGroup)
	}
	body := protocol.ConsumerConnection{
		ConnectionSet:    make([]protocol.Connection, 0, len(consumers.Members)),
		ConsumeFromWhere: consumers.From, ConsumeType: consumers.Type, MessageModel: consumers.Model,
		SubscriptionTable: maps.Clone(consumers.Subscriptions),
	}
	for _, m := range consumers.Members {
		body.ConnectionSet = append(body.ConnectionSet, connection(m))
	}
	remark := protocol.FitTable(body.SubscriptionTable)
	answer := handler.JSON(body)
	if consumers.Coordinated() {
		answer.Fields.Add(kafkaname.MembersField, "true")
	}
	answer.Remark = remark
	return answer, nil
}

func connection(c group.Client) protocol.Connection {
	return protocol.Connection{ClientAddr: c.Conn.RemoteAddr(), ClientID: c.ID, Language: c.Language, Version: c.Version}
}

// Producers serves protocol.GetProducerConnectionList.
func (h *MembersHandler) Producers(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.ProducerGroupHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	list := withoutProxies(h.Members.Producers(req.ProducerGroup))
	if len(list) == 0 {
		return nil, protocol.Errorf(protocol.SystemError, "the producer group[%s] not exist", req.ProducerGroup)
	}
	body := protocol.ProducerConnection{ConnectionSet: make([]protocol.Connection, 0, len(list))}
	for _, p := range list {
		body.ConnectionSet = append(body.ConnectionSet, connection(p.Client))
	}
	return handler.JSON(body), nil
}

// AllProducers serves protocol.GetAllProducerInfo.
func (h *MembersHandler) AllProducers(*remoting.Exchange) (*remoting.Command, error) {
	body := protocol.ProducerTable{Data: map[string][]protocol.ProducerInfo{}}
	for name, list := range h.Members.AllProducers() {
		for _, p := range withoutProxies(list) {
			body.Data[name] = append(body.Data[name], protocol.ProducerInfo{
				ClientID: p.ID, Language: p.Language, LastUpdateTimestamp: p.Seen.UnixMilli(),
				RemoteIP: "/" + p.Conn.RemoteAddr(), Version: p.Version,
			})
		}
	}
	remark := protocol.FitTable(body.Data)
	answer := handler.JSON(body)
	answer.Remark = remark
	return answer, nil
}

// GroupsOfTopic serves protocol.QueryTopicConsumeByWho.
func (h *MembersHandler) GroupsOfTopic(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.TopicGroupsHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	groups := h.View.GroupsOf(req.Topic)
	var departed []protocol.DepartedBacklog
	if t := h.View.Topics.Get(req.Topic); t != nil && req.Departed {
		groups = h.View.Readers.AwaitedGroups(req.Topic)
		departed = h.View.Readers.Departed(t)
	}
	count := len(groups) + len(departed)
	if guard, caller := h.Gate.Guard, auth.Caller(h.Gate.Caller(x)); guard.Confines(caller) {
		hidden := func(group string) bool { return !guard.May(caller, auth.Get|auth.Sub, auth.Group, group) }
		groups = slices.DeleteFunc(groups, hidden)
		departed = slices.DeleteFunc(departed, func(b protocol.DepartedBacklog) bool { return hidden(b.Group) })
	}
	incomplete := len(groups)+len(departed) < count
	if groups == nil {
		groups = []string{}
	}
	groups, remark := protocol.FitNames(groups)
	answer := handler.JSON(protocol.GroupList{
		GroupList:   groups,
		ReadInOrder: h.View.HasOrderlyGroup(req.Topic),
		Incomplete:  incomplete,
		Departed:    departed,
	})
	answer.Remark = remark
	return answer, nil
}

// TopicsOfGroup serves protocol.QueryTopicsByConsumer.
func (h *MembersHandler) TopicsOfGroup(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.GroupHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	topics := h.Offsets.TopicsOf(req.Group)
	if topics == nil {
		topics = []string{}
	}
	return handler.JSON(protocol.TopicList{BrokerAddr: h.Config.Load().Identity.Addr(), TopicList: topics}), nil
}

// Subscription serves protocol.QuerySubscriptionByConsumer.
func (h *MembersHandler) Subscription(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.GroupTopicHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	body := protocol.SubscriptionOfGroup{Group: req.Group, Topic: req.Topic}
	if consumers := h.Members.Consumers(req.Group); consumers != nil {
		body.SubscriptionData = consumers.Subscriptions[req.Topic]
	}
	return handler.JSON(body), nil
}
