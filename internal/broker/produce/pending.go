// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package produce

import (
	"context"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/stats"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Pending is a send that waits for the store. It holds only what the result needs: there is one for each send in flight, and it is
// usually not in the cache of the processor that answers. Callers make it a part of their store.Waiter, and may reuse it.
type Pending struct {
	sender *Sender
	cfg    *Settings
	began  time.Time

	topic         string // in which the message is stored
	storedQueueID int32  // likewise
	queueID       int32  // for the client
	messageType   stats.MessageType
	innerBatch    bool
	oneway        bool
	many          bool        // stored together with at least manyAnswers messages
	uniqueID      []byte      // see sending
	handle        []byte      // likewise
	duplicates    *duplicates // nil: the send has none
}

// set makes p wait for the message of s. It keeps no reference to s.
func (p *Pending) set(s *sending) {
	p.sender, p.cfg, p.began, p.oneway = s.sender, s.cfg, s.req.Arrived, s.req.Oneway
	p.topic, p.storedQueueID, p.queueID = s.message.Topic, s.message.QueueID, s.queueID
	p.messageType, p.innerBatch, p.duplicates = s.messageType(), s.message.InnerBatch, nil
	p.uniqueID, p.handle = append(p.uniqueID[:0], s.uniqueID...), append(p.handle[:0], s.handle...)
}

// Finish counts the message and sets r to the result of the send. It reuses the memory of r.Header.MessageID. r is valid until p is
// used again.
func (p *Pending) Finish(a *store.Appended, r *Result) {
	h, stored := p.sender, a.Status.Stored()
	h.inFlight.Add(-1)
	p.many = a.GroupSize >= manyAnswers
	if p.duplicates == nil || !p.duplicates.only {
		h.count(p.topic, p.storedQueueID, p.messageType, a)
		if stored {
			h.d.Stats.PutTook(p.topic, p.queueID, time.Since(p.began))
		}
	}
	r.Code, r.Remark = h.outcome(a)
	r.Header = protocol.SendResponse{MessageID: r.Header.MessageID[:0], Region: p.cfg.RegionID, TraceOn: p.cfg.TraceOn, Refused: !stored}
	r.Header.MaybeStored = a.Unconfirmed() || a.Undecided() || h.d.Role.Deposed(a.Err)
	if stored && !p.oneway {
		r.Header.MessageID, r.Header.TransactionID, r.Header.RecallHandle = appendIDs(r.Header.MessageID, h.d.StoreHost, a), p.uniqueID, p.handle
		r.Header.QueueID, r.Header.QueueOffset = p.queueID, a.QueueOffset
		if p.innerBatch {
			r.Header.BatchUniqueID = p.uniqueID
		}
		if p.duplicates != nil {
			p.duplicates.answer(p, a, r)
		}
	}
}

// Many reports whether so many messages were stored together that other goroutines should write their answers. It is valid after Finish.
func (p *Pending) Many() bool { return p.many }

// Send is Start for a caller that waits: it returns when the message is stored or refused. A refusal is returned as *protocol.Error, with
// the result if there is any: see Header.MaybeStored. If ctx ends first, the message may be stored nevertheless.
// req.Inline must not be set.
func (h *Sender) Send(ctx context.Context, req *Request) (*Result, error) {
	w := &waiter{done: make(chan struct{})}
	r, err := h.Start(req, &w.pending, w)
	if err != nil {
		return nil, err
	}
	if r == nil {
		select {
		case <-w.done:
			r = &w.result
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	if r.Header.Refused {
		return r, &protocol.Error{Code: r.Code, Remark: r.Remark}
	}
	return r, nil
}

// waiter is the store.Waiter of Send.
type waiter struct {
	pending Pending
	result  Result
	done    chan struct{}
}

func (w *waiter) Appended(a *store.Appended) { w.pending.Finish(a, &w.result) }
func (w *waiter) Flush()                     { close(w.done) }
