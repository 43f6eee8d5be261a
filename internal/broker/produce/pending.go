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

// Pending is a send that waits for the store. It holds only the data that the response needs. Callers embed a
// Pending in their store.Waiter, and may reuse it.
//
// Keep this struct small. Each send in flight has a Pending, so their memory adds up. Also, a Pending is usually no
// longer in the CPU cache when the response is built, so a larger struct would cause more cache misses.
type Pending struct {
	sender *Sender
	cfg    *Settings
	began  time.Time

	topic         string // the topic in which the message is stored
	storedQueueID int32  // the queue in which the message is stored
	// queueID is the queue that the response names. It differs from storedQueueID if the message was redirected to
	// another topic, for example to wait there for its delivery time.
	queueID     int32
	messageType stats.MessageType
	innerBatch  bool
	oneway      bool
	many        bool        // true if at least manyAnswers messages were stored together
	uniqueID    []byte      // a copy of sending.uniqueID
	handle      []byte      // a copy of sending.handle
	duplicates  *duplicates // nil unless the send contains duplicates
}

// set copies from s what the result of the send needs. It keeps no reference to s.
func (p *Pending) set(s *sending) {
	p.sender = s.sender
	p.cfg = s.cfg
	p.began = s.req.Arrived
	p.oneway = s.req.Oneway
	p.topic = s.message.Topic
	p.storedQueueID = s.message.QueueID
	p.queueID = s.queueID
	p.messageType = s.messageType()
	p.innerBatch = s.message.InnerBatch
	p.duplicates = nil
	p.uniqueID = append(p.uniqueID[:0], s.uniqueID...)
	p.handle = append(p.handle[:0], s.handle...)
}

// Finish adds the message to the statistics, and sets r to the result of the send. It reuses the memory of
// r.Header.MessageID. r is valid until p is used again.
func (p *Pending) Finish(a *store.Appended, r *Result) {
	h := p.sender
	stored := a.Status.Stored()
	h.inFlight.Add(-1)
	p.many = a.GroupSize >= manyAnswers
	if p.duplicates == nil || !p.duplicates.only {
		h.count(p.topic, p.storedQueueID, p.messageType, a)
		if stored {
			h.d.Stats.PutTook(p.topic, p.queueID, time.Since(p.began))
		}
	}
	r.Code, r.Remark = h.outcome(a)
	r.Header = protocol.SendResponse{
		MessageID: r.Header.MessageID[:0],
		Region:    p.cfg.RegionID,
		TraceOn:   p.cfg.TraceOn,
		Refused:   !stored,
	}
	r.Header.MaybeStored = a.Unconfirmed() || a.Undecided() || h.d.Role.Deposed(a.Err)
	if stored && !p.oneway {
		r.Header.MessageID = appendIDs(r.Header.MessageID, h.d.StoreHost, a)
		r.Header.TransactionID = p.uniqueID
		r.Header.RecallHandle = p.handle
		r.Header.QueueID, r.Header.QueueOffset = p.queueID, a.QueueOffset
		if p.innerBatch {
			r.Header.BatchUniqueID = p.uniqueID
		}
		if p.duplicates != nil {
			p.duplicates.answer(p, a, r)
		}
	}
}

// Many reports whether the store wrote this message together with many others. One goroutine would take long to write
// all their responses, so the caller should leave the writing to other goroutines. The result is valid after Finish.
func (p *Pending) Many() bool { return p.many }

// Send is like Start, but blocks until the message is stored or refused. A refusal is returned as a *protocol.Error,
// and may come with a Result. Result.Header.MaybeStored then says whether the message may be stored anyway. If ctx ends
// first, the message may still be stored. req.Inline must not be set.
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

// waiter is the store.Waiter with which Send waits for the store.
type waiter struct {
	pending Pending
	result  Result
	done    chan struct{}
}

func (w *waiter) Appended(a *store.Appended) { w.pending.Finish(a, &w.result) }
func (w *waiter) Flush()                     { close(w.done) }
