// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

// POP_LITE_MESSAGE (200070), LITE_SUBSCRIPTION_CTL (200071), and the requests of tools about lite topics (200074 to 200079). Package
// lite does the work. Messages are acknowledged with ACK_MESSAGE and its field liteTopic.
//
// Not supported: ACK_LITE_MESSAGE (200072), which nobody sends.

import (
	"context"
	"strconv"
	"strings"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/consume/lite"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// createLite creates the service for lite topics.
func (b *Broker) createLite(context.Context, *Deps) error {
	lmq := b.cfg.Load().Store.LMQ
	s := lite.New(lite.Deps{
		Logger: b.log, Topics: b.topics, Groups: b.groups, Offsets: b.offsets, Store: b.store, Enabled: lmq.Enable && lmq.Dispatch,
		Pop: b.popHere, Leads: b.role.Leads, Remove: b.state.RemoveTopics, Limit: b.shares.part.Table,
		Progress: func(group, queue string) lite.Progress { return b.view.LiteProgress(group, queue) },
	})
	b.Pop().OnAvailable(s.Available)
	b.offsets.OnLiteChange(s.Progressed)
	b.lite = s
	b.state.Add(state.Component{Name: "lite topics", Arrived: s.Arrived, Expired: s.Expired, QueuesRemoved: s.QueuesRemoved, RemoveGroup: s.RemoveGroup})
	return nil
}

// liteHandler serves the requests above.
type liteHandler struct {
	service     *lite.Service
	background  *background.Group
	nameServers *route.NameServers
	broker      string
	longPolls   *longPolls
}

func (b *Broker) newLiteHandler() *liteHandler {
	return &liteHandler{b.lite, b.background, b.nameServers, b.cfg.Load().Identity.Name, b.longPolls}
}

func (b *Broker) liteRoutes() []router.Route {
	s, h, l := b.lite, b.newLiteHandler(), b.pools
	ofTopic, ofGroup := router.Get.On(router.Topic).AtMaster(), router.Get.On(router.Group).AtMaster()
	return []router.Route{
		{Code: protocol.PopLiteMessage, Name: "pop lite", Access: popAccess, Handle: h.pop, Pool: l.pull},
		{Code: protocol.LiteSubscriptionCtl, Name: "lite subscription", Access: popAccess, Handle: h.subscribe, Pool: l.heartbeat},
		{Code: protocol.GetBrokerLiteInfo, Name: "lite topics of broker", Access: router.List.On(router.Topic), Handle: liteInfo(s.BrokerInfo), Pool: l.stats},
		{Code: protocol.GetParentTopicInfo, Name: "parent topic", Access: ofTopic, Handle: liteInfo(s.ParentInfo), Pool: l.stats},
		{Code: protocol.GetLiteTopicInfo, Name: "lite topic", Access: ofTopic, Handle: liteInfo(h.topicInfo), Pool: l.rebalance},
		{Code: protocol.GetLiteClientInfo, Name: "lite client", Access: ofGroup, Handle: b.withRightToParent(liteInfo(s.ClientInfo)), Pool: l.stats},
		{Code: protocol.GetLiteGroupInfo, Name: "lite group", Access: ofGroup, Handle: b.withRightToParent(liteInfo(s.GroupInfo)), Pool: l.stats},
		{Code: protocol.TriggerLiteDispatch, Name: "lite dispatch", Access: router.Update.On(router.Group).AtMaster(), Handle: h.dispatch, Pool: l.stats},
	}
}

func (h *liteHandler) pop(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.PopLiteHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	limitForwarded(x, &req.BornTime, &req.PollTime)
	return h.hold(x, func(ctx context.Context) *remoting.Command { return litePopAnswer(h.service.Pop(ctx, &req)) })
}

// notification serves a NOTIFICATION that names a client of lite topics.
func (h *liteHandler) notification(x *remoting.Exchange, req *protocol.NotificationHeader) (*remoting.Command, error) {
	return h.hold(x, func(ctx context.Context) *remoting.Command { return notificationAnswer(h.service.Await(ctx, req)) })
}

// hold lets a request wait for its answer on a goroutine of its own. The service limits their number.
func (h *liteHandler) hold(x *remoting.Exchange, answer func(context.Context) *remoting.Command) (*remoting.Command, error) {
	if x.Conn.Backlogged() {
		return nil, protocol.Errorf(protocol.PollingFull, "the connection has too many responses that are not read")
	}
	if !h.background.Begin() {
		return nil, router.StopRefusal(x.Request.Version)
	}
	reply := x.ReplyTo().Held()
	memory := x.Conn.Account().Reservation()
	ctx, cancel := context.WithCancel(budget.NewContext(x.Context(), &memory))
	remove := h.longPolls.addLite(x.Conn, cancel)
	go func() {
		defer remove()
		defer memory.Release()
		defer h.background.Done()
		defer cancel()
		defer context.AfterFunc(h.background.Ending(), cancel)()
		reply.Send(answer(ctx))
	}()
	return nil, nil
}

func litePopAnswer(r *protocol.PopResult, err error) *remoting.Command {
	if err != nil {
		return router.RefusalOf(err)
	}
	if len(r.Messages) == 0 {
		return &remoting.Command{Code: protocol.PollingTimeout, Remark: store.NoMessageInQueue.String(), Header: header.Of(&r.PopResponse)}
	}
	counts := make([]string, len(r.Messages))
	for i, m := range r.Messages {
		counts[i] = strconv.Itoa(int(m.Redeliveries))
	}
	r.OrderCountInfo = strings.Join(counts, ";")
	return &remoting.Command{Code: protocol.Success, Remark: store.Found.String(), Header: header.Of(&r.PopResponse), Body: r.Body}
}

func (h *liteHandler) subscribe(x *remoting.Exchange) (*remoting.Command, error) {
	var body protocol.LiteSubscriptions
	if len(x.Request.Body) > 0 {
		if err := decodeBody(x, &body); err != nil {
			return nil, err
		}
	}
	if len(body.Subscriptions) == 0 {
		return nil, protocol.Errorf(protocol.IllegalOperation, "the request has no subscriptions")
	}
	conn := x.Conn
	for i := range body.Subscriptions {
		id, group := body.Subscriptions[i].ClientID, body.Subscriptions[i].Group
		err := h.service.Subscribe(&body.Subscriptions[i], func(liteTopic string) {
			// If the client does not hear of it, it is told again when it repeats its subscriptions.
			_ = conn.Oneway(&remoting.Command{
				Code: protocol.NotifyUnsubscribeLite, Header: header.Of(protocol.LiteUnsubscribedHeader{ClientID: id, ConsumerGroup: group, LiteTopic: liteTopic}),
			})
		})
		if err != nil {
			return nil, err
		}
	}
	return okAnswer, nil
}

// liteInfo returns the handler that answers with the JSON of a result.
func liteInfo[T any](get func(*protocol.LiteInfoHeader) (*T, error)) router.HandlerFunc {
	return func(x *remoting.Exchange) (*remoting.Command, error) { return answerQuery(x, get) }
}

// topicInfo adds whether proxies choose this broker for the lite topic. Without a route, they have no other.
func (h *liteHandler) topicInfo(req *protocol.LiteInfoHeader) (*protocol.LiteTopicInfo, error) {
	info, err := h.service.TopicInfo(req)
	if err != nil {
		return nil, err
	}
	info.Responsible = true
	if data, err := route.Fetch(h.background.Ending(), h.nameServers, req.Parent); err == nil {
		if queues := route.New(req.Parent, data).Write; len(queues) > 0 {
			info.Responsible = queues[message.BucketOfKey(req.LiteTopic, int32(len(queues)))].BrokerName == h.broker
		}
	}
	return info, nil
}

func (h *liteHandler) dispatch(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.LiteInfoHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	return okAnswer, h.service.Dispatch(&req)
}
