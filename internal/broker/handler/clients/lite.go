// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// POP_LITE_MESSAGE (200070), LITE_SUBSCRIPTION_CTL (200071), and the requests of tools about lite topics (200074 to 200079). Package
// lite does the work. Messages are acknowledged with ACK_MESSAGE and its field liteTopic.
//
// Not supported: ACK_LITE_MESSAGE (200072), which nobody sends.

package clients

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/consume/lite"
	"github.com/goddard-mq/goddard/internal/broker/handler"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// LiteHandler serves the requests above.
type LiteHandler struct {
	Service     *lite.Service
	Background  *background.Group
	NameServers *route.NameServers
	Broker      string
	LongPolls   *LongPolls
	State       *state.State
}

// Pop serves protocol.PopLiteMessage.
func (h *LiteHandler) Pop(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.PopLiteHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	limitForwarded(x, &req.BornTime, &req.PollTime)
	return h.hold(x, func(ctx context.Context) *remoting.Command { return litePopAnswer(h.Service.Pop(ctx, &req)) })
}

// notification serves a NOTIFICATION that names a client of lite topics.
func (h *LiteHandler) notification(x *remoting.Exchange, req *protocol.NotificationHeader) (*remoting.Command, error) {
	return h.hold(x, func(ctx context.Context) *remoting.Command { return notificationAnswer(h.Service.Await(ctx, req)) })
}

// hold lets a request wait for its answer on a goroutine of its own. The service limits their number.
func (h *LiteHandler) hold(x *remoting.Exchange, answer func(context.Context) *remoting.Command) (*remoting.Command, error) {
	if x.Conn.Backlogged() {
		return nil, protocol.Errorf(protocol.PollingFull, "the connection has too many responses that are not read")
	}
	if !h.Background.Begin() {
		return nil, router.StopRefusal(x.Request.Version)
	}
	reply := x.ReplyTo().Held()
	memory := x.Conn.Account().Reservation()
	ctx, cancel := context.WithCancel(budget.NewContext(x.Context(), &memory))
	remove := h.LongPolls.addLite(x.Conn, cancel)
	go func() {
		defer remove()
		defer memory.Release()
		defer h.Background.Done()
		defer cancel()
		defer context.AfterFunc(h.Background.Ending(), cancel)()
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

// Subscribe serves protocol.LiteSubscriptionCtl.
func (h *LiteHandler) Subscribe(x *remoting.Exchange) (*remoting.Command, error) {
	var body protocol.LiteSubscriptions
	if len(x.Request.Body) > 0 {
		if err := handler.DecodeBody(x, &body); err != nil {
			return nil, err
		}
	}
	if len(body.Subscriptions) == 0 {
		return nil, protocol.Errorf(protocol.IllegalOperation, "the request has no subscriptions")
	}
	conn := x.Conn
	for i := range body.Subscriptions {
		id, group := body.Subscriptions[i].ClientID, body.Subscriptions[i].Group
		err := h.Service.Subscribe(&body.Subscriptions[i], func(liteTopic string) {
			// If the client does not hear of it, it is told again when it repeats its subscriptions.
			_ = conn.Oneway(&remoting.Command{
				Code: protocol.NotifyUnsubscribeLite, Header: header.Of(protocol.LiteUnsubscribedHeader{ClientID: id, ConsumerGroup: group, LiteTopic: liteTopic}),
			})
		})
		if err != nil {
			return nil, err
		}
	}
	// The next master must not give an exclusive lite topic back to its former subscriber. A repetition takes none over.
	changes := func(s protocol.LiteSubscription) bool { return s.Action != protocol.LiteReplace }
	if h.Service.Copied() && slices.ContainsFunc(body.Subscriptions, changes) {
		h.State.Barrier(handler.AnswerUnless(x, handler.OK))
		return nil, nil
	}
	return handler.OK, nil
}

// LiteInfo returns the handler that answers with the JSON of a result.
func LiteInfo[T any](get func(*protocol.LiteInfoHeader) (*T, error)) router.HandlerFunc {
	return func(x *remoting.Exchange) (*remoting.Command, error) { return handler.AnswerQuery(x, get) }
}

// TopicInfo adds whether proxies choose this broker for the lite topic. Without a route, they have no other.
func (h *LiteHandler) TopicInfo(req *protocol.LiteInfoHeader) (*protocol.LiteTopicInfo, error) {
	info, err := h.Service.TopicInfo(req)
	if err != nil {
		return nil, err
	}
	info.Responsible = true
	if data, err := route.Fetch(h.Background.Ending(), h.NameServers, req.Parent); err == nil {
		if queues := route.New(req.Parent, data).Write; len(queues) > 0 {
			info.Responsible = queues[message.BucketOfKey(req.LiteTopic, int32(len(queues)))].BrokerName == h.Broker
		}
	}
	return info, nil
}

// Dispatch serves protocol.TriggerLiteDispatch.
func (h *LiteHandler) Dispatch(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.LiteInfoHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	return handler.OK, h.Service.Dispatch(&req)
}
