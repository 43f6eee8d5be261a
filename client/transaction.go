// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
	"github.com/goddard-mq/goddard/internal/wire/trace"
)

// ErrUndecided is the error that a local transaction or a [TransactionCheck] returns if it does not know whether
// the transaction was committed. See [Producer.SendInTransaction].
var ErrUndecided = errors.New("outcome unknown")

// SendInTransaction sends a message together with a local transaction, for example in a database. Consumers receive the
// message only if that transaction is committed. A delay of m counts from this call. The steps are:
//  1. A broker stores the message, hidden from consumers.
//  2. SendInTransaction calls the given callback, which runs the local transaction.
//  3. If the callback returns nil, the message is delivered. If it returns an error other than [ErrUndecided], the
//     message is never delivered, and SendInTransaction returns an error that wraps the callback's error.
//
// # When the callback is not called
//
// SendInTransaction returns an error without calling the callback in these cases:
//   - The message cannot be stored, or is not stored durably.
//   - The message has a delay, and the broker cannot keep that in a transaction. Only Goddard's brokers can.
//   - The topic's deduplication window contains a committed transaction with the same keys. The error then wraps
//     [ErrDuplicate], and the result describes the earlier message.
//
// # When the outcome is unknown
//
// If the callback cannot find out whether its transaction was committed, it must return [ErrUndecided].
// SendInTransaction then returns an error that wraps ErrUndecided.
//
// The broker does not learn the outcome in these cases:
//   - The callback returns ErrUndecided.
//   - This process ends before the broker has stored the outcome.
//   - This process cannot reach the broker to report the outcome.
//
// The broker then asks for the outcome later, and the function set by [CheckTransaction] answers. By default, the
// broker asks after 6 seconds (broker setting transactionTimeOut), and then every 30 seconds. In the meantime,
// consumers may receive messages that were sent after this one.
func (p *Producer) SendInTransaction(ctx context.Context, m *Message, local func(context.Context) error) (SendResult, error) {
	ctx, m = p.cfg.tracers.sendStart(ctx, m)
	res, err := p.sendInTransaction(ctx, m, local)
	p.cfg.tracers.sendEnd(ctx, m, res, err)
	return res, err
}

func (p *Producer) sendInTransaction(ctx context.Context, m *Message, local func(context.Context) error) (SendResult, error) {
	o, err := p.cfg.outgoingHalf(m, time.Now())
	if err == nil && local == nil {
		err = errors.New("no local transaction")
	}
	if err != nil {
		return SendResult{}, invalid(opSend(m), err)
	}
	end, err := p.beginSend(opSend(m))
	if err != nil {
		return SendResult{}, err
	}
	defer end()
	p.checks.begin(o.id)
	defer p.checks.end(o.id)
	res, failed := p.sendEncoded(ctx, m, o, Queue{})
	if duplicate := refuseDuplicate(opSend(m), o, res, "its transaction is committed, so the local transaction was not run"); duplicate != nil {
		return res, duplicate
	}
	if failed != nil && failed.Result != nil {
		_ = p.endTransaction(ctx, o, &res, message.TransactionRollback)
		return res, &Error{
			Code: failed.Code, Op: failed.Op, Addr: failed.Addr,
			Err: errors.New("the message could be lost in a crash, so it was rolled back and the local transaction was not run"),
		}
	}
	if failed != nil {
		return SendResult{}, failed
	}
	if !m.Delivery.Immediate() && !keepsDelay(&res) {
		_ = p.endTransaction(ctx, o, &res, message.TransactionRollback)
		return SendResult{}, invalid(opSend(m), errors.New("at this broker, a message in a transaction cannot be delayed"))
	}
	switch err = local(ctx); {
	case err == nil:
		if failed := p.endTransaction(ctx, o, &res, message.TransactionCommit); failed != nil {
			return res, failed
		}
		return res, nil
	case !errors.Is(err, ErrUndecided):
		if failed := p.endTransaction(ctx, o, &res, message.TransactionRollback); failed != nil {
			err = errors.Join(err, failed)
		}
	}
	return res, &Error{Code: CodeClient, Op: "local transaction of message " + res.ID + " to topic " + m.Topic, Err: err}
}

// keepsDelay reports whether a broker has understood the delay of a half message. Others would deliver the message at its
// commit, or lose it.
func keepsDelay(res *SendResult) bool {
	h, err := protocol.ParseRecallHandle(res.RecallHandle)
	return err == nil && h.Topic != protocol.TopicTransHalf
}

// outgoingHalf checks m and encodes it as a half message: a message that the broker hides from consumers until its
// transaction is committed.
func (c *producerConfig) outgoingHalf(m *Message, now time.Time) (*outgoing, error) {
	if c.check == nil {
		return nil, errors.New("the producer has no function that decides transactions after a crash: set one with CheckTransaction")
	}
	o, err := c.outgoing(m, now)
	if err != nil {
		return nil, err
	}
	o.half = true
	o.header.SysFlag |= message.TransactionPrepared
	o.header.Properties = message.AppendProperty(o.header.Properties, message.PropTransaction, "true")
	o.header.Properties = message.AppendProperty(o.header.Properties, message.PropProducerGroup, c.group)
	for i := range o.events {
		o.events[i].Type = trace.Half
	}
	return o, nil
}

// endPause is how long the producer waits before it repeats a commit or rollback, if the broker was unavailable.
const endPause = 100 * time.Millisecond

// endTransaction sends the outcome of a transaction to the broker that has the half message, or to the broker that has
// taken over from it.
//
// If the outcome does not reach the broker in time, endTransaction logs a warning and returns nil. The broker will ask
// for the outcome later, with a transaction check.
func (p *Producer) endTransaction(ctx context.Context, o *outgoing, res *SendResult, outcome int32) *Error {
	op := "commit message " + res.ID + " to topic " + o.topic
	if outcome == message.TransactionRollback {
		op = "roll back message " + res.ID + " to topic " + o.topic
	}
	_, physicalOffset, err := message.ParseOffsetID(res.OffsetID)
	if err != nil {
		return &Error{Code: CodeConnect, Op: op, Err: fmt.Errorf("the response to the send has no valid message id: %w", err)}
	}
	h := &protocol.EndTransactionHeader{
		Topic: o.topic, ProducerGroup: p.cfg.group, TranStateTableOffset: res.Offset, CommitLogOffset: physicalOffset,
		CommitOrRollback: outcome, MsgID: res.ID, TransactionID: res.ID,
	}
	// Ignore a cancellation of ctx. The local transaction has already ended, so the broker should learn its outcome
	// even if the application no longer waits for the result.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), p.cfg.sendTimeout)
	defer cancel()
	for {
		failed := p.endOnce(ctx, op, o.topic, res.Queue, h)
		switch {
		case failed == nil:
			p.tracer.transactionEnded(o, res, outcome)
			return nil
		// Repeat the request only if the broker has certainly not executed it. A RocketMQ broker that gets two commits
		// for a message delivers the message twice.
		case failed.unavailable() && ctx.Err() == nil:
			select {
			case <-time.After(endPause):
			case <-ctx.Done():
			}
			_, _ = p.s.routes.Refresh(ctx, o.topic) // another broker may be the master now
		// Give up without an error. If the broker has not stored the outcome, it will ask for it with a transaction
		// check.
		//
		// IllegalOperation means that the commit or rollback came too late, so only that check can decide now. As in
		// RocketMQ, there is a time limit only for a message with the property CHECK_IMMUNITY_TIME_IN_SECONDS. The
		// limit is the property's value or the broker's transactionTimeOut, whichever is longer.
		case failed.isNetwork(), failed.unavailable(), int32(failed.Code) == protocol.IllegalOperation:
			p.s.cfg.logger.Warn("outcome of a transaction not confirmed by the broker, the transaction check will decide",
				"topic", o.topic, "group", p.cfg.group, "id", res.ID, "err", failed)
			return nil
		default:
			p.s.cfg.logger.Error("broker refused the outcome of a transaction", "topic", o.topic, "group", p.cfg.group, "id", res.ID, "err", failed)
			return failed
		}
	}
}

func (p *Producer) endOnce(ctx context.Context, op, topic string, q Queue, h *protocol.EndTransactionHeader) *Error {
	addr, failed := p.masterOf(ctx, topic, q.Broker)
	if failed != nil {
		return failed
	}
	resp, err := p.s.roundTrip(ctx, time.Time{}, addr, newBrokerRequest(protocol.EndTransaction, q.Broker, header.Of(h)))
	switch {
	case err != nil:
		return p.s.failure(op, addr, err)
	case resp.Code != protocol.Success:
		return responseError(op, addr, resp)
	}
	return nil
}

// unavailable reports whether the failed request should be repeated: the broker has certainly not executed it, and a
// retry may succeed, at the same broker or at a new master of its broker group.
func (e *Error) unavailable() bool {
	switch int32(e.Code) {
	case protocol.SystemBusy, protocol.ServiceNotAvailable, protocol.SlaveNotAvailable, protocol.GoAway:
		return true
	}
	return e.Code == CodeNoBroker || e.Code == CodeNoRoute || e.Code == CodeNoNameServer || e.isNetwork() && !e.maybeExecuted()
}

// transactionEnded records the trace event for the commit or rollback of a transaction.
func (t *tracer) transactionEnded(o *outgoing, res *SendResult, outcome int32) {
	if t == nil {
		return
	}
	for _, e := range o.events {
		e.Kind, e.Type, e.Time, e.Region, e.Group = trace.EndTransaction, trace.Transaction, time.Now().UnixMilli(), res.Region, t.group
		e.TransactionID, e.State = res.ID, "COMMIT_MESSAGE"
		if outcome == message.TransactionRollback {
			e.State = "ROLLBACK_MESSAGE"
		}
		if host, _, err := message.ParseOffsetID(res.OffsetID); err == nil {
			e.StoreHost = host.String()
		}
		t.add(e)
	}
}
