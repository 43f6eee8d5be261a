// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package produce

import (
	"fmt"

	"github.com/goddard-mq/goddard/internal/broker/deferred/redelivery"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// redirect decides in which topic a message is stored. Usually that is t, the topic to which the message was sent. A
// dead letter goes to the dead-letter topic. A delayed, timed or half message goes to a system topic, where it waits.
//
// redirect also validates the message, and returns an error if the broker must refuse it. The checks are in the same
// order as in RocketMQ.
func (h *Sender) redirect(s *sending, t *topic.Config) error {
	p := &s.sent
	if t.IsRetry() {
		dead, err := h.deadLetterTopic(s)
		if err != nil {
			return err
		}
		if dead != nil {
			t = dead
			s.dead = true
			s.message.Topic, s.message.QueueID = dead.TopicName, 0
		}
	}
	if t.TopicFilterType == protocol.MultiTag {
		s.message.SysFlag |= message.FlagMultiTags
	}
	if t.CleanupPolicy == topic.Compaction && len(p.keys) == 0 {
		return errNoKey
	}
	level, err := p.delayLevel()
	if s.dead {
		level, err = 0, nil
	}
	if err != nil {
		return protocol.Errorf(protocol.SystemError, "delay level %.64q is not a number", p.delay)
	}
	s.message.Retry = s.topic.IsRetry()
	s.half = p.transaction && !(s.req.ReconsumeTimes > 0 && level > 0)
	if s.half {
		if s.cfg.RejectTransactions {
			return rejectTransaction(s.cfg)
		}
		// This comes before Admit, so that a group at its limit of open transactions can still get checks.
		h.d.Transactions.NoteSender(s.req.Conn, p.group, s.topic.TopicName)
		if err := h.d.Transactions.Admit(p.group, s.cfg.MaxTransactions); err != nil {
			return err
		}
	}
	if len(s.message.Body) == 0 && !s.declaresNoBody() && !h.isTombstone(s, t) {
		return errNoMessageBody
	}
	if err := h.checkLimits(s); err != nil {
		return err
	}
	if s.half {
		return h.scheduleHalf(s, level)
	}
	switch message.Transaction(s.message.SysFlag) {
	case message.TransactionPrepared, message.TransactionRollback:
		// The sender has set the system flag "prepared" or "rolled back" on a message that is not a half message. The
		// broker stores such a message, but never gives it to consumers. So there is no delivery to delay.
		return nil
	}
	s.level = max(h.d.Levels().Clamp(level), 0)
	if s.level > 0 || s.dead || !p.timed() {
		return nil
	}
	return h.schedule(s)
}

// declaresNoBody reports whether a message says that it lacks a body on purpose, as Kafka's records may.
func (s *sending) declaresNoBody() bool {
	_, declared := message.FindProperty(s.req.Properties, message.PropNoBody)
	return declared
}

// deadLetterTopic decides whether a message that was sent to a retry topic becomes a dead letter. If so, it returns the
// consumer group's dead-letter topic. It returns nil if the message may be retried.
func (h *Sender) deadLetterTopic(s *sending) (*topic.Config, error) {
	name := protocol.GroupOfRetryTopic(s.message.Topic)
	g := h.d.Groups.Find(name)
	if g == nil {
		return nil, groupMissing(name)
	}
	var requested *int32
	if s.req.HasMaxReconsumeTimes {
		requested = &s.req.MaxReconsumeTimes
	}
	limit := retryLimit(g, s.req.Version, requested)
	// The message becomes a dead letter if it has used up its retries, or if its group consumes in order. Ordered
	// consumers do all retries in their own process, and send a message to the broker only after they have given up.
	// The broker recognizes such a group by the queues that its members have locked.
	givenUp := s.req.ReconsumeTimes > limit ||
		(!s.isResend() && h.d.Locks.Ordered(name, h.d.Members.Consumers(name), s.req.Arrived))
	if !givenUp {
		if g.LiteParent() != "" {
			return nil, protocol.ErrLiteRetry
		}
		return nil, nil
	}
	if redelivery.IsOwnLetter(name, s.message.Topic, s.req.Properties) {
		// The topic has this letter already. After a refusal, an ordered consumer would try for ever. So the message is
		// stored as rolled back, which gives it no place in a queue.
		s.message.SysFlag = message.WithTransaction(s.message.SysFlag, message.TransactionRollback)
	} else {
		h.deadLettered(name, s.message.Topic)
	}
	return h.d.Topics.EnsureDLQ(name)
}

// isResend reports whether an operator's tool sends the message again. The broker replaces the mark of such a message,
// so a consumer that later gives up on it does not send the mark back.
func (s *sending) isResend() bool {
	mark, _ := message.FindProperty(s.req.Properties, message.PropCluster)
	return s.req.ReconsumeTimes == 0 && string(mark) == protocol.ResendAlways
}

// errNoMessageBody refuses an empty message. Its response code is SYSTEM_ERROR, because RocketMQ's broker throws an
// exception in this case.
var errNoMessageBody = &protocol.Error{Code: protocol.SystemError, Remark: "the message has no body"}

var errNoKey = &protocol.Error{Code: protocol.MessageIllegal, Remark: "Required message key is missing"}

// isTombstone reports whether a message without a body is a tombstone, which deletes its message key from a compacted
// topic. The broker refuses all other messages without a body.
func (h *Sender) isTombstone(s *sending, t *topic.Config) bool {
	if t.IsRetry() || s.dead {
		// A message without a body is allowed in a compacted topic, where it deletes its key. A consumer may fail to
		// process such a message, and send it to a retry or dead-letter topic. To accept that send too, check whether
		// the message's original topic is compacted.
		origin, _ := message.FindProperty(s.req.Properties, message.PropRetryTopic)
		t = h.d.Topics.GetBytes(origin)
	}
	return t != nil && t.CleanupPolicy == topic.Compaction
}

// deadLettered counts a dead letter of a consumer group in the metrics and statistics.
func (h *Sender) deadLettered(group, topic string) {
	h.d.DeadLetter()
	h.d.Stats.Dead(group, topic)
}

// checkLimits validates a message that was sent alone, not in a batch. It returns an error in these cases:
//   - The body is larger than maxMessageSize.
//   - The message is marked as an inner batch (several messages in one record), although it is a single message.
//   - The message names light message queues (LMQs), and fails checkLMQs. This applies only if LMQs are enabled.
func (h *Sender) checkLimits(s *sending) error {
	m := &s.message
	if len(m.Body) > s.cfg.Store.BodyLimit() || s.sent.innerNum || m.SysFlag&message.FlagInnerBatch != 0 {
		return h.illegal(s.cfg)
	}
	if s.sent.lmqs != nil && s.cfg.Store.LMQ.Enable {
		// Check the LMQs now, while the producer can still get the error. A delayed message, for example, reaches its
		// LMQs long after the response.
		return h.checkLMQs(s)
	}
	return nil
}

// checkLMQs checks a message that names light message queues (LMQs). It returns an error if the list of queues is
// invalid, or if body and properties together are larger than maxMessageSize.
func (h *Sender) checkLMQs(s *sending) error {
	m := &s.message
	err := store.CheckLMQs(m.Topic, s.sent.lmqs)
	size := len(m.Body) + len(s.req.Properties)
	if err == nil && size > s.cfg.Store.BodyLimit() {
		err = fmt.Errorf("%d bytes of body and properties for light queues, %d are allowed (maxMessageSize)", size,
			s.cfg.Store.BodyLimit())
	}
	if err != nil {
		e := h.illegal(s.cfg)
		e.Remark += ": " + err.Error()
		return e
	}
	return nil
}

// groupMissing returns the error for a retry whose consumer group does not exist.
func groupMissing(name string) *protocol.Error {
	return protocol.Errorf(protocol.SubscriptionGroupNotExist, "subscription group not exist, %s%s", name,
		protocol.HelpSuffix)
}
