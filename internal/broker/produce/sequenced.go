// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package produce

// This file handles sequenced batches, which package wire/sequence defines.

import (
	"errors"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/produce/dedup"
	"github.com/goddard-mq/goddard/internal/broker/produce/producers"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
	"github.com/goddard-mq/goddard/internal/wire/sequence"
)

// decisionPoll is how often a batch looks whether the earlier batch of its producer is committed.
const decisionPoll = 5 * time.Millisecond

var (
	errNoSequence = &protocol.Error{Code: protocol.MessageIllegal, Remark: "the first message of a sequenced batch has no valid id"}
	errEnough     = errors.New("no further message is needed")
)

// appendSequenced appends a batch unless it begins with messages that are stored already. Then it stores nothing, and
// the Result has the places of those messages. The sender must send the rest of the batch again.
func (h *Sender) appendSequenced(s *sending, p *Pending, w store.Waiter) (*Result, error) {
	b := producers.Batch{
		Topic:       s.topic.TopicName,
		Since:       s.topic.Since,
		QueueID:     s.queueID,
		MayOvertake: s.req.MayOvertake,
		Inline:      s.req.Inline,
	}
	valid := false
	_ = message.EachBatchItem(s.message.Body, func(first message.BatchItem) error { // The batch was checked.
		b.First, valid = sequence.Of(first.Properties)
		b.Body = first.Body
		return errEnough
	})
	if !valid || s.message.InnerBatch {
		return s.refuse(errNoSequence), nil
	}
	deadline := time.Now().Add(duplicateWait)
	once, stored, err := h.d.Producers.Admit(&b, w)
	for errors.Is(err, producers.ErrUndecided) {
		if b.Inline {
			return nil, ErrWouldBlock
		}
		if time.Now().After(deadline) {
			refused := s.refuse(dedup.ErrUnconfirmed)
			refused.Header.MaybeStored = true
			return refused, nil
		}
		time.Sleep(decisionPoll)
		once, stored, err = h.d.Producers.Admit(&b, w)
	}
	if err != nil {
		return s.refuse(err), nil
	}
	if once == nil {
		return s.repeated(stored), nil
	}
	s.message.SysFlag |= message.FlagSequenced
	refused, err := h.appendPrepared(s, p, once)
	if refused != nil || err != nil {
		once.Cancel()
	}
	return refused, err
}

// repeated returns the result for a batch whose first messages are stored already.
func (s *sending) repeated(stored producers.Repeat) *Result {
	h := protocol.SendResponse{QueueID: s.queueID, QueueOffset: stored.Offset}
	place := protocol.SentPlace{QueueID: s.queueID, QueueOffset: stored.Offset, Duplicate: true}
	_ = message.EachBatchItem(s.message.Body, func(message.BatchItem) error {
		if place.QueueOffset == stored.Offset+int64(stored.Count) {
			return errEnough
		}
		h.Duplicates = protocol.AppendSentPlace(h.Duplicates, place)
		place.QueueOffset++
		return nil
	})
	return &Result{Code: protocol.Success, Header: h}
}
