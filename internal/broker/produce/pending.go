// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package produce

import (
	"context"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/table/stats"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Pending is a send that waits for the store. It holds only the data that the response needs. Callers embed a
// Pending in their store.Waiter, and may reuse it. A run of a merged request has one Pending for all its sends.
//
// Keep this struct small. Each send in flight has a Pending, so their memory adds up. Also, a Pending is usually no
// longer in the CPU cache when the response is built, so a larger struct would cause more cache misses.
type Pending struct {
	sender *Sender
	cfg    *Settings
	began  time.Time
	sends  int32 // is the number of sends that are appended together; a batch is one send

	// user has sent the message to the topic sentTo. Both decide which names a refusal may contain.
	user   string
	sentTo *topic.Config

	topic         string // the topic in which the message is stored
	storedQueueID int32  // the queue in which the message is stored
	// queueID is the queue that the response names. It can differ from storedQueueID if the message was redirected to
	// another topic, for example to wait there for its delivery time.
	queueID     int32
	messageType stats.MessageType
	innerBatch  bool
	oneway      bool
	noIDs       bool // see Request.NoIDs
	// isSendBack is true if a consumer has sent the message, after it failed to process the original. The message goes
	// to the group's retry topic or dead-letter topic.
	isSendBack bool
	// many is true if the store wrote at least manyAnswers messages at once, including this one. The method Many
	// returns this value, and explains what it is for.
	many bool
	// uniqueID is the message's property UNIQ_KEY, which the response returns as the transaction id.
	uniqueID []byte
	// handle is the recall handle, with which the client can cancel a timed message.
	handle []byte
	// duplicates records which messages of this send are duplicates, and where their first copies are stored. It is nil
	// if the send has no duplicates.
	//
	// A topic with deduplication does not store a message twice, so the response gives the queue and offset of the
	// first copy. That copy may have come in an earlier send, or earlier in the same batch.
	duplicates *duplicates
}

// set fills p with the details of the send s that are needed later to build the response and to update the statistics.
// It keeps no reference to s.
func (p *Pending) set(s *sending) {
	p.sender = s.sender
	p.cfg = s.cfg
	p.began = s.req.Arrived
	p.sends = 1
	p.user = s.req.User
	p.sentTo = s.topic
	p.oneway = s.req.Oneway
	p.noIDs = s.req.NoIDs
	p.isSendBack = s.dead || (s.req.ReconsumeTimes > 0 && s.topic.IsRetry())
	p.topic = s.message.Topic
	p.storedQueueID = s.message.QueueID
	p.queueID = s.queueID
	p.messageType = s.messageType()
	p.innerBatch = s.message.InnerBatch
	p.duplicates = nil
	p.uniqueID = append(p.uniqueID[:0], s.uniqueID...)
	p.handle = append(p.handle[:0], s.handle...)
}

// Finish converts the store's result of appending a message into the result of the send, and writes it to r. It also
// counts the message in the statistics.
//
// The result r shares memory with p, so it is valid only until p is reused for another send. To avoid an allocation,
// Finish reuses the buffer that r.Header.MessageID already has.
func (p *Pending) Finish(a *store.Appended, r *Result) {
	h := p.sender
	stored := a.Status.Stored()
	h.inFlight.Add(-int64(p.sends))
	p.many = a.GroupSize >= manyAnswers
	if p.duplicates == nil || !p.duplicates.allDuplicates {
		if stored && p.sentTo != nil && p.sentTo.Growth.Unfinished() && p.topic == p.sentTo.TopicName {
			p.storedQueueID, p.queueID = a.QueueID, a.QueueID // The store may have chosen the parent.
		}
		h.count(p.topic, p.storedQueueID, p.messageType, int(p.sends), a)
		if stored {
			h.d.Stats.PutTook(p.topic, p.queueID, int(p.sends), time.Since(p.began))
		}
	}
	r.Code, r.Remark = h.outcome(a)
	if r.Code == protocol.ServiceNotAvailable && p.sentTo != nil {
		r.Remark = h.nameHolds(r.Remark, a.Err, p.user, p.sentTo.TopicName)
	}
	if p.isSendBack && stored && a.Unconfirmed() {
		// A consumer has failed to process a message, and has sent a copy of it to the retry or dead-letter topic. The
		// slaves have not confirmed the copy. Return an error, as SendBack does.
		//
		// The usual code, FLUSH_SLAVE_TIMEOUT, could lose the message:
		//  1. A Java consumer treats that code as success, and commits an offset past the failed message.
		//  2. A slave that lacks the copy becomes the master.
		//  3. The group receives neither the failed message nor its copy.
		stored = false
		r.Code = protocol.SystemError
		r.Remark = a.Status.String() + ": " + a.Err.Error()
	}
	unconfirmed := stored && p.failUnconfirmed(a.Status, r)
	if unconfirmed {
		stored = false
	}
	r.Header = protocol.SendResponse{
		MessageID: r.Header.MessageID[:0],
		Region:    p.cfg.RegionID,
		TraceOn:   p.cfg.TraceOn,
		Refused:   !stored,
	}
	r.Header.MaybeStored = unconfirmed || a.Unconfirmed() || a.Undecided() || h.d.Role.Deposed(a.Err)
	if stored && !p.oneway {
		if !p.noIDs {
			r.Header.MessageID = appendIDs(r.Header.MessageID, h.d.StoreHost, a)
		}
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

// Many reports whether the store wrote this message together with many others. Call it only after Finish.
//
// A single goroutine reports the results of all messages that were written together. That goroutine would take too long
// to write many responses to the network. So if Many returns true, let another goroutine write the response.
func (p *Pending) Many() bool { return p.many }

// Send stores a message or a batch, and blocks until the outcome is known. req.Inline must not be set.
//
// A failed send has one of three results:
//   - A Result and a *protocol.Error: this send has failed. If Result.Header.MaybeStored is true, the message may be
//     stored anyway. For example, it is in the log, but the replicas have not confirmed it.
//   - Only a *protocol.Error: the broker refuses all messages, for example because it is not the master.
//   - Only ctx.Err(): ctx has ended first. The message may still be stored.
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

// waiter lets Sender.Send block until its message is stored or has failed. Depending on the broker's settings, that
// includes the sync to disk and the replication. The store then calls the waiter's methods, which set the field result
// and close the channel done.
type waiter struct {
	pending Pending
	result  Result
	done    chan struct{}
}

func (w *waiter) Appended(a *store.Appended) { w.pending.Finish(a, &w.result) }
func (w *waiter) Flush()                     { close(w.done) }
