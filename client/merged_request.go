// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/multisend"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// mergedRequest is a request that carries the messages of several sends and waits for its response. Only the first
// attempt of a send can be part of a merged request.
type mergedRequest struct {
	p      *Producer
	box    *outbox
	addr   string
	header multisend.Header
	// sends[i] is the send of the request's message i, or nil once that send has an outcome. The broker's response, a
	// cancellation and a timeout can race to set the outcome. Each calls Swap(nil), so only the first gets the send.
	sends []atomic.Pointer[asyncSend]
}

// mergeBuffer is the reusable memory in which a request is encoded, or a response is decoded.
type mergeBuffer struct {
	body    []byte
	results []multisend.Result
}

var mergeBuffers = sync.Pool{New: func() any { return new(mergeBuffer) }}

// writeMerged adds one request with the given sends to the write buffer of their connection. It does not block.
func writeMerged(box *outbox, sends []*asyncSend) {
	first := sends[0]
	r := &mergedRequest{
		p:    first.p,
		box:  box,
		addr: first.trip.addr,
		header: multisend.Header{
			ProducerGroup: first.out.header.ProducerGroup,
			Topic:         first.out.header.Topic,
			BrokerName:    readOnly(first.queue.Broker),
		},
		sends: make([]atomic.Pointer[asyncSend], len(sends)),
	}
	buffer := mergeBuffers.Get().(*mergeBuffer)
	defer mergeBuffers.Put(buffer)
	buffer.body = buffer.body[:0]
	deadline := first.attemptDeadline
	for i, a := range sends {
		m := a.message()
		buffer.body = multisend.AppendMessage(buffer.body, &m)
		a.refs.Store(2)
		r.sends[i].Store(a)
		if a.attemptDeadline.After(deadline) {
			deadline = a.attemptDeadline
		}
	}
	req := &remoting.Command{Code: protocol.SendMessages, Header: &r.header, Body: buffer.body}
	if _, err := first.trip.conn.Begin(r.p.cfg.cluster.credentials.sign(req), deadline, r.answered); err != nil {
		for _, a := range sends {
			a.resumeUnsent()
		}
		return
	}
	for i, a := range sends {
		r.watch(i, a, deadline)
		a.dropRef()
	}
}

// deadlineSlack is how late a message in a merged request may time out. This tolerance lets messages share the timeout
// of their request, so that they need no timers of their own.
//
// The request times out at the latest deadline of its messages. Suppose that this is after 1000 ms:
//   - A message with a deadline at 995 ms shares that timeout. It fails 5 ms late, which is within deadlineSlack.
//   - A message with a deadline at 900 ms would fail 100 ms late. That exceeds deadlineSlack, so it gets its own timer.
const deadlineSlack = 10 * time.Millisecond

// watch makes message i fail as soon as its context ends or its attempt times out, even if the other messages of the
// request keep waiting. requestDeadline is the time at which the whole request times out.
func (r *mergedRequest) watch(i int, a *asyncSend, requestDeadline time.Time) {
	if ctx := a.call.ctx; ctx.Done() != nil {
		a.unwatch = context.AfterFunc(ctx, func() { r.fail(i, ctx.Err()) })
	}
	// A message whose deadline is close to that of the request needs no timer. It times out together with the request.
	if requestDeadline.Sub(a.attemptDeadline) > deadlineSlack {
		a.timer = time.AfterFunc(time.Until(a.attemptDeadline), func() { r.fail(i, remoting.ErrTimeout) })
	}
}

// fail makes the attempt to send message i fail with the given cause. It does nothing if a response, a timeout or a
// cancellation has already ended that attempt. The request is not withdrawn, so the broker may still store the message.
func (r *mergedRequest) fail(i int, cause error) {
	if a := r.sends[i].Swap(nil); a != nil {
		a.answered(nil, fmt.Errorf("%s: %w", r.addr, cause))
	}
}

// answered is the callback that receives the response to the request, or its error. It must not block. resp is valid
// only during the call.
func (r *mergedRequest) answered(resp *remoting.Command, err error) {
	switch {
	case err == nil && resp.Code == protocol.Success:
		r.passResults(resp)
	case err == nil && resp.Code == multisend.Declined:
		// The broker has declined the merged request, so send each message again in a request of its own. This can
		// happen on a connection that has accepted merged requests before. For example:
		//  1. The client is connected to a Goddard server that is not the master, and that forwards sends to the
		//     master.
		//  2. A failover elects a new master.
		//  3. The new master runs an earlier release, which has no merged requests.
		r.p.merger.withdrawOffer(r.box, string(r.header.BrokerName))
		r.each(func(_ int, a *asyncSend) { a.decline() })
	default:
		r.each(func(_ int, a *asyncSend) { a.answered(resp, err) })
	}
}

// each calls f for every send in r.sends that is still waiting for its result. i is the send's index in r.sends.
//
// A send is removed from r.sends before f gets it, so a timeout or a cancellation can no longer reach it. Therefore f
// must give the send an outcome, for example by calling a.answered or a.decline.
func (r *mergedRequest) each(f func(i int, a *asyncSend)) {
	for i := range r.sends {
		if a := r.sends[i].Swap(nil); a != nil {
			f(i, a)
		}
	}
}

// passResults gives each send its result from the response.
func (r *mergedRequest) passResults(resp *remoting.Command) {
	buffer := mergeBuffers.Get().(*mergeBuffer)
	defer mergeBuffers.Put(buffer)
	buffer.results = slices.Grow(buffer.results[:0], len(r.sends))[:len(r.sends)]
	results := buffer.results
	defer clear(results)
	if err := multisend.DecodeResults(results, resp.Fields, resp.Body); err != nil {
		r.each(func(_ int, a *asyncSend) { a.answered(nil, err) })
		return
	}
	r.p.s.noteForwarded(r.addr, resp)
	now := time.Now()
	r.each(func(i int, a *asyncSend) {
		result := &results[i]
		switch {
		case result.Code == multisend.Declined:
			a.decline()
		case result.Code == protocol.Success && a.setResult(resp, &result.Header, now):
			a.dropRef()
		default:
			single := remoting.Command{Code: result.Code, Remark: result.Remark, Fields: header.Collect(&result.Header)}
			a.answered(&single, nil)
		}
	})
}
