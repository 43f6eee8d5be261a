// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

// Connected clients: GET_CONSUMER_LIST_BY_GROUP (38), GET_CONSUMER_CONNECTION_LIST (203), GET_PRODUCER_CONNECTION_LIST (204),
// GET_ALL_PRODUCER_INFO (328).
//
// Groups and topics: QUERY_TOPIC_CONSUME_BY_WHO (300), QUERY_TOPICS_BY_CONSUMER (343), QUERY_SUBSCRIPTION_BY_CONSUMER (345).

import (
	"maps"

	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/offset"
	"github.com/goddard-mq/goddard/internal/broker/view/groupview"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// membersHandler serves the requests above.
type membersHandler struct {
	view    *groupview.View
	cfg     *config.Live[Config]
	groups  *group.Table
	members *group.Members
	offsets *offset.Table
}

func (h *membersHandler) list(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.ConsumerGroupHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	consumers := h.members.Consumers(req.ConsumerGroup)
	if consumers == nil {
		return refusal(protocol.SystemError, "no consumer for this group, "+req.ConsumerGroup), nil
	}
	// A paused member is left out. It then gives up its queues, and the other members take them.
	active := consumers.Active(h.groups.Get(req.ConsumerGroup))
	answer := jsonAnswer(protocol.ConsumerIDList{ConsumerIDList: active.ClientIDs()})
	answer.EmptyFields = true
	return answer, nil
}

func (h *membersHandler) consumers(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.ConsumerGroupHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	consumers := h.members.Consumers(req.ConsumerGroup)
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
	answer := jsonAnswer(body)
	answer.Remark = remark
	return answer, nil
}

func connection(c group.Client) protocol.Connection {
	return protocol.Connection{ClientAddr: c.Conn.RemoteAddr(), ClientID: c.ID, Language: c.Language, Version: c.Version}
}

func (h *membersHandler) producers(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.ProducerGroupHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	list := withoutProxies(h.members.Producers(req.ProducerGroup))
	if len(list) == 0 {
		return nil, protocol.Errorf(protocol.SystemError, "the producer group[%s] not exist", req.ProducerGroup)
	}
	body := protocol.ProducerConnection{ConnectionSet: make([]protocol.Connection, 0, len(list))}
	for _, p := range list {
		body.ConnectionSet = append(body.ConnectionSet, connection(p.Client))
	}
	return jsonAnswer(body), nil
}

func (h *membersHandler) allProducers(*remoting.Exchange) (*remoting.Command, error) {
	body := protocol.ProducerTable{Data: map[string][]protocol.ProducerInfo{}}
	for name, list := range h.members.AllProducers() {
		for _, p := range withoutProxies(list) {
			body.Data[name] = append(body.Data[name], protocol.ProducerInfo{
				ClientID: p.ID, Language: p.Language, LastUpdateTimestamp: p.Seen.UnixMilli(),
				RemoteIP: "/" + p.Conn.RemoteAddr(), Version: p.Version,
			})
		}
	}
	remark := protocol.FitTable(body.Data)
	answer := jsonAnswer(body)
	answer.Remark = remark
	return answer, nil
}

func (h *membersHandler) groupsOfTopic(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.TopicHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	groups := h.view.GroupsOf(req.Topic)
	if groups == nil {
		groups = []string{}
	}
	groups, remark := protocol.FitNames(groups)
	answer := jsonAnswer(protocol.GroupList{GroupList: groups, ReadInOrder: h.view.HasOrderlyGroup(req.Topic)})
	answer.Remark = remark
	return answer, nil
}

func (h *membersHandler) topicsOfGroup(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.GroupHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	topics := h.offsets.TopicsOf(req.Group)
	if topics == nil {
		topics = []string{}
	}
	return jsonAnswer(protocol.TopicList{BrokerAddr: h.cfg.Load().Identity.addr(), TopicList: topics}), nil
}

func (h *membersHandler) subscription(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.GroupTopicHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	body := protocol.SubscriptionOfGroup{Group: req.Group, Topic: req.Topic}
	if consumers := h.members.Consumers(req.Group); consumers != nil {
		body.SubscriptionData = consumers.Subscriptions[req.Topic]
	}
	return jsonAnswer(body), nil
}
