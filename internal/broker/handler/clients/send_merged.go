// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// This file handles merged requests (SEND_MESSAGES, 9310, Goddard only). When the Go SDK has several messages to send
// to the same topic and broker, it can merge them into one such request. Unlike in a batch, each message has its own
// queue and its own result. Package multisend defines the format, and Sender.StartMerged stores the messages.
//
// The handler never blocks. If a message would have to wait, for example for the creation of its topic, the handler
// does not store it, and answers with the code multisend.Declined. The client then sends that message again in a
// separate request. Only a series may block, so it runs on the send pool.

package clients

import (
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/access/activity"
	"github.com/goddard-mq/goddard/internal/access/quota"
	"github.com/goddard-mq/goddard/internal/access/quota/quotaroute"
	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/produce"
	"github.com/goddard-mq/goddard/internal/broker/view/brokermetrics"
	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/multisend"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// offer is added to the response to an ordinary send. It tells the client that it may combine several sends to this
// broker into one SEND_MESSAGES request, and up to which size.
var offer = multisend.Offer(multisend.MaxBytes)

// mergeOffer returns the offer for the response to a send, or nil if the client has not asked for one.
func mergeOffer(req *remoting.Command) header.Fields {
	if req.Flag&multisend.FlagAsk == 0 {
		return nil
	}
	return offer
}

// MergedHandler serves SEND_MESSAGES, the request that carries several independent messages for one topic.
type MergedHandler struct {
	Gate   router.Gate
	Sender *produce.Sender
	Quotas *quota.Limiter // may be nil
	// SendMetrics holds the metrics of ordinary sends (SEND_MESSAGE_V2). Each message of a SEND_MESSAGES request counts
	// there as one send. So the numbers do not depend on whether clients combine their messages.
	SendMetrics *brokermetrics.Route
}

var mergedRequests = sync.Pool{New: func() any { return new(produce.MergedRequest) }}

// ServeInline serves protocol.SendMessages on the goroutine that read it. For a series, it returns router.ErrWouldBlock.
func (h *MergedHandler) ServeInline(x *remoting.Exchange) (*remoting.Command, error) {
	if multisend.IsSeries(x.Request.Body) {
		return nil, router.ErrWouldBlock
	}
	return h.serve(x, true)
}

// ServeOnPool serves protocol.SendMessages on a goroutine that may block.
func (h *MergedHandler) ServeOnPool(x *remoting.Exchange) (*remoting.Command, error) {
	return h.serve(x, false)
}

func (h *MergedHandler) serve(x *remoting.Exchange, inline bool) (*remoting.Command, error) {
	req := mergedRequests.Get().(*produce.MergedRequest)
	defer func() {
		clear(req.Messages)
		*req = produce.MergedRequest{Messages: req.Messages[:0]}
		mergedRequests.Put(req)
	}()
	if err := decodeMerged(req, x, inline); err != nil {
		return nil, err
	}
	req.Addr = h.Gate.BornHost(x)
	req.Quota, req.Refund = quotaroute.PerMessage(h.Quotas, h.Gate, x, req.Topic)

	reply := mergedReplies.Get().(*mergedReply)
	reply.to = x.ReplyTo()
	reply.arrived = x.Arrived
	reply.sendMetrics = h.SendMetrics
	reply.actor = h.Gate.Actor(x)
	reply.topic = append(reply.topic, req.Topic...)
	reply.memory = x.Conn.Account().Reservation()
	if !reply.memory.GrowExact(len(req.Messages) * produce.MergedBytes) {
		reply.release()
		// Memory is short, so decline the merged request. The client then sends each message separately. That can still
		// succeed, because the broker keeps a reserve of memory for small requests.
		return nil, produce.ErrDeclined
	}
	if err := h.Sender.StartMerged(req, reply); err != nil {
		reply.release()
		return nil, err
	}
	return nil, nil
}

// decodeMerged decodes the request in x into req. The byte slices of req point into the buffer of x.
func decodeMerged(req *produce.MergedRequest, x *remoting.Exchange, inline bool) error {
	if x.Request.IsOneway() {
		return protocol.Errorf(protocol.InvalidParameter,
			"SEND_MESSAGES cannot be a oneway request, because the broker may decline messages")
	}
	req.Origin = originOf(x, inline)
	req.Series = multisend.IsSeries(x.Request.Body)
	err := req.Decode(x.Request.Fields)
	if err == nil {
		req.Messages, err = multisend.DecodeMessages(req.Messages, x.Request.Body)
	}
	if err != nil {
		return protocol.Errorf(protocol.InvalidParameter, "invalid SEND_MESSAGES: %v", err)
	}
	return nil
}

// mergedReply builds and sends the response to SEND_MESSAGES, the request that carries several independent messages. It
// implements produce.MergedReply.
type mergedReply struct {
	to          remoting.ReplyTo
	arrived     time.Time
	memory      budget.Reservation // reserves memory for the request's messages until the response is sent
	sendMetrics *brokermetrics.Route
	stored      int64 // the number of results with the code SUCCESS
	actor       activity.Actor
	topic       []byte
	withID      int // the number of messages that are in the log, even if not durably
	response    multisend.Response
	command     remoting.Command
}

var mergedReplies = sync.Pool{New: func() any { return new(mergedReply) }}

// Add appends the result of one message to the response, and counts it for the metrics. It implements
// produce.MergedReply.
func (r *mergedReply) Add(result *produce.Result) {
	r.response.Add((*multisend.Result)(result))
	if len(result.Header.MessageID) > 0 {
		r.withID++
	}
	switch result.Code {
	case protocol.Success:
		r.stored++
	case multisend.Declined: // not counted now, because the client will send this message again
	default:
		r.command = remoting.Command{Code: result.Code, Remark: result.Remark}
		r.sendMetrics.Answered(&r.command, remoting.Answer{Took: time.Since(r.arrived)})
	}
}

// Send sends the response with the results of all messages, and returns r to the pool. It implements
// produce.MergedReply.
//
// If the caller has many more responses to write, it sets manyResponses. Another goroutine then does the write, which
// saves the caller a system call.
func (r *mergedReply) Send(manyResponses bool) {
	r.sendMetrics.Succeeded(r.stored, time.Since(r.arrived))
	r.actor.Add(activity.Send, r.topic, r.withID)
	r.command = remoting.Command{Header: &r.response.Header, Body: r.response.Body}
	r.to.Queue(&r.command)
	flush(r.to, manyResponses)
	r.release()
}

func (r *mergedReply) release() {
	r.memory.Release()
	r.response.Reset()
	*r = mergedReply{response: r.response, topic: r.topic[:0]}
	mergedReplies.Put(r)
}
