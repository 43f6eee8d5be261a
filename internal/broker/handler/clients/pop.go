// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// POP_MESSAGE (200050), ACK_MESSAGE (200051), PEEK_MESSAGE (200052), CHANGE_MESSAGE_INVISIBLETIME (200053), NOTIFICATION (200054),
// POLLING_INFO (200055), BATCH_ACK_MESSAGE (200151). Package pop does the work.
//
// Not supported: POP_ROLLBACK (200056), which concerns RocksDB; the long field names of a batch ack, which no client sends.

package clients

import (
	"errors"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/consume/pop"
	"github.com/goddard-mq/goddard/internal/broker/consume/pop/clientclock"
	"github.com/goddard-mq/goddard/internal/broker/handler"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// PopHandler serves the requests above. Acks run inline; requests that may read the disk run on the pull pool.
type PopHandler struct {
	Service *pop.Service
	Lite    *LiteHandler
	Members *group.Members
	Gate    router.Gate
	Clocks  *clientclock.Table
	// QuickRetries returns the setting protocol.QuickRetriesKey.
	QuickRetries func() bool
}

// identify adds the client id and the address of a classic client to its request, which names neither.
func (h PopHandler) identify(x *remoting.Exchange, group string, member *protocol.MemberFields, addr *string) {
	if member.MemberID == "" {
		member.MemberID = h.Members.Consumers(group).OnConn(x.Conn.ID())
	}
	if *addr == "" && router.IsForwarded(&x.Request) {
		*addr = h.Gate.Caller(x).Addr.String()
	}
}

// Inline returns a handler that leaves a request to its pool while the service may block.
func (h PopHandler) Inline(handle router.HandlerFunc) router.HandlerFunc {
	return func(x *remoting.Exchange) (*remoting.Command, error) {
		if !h.Service.Started() || x.Request.Code == protocol.ChangeMessageInvisibleTime && x.Request.Fields.Text("holder") != "" {
			return nil, router.ErrWouldBlock
		}
		return handle(x)
	}
}

// popPeer returns the client on a connection. One that does not read its responses gets no messages, which would wait in memory.
func popPeer(conn *remoting.Conn) pop.Peer { return popConn{conn} }

type popConn struct{ conn *remoting.Conn }

func (c popConn) String() string { return c.conn.RemoteAddr() }
func (c popConn) Gone() bool     { return c.conn.Closed() || c.conn.Backlogged() }

// forwardedPollTime is how long a request that a replica has forwarded waits at most, ms. The replica gives up after three seconds, and
// messages that were taken later would reach nobody.
const forwardedPollTime = 1000

func limitForwarded(x *remoting.Exchange, bornTime, pollTime *int64) {
	if router.IsForwarded(&x.Request) && *pollTime > forwardedPollTime {
		*bornTime, *pollTime = 0, forwardedPollTime
	}
}

// needsStoredTopics reports whether a client looks up the offsets of a response by the topic in each message. If a
// retry names its original topic, Java 5.0.0 drops the whole response. Java 5.1.0 to 5.1.2 drop it, or build wrong
// handles, if other messages of the same queue follow the retry.
func needsStoredTopics(req *remoting.Command) bool {
	return req.Language == remoting.LanguageJava && req.Version > 0 && req.Version < protocol.V5_1_3
}

// Pop serves protocol.PopMessage.
func (h PopHandler) Pop(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.PopHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	limitForwarded(x, &req.BornTime, &req.PollTime)
	h.identify(x, req.ConsumerGroup, &req.MemberFields, &req.ClientAddr)
	req.BornTime = h.Clocks.Correct(x.Conn, req.BornTime, x.Arrived)
	req.StoredTopics = needsStoredTopics(&x.Request)
	reply := x.ReplyTo()
	if req.PollTime > 0 {
		reply = reply.Held()
	}
	memory := x.Conn.Account().Reservation()
	h.Service.StartPop(&req, popPeer(x.Conn), &memory, func(r *protocol.PopResult, err error) {
		defer memory.Release()
		switch {
		case err != nil:
			reply.Send(router.RefusalOf(err))
		case len(r.Messages) == 0:
			reply.Send(&remoting.Command{Code: protocol.PollingTimeout, Remark: store.NoMessageInQueue.String(), Header: header.Of(&r.PopResponse)})
		default:
			r.SetHandles(r.Messages)
			reply.Send(&remoting.Command{Code: protocol.Success, Remark: store.Found.String(), Header: header.Of(&r.PopResponse), Body: r.Body})
		}
	})
	return nil, nil
}

// committedReply answers a request when its change is committed (pop.Waiter).
type committedReply struct {
	reply  remoting.ReplyTo
	answer *remoting.Command
}

func (c *committedReply) Committed(err error) {
	if err != nil {
		c.answer = router.RefusalOf(err)
	}
	c.reply.Queue(c.answer)
}

func (c *committedReply) Flush() { c.reply.Conn().Flush() }

// Ack serves protocol.AckMessage.
func (h PopHandler) Ack(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.AckHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	return nil, h.Service.StartAck(&req, popPeer(x.Conn), &committedReply{x.ReplyTo(), handler.OK})
}

// BatchAck serves protocol.BatchAckMessage.
func (h PopHandler) BatchAck(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.BatchAckBody
	if err := handler.DecodeBody(x, &req); err != nil && !errors.Is(err, handler.ErrNoBody) {
		return nil, err
	}
	if len(req.Acks) > 0 {
		return nil, h.Service.StartBatchAck(req.Acks, nil, &committedReply{x.ReplyTo(), handler.OK})
	}
	answer := new(remoting.Command)
	return nil, h.Service.StartBatchAck(req.Reported, &answer.Body, &committedReply{x.ReplyTo(), answer})
}

// ChangeInvisible serves protocol.ChangeMessageInvisibleTime.
func (h PopHandler) ChangeInvisible(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.ChangeInvisibleHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	if h.QuickRetries() && h.asksForRetry(x, &req) {
		req.InvisibleTime = min(req.InvisibleTime, protocol.QuickRetryDelay.Milliseconds())
	}
	resp := new(protocol.ChangeInvisibleResponse)
	answer := &remoting.Command{Code: protocol.Success, Header: header.Of(resp)}
	return nil, h.Service.StartChange(&req, popPeer(x.Conn), resp, &committedReply{x.ReplyTo(), answer})
}

// asksForRetry reports whether a change of the invisible time sets the delay of a retry, and does not gain time for a
// handler. A classic push consumer changes the time only after a failure, and takes it from a table of its own.
func (h PopHandler) asksForRetry(x *remoting.Exchange, req *protocol.ChangeInvisibleHeader) bool {
	members := h.Members.Consumers(req.ConsumerGroup)
	return req.Retry || (members.OnConn(x.Conn.ID()) != "" && members.Type == protocol.ConsumePassively)
}

// Peek serves protocol.PeekMessage.
func (h PopHandler) Peek(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.PeekHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	records, rest, err := h.Service.Peek(&req, popPeer(x.Conn), &x.Memory)
	if err != nil {
		return nil, err
	}
	answer := &remoting.Command{Code: protocol.Success, Remark: store.Found.String(), Header: header.Of(protocol.PopResponse{Rest: rest}), Body: records}
	if len(records) == 0 {
		answer.Code, answer.Remark = protocol.PullNotFound, store.NoMessageInQueue.String()
	}
	return answer, nil
}

// Notification serves protocol.Notification.
func (h PopHandler) Notification(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.NotificationHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	limitForwarded(x, &req.BornTime, &req.PollTime)
	if req.LiteClient != "" {
		return h.Lite.notification(x, &req)
	}
	h.identify(x, req.ConsumerGroup, &req.MemberFields, &req.ClientAddr)
	req.BornTime = h.Clocks.Correct(x.Conn, req.BornTime, x.Arrived)
	reply := x.ReplyTo().Held()
	h.Service.StartNotification(&req, popPeer(x.Conn), func(found bool, err error) { reply.Send(notificationAnswer(found, err)) })
	return nil, nil
}

func notificationAnswer(found bool, err error) *remoting.Command {
	full := errors.Is(err, pop.ErrPollingFull)
	if err != nil && !full {
		return router.RefusalOf(err)
	}
	return &remoting.Command{Code: protocol.Success, Header: header.Of(protocol.NotificationResponse{HasMessage: found, PollingFull: full})}
}

// PollingInfo serves protocol.PollingInfo.
func (h PopHandler) PollingInfo(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.PollingInfoHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	n, err := h.Service.Waiting(&req, popPeer(x.Conn))
	if err != nil {
		return nil, err
	}
	return &remoting.Command{Code: protocol.Success, Header: header.Of(protocol.PollingInfoResponse{Waiting: int32(n)})}, nil
}
