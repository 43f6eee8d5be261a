// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package produce

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/multisend"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// MergedReply receives the results of a merged request. Its methods must not block.
type MergedReply interface {
	// Add is called with the result of each message, in the order of the request. It must not keep r.
	Add(r *Result)
	// Send is called after the last result. See Pending.Many for the argument.
	Send(many bool)
}

// MergedBytes is the most memory that one message of a merged request needs until the request is answered, in bytes.
// It covers the message's mergedSlot, the ids in that slot, and a remark.
const MergedBytes = 512 + multisend.MaxRemark

// mergedResults collects the results of a merged request.
type mergedResults struct {
	reply MergedReply
	slots []mergedSlot // one for each message
	// waiting counts the appends that the store has not answered, plus one while Sender.StartMerged runs.
	waiting atomic.Int32
}

var mergedResultsPool = sync.Pool{New: func() any { return new(mergedResults) }}

func newMergedResults(messages int, reply MergedReply) *mergedResults {
	r := mergedResultsPool.Get().(*mergedResults)
	r.reply = reply
	r.slots = slices.Grow(r.slots[:0], messages)[:messages]
	for i := range r.slots {
		r.slots[i].owner = r
		r.slots[i].next = nil
	}
	r.waiting.Store(1)
	return r
}

// leave decrements r.waiting. The last call sends the results, and returns r to the pool.
func (r *mergedResults) leave(many bool) {
	if r.waiting.Add(-1) > 0 {
		return
	}
	for i := range r.slots {
		r.reply.Add(&r.slots[i].result)
	}
	r.reply.Send(many)
	r.reply = nil
	mergedResultsPool.Put(r)
}

// mergedSlot holds the state and the result of one message of a merged request. It is the store.Waiter of the append
// that begins with its message.
type mergedSlot struct {
	owner   *mergedResults
	next    *mergedSlot // the next message of the same append, or nil
	pending Pending
	result  Result
}

// refuse sets the result of a message that is not appended.
func (s *mergedSlot) refuse(err error) {
	e := errorAnswer(err)
	s.result = Result{Code: e.Code, Remark: e.Remark, Header: protocol.SendResponse{Refused: true}}
}

// Appended implements store.Waiter. It gives each message of the append the outcome that an append of its own would
// have had. The records of an append are adjacent in the log, and have consecutive offsets in their queue.
func (s *mergedSlot) Appended(a *store.Appended) {
	if s.next == nil {
		s.pending.Finish(a, &s.result)
		return
	}
	one := *a
	one.PhysicalOffsets = nil
	one.Count = 1
	for i, slot := 0, s; slot != nil; i, slot = i+1, slot.next {
		if a.Status.Stored() {
			end := a.PhysicalOffset + a.Bytes
			if slot.next != nil {
				end = a.PhysicalOffsets[i+1]
			}
			one.PhysicalOffset = a.PhysicalOffsets[i]
			one.QueueOffset = a.QueueOffset + int64(i)
			one.Bytes = end - one.PhysicalOffset
		}
		slot.pending.Finish(&one, &slot.result)
	}
}

// Flush implements store.Waiter.
func (s *mergedSlot) Flush() { s.owner.leave(s.pending.Many()) }
