// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

// This file handles SEND_MESSAGES (9310, Goddard only), with which the Go SDK sends the messages that wait for one
// topic at this broker. Package multisend has the format, and Sender.StartMerged stores the messages.
//
// The handler never blocks. It declines the messages that would have to wait, for example for the creation of their
// topic, and the client sends those again as single messages.

import (
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/access/quota"
	"github.com/goddard-mq/goddard/internal/access/quota/quotaroute"
	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/produce"
	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/multisend"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// mergeOffer holds the header field that tells a client that this broker accepts merged requests.
var mergeOffer = header.Fields{{Key: []byte(multisend.FieldOffer), Value: []byte("1")}}

// mergedHandler serves merged requests.
type mergedHandler struct {
	gate   router.Gate
	sender *produce.Sender
	quotas *quota.Limiter // may be nil
	// singles counts the responses to single sends. The result of each merged message is counted there too, so the
	// metrics of sends and refusals do not depend on whether clients merge.
	singles *routeMetrics
}

func (b *Broker) mergedRoute(d *Deps) router.Route {
	h := &mergedHandler{
		gate:    b.gate,
		sender:  b.sender,
		quotas:  d.Quotas,
		singles: b.metrics.requests.of(protocol.SendMessageV2),
	}
	return router.Route{
		Code:   protocol.SendMessages,
		Name:   "send merged",
		Access: router.Pub.On(router.Topic).AtMaster(),
		Rights: router.Rights{Topic: []string{multisend.FieldTopic}},
		Handle: h.serve,
	}
}

var mergedRequests = sync.Pool{New: func() any { return new(produce.MergedRequest) }}

func (h *mergedHandler) serve(x *remoting.Exchange) (*remoting.Command, error) {
	req := mergedRequests.Get().(*produce.MergedRequest)
	defer func() {
		clear(req.Messages)
		*req = produce.MergedRequest{Messages: req.Messages[:0]}
		mergedRequests.Put(req)
	}()
	if err := decodeMerged(req, x); err != nil {
		return nil, err
	}
	req.Addr = h.gate.BornHost(x)
	req.Quota, req.Refund = quotaroute.PerMessage(h.quotas, h.gate, x, req.Topic)

	reply := mergedReplies.Get().(*mergedReply)
	reply.to = x.ReplyTo()
	reply.arrived = x.Arrived
	reply.singles = h.singles
	reply.memory = x.Conn.Account().Reservation()
	if !reply.memory.GrowExact(len(req.Messages) * produce.MergedBytes) {
		reply.release()
		return nil, produce.ErrDeclined // small single sends are served even while memory is short
	}
	if err := h.sender.StartMerged(req, reply); err != nil {
		reply.release()
		return nil, err
	}
	return nil, nil
}

// decodeMerged decodes the request in x into req. The byte slices of req point into the buffer of x.
func decodeMerged(req *produce.MergedRequest, x *remoting.Exchange) error {
	if x.Request.IsOneway() {
		return protocol.Errorf(protocol.InvalidParameter,
			"SEND_MESSAGES cannot be a oneway request, because the broker may decline messages")
	}
	req.Origin = originOf(x, true)
	err := req.Decode(x.Request.Fields)
	if err == nil {
		req.Messages, err = multisend.DecodeMessages(req.Messages, x.Request.Body)
	}
	if err != nil {
		return protocol.Errorf(protocol.InvalidParameter, "invalid SEND_MESSAGES: %v", err)
	}
	return nil
}

// mergedReply builds and sends the response to a merged request. It implements produce.MergedReply.
type mergedReply struct {
	to       remoting.ReplyTo
	arrived  time.Time
	memory   budget.Reservation // for the state of the messages while they wait for the store
	singles  *routeMetrics
	stored   int64 // the number of results with the code SUCCESS
	response multisend.Response
	command  remoting.Command
}

var mergedReplies = sync.Pool{New: func() any { return new(mergedReply) }}

// Add implements produce.MergedReply.
func (r *mergedReply) Add(result *produce.Result) {
	r.response.Add((*multisend.Result)(result))
	switch result.Code {
	case protocol.Success:
		r.stored++
	case multisend.Declined: // it is counted when the client sends it again
	default:
		r.command = remoting.Command{Code: result.Code, Remark: result.Remark}
		r.singles.Answered(&r.command, remoting.Answer{Took: time.Since(r.arrived)})
	}
}

// Send implements produce.MergedReply. It returns r to the pool.
func (r *mergedReply) Send(many bool) {
	r.singles.success.ObserveMany(latencyBounds, r.stored*int64(time.Since(r.arrived)), r.stored)
	r.command = remoting.Command{Header: &r.response.Header, Body: r.response.Body}
	r.to.Queue(&r.command)
	flush(r.to, many)
	r.release()
}

func (r *mergedReply) release() {
	r.memory.Release()
	r.response.Reset()
	*r = mergedReply{response: r.response}
	mergedReplies.Put(r)
}
