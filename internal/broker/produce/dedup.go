// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package produce

// This file handles sends to topics with a deduplication window. A message that the topic has recently received is not
// stored again. Its sender gets the id and the position of the message that was stored first (the original). Package
// dedup defines when two messages count as the same.

import (
	"errors"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/produce/dedup"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// duplicateWait limits how long a send waits to learn whether its message is a duplicate. The answer is delayed while
// the broker is still loading the topic's recent messages, or while an earlier send of the same message is not
// committed yet.
//
// After this time, the send fails. The limit is below the clients' timeout of 3 s, so that the client still receives
// the error.
const duplicateWait = 2 * time.Second

// appendOnce appends the messages of a send to a topic that has a deduplication window. It leaves out the messages that
// the topic has already received. Its results have the same meaning as those of Sender.appendPrepared.
func (h *Sender) appendOnce(s *sending, p *Pending, w store.Waiter) (refused *Result, err error) {
	once := &s.once
	once.Read(s.topic, &s.message, s.req.Properties)
	defer once.Reset()
	var deadline time.Time
	if !s.req.Inline {
		deadline = time.Now().Add(duplicateWait)
	}
	for {
		p.set(s)
		status, complete := once.Complete()
		if places := once.Places(); places != nil {
			p.duplicates = &duplicates{
				places:        places,
				status:        status,
				topic:         s.topic.TopicName,
				allDuplicates: complete,
			}
		}
		h.inFlight.Add(1)
		if complete {
			w.Appended(&store.Appended{Status: status})
			w.Flush()
			return nil, nil
		}
		appended := h.d.Windows.Append(once, w)
		if appended {
			if !s.req.Inline {
				h.d.Store.Commit()
			}
			return nil, nil
		}
		h.inFlight.Add(-1)
		err := h.d.Windows.Verify(once, deadline)
		if errors.Is(err, dedup.ErrWouldBlock) {
			return nil, ErrWouldBlock
		}
		if err != nil {
			refused = s.refuse(err)
			refused.Header.MaybeStored = errors.Is(err, dedup.ErrUnconfirmed)
			return refused, nil
		}
	}
}

// duplicates describes a send that contains at least one duplicate message. It records where the originals are stored,
// so that the response can name their positions.
type duplicates struct {
	places []dedup.Place
	status store.Status // the status with which the original messages were stored
	topic  string
	// allDuplicates is true if the send has no new message, so that nothing is appended.
	allDuplicates bool
}

// answer completes the response r to a send that contains duplicates. A duplicate is not stored, so r gives the id and
// the offset of its original instead.
func (d *duplicates) answer(p *Pending, a *store.Appended, r *Result) {
	if a.Status == store.OK {
		r.Code, r.Remark = p.sender.outcome(&store.Appended{Status: d.status})
	}
	h := &r.Header
	h.MessageID = h.MessageID[:0]
	for i, place := range d.places {
		at := place.First
		if at == nil {
			at = &dedup.First{
				StoreHost:      p.sender.d.StoreHost,
				PhysicalOffset: a.PhysicalOffset,
				QueueID:        p.queueID,
				QueueOffset:    a.QueueOffset + int64(place.Index),
			}
			if place.Index > 0 {
				at.PhysicalOffset = a.PhysicalOffsets[place.Index]
			}
		}
		if i == 0 {
			h.QueueID, h.QueueOffset = at.QueueID, at.QueueOffset
		} else {
			h.MessageID = append(h.MessageID, ',')
		}
		h.MessageID = message.AppendOffsetID(h.MessageID, at.StoreHost, at.PhysicalOffset)
		h.Duplicates = protocol.AppendSentPlace(h.Duplicates,
			protocol.SentPlace{
				QueueID:     at.QueueID,
				QueueOffset: at.QueueOffset,
				FirstID:     place.FirstID,
				Duplicate:   place.Duplicate,
			})
	}
	if len(d.places) > 1 {
		return
	}
	first := d.places[0].First
	h.TransactionID = []byte(first.ID)
	h.RecallHandle = nil
	if first.Slot > 0 {
		h.RecallHandle = protocol.AppendRecallHandle(nil, d.topic, p.cfg.Broker, RecallTime(first.Slot),
			h.TransactionID)
	}
}
