// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package produce

import (
	"errors"

	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// batchOverhead is added to the maximum message size to get the limit for all records of a batch, in bytes. RocketMQ's
// class MessageExtEncoder allows the same margin.
const batchOverhead = 64 << 10

var errBatchTooLarge = errors.New("batch is too large")

// prepareBatch checks a batch of messages, and prepares s.message for storing it.
//
// As in RocketMQ, the broker ignores the transaction flags of the individual messages, and adds no properties of its own
// to them.
func (h *Sender) prepareBatch(s *sending, t *topic.Config) error {
	p := &s.sent
	m := &s.message
	if len(t.TopicName) > protocol.MaxTopicLength {
		return protocol.Errorf(protocol.MessageIllegal, "message topic length too long %d", len(t.TopicName))
	}
	if t.IsRetry() {
		return protocol.Errorf(protocol.MessageIllegal, "batch request does not support retry group %s", t.TopicName)
	}
	level, err := p.delayLevel()
	if err != nil {
		return protocol.Errorf(protocol.SystemError, "delay level %.64q is not a number", p.delay)
	}
	// Usually each message of a batch is stored as its own record. A topic with queue.type=BatchCQ instead stores the
	// whole batch as one record, called an inner batch. The consumer's client splits that record into messages again.
	//
	// Even in such a topic, the messages get their own records if the batch has no UNIQ_KEY, or if the topic uses
	// deduplication or compaction. These two features need one record per message.
	compacted := t.CleanupPolicy == topic.Compaction
	m.InnerBatch = t.QueueType == topic.BatchQueue && len(p.unique) > 0 && !t.Dedup.On() && !compacted
	flagged := p.innerNum || m.SysFlag&message.FlagInnerBatch != 0
	if level > 0 || message.Transaction(m.SysFlag) != 0 || (flagged && !m.InnerBatch) {
		return h.illegal(s.cfg)
	}
	if t.TopicFilterType == protocol.MultiTag {
		m.SysFlag |= message.FlagMultiTags
	}
	if len(m.Body) == 0 {
		return errNoMessageBody
	}
	if h.delaysBatch(s) {
		return errDelayedBatch
	}
	// Copy some properties from the request's header to each message, such as the producer's trace context.
	s.shareProperties()
	limit := s.cfg.Store.BodyLimit()
	if m.InnerBatch {
		if len(m.Body) > limit {
			return h.illegal(s.cfg)
		}
		return s.writeProperties()
	}
	// As in RocketMQ, an oversized batch gets the response code SYSTEM_ERROR here, although an oversized inner batch
	// gets MESSAGE_ILLEGAL.
	err = checkItems(m.Body, recordOverhead+len(t.TopicName), limit+batchOverhead)
	switch {
	case errors.Is(err, errBatchTooLarge) || len(m.Body) > limit:
		return protocol.Errorf(protocol.SystemError,
			"the batch is too large: the limit is %d bytes for all bodies, "+
				"and %d more for the other fields of the stored messages",
			limit, batchOverhead)
	case err != nil:
		return &protocol.Error{Code: protocol.MessageIllegal, Remark: err.Error()}
	}
	s.uniqueID = append(s.uniqueID[:0], p.unique...)
	return nil
}

var errDelayedBatch = &protocol.Error{
	Code:   protocol.MessageIllegal,
	Remark: "a batch cannot have delayed or timed messages: send each of them on its own",
}

// delaysBatch reports whether a batch or one of its messages asks for a later delivery. It leaves a malformed batch
// to the other checks.
func (h *Sender) delaysBatch(s *sending) bool {
	if h.asksToWait(&s.sent) {
		return true
	}
	err := message.EachBatchItem(s.message.Body, func(it message.BatchItem) error {
		var p sentProperties
		message.EachProperty(it.Properties, func(name, value []byte) bool {
			p.set(name, value)
			return true
		})
		if h.asksToWait(&p) {
			return errDelayedBatch
		}
		return nil
	})
	return err == error(errDelayedBatch)
}

// asksToWait reports whether a message has a delay level, or a delivery time that has not passed. A value that is no
// number counts, too.
func (h *Sender) asksToWait(p *sentProperties) bool {
	if level, err := p.delayLevel(); err != nil || level > 0 {
		return true
	}
	if !p.timed() {
		return false
	}
	now := h.d.Timers.Now().UnixMilli()
	due, err := p.deliverAt(now)
	return err != nil || due > now
}

// recordOverhead is the maximum number of bytes that a record needs in addition to its topic, body and properties. The
// fixed fields take 91 bytes. A long topic name adds 1 byte to its length field, and each of the two host addresses
// adds 12 bytes if it is IPv6.
const recordOverhead = 91 + 1 + 2*12

// checkItems returns an error if a batch is malformed, or if the size of its records, in bytes, would exceed the given
// limit.
func checkItems(body []byte, overhead, limit int) error {
	total := 0
	return message.EachBatchItem(body, func(it message.BatchItem) error {
		total += overhead + len(it.Body) + len(it.Properties)
		if total > limit {
			return errBatchTooLarge
		}
		return nil
	})
}
