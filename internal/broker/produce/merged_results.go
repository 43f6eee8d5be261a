// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package produce

import (
	"bytes"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/multisend"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// MergedReply receives the results of a merged request. Its methods must not block.
type MergedReply interface {
	// Add is called with the result of each message, in the order of the request. It must not keep r.
	// The result has no transaction id.
	Add(r *Result)
	// Send is called after the last result. See Pending.Many for the argument.
	Send(many bool)
}

// MergedBytes is the most memory that one message of a merged request needs until the request is answered, in bytes.
// It covers a mergedRun, the ids of the message, and a remark.
const MergedBytes = 512 + multisend.MaxRemark

// idBytes is the most space that an offset id takes in a list of ids.
const idBytes = message.IDLengthV6 + len(",")

// mergedResults collects the results of a merged request.
type mergedResults struct {
	reply MergedReply
	// runs has enough capacity for one run for each message, so its elements never move.
	runs  []mergedRun
	runOf []*mergedRun // holds the run of each message, in the order of the request
	ids   []byte       // is the memory that await divides among the runs, for the offset ids of their messages
	// waiting counts the appends that the store has not answered, plus one while Sender.StartMerged runs.
	waiting atomic.Int32
	// failed is true once an append has failed.
	failed atomic.Bool
}

var mergedResultsPool = sync.Pool{New: func() any { return new(mergedResults) }}

func newMergedResults(messages int, reply MergedReply) *mergedResults {
	r := mergedResultsPool.Get().(*mergedResults)
	r.reply = reply
	r.runs = slices.Grow(r.runs[:0], messages)
	r.runOf = r.runOf[:0]
	r.ids = slices.Grow(r.ids[:0], messages*idBytes)
	r.waiting.Store(1)
	r.failed.Store(false)
	return r
}

// addRun returns a new run that begins with the next message of the request.
func (r *mergedResults) addRun() *mergedRun {
	r.runs = r.runs[:len(r.runs)+1]
	run := &r.runs[len(r.runs)-1]
	run.owner = r
	r.extend(run)
	return run
}

// extend notes that the next message of the request belongs to a run.
func (r *mergedResults) extend(run *mergedRun) { r.runOf = append(r.runOf, run) }

// await must be called before a run with the given number of messages is appended.
func (r *mergedResults) await(run *mergedRun, messages int) {
	from := len(r.ids)
	r.ids = r.ids[:from+messages*idBytes]
	run.result.Header.MessageID = r.ids[from:from:len(r.ids)]
	r.waiting.Add(1)
}

// leave decrements r.waiting. The last call sends the results, and returns r to the pool.
func (r *mergedResults) leave(many bool) {
	if r.waiting.Add(-1) > 0 {
		return
	}
	for _, run := range r.runOf {
		run.answerNext(r.reply)
	}
	r.reply.Send(many)
	r.reply = nil
	clear(r.runOf)
	mergedResultsPool.Put(r)
}

// mergedRun holds the state and the result of a run. It is the store.Waiter of the run's append.
type mergedRun struct {
	owner   *mergedResults
	pending Pending
	// result has the form of the result of a batch: the offset ids of all messages, and the queue offset of the first.
	result Result
}

// refuse sets the result of a message that is not appended.
func (r *mergedRun) refuse(err error) {
	e := errorAnswer(err)
	r.result = Result{Code: e.Code, Remark: e.Remark, Header: protocol.SendResponse{Refused: true}}
}

// Appended implements store.Waiter.
func (r *mergedRun) Appended(a *store.Appended) {
	r.pending.Finish(a, &r.result)
	r.result.Header.TransactionID = nil // It would be that of the first message.
	if r.result.Header.Refused {
		r.owner.failed.Store(true)
	}
}

// Flush implements store.Waiter.
func (r *mergedRun) Flush() { r.owner.leave(r.pending.Many()) }

// answerNext passes the result of the run's first message to the reply, and removes that message from r.result.
func (r *mergedRun) answerNext(reply MergedReply) {
	h := &r.result.Header
	id, laterIDs, more := bytes.Cut(h.MessageID, []byte{','})
	h.MessageID = id
	reply.Add(&r.result)
	if more {
		h.MessageID = laterIDs
		h.QueueOffset++
	}
}
