// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package queueread reads many queues at once for a reader that names no consumer group, and waits until one of many
// queues has a message. It keeps nothing about its readers, who remember offsets by the numbers of queues. So it reads
// only numbered topics for them. Package multiread defines the request.
package queueread

import (
	"errors"

	"github.com/goddard-mq/goddard/internal/broker/consume"
	"github.com/goddard-mq/goddard/internal/broker/consume/longpoll"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/multiread"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// maxBytes limits the records of one response, unless the first record is larger.
const maxBytes = 4 << 20

// Reader serves the requests of one broker.
type Reader struct {
	Refusal      func() *protocol.Error // returns why the broker serves no reads now, or nil
	Perm         func() int32           // returns the permission of the broker
	Role         consume.Role
	Topics       *topic.Table
	Store        *store.Store
	PendingPulls *longpoll.PendingPulls
	// Holds is cutover.Table.HoldsRead.
	Holds func(multiread.Client, multiread.Queue) bool
}

// admit returns an error if readers must ask another broker.
func (r *Reader) admit() error {
	if err := r.Refusal(); err != nil {
		return err
	}
	if err := r.Role.Isolation(); err != nil { // New messages may arrive at another master.
		return err
	}
	return nil
}

// Read appends the body of the response to the empty buffer dst, with up to h.MaxBytes of records. It may wait for the
// disk. The records are counted in memory, and the response has fewer of them while memory is short.
func (r *Reader) Read(dst []byte, h *multiread.Header, queues []multiread.Queue, memory *budget.Reservation) ([]byte, error) {
	if err := r.admit(); err != nil {
		return nil, err
	}
	response := response{reader: r, body: dst, left: min(int(h.MaxBytes), maxBytes), memory: memory}
	for _, q := range queues {
		start := len(response.body)
		response.body = append(response.body, make([]byte, multiread.ResultHead)...)
		result := r.bounds(q, h.Search)
		switch {
		case result.Status != multiread.OK && result.Status != multiread.OutOfRange:
		case !h.Search && r.Holds(h.Client, q):
			result.Status = multiread.OK // After OutOfRange, the client would choose an offset itself.
		case result.Status == multiread.OK:
			response.addRecords(q, &result)
		}
		multiread.PutHead(response.body[start:], result)
	}
	return response.body, nil
}

// Room returns the size of the buffer for the result of Read, unless its first record is larger than limit.
func (r *Reader) Room(queues []multiread.Queue, limit int) int {
	heads := len(queues) * multiread.ResultHead
	for _, q := range queues {
		if _, end := r.Store.QueueRange(q.Topic, q.ID); q.MaxBytes > 0 && q.Offset < end {
			return heads + min(max(limit, 0), maxBytes)
		}
	}
	return heads
}

// bounds returns the result for a queue without its records.
func (r *Reader) bounds(q multiread.Queue, search bool) multiread.Result {
	t := r.Topics.Get(q.Topic)
	switch {
	case t == nil || q.ID < 0 || q.ID >= t.ReadQueueNums:
		return multiread.Result{Status: multiread.NoQueue}
	case !protocol.IsNumbered(t.Attributes) && !q.AsksForBounds() && !search: // The reader has the numbers of a deleted topic.
		return multiread.Result{Status: multiread.NoQueue}
	case !protocol.CanRead(t.Perm) || !protocol.CanRead(r.Perm()):
		return multiread.Result{Status: multiread.Forbidden}
	}
	result := multiread.Result{Next: q.Offset}
	result.Min, result.Max = r.Store.QueueRange(q.Topic, q.ID)
	// The reader may have got messages from another replica that are stored here, but not visible yet.
	beyondEnd := q.Offset > result.Max && q.Offset > r.Store.NextOffset(q.Topic, q.ID)
	if q.Offset < result.Min || beyondEnd {
		result.Status = multiread.OutOfRange
	}
	return result
}

// response is a response while its records are read.
type response struct {
	reader     *Reader
	memory     *budget.Reservation
	body       []byte
	left       int // is the number of bytes that further records may take
	hasRecords bool
}

// addRecords appends the records of a queue, and moves result.Next behind them. It reads on across gaps.
func (p *response) addRecords(q multiread.Queue, result *multiread.Result) {
	start := len(p.body)
	defer func() {
		// Some readers cannot pass a gap without a record. They get both with their next request.
		if len(p.body) == start && result.Next < result.Max {
			result.Next = q.Offset
		}
	}()
	for left := int(q.MaxBytes); min(left, p.left) > 0 && result.Next < result.Max; {
		req := store.ReadRequest{
			Topic: q.Topic, QueueID: q.ID, Offset: result.Next,
			MaxCount: store.MaxLargeCount, Large: true, MaxBytes: min(left, p.left), Memory: p.memory,
		}
		body, read := p.reader.Store.Read(p.body, &req)
		if p.hasRecords && read.Bytes > req.MaxBytes { // The store returns one record whatever its size.
			return
		}
		if len(body) == start {
			result.Status = statusOf(read)
		}
		if statusOf(read) != multiread.OK || read.Status == store.Unreadable || read.Next <= result.Next {
			return
		}
		p.body, result.Next = body, read.Next
		p.hasRecords = p.hasRecords || len(body) > start
		p.left -= read.Bytes
		left -= read.Bytes
	}
}

func statusOf(read store.ReadResult) multiread.Status {
	switch {
	case read.Status == store.OffsetTooSmall:
		return multiread.OutOfRange
	case read.Status == store.Unreadable && !errors.Is(read.Err, budget.ErrNoMemory):
		return multiread.Unreadable
	}
	return multiread.OK
}
