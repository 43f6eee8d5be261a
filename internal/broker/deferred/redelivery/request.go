// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package redelivery

import (
	"maps"
	"time"

	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// RequestID identifies the copy that a request asks for. Requests with equal ids are duplicates.
type RequestID struct {
	Topic          string // retry topic or dead-letter topic of a group
	TopicSince     int64  // physical offset at which it was created: the copies in a deleted topic of that name are gone
	PhysicalOffset int64  // of the original
}

// Reply receives the result of a request that is answered with only a code and a remark. Queue is called once, and then
// Flush. The two steps let the responses for messages that were stored together share one network write.
//
// The methods must not block, because they may run while the commit log holds a lock.
type Reply interface {
	// Queue prepares the response. It need not send it yet.
	Queue(code int32, remark string)
	// Flush sends the queued response. many is true if the caller has so many responses to flush that another goroutine
	// should write them.
	Flush(many bool)
}

// Succeed sends success to a Reply.
func Succeed(r Reply) {
	r.Queue(protocol.Success, "")
	r.Flush(false)
}

// Request is a client's request to append a stored message again. It is the store.Waiter of that append.
type Request struct {
	ID    RequestID
	Reply Reply
	// CopyExists is how long the copy certainly exists after Begin, for example because it waits for its delay. Until then
	// duplicates are answered without another copy.
	CopyExists time.Duration
	// Answer returns the answer to the request and its duplicates. It must not block.
	Answer func(a *store.Appended) (code int32, remark string)

	requests   *Requests
	began      time.Time
	duplicates []Reply // that came while the copy was being stored
}

const (
	maxStored = 65_536 // stored copies that are remembered
	minStored = 1024   // up to so many, those that may be gone are not removed
)

// Requests detects duplicate requests. Two members with one client id send a message back twice, and a client repeats a
// request whose answer was lost. A second copy of each would double the messages with every attempt. The zero value is ready
// for use.
type Requests struct {
	mu      vsync.Mutex
	stored  map[RequestID]time.Time // copies, and until when they exist
	storing map[RequestID][]Reply   // copies that are being stored, and the duplicates that wait for them
	limit   int                     // shrinkLocked is called when stored has so many copies
}

// Begin reports whether the caller has to append the copy, with r as the waiter. Otherwise the request is a duplicate: it is
// answered with success if the copy exists, and like the first request if that is being stored.
func (q *Requests) Begin(r *Request) bool {
	r.requests, r.began = q, time.Now()
	exists, storing := q.find(r.ID, r.began, r.Reply)
	if exists {
		Succeed(r.Reply)
	}
	return !exists && !storing
}

// find reports whether a copy exists, or is being stored. In the second case reply is kept until end; if neither is true the
// copy counts as being stored from now on.
func (q *Requests) find(id RequestID, now time.Time, reply Reply) (exists, storing bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.stored[id].After(now) {
		return true, false
	}
	duplicates, storing := q.storing[id]
	if storing {
		duplicates = append(duplicates, reply)
	}
	if q.storing == nil {
		q.storing = map[RequestID][]Reply{}
	}
	q.storing[id] = duplicates
	return false, storing
}

// end returns the duplicates that wait for a copy. until is when the copy may be gone, zero if it was not stored.
func (q *Requests) end(id RequestID, now, until time.Time) (duplicates []Reply) {
	q.mu.Lock()
	defer q.mu.Unlock()
	duplicates = q.storing[id]
	delete(q.storing, id)
	if until.IsZero() {
		return duplicates
	}
	if q.stored == nil {
		q.stored = map[RequestID]time.Time{}
	}
	if len(q.stored) >= max(q.limit, minStored) {
		q.shrinkLocked(now)
		q.limit = min(2*len(q.stored), maxStored)
	}
	q.stored[id] = until
	return duplicates
}

// shrinkLocked forgets the copies that may be gone. If too many are left it forgets some of them too: duplicates of their
// requests are then not detected.
func (q *Requests) shrinkLocked(now time.Time) {
	maps.DeleteFunc(q.stored, func(_ RequestID, until time.Time) bool { return !until.After(now) })
	if len(q.stored) <= maxStored/4*3 {
		return
	}
	for id := range q.stored {
		if len(q.stored) <= maxStored/2 {
			return
		}
		delete(q.stored, id)
	}
}

// Appended queues the answers (store.Waiter).
func (r *Request) Appended(a *store.Appended) {
	code, remark := r.Answer(a)
	var until time.Time
	if code == protocol.Success {
		until = r.began.Add(r.CopyExists)
	}
	r.Reply.Queue(code, remark)
	r.duplicates = r.requests.end(r.ID, time.Now(), until)
	for _, reply := range r.duplicates {
		reply.Queue(code, remark)
	}
}

// Flush writes the answers to the connections (store.Waiter).
func (r *Request) Flush() {
	r.Reply.Flush(false)
	for _, reply := range r.duplicates {
		reply.Flush(false)
	}
}
