// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// This file handles SEND_REPLY_MESSAGE (324) and SEND_REPLY_MESSAGE_V2 (325), which carry the reply in a request-reply
// call. The broker pushes the reply with PUSH_REPLY_MESSAGE_TO_CLIENT (326) to the client that sent the request
// message. With storeReplyMessageEnable, it also stores the reply in <cluster>_REPLY_TOPIC.

package clients

import (
	"errors"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/brokerconfig"
	"github.com/goddard-mq/goddard/internal/broker/consume/longpoll/fairshare"
	"github.com/goddard-mq/goddard/internal/broker/produce"
	"github.com/goddard-mq/goddard/internal/broker/replica/role"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// pushReplyTimeout is how long the broker waits for a client to confirm that it has received the reply of a
// request-reply call.
const pushReplyTimeout = 10 * time.Second

const (
	// requesterWait is the longest time that the broker delays a reply message because the client that must receive it
	// is reconnecting. The time must be shorter than 3 s, after which the sender of the reply gives up.
	requesterWait = 2 * time.Second
	// requesterInterval is how often the broker checks whether a client that waits for a reply has reconnected.
	requesterInterval = 50 * time.Millisecond
)

// ReplyHandler serves SEND_REPLY_MESSAGE and SEND_REPLY_MESSAGE_V2. It runs on the worker goroutines for replies.
type ReplyHandler struct {
	Clock      store.Clock
	Config     *config.Live[brokerconfig.Config]
	Role       *role.Role
	Background *background.Group
	Sender     *produce.Sender
	Producers  *group.Members
	Relay      *ReplyRelay
	// pushing limits how many pushed replies may wait for a client's confirmation at the same time. The replies from
	// one sending connection can use at most half of the limit, so that other senders still have room.
	pushing fairshare.Share
}

// Serve checks a reply message, and pushes it to the client that waits for it. With storeReplyMessageEnable, it also
// stores the reply. The sender of the reply gets its response when both steps have ended.
func (h *ReplyHandler) Serve(x *remoting.Exchange) (*remoting.Command, error) {
	var req produce.Request
	if err := decodeSend(&req, x, false); err != nil {
		return nil, err
	}
	requester, _ := message.FindProperty(req.Properties, message.PropReplyTo)
	if h.isReconnecting(requester) && time.Since(x.Arrived) < requesterWait {
		// The client that waits for the reply is reconnecting, because its listener or master has changed.
		return nil, h.serveAfterReconnect(x, slices.Clone(requester))
	}
	// A broker that has just given up the master role cannot store the reply, but it still pushes the reply to the
	// waiting client. Forwarding or refusing the reply could lose it:
	//   - The waiting client may not be connected to the new master yet, so a forwarded reply might not reach it.
	//   - After a refusal, the sender tries other brokers. If they are on the same stopping server, they have given up
	//     the master role too. The sender could run out of retries before new masters are elected.
	pushOnly := h.Role.Resigned()
	m, result, err := h.Sender.PrepareReply(&req, pushOnly)
	if err != nil {
		return nil, err
	}
	if result.Header.Refused {
		return sendResponse(result), nil
	}
	cfg := h.Config.Load()
	if !h.pushing.Take(x.Conn.ID(), cfg.Pools.ReplyCapacity) {
		return nil, errTooManyPushed
	}
	r := &reply{handler: h, to: x.ReplyTo(), sender: x.Conn.ID(), result: result}
	r.unfinished.Store(2)
	h.push(x, r, &m, &req.SendRequest)
	if cfg.Send.StoreReplies && !pushOnly {
		h.Sender.StoreReply(&m, &result.Header, r.finish)
	} else {
		r.finish()
	}
	return nil, nil
}

// isReconnecting reports whether a client that is away will soon send a heartbeat. A 4.x client sends none on a new
// connection. A reply to it is refused at once, so that the sender has time to try the broker that got the request.
func (h *ReplyHandler) isReconnecting(clientID []byte) bool {
	version, away := h.Producers.ProducerAway(clientID)
	return away && version >= protocol.V5_0_0
}

// serveAfterReconnect delays a reply message until the client that must receive it has reconnected, but at most for
// requesterWait. The argument "requester" is that client's id. The method does not block: it starts a goroutine, which
// waits and then calls h.serve again.
func (h *ReplyHandler) serveAfterReconnect(x *remoting.Exchange, requester []byte) error {
	memory, ok := x.ReserveCopy()
	if !ok {
		return router.ErrNoMemory
	}
	if !h.Background.Begin() {
		memory.Release()
		return router.StopRefusal(x.Request.Version)
	}
	kept := x.Clone()
	go func() {
		defer h.Background.Done()
		defer memory.Release()
		for h.isReconnecting(requester) && time.Since(kept.Arrived) < requesterWait {
			if !sleep.For(h.Background.Ending(), requesterInterval) {
				kept.ReplyTo().Send(router.RefusalOf(router.StopRefusal(kept.Request.Version)))
				return
			}
		}
		resp, err := h.Serve(kept)
		if err != nil {
			resp = router.RefusalOf(err)
		}
		if resp != nil {
			kept.ReplyTo().Send(resp)
		}
	}()
	return nil
}

var errTooManyPushed = &protocol.Error{
	Code: protocol.SystemBusy,
	Remark: "[OVERLOAD]system busy, start flow control for a while, " +
		"too many replies wait for the clients that they were pushed to",
}

// push sends the reply to the client that waits for it. It calls r.pushed when that client has responded, or when the
// push has failed.
//
// While the broker waits for the client's response, it does not keep the reply in memory. So a client that never
// responds cannot fill the broker's memory. A relayed reply stays, and counts against the connection that has sent it.
func (h *ReplyHandler) push(x *remoting.Exchange, r *reply, m *store.Message, req *protocol.SendRequest) {
	client, named := message.FindProperty(m.Properties, message.PropReplyTo)
	if !named {
		r.pushed(protocol.Errorf(protocol.SystemError, "reply message properties[%s] is null", message.PropReplyTo))
		return
	}
	r.requester = string(client)
	now := h.Clock.Now().UnixMilli()
	properties := message.AppendProperty(slices.Clip(m.Properties), message.PropPushReplyTime,
		strconv.FormatInt(now, 10))
	head := &protocol.PushReplyRequest{
		ProducerGroup:         string(req.ProducerGroup),
		Topic:                 m.Topic,
		DefaultTopic:          string(req.DefaultTopic),
		DefaultTopicQueueNums: req.DefaultTopicQueueNums,
		QueueID:               m.QueueID,
		SysFlag:               m.SysFlag,
		BornTimestamp:         m.BornTimestamp,
		Flag:                  m.Flag,
		Properties:            string(properties),
		ReconsumeTimes:        m.ReconsumeTimes,
		UnitMode:              req.UnitMode,
		BornHost:              m.BornHost.String(),
		StoreHost:             m.StoreHost.String(),
		StoreTimestamp:        now,
	}
	conn := h.Producers.FindProducer(client)
	if conn == nil {
		h.relay(x, r, head, m.Body)
		return
	}
	CallClient(conn, pushRequest(head, m.Body), pushReplyTimeout, func(answer *remoting.Command, err error) {
		r.pushed(pushFailure(r.requester, answer, err))
	})
}

func pushRequest(head *protocol.PushReplyRequest, body []byte) *remoting.Command {
	return &remoting.Command{Code: protocol.PushReplyMessageToClient, Header: header.Of(head), Body: body}
}

// pushFailure returns the error for the sender of a reply whose push has ended with answer or err, or nil.
func pushFailure(client string, answer *remoting.Command, err error) *protocol.Error {
	switch {
	case errors.Is(err, budget.ErrNoMemory):
		return router.ErrNoMemory
	case errors.Is(err, errNoRequester):
		return requesterNotFound(client)
	case err != nil || answer.Code != protocol.Success:
		// The missing space before "fail" is deliberate: RocketMQ's text lacks it too.
		return protocol.Errorf(protocol.SystemError, "push reply message to %sfail.", client)
	}
	return nil
}

func requesterNotFound(client string) *protocol.Error {
	return protocol.Errorf(protocol.SystemError, "push reply message fail, channel of <%s> not found.", client)
}

// reply tracks the reply message of a request-reply call, while the broker pushes it to the waiting client and stores
// it.
type reply struct {
	handler *ReplyHandler
	to      remoting.ReplyTo
	sender  uint64 // the id of the connection that sent the reply
	result  *produce.Result
	// requester is the id of the client that waits for the reply.
	requester string
	// unfinished is the number of steps that have not ended yet. There are two steps: pushing the reply to the waiting
	// client, and storing the reply. At 0, the sender of the reply gets its response.
	unfinished atomic.Int32
}

// pushed records the outcome of pushing the reply to the client that waits for it. A nil error means success. It does
// not block.
//
// This outcome alone decides the response code for the sender of the reply. A failure to store the reply does not
// change the code.
func (r *reply) pushed(err *protocol.Error) {
	if err != nil {
		r.result.Code, r.result.Remark = err.Code, err.Remark
	}
	r.handler.pushing.Release(r.sender)
	r.finish()
}

// finish marks one of the two steps, pushing or storing the reply, as finished. The second call sends the response to
// the sender of the reply.
func (r *reply) finish() {
	if r.unfinished.Add(-1) == 0 {
		r.to.Send(sendResponse(r.result))
	}
}
