// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

// SEND_REPLY_MESSAGE (324), SEND_REPLY_MESSAGE_V2 (325): the reply to a request message. It is pushed (326) to the client that
// sent the request, and with storeReplyMessageEnable also stored in <cluster>_REPLY_TOPIC.

import (
	"math/rand/v2"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/group"
	"github.com/goddard-mq/goddard/internal/broker/stats"
	"github.com/goddard-mq/goddard/internal/fairshare"
	"github.com/goddard-mq/goddard/internal/header"
	"github.com/goddard-mq/goddard/internal/message"
	"github.com/goddard-mq/goddard/internal/protocol"
	"github.com/goddard-mq/goddard/internal/remoting"
	"github.com/goddard-mq/goddard/internal/store"
)

// pushReplyTimeout is how long a client may take to answer the push.
const pushReplyTimeout = 10 * time.Second

// replyHandler serves 324 and 325, on the reply lane.
type replyHandler struct {
	*sendHandler
	producers *group.Members
	pushing   fairshare.Share // replies that were pushed, by the connection of their sender
}

// serve checks a reply, then pushes and stores it. The answer follows when the client has answered the push. Until then only
// the header of the answer is kept: a client that never answers must not fill the memory with replies.
func (h *replyHandler) serve(x *remoting.Exchange) (*remoting.Command, error) {
	s := newSending(h.sender)
	defer s.done()
	if err := s.decode(&x.Request); err != nil {
		return nil, err
	}
	if err := h.admit(); err != nil {
		return nil, err
	}
	s.cfg = h.cfg.Load()
	t, err := h.check(s, x)
	if err != nil {
		return s.refuse(err), nil
	}
	s.queueID = s.req.QueueID
	if s.queueID < 0 {
		s.queueID = rand.Int32N(max(t.WriteQueueNums, 1))
	}
	s.sent.read(s.req.Properties, &s.all)
	s.uniqueID = append(s.uniqueID[:0], s.sent.unique...)
	properties := message.AppendInMapOrder(nil,
		appendTracing(message.NormalizeProperties(nil, s.req.Properties, message.PropRegion, message.PropTraceOn), &s.cfg.Identity), nil)
	if !h.pushing.Take(x.Conn.ID(), s.cfg.Lanes.ReplyCapacity) {
		return nil, errTooManyPushed
	}
	r := &reply{
		handler: h, to: x.ReplyTo(), sender: x.Conn.ID(),
		message: store.Message{
			Topic: t.TopicName, QueueID: s.queueID, Flag: s.req.Flag, SysFlag: s.req.SysFlag,
			BornTimestamp: s.req.BornTimestamp, BornHost: x.Conn.RemoteAddrPort(), StoreHost: h.storeHost,
			ReconsumeTimes: s.req.ReconsumeTimes, Body: x.Request.Body, Properties: properties,
		},
		header: protocol.SendResponse{
			MessageID: []byte("0"), QueueID: s.queueID, Region: s.cfg.Identity.RegionID, TraceOn: s.cfg.Identity.TraceOn,
		},
	}
	r.unfinished.Store(2)
	h.push(r, &s.req)
	if !s.cfg.Send.StoreReplies {
		r.message = store.Message{}
		r.finish()
		return nil, nil
	}
	h.inFlight.Add(1)
	h.store.Append(&r.message, r)
	h.store.Commit()
	return nil, nil
}

var errTooManyPushed = &protocol.Error{Code: protocol.SystemBusy,
	Remark: "[OVERLOAD]system busy, start flow control for a while, too many replies wait for the clients that they were pushed to"}

// push sends the reply to the client that waits for it, and calls r.pushed when that client has answered.
func (h *replyHandler) push(r *reply, req *protocol.SendRequest) {
	client, named := message.FindProperty(r.message.Properties, message.PropReplyTo)
	if !named {
		r.pushed(protocol.Errorf(protocol.SystemError, "reply message properties[%s] is null", message.PropReplyTo))
		return
	}
	conn := h.producers.FindProducer(client)
	if conn == nil {
		r.pushed(protocol.Errorf(protocol.SystemError, "push reply message fail, channel of <%s> not found.", client))
		return
	}
	failed := protocol.Errorf(protocol.SystemError, "push reply message to %sfail.", client) // sic
	now := time.Now().UnixMilli()
	m := &r.message
	conn.Go(&remoting.Command{
		Code: protocol.PushReplyMessageToClient, Body: m.Body,
		Header: header.Of(protocol.PushReplyRequest{
			ProducerGroup: string(req.ProducerGroup), Topic: m.Topic,
			DefaultTopic: string(req.DefaultTopic), DefaultTopicQueueNums: req.DefaultTopicQueueNums,
			QueueID: m.QueueID, SysFlag: m.SysFlag, BornTimestamp: m.BornTimestamp, Flag: m.Flag,
			Properties:     string(message.AppendProperty(m.Properties[:len(m.Properties):len(m.Properties)], message.PropPushReplyTime, strconv.FormatInt(now, 10))),
			ReconsumeTimes: m.ReconsumeTimes, UnitMode: req.UnitMode,
			BornHost: m.BornHost.String(), StoreHost: m.StoreHost.String(), StoreTimestamp: now,
		}),
	}, pushReplyTimeout, func(answer *remoting.Command, err error) {
		if err != nil || answer.Code != protocol.Success {
			r.pushed(failed)
			return
		}
		r.pushed(nil)
	})
}

// reply is a reply message that is being pushed and stored.
type reply struct {
	handler    *replyHandler
	to         remoting.ReplyTo
	sender     uint64        // id of the connection that sent it
	message    store.Message // without body and properties as soon as it is stored
	answer     remoting.Command
	header     protocol.SendResponse
	unfinished atomic.Int32 // push and store
}

// pushed is called with the outcome of the push, which alone determines the response code: nil on success. It does not block.
func (r *reply) pushed(err *protocol.Error) {
	if err != nil {
		r.answer.Code, r.answer.Remark = err.Code, err.Remark
	}
	r.handler.pushing.Release(r.sender)
	r.finish()
}

// finish answers the sender when the reply is both pushed and stored.
func (r *reply) finish() {
	if r.unfinished.Add(-1) == 0 {
		r.answer.Header = &r.header
		r.to.Send(&r.answer)
	}
}

// Appended adds the ids to the answer, if the reply was stored (store.Waiter).
func (r *reply) Appended(a *store.Appended) {
	r.handler.inFlight.Add(-1)
	r.handler.count(r.message.Topic, r.message.QueueID, stats.Normal, a)
	if a.Status.Stored() {
		r.header.MessageID, r.header.QueueOffset = appendIDs(nil, r.message.StoreHost, a), a.QueueOffset
	}
	r.message = store.Message{}
}

// Flush answers the sender, unless the push is not finished (store.Waiter).
func (r *reply) Flush() { r.finish() }
