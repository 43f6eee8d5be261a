// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"context"
	"time"

	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
	"github.com/goddard-mq/goddard/internal/wire/trace"
)

// Recall cancels the delivery of a message that was delayed with [After] or [At]. Use errors.Is to test its error for
// [ErrDelivered] and [ErrRecalled]. After a timeout, call Recall again to learn the outcome.
//
// Pass the [SendResult.RecallHandle] of the message. The handle may be stored and used by another process.
//
// Java brokers need the setting recallMessageEnable=true, which RocketMQ has since version 5.4.
func (p *Producer) Recall(ctx context.Context, handle string) error {
	const op = "recall message"
	h, err := protocol.ParseRecallHandle(handle)
	if err != nil {
		return invalid(op, err)
	}
	end, err := p.beginSend(op)
	if err != nil {
		return err
	}
	defer end()
	ctx, cancel := context.WithTimeout(ctx, p.cfg.sendTimeout)
	defer cancel()
	for {
		resp, err := p.recallOnce(ctx, op, handle, &h)
		if err == nil {
			p.tracer.recalled(&h, resp)
			return nil
		}
		if e := wrap(op, "", err); !e.unreachable() || !sleep.For(ctx, masterPoll) {
			return err
		}
		_, _ = p.s.routes.Refresh(ctx, h.Topic) // another broker may be the master now
	}
}

func (p *Producer) recallOnce(ctx context.Context, op, handle string, h *protocol.RecallHandle) (*remoting.Command, error) {
	addr, failed := p.masterOf(ctx, h.Topic, h.Broker)
	if failed != nil {
		return nil, failed
	}
	return p.s.call(ctx, op+" "+h.ID+" to topic "+h.Topic, addr, newBrokerRequest(protocol.RecallMessage, h.Broker,
		header.Of(&protocol.RecallMessageHeader{ProducerGroup: p.cfg.group, Topic: h.Topic, RecallHandle: handle})))
}

// recalled records the trace event for a delayed message that Producer.Recall has canceled.
func (t *tracer) recalled(h *protocol.RecallHandle, resp *remoting.Command) {
	if t == nil {
		return
	}
	t.add(trace.Event{
		Kind: trace.Recall, Time: time.Now().UnixMilli(), Region: resp.Fields.Text(message.PropRegion), Group: t.group,
		Topic: h.Topic, MessageID: h.ID, Success: true,
	})
}
