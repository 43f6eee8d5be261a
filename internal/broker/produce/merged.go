// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package produce

// This file handles merged requests, in which a client combines several independent sends to one topic (see package
// multisend). Each message is checked and stored as if it had been sent alone, and gets its own result. Some work is
// shared: the broker checks only once that it is the master and that the topic accepts sends, and it appends, counts
// and answers the messages in runs (merged_runs.go).

import (
	"bytes"
	"context"

	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/multisend"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// MergedRequest holds several sends to one topic, which a client has combined into one request. Unlike in a batch, each
// message succeeds or fails on its own.
type MergedRequest struct {
	multisend.Header
	Origin
	Messages []multisend.Message
	// Series is true if no message may be stored after one has been refused. Origin.Inline must not be set then.
	Series bool
	// Quota charges one message of the given size to the quotas. If it returns an error, the message is refused with
	// that error. Quota is nil if there are no quotas.
	Quota func(bytes int) error
	// Refund gives back the quota that one message of the given size has used. It is nil if there are no quotas.
	//
	// The broker calls it if it has already counted a message, but then cannot store it without blocking. The broker
	// tells the client to send that message again in a separate request (ErrDeclined). Without the refund, the message
	// would count twice.
	Refund func(bytes int)
}

// ErrDeclined refuses a whole merged request, or one message in it. It tells the client to send each refused message
// again in a separate request. The broker declines in two cases:
//   - The topic or the kind of message cannot be merged (see package multisend).
//   - A message would have to wait for something other than the store, for example for its topic to be created. That
//     would delay all messages of the request, because they share one response.
var ErrDeclined = &protocol.Error{Code: multisend.Declined, Remark: "send each message in a request of its own"}

// StartMerged checks the messages of a request, and appends them to the log. It keeps no reference to req. With
// req.Inline, it does not block, and the caller must call Store.Commit afterwards, which starts writing the messages.
//
// If StartMerged returns nil, it calls the given MergedReply once, when all messages have their results. That may
// happen before StartMerged returns. If it returns an error, it has stored nothing and never calls the MergedReply.
func (h *Sender) StartMerged(req *MergedRequest, reply MergedReply) error {
	if refusal := h.d.Role.Refusal(); refusal != nil {
		return refusal
	}
	single := Request{Origin: req.Origin}
	single.OwnClient = true // No other client merges sends, and those of the gRPC endpoint cannot set WAIT.
	single.ProducerGroup = req.ProducerGroup
	single.Topic = req.Topic
	single.BrokerName = req.BrokerName
	single.QueueID = protocol.AnyQueue
	if req.Inline && h.mustNotRunInline(&single.SendRequest) {
		return ErrDeclined
	}
	s := newSending(h, &single)
	defer s.done()
	t, err := h.check(s)
	if err != nil {
		return err
	}
	if !req.Series && !multisend.MergeableTopic(t.TopicName) {
		return ErrDeclined
	}

	results := newMergedResults(len(req.Messages), reply)
	collector := newCollector(h, results, req.Series)
	stopped := false
	for i := range req.Messages {
		err := error(ErrDeclined)
		if !stopped {
			err = h.startPart(req, &req.Messages[i], s, t, collector)
		}
		if err != nil {
			results.addRun().refuse(err)
		}
		stopped = (req.Series && err != nil) || collector.stopped()
	}
	collector.finish()
	if !req.Inline {
		h.d.Store.Commit()
	}
	results.leave(false)
	return nil
}

// SendMerged is like StartMerged, but blocks until all results are known. req.Inline must not be set. If the error is
// ctx.Err(), the messages may still be stored.
func (h *Sender) SendMerged(ctx context.Context, req *MergedRequest) ([]multisend.Result, error) {
	w := &mergedWaiter{results: make([]multisend.Result, 0, len(req.Messages)), done: make(chan struct{})}
	if err := h.StartMerged(req, w); err != nil {
		return nil, err
	}
	select {
	case <-w.done:
		return w.results, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// mergedWaiter is the MergedReply of SendMerged.
type mergedWaiter struct {
	results []multisend.Result
	done    chan struct{}
}

func (w *mergedWaiter) Add(r *Result) {
	own := multisend.Result(*r)
	own.Header.MessageID = bytes.Clone(r.Header.MessageID)
	own.Header.RecallHandle = bytes.Clone(r.Header.RecallHandle)
	own.Header.Duplicates = bytes.Clone(r.Header.Duplicates)
	w.results = append(w.results, own)
}

func (w *mergedWaiter) Send(bool) { close(w.done) }

// admitMerged makes the first checks on one message of a merged request, and charges the message to the quotas. It
// returns an error if the message cannot be merged, if a quota is exceeded, or if the broker is overloaded.
func (h *Sender) admitMerged(req *MergedRequest, m *multisend.Message) error {
	if !m.Mergeable() {
		// A message for light message queues (LMQs) must be sent in a request of its own.
		return ErrDeclined
	}
	if req.Quota != nil {
		if err := req.Quota(quotaBytes(m)); err != nil {
			return err
		}
	}
	return h.admitLoad()
}

// quotaBytes returns the size with which a message counts against quotas.
func quotaBytes(m *multisend.Message) int { return len(m.Body) + len(m.Properties) }

// continueWith makes s the state of the next message of its merged request.
func (s *sending) continueWith(m *multisend.Message) {
	s.reset()
	s.req.QueueID = m.QueueID
	s.req.SysFlag = m.SysFlag
	s.req.Flag = m.Flag
	s.req.BornTimestamp = m.BornTimestamp
	s.req.Properties = m.Properties
	s.req.Body = m.Body
}

// startPart checks the message m of a request, and starts to store it in the topic t. It adds the message to a run, which
// gets its result later. If it returns an error, the message has no run yet.
func (h *Sender) startPart(req *MergedRequest, m *multisend.Message, s *sending, t *topic.Config, collector *appendCollector) error {
	if err := h.admitMerged(req, m); err != nil {
		return err
	}
	s.continueWith(m)
	if err := s.checkQueue(t); err != nil {
		return err
	}
	if err := h.build(s, t); err != nil {
		return err
	}
	if s.sharesAppend() {
		// This is an ordinary message. The collector will append it later, together with others.
		h.inFlight.Add(1)
		collector.add(s)
		return nil
	}
	// This message needs special handling, for example because it is delayed. So it is appended now, on its own. Append
	// the collected messages first, because they come earlier in the request, and the messages of a queue must keep
	// their order.
	collector.appendAll()
	if collector.stopped() {
		return ErrDeclined
	}
	results := collector.results
	run := results.addRun()
	results.await(run, 1)
	refused, err := h.appendPrepared(s, &run.pending, run)
	switch {
	case err != nil:
		// The only possible error is ErrWouldBlock: for example, the check for duplicates would have to read from disk.
		// The request must not block, so tell the client to send this message in a separate request.
		run.refuse(ErrDeclined)
		if req.Refund != nil {
			req.Refund(quotaBytes(m))
		}
	case refused != nil:
		run.result = *refused
	default:
		return nil
	}
	results.failed.Store(true)
	results.waiting.Add(-1)
	return nil
}

// sharesAppend reports whether the message may be appended together with others, in one call of the store. The result
// is false for messages that need special handling, such as delayed, transactional or deduplicated messages.
//
// Such messages cannot share a call because of two limits of the store:
//   - If it refuses one message, it refuses all messages of the call.
//   - It returns only the first message's queue offset, so the messages must get consecutive offsets in one queue.
func (s *sending) sharesAppend() bool {
	m := &s.message
	redirected := m.Topic != s.topic.TopicName
	return !redirected && !s.cancels() && !s.topic.Dedup.On() && s.sent.lmqs == nil &&
		message.Transaction(m.SysFlag) == 0
}
