// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

// As long as nothing fails, a message that is sent with SendAsync needs no goroutine of its own:
//
//  1. SendAsync encodes the request into the write buffer of the connection to the broker.
//  2. The flusher, a goroutine of the producer, writes all requests in that buffer with one system call. The broker
//     reads, stores and answers these requests together.
//  3. The goroutine that reads the connection decodes the response.
//  4. The producer's callback queue runs the callback that the application has passed to SendAsync.
//
// Goddard's brokers accept merged requests, which carry the messages of several sends. For these
// brokers, merge.go replaces steps 1 and 2: it combines the messages into one request, and writes that request.
//
// In both cases, the broker treats each message as if it came from Send. It checks the message, counts it in quotas and
// metrics, and returns a result for it.
//
// If a message has to wait for a route, a connection or a retry, it gets a goroutine, which runs the same code as Send.

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/transport/bornhost"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// asyncCall describes one call of SendAsync. Send also uses an asyncCall when its message may share a request with
// other messages (see Producer.sendMerged).
type asyncCall struct {
	ctx    context.Context
	done   func(SendResult, error)
	period *flushPeriod
	traced bool // whether the tracers were told about the start of the send
	// finished is nil for SendAsync. For Send, it has room for the result.
	finished chan finishedCall
}

// async reports whether the call is one of SendAsync.
func (c *asyncCall) async() bool { return c.finished == nil }

// finishedCall is a call with its result.
type finishedCall struct {
	asyncCall
	result SendResult
	err    error
}

// complete passes on the result of one send. It does not block.
func (p *Producer) complete(c asyncCall, res SendResult, err error) {
	p.completeAll([]finishedCall{{c, res, err}})
}

// completeAll passes on the results of sends. For a call of Send, it wakes the waiting caller. For a call of SendAsync,
// it stops counting the send towards the MaxInFlight limit, and queues the application's callback.
//
// The method does not block. It may overwrite the elements of calls, but does not keep the slice.
func (p *Producer) completeAll(calls []finishedCall) {
	async := calls[:0]
	for i := range calls {
		c := &calls[i]
		if !c.async() {
			c.finished <- *c
			continue
		}
		// Stop counting this send towards MaxInFlight before the application's callback runs. The callback may send the
		// next message, and a send that has already finished must not hold that message up.
		p.inFlight.end()
		async = append(async, *c)
	}
	p.callbacks.add(async...)
}

// report passes the result of a SendAsync call to the producer's tracing hooks, and then to the application's callback.
func (p *Producer) report(c finishedCall) {
	// Tell Producer.Flush and Producer.Close, which wait for all earlier calls of SendAsync, that this call has ended.
	// The statement is deferred so that it also runs if the application's callback calls runtime.Goexit.
	defer c.period.calls.Done()
	if c.traced {
		for _, tracer := range p.cfg.tracers {
			tracer.SendEnd(c.ctx, c.result, c.err)
		}
	}
	if c.done != nil {
		c.done(c.result, c.err)
	}
}

// firstAttempt records how far SendAsync got in its first attempt to send a message. If that attempt does not succeed,
// a new goroutine continues the send from this record, with the same retries as Producer.Send.
type firstAttempt struct {
	queue Queue
	// trip describes the round trip to the broker: the connection that was used, and the response or error. trip.conn
	// is nil if the request was not sent.
	trip trip
}

// asyncSend holds the state of the first attempt to send a message with SendAsync. If the attempt succeeds, or if the
// message joins a mergedRequest, the asyncSend goes back into a sync.Pool and is reused for another message.
type asyncSend struct {
	firstAttempt
	p       *Producer
	call    asyncCall
	out     outgoing
	request remoting.Command
	route   *route.Route
	// selected is the queue that the sharding key has selected. It is zero if the message may go to any queue.
	selected Queue
	deadline time.Time
	// attemptDeadline is when the first attempt times out. To leave time for a retry, it can be earlier than the
	// deadline of the whole send.
	attemptDeadline time.Time
	result          SendResult
	noWait          bool // a copy of Message.NoWait
	mergedSize      int  // the number of bytes that the message takes in a merged request, or unmergeable
	// anyQueue is true if round robin chooses the queue, and not a sharding key or deduplication.
	anyQueue bool
	turn     uint32 // the turn of round robin that has chosen the queue
	// unwatch cancels the context.AfterFunc that fails this send when the caller's context ends. It is nil if that
	// context can never be canceled.
	unwatch func() bool

	// refs counts the events that must still happen before the send may complete or be retried. It starts at 2, for
	// these two events, which may happen in either order:
	//   - The message has been copied to the connection's write buffer.
	//   - The response or an error has arrived.
	//
	// Waiting for the second event is not enough, because a timeout can arrive during the copying. If the send
	// completed then, the application could overwrite the message body while it is still being copied.
	refs atomic.Int32
	// onAnswer caches a method value (asyncSend.answered). Creating a method value allocates memory, so the value is
	// created once and reused for each message.
	onAnswer func(*remoting.Command, error)
}

var asyncSends sync.Pool

func newAsyncSend() *asyncSend {
	a, _ := asyncSends.Get().(*asyncSend)
	if a == nil {
		a = new(asyncSend)
		a.onAnswer = a.answered
	}
	return a
}

// sendUnbatched immediately starts to send m, and does not block. It does not wait for other messages to fill a batch.
//
// If sendUnbatched returns an error, the caller must report that error. Otherwise the send will report its own result,
// by calling Producer.complete.
func (p *Producer) sendUnbatched(c asyncCall, m *Message) *Error {
	now := time.Now()
	var buffer [usualPropertyBytes]byte
	e, properties, err := p.cfg.encode(m, now, buffer[:])
	if err != nil {
		return invalid(opSend(m), err)
	}
	topic := p.cfg.cluster.fullName(m.Topic)
	size := mergedSize(properties, e.body)
	if m.ShardingKey == "" {
		s := mergedSend{call: c, content: e, begin: now}
		if p.merger.extendBurst(topic, &s, properties, size, m.NoWait) {
			return nil
		}
	}
	a := newAsyncSend()
	o := &a.out
	p.cfg.prepare(o, topic, &e, properties, now)
	o.keys = append(o.keys[:0], m.Keys...)
	r, ok := p.s.routes.Cached(o.topic)
	// SendAsync must not block here, so use a separate goroutine if choosing the queue may block. It may block in a
	// request for the topic's route, or in the application's SelectQueue function.
	if !ok || len(r.Write) == 0 || p.cfg.selectQueue != nil {
		own := m.clone() // a copy, because the caller may reuse m for its next message
		go func() {
			res, err := result(p.sendEncoded(c.ctx, own, o, Queue{}))
			p.complete(c, res, err)
		}()
		return nil
	}
	a.p = p
	a.call = c
	a.route = r
	a.deadline = now.Add(p.cfg.sendTimeout)
	a.noWait = m.NoWait
	a.trip.begin = now
	a.anyQueue = m.ShardingKey == "" && !r.Dedup
	a.mergedSize = size
	a.attemptDeadline = a.chooseQueue(m, now)
	if !a.begin(now) {
		a.resumeUnsent()
	}
	return nil
}

// chooseQueue sets a.queue to the queue for the first attempt to send m. It returns the deadline of that attempt.
func (a *asyncSend) chooseQueue(m *Message, now time.Time) time.Time {
	p := a.p
	r := a.route
	o := &a.out
	if m.ShardingKey != "" {
		a.selected = queueOf(queueByKey(m.ShardingKey, p.recent.extend(r, r.Write, now)))
		a.queue = a.selected
	}
	switch {
	case r.Dedup:
		if m.ShardingKey == "" {
			o.home = p.homeFor(r, o)
			a.queue = p.homeQueue(r, o.home)
		}
		return p.dedupTryDeadline(a.deadline, p.cfg.retries)
	case m.ShardingKey != "":
		return a.deadline
	}
	a.turn = p.rotation.unusedTurn(r.Topic, len(r.Write))
	a.queue = p.pickAt(a.turn, r, nil)
	return p.tryDeadline(now, a.deadline, r, nil, a.queue.Broker, p.cfg.retries)
}

// begin starts the first attempt to send the message, without blocking. It returns false if the attempt cannot start at
// once, for example because no connection to the broker is open.
func (a *asyncSend) begin(now time.Time) bool {
	p := a.p
	addr, failed := p.master(a.route, a.queue)
	if failed != nil || a.call.ctx.Err() != nil {
		return false
	}
	conn := p.s.conns.Current(addr)
	if conn == nil {
		return false
	}
	a.trip = trip{addr: addr, conn: conn, begin: now, received: conn.Received()}
	if !p.merger.add(a) {
		a.writeAlone()
		p.flusher.add(conn)
	}
	return true
}

// writeAlone sends this message in a request of its own. It only adds the request to the connection's write buffer, so
// the caller must flush the connection.
//
// The caller must not use this asyncSend afterwards. The send can finish at any moment, and the asyncSend is then
// reused for another message.
func (a *asyncSend) writeAlone() {
	ctx := a.call.ctx
	conn := a.trip.conn
	a.request = a.out.request(a.queue)
	bornhost.SetFromContext(ctx, &a.request)
	a.refs.Store(2)
	id, err := conn.Begin(a.p.cfg.cluster.credentials.sign(&a.request), a.attemptDeadline, a.onAnswer)
	if err != nil {
		a.resumeUnsent()
		return
	}
	if ctx.Done() != nil {
		a.unwatch = context.AfterFunc(ctx, func() { conn.Cancel(id, ctx.Err()) })
	}
	a.dropRef()
}

// answered is the callback that receives the response to the message, or the error of its request. It must not block.
// resp is valid only during the call.
func (a *asyncSend) answered(resp *remoting.Command, err error) {
	defer a.dropRef()
	a.trip.err = err
	if err != nil {
		return
	}
	// This callback must not block, so it processes only a successful response. It saves a copy of any other response
	// for asyncSend.resume, which retries the send or reports the error on another goroutine.
	var h protocol.SendResponse
	if resp.Code != protocol.Success || h.Decode(resp.Fields) != nil || !a.setResult(resp, &h, time.Now()) {
		a.trip.resp = resp.Clone()
		return
	}
	a.p.s.noteForwarded(a.trip.addr, resp)
	a.p.merger.noteOffer(a.out.topic, a.queue, a.trip.conn, resp)
}

// setResult sets the result of a message that the broker has stored. It returns false if h is malformed.
//
// One request can carry several messages: resp is the response to the whole request, and h is the result for this
// message.
func (a *asyncSend) setResult(resp *remoting.Command, h *protocol.SendResponse, now time.Time) bool {
	p := a.p
	var err error
	if a.result, err = storedResult(&a.out, p.cfg.cluster.shortQueue(a.queue), h); err != nil {
		return false
	}
	took := now.Sub(a.trip.begin)
	p.tracer.messageSent(&a.out, a.trip.addr, took, resp, &a.result)
	p.attempted(a.out.topic, a.queue.Broker, a.trip.addr, took, nil)
	return true
}

// repeatAlone sends a message again that the broker has declined as part of a merged request. This uses up no retry.
func (a *asyncSend) repeatAlone() {
	a.mergedSize = unmergeable
	if !a.begin(time.Now()) {
		a.resumeUnsent()
	}
}

// dropRef subtracts 1 from a.refs. The last call acts on the outcome:
//   - If the broker has stored the message, the send is complete.
//   - After any other outcome, a new goroutine retries the send or reports the error.
func (a *asyncSend) dropRef() {
	if a.refs.Add(-1) > 0 {
		return
	}
	if a.unwatch != nil {
		a.unwatch()
		a.unwatch = nil
	}
	if !a.result.Stored() {
		go a.resume()
		return
	}
	a.p.complete(a.call, a.result, nil)
	a.release()
}

// release clears the asyncSend for the next message, but keeps its buffers.
func (a *asyncSend) release() {
	properties := a.out.header.Properties
	keys := a.out.keys[:0]
	onAnswer := a.onAnswer
	*a = asyncSend{}
	a.out.header.Properties = properties
	a.out.keys = keys
	a.onAnswer = onAnswer
	asyncSends.Put(a)
}

// resumeUnsent is called if the request of a send could not be written. It continues the send on a new goroutine.
func (a *asyncSend) resumeUnsent() {
	a.trip = trip{}
	go a.resume()
}

// resume continues a send that SendAsync could not complete in its first attempt. It uses the same retry logic as
// Producer.Send, and blocks until the send has a result.
func (a *asyncSend) resume() {
	a.out.firstAttempt = &a.firstAttempt
	res, err := result(a.p.sendByRoute(a.call.ctx, a.deadline, &a.out, a.route, a.selected))
	a.p.complete(a.call, res, err)
}
