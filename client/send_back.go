// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"time"

	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	sendBackTimeout = 5 * time.Second
	// firstRetryLevel is the delay level of a message's first retry. Each further retry uses the next level. Normally
	// the broker chooses the level, so the client needs this value only in Consumer.resend.
	firstRetryLevel = 3
)

// maxRetries returns how many times a failed message may be retried, not counting the first attempt. RocketMQ calls
// this maxReconsumeTimes. A nil result means that the group's setting at the broker applies.
func (c *Consumer) maxRetries() *int32 {
	if c.cfg.maxAttempts == 0 {
		return nil
	}
	return new(int32(c.cfg.maxAttempts - 1))
}

// sendBack asks the broker to deliver a failed message again later. If that request fails, the consumer itself sends a
// copy of the message to the group's retry topic. Broadcast mode has no retries, so there sendBack only logs the
// failure.
func (c *Consumer) sendBack(m *Received, cause error) error {
	if c.cfg.broadcast {
		c.s.cfg.logger.Error("message failed, broadcast messages are not delivered again", "topic", m.Topic, "queue", m.Queue.ID,
			"offset", m.Offset, "group", c.cfg.group, "id", m.ID, "err", cause)
		return nil
	}
	level := retryLevel(cause)
	ctx, cancel := context.WithTimeout(c.s.ctx, sendBackTimeout)
	defer cancel()
	b, _ := c.s.broker(m.Queue)
	reason := reasonOf(cause)
	_, err := c.s.call(ctx, "send back message "+m.ID, b.Master(), newBrokerRequest(protocol.ConsumerSendMsgBack, m.Queue.Broker,
		header.Of(&protocol.SendBackRequest{
			Offset: m.physicalOffset, Group: c.cfg.group, DelayLevel: int32(level),
			OriginMessageID: m.ID, OriginTopic: m.Topic, MaxReconsumeTimes: c.maxRetries(), FailureReason: reason,
		})))
	// A RocketMQ broker without a connected slave returns an error, but has stored the retry. The consumer must not
	// send a copy of its own then. Otherwise each failure of the handler would double the message: 2 copies, then 4,
	// then 8.
	if err == nil || onlyLacksSlave(err) {
		return nil
	}
	if resent := c.resend(m, level, reason); resent != nil {
		return errors.Join(err, resent)
	}
	return nil
}

// onlyLacksSlave reports whether err only says that a RocketMQ broker has no connected slave. err is the error of a
// request to deliver a failed message again (CONSUMER_SEND_MSG_BACK).
func onlyLacksSlave(err error) bool {
	return protocol.MarkNoSlave.Matches(wrap("", "", err).Remark)
}

// findRetryQueue is called after the given broker has accepted a failed message for a retry. If the cached route of the
// retry topic has no queue at that broker, findRetryQueue refreshes the route in the background.
//
// The queue can be missing in a new consumer group: the consumer may fetch the route before the broker has registered
// the retry topic with the name servers. Without findRetryQueue, the first retries would have to wait for the next
// periodic refresh of the route.
func (c *Consumer) findRetryQueue(broker string) {
	topic := protocol.RetryTopic(c.cfg.group)
	known := func() bool {
		r, ok := c.s.routes.Cached(topic)
		return ok && slices.ContainsFunc(r.Read, func(q protocol.MessageQueue) bool { return q.BrokerName == broker })
	}
	if c.cfg.broadcast || known() || !c.searching.CompareAndSwap(false, true) {
		return
	}
	started := c.background(func() {
		defer c.searching.Store(false)
		for wait := 10 * time.Millisecond; wait < 10*time.Second && !known(); wait *= 2 {
			_, _ = c.s.routes.Refresh(c.ctx, topic)
			if !known() && !sleep.For(c.ctx, wait) {
				return
			}
		}
	})
	if !started {
		c.searching.Store(false)
	}
}

// reasonOf converts a handler's error into the failure reason that is stored with the message. It returns "" if the
// handler has used RetryAfter or DeadLetter without giving an error.
func reasonOf(cause error) string {
	if retry, ok := errors.AsType[*retryError](cause); ok && retry.err == nil {
		return ""
	}
	return message.CleanFailureReason(cause.Error())
}

// resend sends a copy of the failed message m to the group's retry topic. Normally the broker makes this copy, so
// resend is used only if the request CONSUMER_SEND_MSG_BACK has failed.
func (c *Consumer) resend(m *Received, level int, reason string) error {
	ctx, cancel := context.WithTimeout(c.s.ctx, sendBackTimeout)
	defer cancel()
	retry := protocol.RetryTopic(c.cfg.group)
	op := "send to topic " + retry
	r, err := c.s.routes.Get(ctx, retry)
	if err != nil {
		return c.s.failure(op, "", err)
	}
	o := c.retryCopy(m, level, reason)
	errs := []error{&Error{Code: CodeNoRoute, Op: op}}
	for i, q := range r.Write {
		if i == 0 {
			errs = nil
		}
		addr := ""
		if b, ok := r.Broker(q.BrokerName); ok {
			addr = b.Master()
		}
		if _, err = c.s.call(ctx, op, addr, o.command(queueOf(q)), protocol.SlaveNotAvailable); err == nil {
			return nil
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// retryCopy builds a copy of m that is addressed to the retry topic. It does not send the copy.
func (c *Consumer) retryCopy(m *Received, level int, reason string) *outgoing {
	limit := c.maxRetries()
	if level < 0 {
		limit = new(int32) // a limit of 0 retries makes the broker store the copy as a dead letter
	}
	if level <= 0 {
		level = firstRetryLevel + m.Attempt - 1
	}
	properties := m.allProperties()
	delete(properties, message.PropTransaction)
	if properties[message.PropWait] != "" {
		// Once the broker confirms the copy, the consumer moves its offset past m. If the broker then lost the copy,
		// the message would be gone. WAIT=true makes the broker confirm only after the flush and replication that its
		// settings require.
		//
		// m itself may have WAIT=false, because brokers set that value on retried messages.
		properties[message.PropWait] = "true"
	}
	if protocol.IsDeadLetterTopic(m.Topic) { // RETRY_TOPIC must go on naming the topic that the letter came from.
		properties[message.PropReadFrom] = m.Topic
		properties[message.PropRetryTopic] = cmp.Or(properties[message.PropRetryTopic], m.Topic)
	} else {
		delete(properties, message.PropReadFrom)
		properties[message.PropRetryTopic] = m.Topic
	}
	if properties[message.PropOriginID] == "" {
		properties[message.PropOriginID] = m.ID
	}
	properties[message.PropReconsumeTime] = strconv.Itoa(m.Attempt)
	properties[message.PropDelay] = strconv.Itoa(level)
	delete(properties, message.PropFailureReason)
	if reason != "" {
		properties[message.PropFailureReason] = reason
	}
	delete(properties, message.PropMaxReconsumeTimes)
	if limit != nil {
		properties[message.PropMaxReconsumeTimes] = strconv.Itoa(int(*limit))
	}
	text := message.AppendProperties(nil, properties)
	body, sysFlag := m.Body, int32(0)
	if m.packed != nil {
		body, sysFlag = m.packed.bytes, m.packed.sysFlag&(message.FlagCompressed|message.CompressionMask)
	}
	o := &outgoing{
		topic: protocol.RetryTopic(c.cfg.group), code: protocol.SendMessageV2, body: body,
		header: protocol.SendRequest{
			ProducerGroup: []byte(protocol.GroupInnerProducer), Topic: []byte(protocol.RetryTopic(c.cfg.group)),
			DefaultTopic: []byte(protocol.TopicDefault), DefaultTopicQueueNums: 4,
			BornTimestamp: m.BornAt.UnixMilli(), Flag: m.Flag, SysFlag: sysFlag, Properties: text,
			ReconsumeTimes: int32(m.Attempt),
		},
	}
	if limit != nil {
		o.header.MaxReconsumeTimes, o.header.HasMaxReconsumeTimes = *limit, true
	}
	return o
}
