// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package pop

import (
	"cmp"
	"container/heap"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/consume/workers"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// queue tracks what one consumer group has popped from one message queue of a topic.
//
// The cursor marks how far the group has popped. Each message before the cursor is either leased or finished. A leased
// message was delivered, but is not acknowledged yet. A finished message was acknowledged, copied to the retry or
// dead-letter topic, skipped by the filter, or removed from the store.
type queue struct {
	key
	cursor  int64 // offset of the first message that was never popped
	leases  leases
	ordered bool // whether the last pop was an ordered pop
	// attempt lets the broker recognize a repeated ordered pop. It is the attempt id of the last ordered pop that got
	// messages. A client that gets no response repeats its pop with the same id.
	attempt string
	// holders records which client is processing a popped message. It maps the message's queue offset to the client's
	// id, and may be nil. The file holders.go explains how it is used.
	holders map[int64]string

	of      *subscription
	dropped bool
	lite    bool // whether the queue stores a lite topic
	heapAt  int  // the index of the queue in table.active, or -1
	// keys holds the unacknowledged messages, grouped by sharding key. It is nil unless the consumer group has consumed
	// them in order per sharding key (group attribute order.by=key).
	keys *keyIndex
	// checkAt is the time, in Unix milliseconds, when the broker must next search this queue for messages whose
	// invisible time has ended.
	checkAt int64

	// The fields below are not part of the saved POP state. Only Service uses them, to coordinate concurrent pops and
	// to commit the group's offset.

	// reading is a mutex that a pop holds while it reads messages from the store and moves the cursor past them. It
	// keeps two pops from taking the same messages.
	reading vsync.Mutex
	// contendedSince is the time since which pops have been waiting for a slow read from tiered storage, or nil. The
	// first pop that has to wait sets it. The pop that is reading sets it to nil when it is done. All waiting pops give
	// up once this time is more than maxContention ago (see taking.lockReading).
	contendedSince vsync.Pointer[time.Time]
	seen           observed
	// users is the number of pops that are using this queue at this moment.
	users atomic.Int32
	// usedAt is the time of the last pop, in Unix milliseconds.
	usedAt int64
	// published is the consumer group's offset in this queue, as the POP service last committed it to offset.Table.
	published int64
}

// floor returns the lowest offset that the consumer group still has to process. That is the offset of the first message
// that was popped and still waits for its acknowledgement. If there is no such message, it is the offset of the first
// message that was never popped.
func (q *queue) floor() int64 {
	if q.leases.count == 0 {
		return q.cursor
	}
	return min(q.cursor, q.leases.blocks[0].list[0].offset)
}

// demand holds the parameters of a pop request that determine which messages it may take, and how long they stay
// invisible.
type demand struct {
	ordered   bool
	attempt   string
	retries   int32           // the maximum number of deliveries of a message after the first one
	popTime   int64           // the time of the pop, in Unix milliseconds
	visibleAt int64           // the time at which the popped messages become visible again, in Unix milliseconds
	worker    *workers.Worker // the sender, or nil
}

// exhausted reports whether a message of an ordered queue has no deliveries left. maxRetries is the consumer group's
// limit on redeliveries.
//
// The result is always false if l.uncounted is set. That flag means that the next delivery does not count as a retry,
// for example because the previous delivery never reached a consumer.
func (l *lease) exhausted(maxRetries int32) bool { return !l.uncounted && l.redeliveries >= maxRetries }

// nextRedeliveries returns the redelivery count that the message would have if it were delivered again now. Normally
// that is the current count plus 1. The count stays the same in two cases:
//   - The message is still invisible. This happens when a client repeats an ordered pop because it got no response.
//   - The delivery must not count as a retry (l.uncounted), for example because the previous one never reached a
//     consumer.
func (l *lease) nextRedeliveries(now int64) int32 {
	if l.visibleAt <= now && !l.uncounted && l.redeliveries < math.MaxInt32 {
		return l.redeliveries + 1
	}
	return l.redeliveries
}

// locked reports whether an ordered pop must wait because an earlier message of q is not finished. There are two cases:
//   - A delivered message is still invisible, so a consumer may be processing it.
//   - A message has used up its retries, and is about to move to the dead-letter topic.
//
// The first case does not apply to a client that has missed the last response with messages, and repeats its request
// with the same attempt id. That client never got the invisible messages, so nobody is processing them.
func (q *queue) locked(d *demand, now int64) bool {
	repeated := q.ordered && d.attempt != "" && d.attempt == q.attempt
	for l := range q.leases.from(0) {
		held := l.visibleAt > now && !repeated
		dead := l.visibleAt <= now && l.exhausted(d.retries)
		if held || dead {
			return true
		}
	}
	return false
}

// plan returns which messages a pop may take from a queue. There are three possible results:
//   - (nil, true): the pop may take new messages, which the group has never received.
//   - (leases, false): an ordered pop must first redeliver these unacknowledged messages, up to the given limit.
//   - (nil, false): an ordered pop gets nothing now. A consumer still holds an earlier message, or an earlier message
//     must first move to the dead-letter topic.
func (t *table) plan(q *queue, d *demand, limit int, now int64) (again []lease, fresh bool) {
	switch {
	case !d.ordered && q.ordered:
		t.do(q, change{op: opOrder})
		return nil, true
	case !d.ordered || q.leases.count == 0:
		return nil, true
	case q.locked(d, now):
		for l := range q.leases.from(0) {
			// A message without retries left blocks the queue until a background task moves it to the dead-letter
			// topic. Make that task check this queue now.
			//
			// This matters after an operator has lowered the group's retry limit. The task may have checked the message
			// under the old limit, and would not look at it again.
			if l.visibleAt <= now && l.exhausted(d.retries) {
				t.checkBy(q, now)
				break
			}
		}
		return nil, false
	}
	for l := range q.leases.from(0) {
		if len(again) > 0 && l.visibleAt <= now && l.nextRedeliveries(now) >= d.retries {
			// This message has one delivery left. Do not deliver it until it can be the first message of a response,
			// because an ordered consumer stops at the first message that fails. Otherwise this could happen:
			//  1. A pop returns the messages A and B. That is the last delivery of B.
			//  2. The consumer fails on A, and does not try B.
			//  3. B becomes a dead letter without its last attempt.
			break
		}
		again = append(again, l)
		if len(again) == limit {
			break
		}
	}
	return again, false
}

// take marks the messages at the given offsets as delivered for the first time. It gives each message a lease, which
// hides the message from other pops during its invisible time. The next pop starts to read at newCursor.
func (t *table) take(q *queue, d *demand, offsets []int64, newCursor int64) {
	if len(offsets) > 0 {
		t.setOrder(q, d)
	}
	for _, offset := range offsets {
		t.do(q, change{op: opLease, offset: offset, popTime: d.popTime, visibleAt: d.visibleAt, worker: d.worker})
	}
	if newCursor != q.cursor {
		t.do(q, atOffset(opCursor, newCursor))
	}
}

// retake records that an ordered pop delivers unacknowledged messages again. It restarts their invisible time.
//
// q has a record, called a lease, for each of these messages. The argument "planned" holds the caller's copies of those
// records. retake updates both the records in q and the copies.
//
// If a copy is out of date, for example because its message was acknowledged in the meantime, retake changes nothing
// and returns false.
func (t *table) retake(q *queue, d *demand, planned []lease, now int64) bool {
	if slices.ContainsFunc(planned, func(l lease) bool { return !q.has(l) }) {
		return false
	}
	t.setOrder(q, d)
	for i := range planned {
		l := &planned[i]
		l.redeliveries = l.nextRedeliveries(now)
		l.popTime = d.popTime
		l.visibleAt = d.visibleAt
		l.uncounted = false
		l.worker = d.worker
		t.do(q, change{op: opLease, lease: *l})
	}
	return true
}

func (t *table) setOrder(q *queue, d *demand) {
	if d.ordered && (!q.ordered || q.attempt != d.attempt) {
		t.do(q, change{op: opOrder, ordered: true, attempt: d.attempt})
	}
}

// has reports whether l, the record of an unacknowledged message, is still in the queue and has not changed.
func (q *queue) has(l lease) bool {
	current, ok := q.leases.get(l.offset)
	l.worker = current.worker
	return ok && current == l
}

// handleState describes whether a receipt handle is still valid. A consumer receives such a handle with each
// message, and uses it to acknowledge the message.
type handleState uint8

const (
	current  handleState = iota // the handle is from the latest delivery, which is not acknowledged yet
	replaced                    // the message has a different handle now
	finished                    // no acknowledgement is expected any more, e.g. because one has arrived
	unknown                     // no consumer has received the message
)

// find looks up a receipt handle, which consists of a message's queue offset and the time of the pop. It returns the
// broker's record of the message's latest delivery, and whether the handle is still valid. q may be nil.
func (q *queue) find(offset, popTime int64) (lease, handleState) {
	if q == nil || offset < 0 || offset >= q.cursor {
		return lease{}, unknown
	}
	switch l, ok := q.leases.get(offset); {
	case !ok:
		return l, finished
	case l.isPlaceholder():
		return l, unknown
	case l.popTime != popTime:
		return l, replaced
	default:
		return l, current
	}
}

// ack acknowledges a message. The offset and popTime come from the consumer's receipt handle.
//
// A late acknowledgement, which arrives after the invisible time has ended, is accepted too. It is too late only when
// the message has been delivered again, or copied to the retry or dead-letter topic.
func (t *table) ack(q *queue, offset, popTime int64) handleState {
	_, state := q.find(offset, popTime)
	if state == current {
		t.do(q, atOffset(opRemove, offset))
	}
	return state
}

// renewal holds the parameters of a request that changes the invisible time of a message.
type renewal struct {
	invisible int64 // the new invisible time in milliseconds, counted from now
	// uncounted is true if the next delivery of the message must not use up one of its retries.
	uncounted bool
	// keepHandle is true if the consumer's receipt handle must stay valid. If it is false, the consumer gets a new
	// handle. An ordered queue ignores this field: there, a renewal always keeps the handle.
	keepHandle bool
	holder     string          // the id of the client that holds the message, or ""
	worker     *workers.Worker // of holder, or nil
}

// renew changes how long a delivered message stays invisible. The offset and popTime come from the message's receipt
// handle. If the invisible time has already run out, renew changes nothing and returns the handleState "finished".
func (t *table) renew(q *queue, offset, popTime int64, r renewal, now int64) (lease, handleState) {
	l, state := q.find(offset, popTime)
	if state != current {
		return l, state
	}
	if l.visibleAt <= now {
		// The renewal is too late: the broker may already be copying the message to the retry or dead-letter topic.
		return l, finished
	}
	if !q.ordered && !r.keepHandle {
		l.popTime = max(now, l.popTime+1)
	}
	l.visibleAt = max(now, l.popTime) + r.invisible
	l.uncounted = r.uncounted
	if r.keepHandle {
		l.worker = cmp.Or(l.worker, r.worker)
	} else {
		l.worker = nil // Applications schedule a retry in this way, and its delay must not keep them from other messages.
	}
	t.do(q, change{op: opLease, lease: l})
	if r.holder != "" {
		t.do(q, heldBy(offset, r.holder))
	}
	return l, current
}

// expiry describes a popped message that was not acknowledged within its invisible time. The message has to be copied
// to the retry or dead-letter topic.
type expiry struct {
	queue *queue
	lease
	// deadLetter sends the message to the dead-letter topic, whatever its ReconsumeTimes. For example, it is set when a
	// message of an ordered queue has used up its retries. Such a message is retried from its original queue, so its
	// stored ReconsumeTimes never rises.
	deadLetter bool
}

// ended finds the popped messages whose invisible time is over at the time "now". Each result needs an action from the
// caller:
//   - "list" holds up to limit messages. The caller must copy each one to a retry or dead-letter topic, and then pass
//     it to table.finish or table.postpone.
//   - "ordered" holds the ordered queues that may be able to deliver again, because an invisible time may have ended.
//     The caller must wake the pops that wait for these queues.
func (t *table) ended(now int64, limit int, maxRetries func(group string) int32) (list []expiry, ordered []*queue) {
	for len(t.active) > 0 && t.active[0].checkAt <= now && len(list) < limit {
		q := t.active[0]
		allowed := maxRetries(q.group)
		q.checkAt = q.leases.ended(now, func(l lease) bool {
			if l.worker != nil {
				l.worker = nil
				q.leases.put(l).Release()
			}
			if !q.ordered || l.exhausted(allowed) {
				list = append(list, expiry{queue: q, lease: l, deadLetter: q.ordered})
			}
			return len(list) < limit
		})
		heap.Fix(&t.active, 0)
		if q.ordered {
			ordered = append(ordered, q)
		}
	}
	t.checkAt = never
	if len(t.active) > 0 {
		t.checkAt = t.active[0].checkAt
	}
	return list, ordered
}

// finish removes l, the record of an unacknowledged message, so that q no longer waits for an acknowledgement. For
// example, the message was copied to the retry or dead-letter topic, was skipped by an operator, or is no longer in the
// store. finish does nothing if the record has changed since the caller got l.
func (t *table) finish(q *queue, l lease) {
	if q.has(l) {
		t.do(q, atOffset(opRemove, l.offset))
	}
}

// postpone extends the invisible time of a message that could not be copied to the retry or dead-letter topic. The copy
// is tried again at the given time.
//
// Messages are copied in batches of limited size. Without the extension, the same failing messages could fill every
// batch, and other messages would not be retried.
func (t *table) postpone(q *queue, l lease, until int64) {
	if q.has(l) {
		l.visibleAt = until
		// Extend the lease only in memory, because the log may not be writable. The broker has just failed to copy this
		// message to the retry or dead-letter topic, and an unwritable log is one possible cause.
		t.apply(q, change{op: opLease, lease: l})
	}
}

// confine limits the POP state of q to the offsets [low, end). It forgets the unacknowledged messages outside that
// range, and moves the cursor so that low <= cursor <= end.
func (t *table) confine(q *queue, low, end int64) {
	var outside []int64
	for l := range q.leases.from(0) {
		if l.offset >= low {
			break
		}
		outside = append(outside, l.offset)
	}
	cursor := min(max(q.cursor, low), end)
	for l := range q.leases.from(max(cursor, low)) {
		outside = append(outside, l.offset)
	}
	for _, offset := range outside {
		t.do(q, atOffset(opRemove, offset))
	}
	if cursor != q.cursor {
		t.do(q, atOffset(opCursor, cursor))
	}
}
