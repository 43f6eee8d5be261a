// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"errors"
	"fmt"
	"time"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// brokerRequests handles the requests that brokers send to a consumer: NOTIFY_CONSUMER_IDS_CHANGED
// (40), RESET_CONSUMER_CLIENT_OFFSET (220), GET_CONSUMER_STATUS_FROM_CLIENT (221),
// GET_CONSUMER_RUNNING_INFO (307), CONSUME_MESSAGE_DIRECTLY (309).
type brokerRequests struct{ c *Consumer }

var _ remoting.Handler = brokerRequests{}

// ServeCommand handles a request. It runs on the goroutine that reads the connection and must not
// block.
func (r brokerRequests) ServeCommand(x *remoting.Exchange) {
	var respond func(x *remoting.Exchange) (*remoting.Command, error)
	start := r.c.background
	switch x.Request.Code {
	case protocol.NotifyConsumerIDsChanged:
		r.c.rebalanceSoon()
		return
	case protocol.ResetConsumerClientOffset:
		respond = r.resetOffsets
	case protocol.GetConsumerStatusFromClient:
		respond = r.status
	case protocol.GetConsumerRunningInfo:
		respond = r.runningInfo
	case protocol.ConsumeMessageDirectly:
		respond, start = r.consumeDirectly, r.c.pool.runNow // so that Close also waits for this handler call
	default:
		x.ReplyTo().Send(refusal(protocol.Errorf(protocol.RequestCodeNotSupported, "request type %d not supported", x.Request.Code)))
		return
	}
	x = x.Clone()
	started := start(func() {
		resp, err := respond(x)
		if err != nil {
			resp = refusal(err)
		}
		if resp != nil {
			x.ReplyTo().Send(resp)
		}
	})
	if !started {
		x.ReplyTo().Send(refusal(errors.New("the consumer is closing")))
	}
}

func refusal(err error) *remoting.Command {
	resp := &remoting.Command{Code: protocol.CodeOf(err), Remark: err.Error()}
	if answer, ok := errors.AsType[*protocol.Error](err); ok {
		resp.Remark = answer.Remark
	}
	return resp
}

// background runs f in a goroutine that Close waits for. It returns false if the consumer is
// closing.
func (c *Consumer) background(f func()) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ctx.Err() != nil {
		return false
	}
	c.work.Go(f)
	return true
}

// checkGroup returns an error if group is not the consumer's group.
func (r brokerRequests) checkGroup(group string) error {
	if group == r.c.cfg.group {
		return nil
	}
	return protocol.Errorf(protocol.SystemError, "The Consumer Group <%s> not exist in this consumer", group)
}

// resetOffsets handles RESET_CONSUMER_CLIENT_OFFSET: it makes this consumer continue from the offsets in the request.
// It ignores queues that are not assigned to this consumer, because the broker sends the same request to every member
// of the group.
func (r brokerRequests) resetOffsets(x *remoting.Exchange) (*remoting.Command, error) {
	var h protocol.ResetOffsetHeader
	if err := header.Decode(x.Request.Fields, &h); err != nil {
		return nil, err
	}
	var body protocol.ResetOffsetBody
	if err := javajson.Unmarshal(x.Request.Body, &body); err != nil {
		r.c.s.cfg.logger.Warn("invalid offset reset from broker ignored", "group", h.Group, "topic", h.Topic, "err", err)
		return nil, err
	}
	if err := r.checkGroup(h.Group); err != nil {
		return nil, err
	}
	for _, q := range r.c.assignedQueues() {
		if offset, ok := body.OffsetTable[q.queue.wire()]; ok {
			q.reset(offset)
		}
	}
	return nil, nil
}

// status answers GET_CONSUMER_STATUS_FROM_CLIENT with the current consumer offset in each of this member's queues of
// the requested topic.
func (r brokerRequests) status(x *remoting.Exchange) (*remoting.Command, error) {
	var h protocol.ConsumerStatusHeader
	if err := header.Decode(x.Request.Fields, &h); err != nil {
		return nil, err
	}
	if err := r.checkGroup(h.Group); err != nil {
		return nil, err
	}
	var status protocol.ConsumerStatus
	status.JSONDefaults()
	for _, q := range r.c.assignedQueues() {
		if q.queue.Topic == h.Topic {
			status.MessageQueueTable[q.queue.wire()] = q.progress()
		}
	}
	return &remoting.Command{Body: javajson.Append(nil, &status, javajson.Bare)}, nil
}

// consumeDirectly answers CONSUME_MESSAGE_DIRECTLY, with which admin tools make this consumer handle one message. It
// calls the handler with the message in the request. The group's progress does not change, and a failed message is not
// retried.
func (r brokerRequests) consumeDirectly(x *remoting.Exchange) (*remoting.Command, error) {
	var h struct {
		ConsumerGroup string `header:"consumerGroup,required"`
		BrokerName    string `header:"brokerName"`
	}
	if err := header.Decode(x.Request.Fields, &h); err != nil {
		return nil, err
	}
	if err := r.checkGroup(h.ConsumerGroup); err != nil {
		return nil, err
	}
	var record message.Record
	if _, err := message.DecodeRecord(x.Request.Body, &record, false); err != nil {
		return nil, fmt.Errorf("decode message: %w", err)
	}
	m := copyMessage(record, string(record.Topic), h.BrokerName)
	restoreTopic(m)
	begin := time.Now()
	result := protocol.ConsumeDirectlyResult{AutoCommit: true, Order: r.c.cfg.orderly, ConsumeResult: protocol.ConsumedOK}
	m, err := m.unpacked(r.c.cfg.pull.maxBody)
	if err == nil {
		err = errorOf(r.c.call(r.c.handlerCtx, new(handlerCall), r.c.handlers[m.Topic], []*Received{m}), 0)
	}
	if err != nil {
		result.ConsumeResult, result.Remark = "CR_LATER", err.Error()
		if errors.Is(err, errPanic) {
			result.ConsumeResult = "CR_THROW_EXCEPTION"
		}
	}
	result.SpentTimeMills = time.Since(begin).Milliseconds()
	return &remoting.Command{Body: javajson.Append(nil, &result, javajson.Bare)}, nil
}
