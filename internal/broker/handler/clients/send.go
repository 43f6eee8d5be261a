// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// This file handles SEND_MESSAGE (10), SEND_MESSAGE_V2 (310) and SEND_BATCH_MESSAGE (320), for all client versions.
//
// A send usually runs on the goroutine that read the request. That goroutine decodes and checks the message, chooses
// the topic that stores it, and appends it to the log. The goroutine does not wait for the result. Instead, the store
// runs a callback when the message is written or synced, depending on the setting flushDiskType. The callback answers
// the client.
//
// A send that may block runs on the send pool. For example, a send blocks if it has
// to create a topic.
//
// RocketMQ's static topics are not supported.

package clients

import (
	"sync"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/admin/numbering"
	"github.com/goddard-mq/goddard/internal/broker/produce"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/multisend"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
	"github.com/goddard-mq/goddard/internal/wire/sequence"
)

// SendHandler serves sends of new messages.
type SendHandler struct {
	Gate        router.Gate
	Sender      *produce.Sender
	Connections *Connections
	Topics      *topic.Table
}

// ServeInline handles a request on the goroutine that read it. If the request would block, ServeInline returns
// router.ErrWouldBlock.
func (h *SendHandler) ServeInline(x *remoting.Exchange) (*remoting.Command, error) {
	return h.serve(x, true)
}

// ServeOnPool runs on a worker goroutine, where it may block. It handles a request for which ServeInline returned
// router.ErrWouldBlock.
func (h *SendHandler) ServeOnPool(x *remoting.Exchange) (*remoting.Command, error) {
	return h.serve(x, false)
}

func (h *SendHandler) serve(x *remoting.Exchange, inline bool) (*remoting.Command, error) {
	var req produce.Request
	if err := decodeSend(&req, x, inline); err != nil {
		return nil, err
	}
	if err := h.checkNumbers(x, &req); err != nil {
		return nil, err
	}
	h.Connections.recognizeProducer(x, &req.SendRequest)
	req.Addr = h.Gate.BornHost(x)
	req.MayWait = x.Large
	w := sendWaiters.Get().(*sendWaiter)
	w.reply = x.ReplyTo()
	w.offer = mergeOffer(&x.Request)
	refused, err := h.Sender.Start(&req, &w.pending, w)
	if refused == nil && err == nil {
		return nil, nil
	}
	w.release()
	if err != nil {
		return nil, routerError(err)
	}
	return sendResponse(refused), nil
}

// checkNumbers refuses a batch whose sender has chosen the queue by numbers that the topic does not have. Only a batch
// with such numbers can be sequenced, so a client that passes on a received message never repeats its sequence.
func (h *SendHandler) checkNumbers(x *remoting.Exchange, req *produce.Request) error {
	if !req.Batch {
		return nil
	}
	used, named := x.Request.Fields.Get(numbering.Field)
	if !named {
		return nil
	}
	if t := h.Topics.GetBytes(req.Topic); t == nil || !numbering.Agree(t.Attributes, string(used)) {
		return protocol.Errorf(protocol.TopicNotExist, "topic %.255s: %v", req.Topic, protocol.ErrNumbersChanged)
	}
	req.NoIDs = true
	req.Sequenced = req.SysFlag&message.FlagSequenced != 0
	_, req.MayOvertake = x.Request.Fields.Get(sequence.FieldMayOvertake)
	return nil
}

// decodeSend decodes the request in x into req. The byte slices of req point into the buffer of x.
func decodeSend(req *produce.Request, x *remoting.Exchange, inline bool) error {
	cmd := &x.Request
	req.Origin = originOf(x, inline)
	req.OwnClient = cmd.Flag&multisend.FlagAsk != 0
	req.Body = cmd.Body
	req.Oneway = cmd.IsOneway()
	if cmd.Code == protocol.SendMessage || cmd.Code == protocol.SendReplyMessage {
		return req.DecodeV1(cmd.Fields)
	}
	return req.DecodeV2(cmd.Fields)
}

func originOf(x *remoting.Exchange, inline bool) produce.Origin {
	return produce.Origin{
		Addr:    x.Conn.RemoteAddrPort(),
		Version: x.Request.Version,
		Arrived: x.Arrived,
		User:    x.User,
		Inline:  inline,
		Conn:    x.Conn,
	}
}

func sendResponse(r *produce.Result) *remoting.Command {
	return &remoting.Command{Code: r.Code, Remark: r.Remark, Header: &r.Header}
}

// sendWaiter answers a send when the store reports that the message is stored. It is a callback, so no goroutine has to
// block while the store works.
type sendWaiter struct {
	pending produce.Pending
	reply   remoting.ReplyTo
	offer   header.Fields // see SendHandler.mergeOffer
}

var _ store.Waiter = (*sendWaiter)(nil)

var sendWaiters = sync.Pool{New: func() any { return new(sendWaiter) }}

// sendAnswer is a reusable buffer in which the response to a send is built.
type sendAnswer struct {
	command remoting.Command
	result  produce.Result
}

var sendAnswers = sync.Pool{New: func() any { return new(sendAnswer) }}

// maxKeptIDs keeps large buffers out of the pool sendAnswers. A sendAnswer is reused only if its buffer for message ids
// has at most this many bytes.
const maxKeptIDs = 4 << 10

// Appended implements store.Waiter. It adds the response to the connection's output, which Flush writes later.
func (w *sendWaiter) Appended(a *store.Appended) {
	r := sendAnswers.Get().(*sendAnswer)
	w.pending.Finish(a, &r.result)
	r.command = remoting.Command{Code: r.result.Code, Remark: r.result.Remark, Header: &r.result.Header}
	r.command.Fields = w.offer
	w.reply.Queue(&r.command)
	if cap(r.result.Header.MessageID) <= maxKeptIDs {
		sendAnswers.Put(r)
	}
}

// Flush implements store.Waiter. It writes the queued response to the connection, and returns w to the pool.
func (w *sendWaiter) Flush() {
	flush(w.reply, w.pending.Many())
	w.release()
}

func (w *sendWaiter) release() {
	w.reply = remoting.ReplyTo{}
	sendWaiters.Put(w)
}
