// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package produce

// This file handles merged requests, in which a client combines several independent sends to one topic (see package
// multisend). Each message is checked and stored as if it had been sent alone, and gets its own result. Some work is
// shared: the broker checks only once that it is the master and that the topic accepts sends, and it appends the
// messages for one queue with one call of the store.

import (
	"cmp"
	"slices"
	"sync"

	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/store"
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

// StartMerged checks the messages of a request, and appends them to the log. It does not block, and keeps no reference
// to req. The caller must call Store.Commit afterwards, which starts writing the appended messages.
//
// If StartMerged returns nil, it calls the given MergedReply once, when all messages have their results. That may
// happen before StartMerged returns. If it returns an error, it has stored nothing and never calls the MergedReply.
func (h *Sender) StartMerged(req *MergedRequest, reply MergedReply) error {
	if refusal := h.d.Role.Refusal(); refusal != nil {
		return refusal
	}
	single := Request{Origin: req.Origin}
	single.Inline = true
	single.OwnClient = true // No other client merges sends.
	single.ProducerGroup = req.ProducerGroup
	single.Topic = req.Topic
	single.QueueID = protocol.AnyQueue
	if h.mustNotRunInline(&single.SendRequest) {
		return ErrDeclined
	}
	s := newSending(h, &single)
	t, err := h.check(s)
	s.done()
	if err != nil {
		return err
	}
	if !multisend.MergeableTopic(t.TopicName) {
		return ErrDeclined
	}

	results := newMergedResults(len(req.Messages), reply)
	collector := collectorPool.Get().(*appendCollector)
	collector.sender = h
	for i := range req.Messages {
		m := &req.Messages[i]
		slot := &results.slots[i]
		if err := h.admitMerged(req, m); err != nil {
			slot.refuse(err)
			continue
		}
		single.QueueID = m.QueueID
		single.SysFlag = m.SysFlag
		single.Flag = m.Flag
		single.BornTimestamp = m.BornTimestamp
		single.Properties = m.Properties
		single.Body = m.Body
		declined := h.startSlot(&single, t, slot, collector)
		if declined && req.Refund != nil {
			req.Refund(quotaBytes(m))
		}
	}
	collector.appendAll()
	collectorPool.Put(collector)
	results.leave(false)
	return nil
}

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

// startSlot checks one message of a MergedRequest, and starts to store it in the topic t. The result, success or error,
// is written to the slot.
//
// declined is true if storing the message would block. The result in the slot is then ErrDeclined.
func (h *Sender) startSlot(
	req *Request, t *topic.Config, slot *mergedSlot, collector *appendCollector,
) (declined bool) {
	s := newSending(h, req)
	defer s.done()
	err := s.checkQueue(t)
	if err == nil {
		err = h.build(s, t)
	}
	if err != nil {
		slot.refuse(err)
		return false
	}
	if s.sharesAppend() {
		// This is an ordinary message. The collector will append it later, together with others.
		slot.pending.set(s)
		h.inFlight.Add(1)
		collector.add(&s.message, slot)
		return false
	}
	// This message needs special handling, for example because it is delayed. So it is appended now, on its own. Append
	// the collected messages first, because they come earlier in the request, and the messages of a queue must keep
	// their order.
	collector.appendAll()
	slot.owner.waiting.Add(1)
	refused, err := h.appendPrepared(s, &slot.pending, slot)
	switch {
	case err != nil:
		// The only possible error is ErrWouldBlock: for example, the check for duplicates would have to read from disk.
		// A merged request must not block, so tell the client to send this message in a separate request.
		slot.refuse(ErrDeclined)
		declined = true
	case refused != nil:
		slot.result = *refused
	default:
		return false
	}
	slot.owner.waiting.Add(-1)
	return declined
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

// appendCollector collects the messages of a MergedRequest that have passed their checks. This lets the broker append
// all messages for the same queue with one call of the store.
type appendCollector struct {
	sender     *Sender
	messages   []store.Message
	slots      []*mergedSlot // slots[i] gets the result of messages[i]
	properties []byte        // holds the properties of the messages

	// These buffers are used only by appendAll.
	order []int
	run   []store.Message
}

var collectorPool = sync.Pool{New: func() any { return new(appendCollector) }}

// add saves m for the next call of appendAll. It copies the message and its properties, but not its body. So the body
// must stay valid until appendAll is called.
func (a *appendCollector) add(m *store.Message, slot *mergedSlot) {
	if len(a.messages) > 0 && a.messages[0].NoWait != m.NoWait {
		a.appendAll() // messages that are appended together must have the same value of NoWait
	}
	from := len(a.properties)
	a.properties = append(a.properties, m.Properties...)
	a.messages = append(a.messages, *m)
	a.messages[len(a.messages)-1].Properties = a.properties[from:]
	a.slots = append(a.slots, slot)
}

// appendAll appends to the log all messages that have been collected so far. Messages for the same queue keep their
// order.
func (a *appendCollector) appendAll() {
	if len(a.messages) == 0 {
		return
	}
	a.order = a.order[:0]
	for i := range a.messages {
		a.order = append(a.order, i)
	}
	slices.SortStableFunc(a.order, func(i, j int) int {
		return cmp.Compare(a.messages[i].QueueID, a.messages[j].QueueID)
	})
	for rest := a.order; len(rest) > 0; {
		n := a.runLength(rest)
		a.appendRun(rest[:n])
		rest = rest[n:]
	}
	clear(a.messages)
	clear(a.slots)
	a.messages = a.messages[:0]
	a.slots = a.slots[:0]
	a.properties = a.properties[:0]
}

// runLength returns how many of the given messages can be appended in one call of the store. That is at least 1. It
// counts from the first message until the queue changes or the total size gets too large.
//
// The indexes refer to a.messages, and are sorted by queue.
func (a *appendCollector) runLength(indexes []int) int {
	// Limit one append to 1/16 of a log file. The store never splits an append across files. If the append does not fit
	// into the current file, the rest of that file is wasted. If it is larger than a whole file, the store refuses it.
	room := a.sender.d.Settings().Store.LogFileBytes / 16
	queueID := a.messages[indexes[0]].QueueID
	for n, i := range indexes {
		room -= int64(RecordSize(&a.messages[i]))
		if n > 0 && (room < 0 || a.messages[i].QueueID != queueID) {
			return n
		}
	}
	return len(indexes)
}

// appendRun appends the messages with the given indexes in one call of the store. Each message's result is written to
// its slot in a.slots.
func (a *appendCollector) appendRun(indexes []int) {
	// The store notifies only one waiter for the whole call. So link the slots into a list. The first slot is the
	// waiter, and passes the results on to the others.
	for n, i := range indexes {
		a.run = append(a.run, a.messages[i])
		if n > 0 {
			a.slots[indexes[n-1]].next = a.slots[i]
		}
	}
	first := a.slots[indexes[0]]
	first.owner.waiting.Add(1)
	a.sender.d.Store.AppendTogether(a.run, first)
	clear(a.run)
	a.run = a.run[:0]
}
