// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

// This file implements the requests with which a SimpleConsumer takes messages from a broker (POP_MESSAGE, 200050) or
// waits until the broker has some (NOTIFICATION, 200054).

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// master returns the address of the master of the named broker group, or "" if the cached routes list no such master.
func (c *SimpleConsumer) master(broker string) string {
	b, _ := c.s.broker(Queue{Topic: c.topic, Broker: broker})
	return b.Master()
}

// call sends a request to the master of the named broker group. The response codes in alsoOK count as success.
// brokerWait is how long the broker may delay its response, and is added to CallTimeout.
//
// A retryable error triggers a route refresh, because the broker group may have a new master.
func (c *SimpleConsumer) call(
	ctx context.Context, op, broker string, code int32, h header.Encoder, brokerWait time.Duration, alsoOK ...int32,
) (*remoting.Command, error) {
	if c.ctx.Err() != nil {
		return nil, wrap(op, "", ErrClosed)
	}
	deadline := time.Now().Add(c.cfg.cluster.callTimeout + brokerWait)
	resp, err := c.s.callUntil(ctx, deadline, op, c.master(broker), newBrokerRequest(code, broker, h), alsoOK...)
	if err != nil && ctx.Err() == nil && wrap(op, "", err).retryable() {
		c.sources.ifOpen(c.ctx, func() { c.s.refreshSoon(c.topic) })
	}
	return resp, err
}

// member returns the header fields that identify this consumer in a request for messages:
//   - MemberID is the client id. It tells a Goddard broker which consumer is asking, even before the consumer's first
//     heartbeat.
//   - MemberSince is the time when the application first called Receive. In a broadcasting group (deliver.to=all), a
//     new consumer gets the messages that were stored since then.
//   - MemberAge is how long ago that call was. The broker uses it to limit the effect of a wrong client clock.
func (c *SimpleConsumer) member() protocol.MemberFields {
	return protocol.NewMemberFields(c.s.id, c.firstReceive(), time.Now())
}

// awaitMessages sends a NOTIFICATION request, which waits for messages at a broker without fetching them. The broker
// answers when it has messages, or at the latest after the time set by the option PullHold.
//
// It returns true if the broker has responded, even with an error. The consumer should then send a POP request.
//
// attemptID is normally "". In ordered (FIFO) mode, a POP request may lock some queues although its response is lost.
// So after a failed POP request, the caller passes the attempt id of that request. Without the id, the broker ignores
// the messages in the locked queues.
func (c *SimpleConsumer) awaitMessages(ctx context.Context, broker, attemptID string) bool {
	resp, err := c.call(ctx, "wait for messages of topic "+c.topic, broker, protocol.Notification, header.Of(&protocol.NotificationHeader{
		ConsumerGroup: c.group, Topic: c.topic, QueueID: protocol.AnyQueue, PollTime: c.cfg.pull.hold.Milliseconds(),
		Order: c.cfg.fifo, AttemptID: attemptID, ExpType: c.subscription.ExpressionType, Exp: c.subscription.SubString,
		MemberFields: c.member(),
	}), c.cfg.pull.hold)
	if err != nil {
		e := wrap("", "", err)
		// An error response counts as a response, so that the application learns of permanent errors. For example, if
		// the topic does not exist, the following POP request fails as well, and Receive returns that error.
		responded := !e.isNetwork() && e.Code != CodeNoBroker
		if !responded && ctx.Err() == nil {
			c.s.logFailure("cannot wait for messages, will retry", err, "topic", c.topic, "group", c.group, "broker", broker)
		}
		sleep.For(ctx, limiterGap)
		return responded
	}
	var answer protocol.NotificationResponse
	if header.Decode(resp.Fields, &answer) != nil || answer.PollingFull {
		sleep.For(ctx, limiterGap)
	}
	return true
}

// pop fetches up to n messages from a broker with a POP request. It does not use long polling, so a broker without
// messages responds at once.
func (c *SimpleConsumer) pop(ctx context.Context, op string, from *popTurn, n int, invisible time.Duration) ([]*Received, error) {
	h := protocol.PopHeader{
		ConsumerGroup: c.group, Topic: c.topic, QueueID: protocol.AnyQueue, MaxMessages: int32(n), InvisibleTime: invisible.Milliseconds(),
		InitMode: protocol.PopFromMin, ExpType: c.subscription.ExpressionType, Exp: c.subscription.SubString, Order: c.cfg.fifo,
		MemberFields: c.member(),
	}
	if c.cfg.pull.start.kind == startLatest {
		h.InitMode = protocol.PopFromMax
		h.ChoseEnd = !c.cfg.pull.start.unchosen
	}
	if h.Order {
		h.AttemptID = cmp.Or(from.failedAttemptID, message.NewUniqueID())
	}
	visibleAt := time.Now().Add(invisible)
	resp, err := c.call(ctx, op, from.broker, protocol.PopMessage, header.Of(&h), 0, protocol.PollingTimeout, protocol.PollingFull, protocol.PullNotFound)
	if err != nil {
		c.sources.popped(from.broker, false, err, h.AttemptID)
		return nil, err
	}
	c.sources.popped(from.broker, len(resp.Body) > 0, nil, "")
	if len(resp.Body) == 0 {
		return nil, nil
	}
	messages, err := c.readPopped(resp, from.broker, visibleAt)
	if err != nil {
		return nil, invalid(op, fmt.Errorf("invalid response of broker %s: %w", from.broker, err))
	}
	return c.deliverable(ctx, messages), nil
}

// readPopped decodes the messages of a POP response. It attaches to each message what is needed to acknowledge it
// later: the receipt handle, and visibleAt, the end of the message's invisible time.
func (c *SimpleConsumer) readPopped(resp *remoting.Command, broker string, visibleAt time.Time) ([]*Received, error) {
	var head protocol.PopResponse
	if err := header.Decode(resp.Fields, &head); err != nil {
		return nil, err
	}
	messages, err := readRecords(resp.Body, broker, c.cfg.pull.maxBody)
	if err != nil {
		return nil, err
	}
	for _, m := range messages {
		unchanged := protocol.UnchangedRetry(c.group, c.topic, m.Topic)
		popped, err := head.Handle(broker, unchanged, int32(m.Queue.ID), m.Offset, m.Property(message.PropPopCK))
		if err != nil {
			return nil, err
		}
		if popped.Redeliveries > 0 {
			m.Attempt = int(popped.Redeliveries) + 1
		}
		m.Topic, m.Queue.Topic = c.topic, popped.Handle.StoredTopic(c.group, c.topic)
		m.lease = &lease{group: c.group, topic: c.topic, handle: popped.Handle, visibleAt: visibleAt}
	}
	return messages, nil
}

// deliverable returns the messages that the application should receive. It removes two kinds of messages:
//   - A message with an unwanted tag is acknowledged. Brokers return such a message if its tag has the same hash as a
//     wanted tag.
//   - An unreadable message is moved to the dead-letter queue.
//
// If the acknowledgment or the move fails, the broker delivers the message again after its invisible time.
func (c *SimpleConsumer) deliverable(ctx context.Context, messages []*Received) (good []*Received) {
	for _, m := range messages {
		var err error
		if wants(c.subscription, m) {
			unpacked, cause := m.unpacked(c.cfg.pull.maxBody)
			if cause == nil {
				good = append(good, c.cfg.cluster.shortNames(unpacked))
				continue
			}
			c.cfg.cluster.logger.Error("unreadable message becomes a dead letter", "group", c.group, "err", cause)
			_, err = c.call(ctx, "send back message "+m.ID, m.Queue.Broker, protocol.ConsumerSendMsgBack, header.Of(&protocol.SendBackRequest{
				Offset: m.physicalOffset, Group: c.group, DelayLevel: -1, OriginMessageID: m.ID, OriginTopic: m.Topic, FailureReason: reasonOf(cause),
			}), 0)
		}
		if err == nil {
			err = c.Ack(ctx, m)
		}
		if err != nil {
			c.s.logFailure("cannot remove a message that is not for the application", err, "topic", c.topic, "group", c.group)
		}
	}
	return good
}
