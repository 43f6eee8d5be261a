// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/netip"
	"strconv"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Request sends a message and blocks until a consumer has replied with [Producer.Reply]. It waits until the
// deadline of ctx, or for [SendTimeout] if ctx has no deadline.
//
// If no reply arrives in time, the error has the code [CodeNoReply]. A consumer may have processed the message
// nevertheless. If the topic's deduplication window drops the message, the error wraps [ErrDuplicate].
func (p *Producer) Request(ctx context.Context, m *Message) (*Received, error) {
	ctx, m = p.cfg.tracers.sendStart(ctx, m)
	reply, res, err := p.request(ctx, m)
	p.cfg.tracers.sendEnd(ctx, m, res, err)
	return reply, err
}

func (p *Producer) request(ctx context.Context, m *Message) (reply *Received, res SendResult, err error) {
	o, err := p.cfg.outgoing(m, time.Now())
	if err != nil {
		return nil, res, invalid(opSend(m), err)
	}
	op := "request to topic " + m.Topic
	end, err := p.beginSend(op)
	if err != nil {
		return nil, res, err
	}
	defer end()
	deadline, ok := ctx.Deadline()
	if !ok {
		deadline = time.Now().Add(p.cfg.sendTimeout)
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, deadline)
		defer cancel()
	}
	id := rand.Text()
	for _, property := range [][2]string{
		{message.PropCorrelationID, id},
		{message.PropReplyTo, p.s.id},
		{message.PropTTL, strconv.FormatInt((time.Until(deadline) + time.Millisecond - 1).Milliseconds(), 10)},
	} {
		o.header.Properties = message.AppendProperty(o.header.Properties, property[0], property[1])
	}
	// Make sure that the topic's brokers have had a heartbeat from this producer, because they cannot forward the reply
	// otherwise. Look up the route first, so that ensureHeartbeats knows these brokers.
	if _, failed := p.route(ctx, deadline, o.topic); failed != nil {
		return nil, res, failed
	}
	p.s.ensureHeartbeats(ctx)
	replied := p.replies.expect(id)
	defer p.replies.forget(id)
	res, failed := p.sendEncoded(ctx, m, o, Queue{})
	if failed != nil && failed.Result == nil {
		return nil, res, failed
	}
	if duplicate := refuseDuplicate(op, o, res, "this request was not stored, and gets no reply"); duplicate != nil {
		return nil, res, duplicate
	}
	select {
	case reply = <-replied:
		return reply, res, nil
	case <-ctx.Done():
	}
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return nil, res, &Error{Code: CodeNoReply, Op: op, Err: ctx.Err(), MaybeStored: true}
	}
	return nil, res, &Error{Code: CodeClient, Op: op, Err: ctx.Err(), MaybeStored: true}
}

// Reply sends the reply to a message that was sent with [Producer.Request], and blocks until the requesting client
// has received the reply. It returns an error if that client is no longer connected.
func (p *Producer) Reply(ctx context.Context, to *Received, body []byte) (err error) {
	op := "reply to message " + to.ID
	id, client, cluster := to.Property(message.PropCorrelationID), to.Property(message.PropReplyTo), to.Property(message.PropCluster)
	if id == "" || client == "" || cluster == "" {
		return invalid(op, errors.New("the message is not a request: it lacks the property CORRELATION_ID, REPLY_TO_CLIENT or CLUSTER"))
	}
	var res SendResult
	ctx, m := p.cfg.tracers.sendStart(ctx, &Message{Topic: protocol.ReplyTopic(cluster), Body: body})
	defer func() { p.cfg.tracers.sendEnd(ctx, m, res, err) }()
	o, err := p.cfg.outgoing(m, time.Now())
	if err != nil {
		return invalid(op, err)
	}
	o.code = protocol.SendReplyMessageV2
	for _, property := range [][2]string{
		{message.PropMessageType, "reply"}, {message.PropCorrelationID, id}, {message.PropReplyTo, client}, {message.PropTTL, to.Property(message.PropTTL)},
	} {
		if property[1] != "" {
			o.header.Properties = message.AppendProperty(o.header.Properties, property[0], property[1])
		}
	}
	end, err := p.beginSend(op)
	if err != nil {
		return err
	}
	defer end()
	res, failed := p.send(ctx, time.Now().Add(p.cfg.sendTimeout), o, Queue{})
	if failed != nil && failed.Result == nil {
		return failed
	}
	return nil
}

// replies is a table of the Producer.Request calls that are waiting for a reply. A reply takes this path:
//  1. A consumer sends the reply to a broker.
//  2. The broker forwards it to this producer in the request PUSH_REPLY_MESSAGE_TO_CLIENT (326).
//  3. The producer finds the waiting call in this table, and passes the reply to that call.
type replies struct {
	mu      sync.Mutex
	waiting map[string]chan *Received // by correlation id
}

func newReplies() *replies { return &replies{waiting: map[string]chan *Received{}} }

func (r *replies) expect(id string) <-chan *Received {
	reply := make(chan *Received, 1)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.waiting[id] = reply
	return reply
}

func (r *replies) forget(id string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.waiting, id)
}

// received decodes the reply message in x, and passes it to the call of Producer.Request that waits for it. If that
// call has already returned, the reply is dropped.
func (r *replies) received(x *remoting.Exchange) error {
	m, err := readReply(&x.Request)
	if err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	select {
	case r.waiting[m.Property(message.PropCorrelationID)] <- m:
	default: // drop the reply: Request has stopped waiting, or already has a reply
	}
	return nil
}

func readReply(req *remoting.Command) (*Received, error) {
	var h protocol.PushReplyRequest
	if err := header.Decode(req.Fields, &h); err != nil {
		return nil, err
	}
	body, err := message.Decompress(req.Body, h.SysFlag, message.DefaultMaxDecompressed)
	if err != nil {
		return nil, fmt.Errorf("reply: %w", err)
	}
	m := &Received{
		Topic: h.Topic, Body: append([]byte(nil), body...), Flag: h.Flag, Queue: Queue{Topic: h.Topic, ID: int(h.QueueID)}, Attempt: 1,
		BornAt: time.UnixMilli(h.BornTimestamp), StoredAt: time.UnixMilli(h.StoreTimestamp),
	}
	m.BornHost, _ = netip.ParseAddrPort(h.BornHost)
	m.StoreHost, _ = netip.ParseAddrPort(h.StoreHost)
	m.setProperties(h.Properties)
	return m, nil
}

// producerRequests handles the requests that brokers send to a producer.
type producerRequests struct {
	checks  *checks // nil without CheckTransaction
	replies *replies
}

// ServeCommand handles a request. It runs on the goroutine that reads the connection and must not
// block.
func (r producerRequests) ServeCommand(x *remoting.Exchange) {
	switch {
	case x.Request.Code == protocol.CheckTransactionState && r.checks != nil:
		r.checks.serve(x)
	case x.Request.Code == protocol.PushReplyMessageToClient:
		if err := r.replies.received(x); err != nil {
			x.ReplyTo().Send(refusal(err))
			return
		}
		x.ReplyTo().Send(&remoting.Command{})
	default:
		x.ReplyTo().Send(refusal(protocol.Errorf(protocol.RequestCodeNotSupported, "request type %d not supported", x.Request.Code)))
	}
}
