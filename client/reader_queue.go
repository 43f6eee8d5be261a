// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"context"
	"slices"

	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// readQueue reads one queue for a Reader. Its goroutine pulls messages and waits until Poll has accepted them before it
// pulls again.
type readQueue struct {
	r     *Reader
	queue Queue
	end   int64 // offset after the last message to read, -1: no end

	// The fields below are guarded by the reader's mu.
	position int64 // offset after the last message returned by Poll
	paused   bool
	// epoch grows by 1 whenever the queue's goroutine is stopped, for example by Seek, Pause or Assign. This lets Poll
	// discard the messages that a stopped goroutine has pulled. Each goroutine marks its messages with the epoch at
	// which it started, and Poll accepts only messages of the current epoch.
	epoch   int
	ended   bool
	failure error              // error of the last pull, nil if it succeeded
	stop    context.CancelFunc // cancels the goroutine
}

// stopLocked stops the goroutine that pulls from this queue. Messages that it has pulled, but that Poll has not
// returned yet, are discarded.
func (q *readQueue) stopLocked() {
	if q.stop != nil {
		q.stop()
	}
	q.epoch++
}

// restartLocked moves the read position of the queue to the given offset. It stops the goroutine that pulls from the
// queue, and starts a new one unless the queue is paused. It must not be called after Reader.Close.
func (q *readQueue) restartLocked(offset int64) {
	q.stopLocked()
	q.position, q.ended, q.failure = offset, false, nil
	if q.paused {
		return
	}
	ctx, stop := context.WithCancel(q.r.ctx)
	q.stop = stop
	epoch := q.epoch
	q.r.work.Go(func() {
		defer stop()
		q.run(ctx, epoch, offset)
	})
}

// accept is called when Poll receives d from the goroutine that pulls from this queue. It returns false if Seek, Pause
// or Assign has stopped that goroutine in the meantime. Poll must then discard d.
func (q *readQueue) accept(d delivery) bool {
	q.r.mu.Lock()
	defer q.r.mu.Unlock()
	if d.epoch != q.epoch {
		return false
	}
	// If d has no messages, move the read position now. The pull has only skipped offsets, for example because no
	// message matched the filter. If d has messages, moveTo moves the position later, when the application gets them.
	if d.next >= 0 && len(d.msgs) == 0 {
		q.position = d.next
	}
	q.ended = d.end
	return true
}

// moveTo sets the read position to the given offset. It is called when messages are passed to the application.
//
// If Seek, Pause or Assign has stopped the queue since the messages were pulled, they are outdated. moveTo then changes
// nothing and returns false.
func (q *readQueue) moveTo(pulledInEpoch int, offset int64) bool {
	q.r.mu.Lock()
	defer q.r.mu.Unlock()
	if pulledInEpoch != q.epoch {
		return false
	}
	q.position = offset
	return true
}

// deliver passes d to Poll. It returns false if ctx is canceled first.
func (q *readQueue) deliver(ctx context.Context, d delivery) bool {
	select {
	case q.r.deliveries <- d:
		return true
	case <-ctx.Done():
		return false
	}
}

// run pulls the queue's messages, starting at the given offset, and passes them to Poll. It returns when ctx is
// canceled. With the option UntilEnd, it also returns when it reaches the offset q.end.
func (q *readQueue) run(ctx context.Context, epoch int, offset int64) {
	req := &pullRequest{
		queue: q.queue, group: q.r.cfg.group, offset: offset, commit: -1,
		inline: true, subscription: q.r.subscription,
	}
	failures, end := 0, q.end
	mayOvertake := true
	for ctx.Err() == nil {
		if end >= 0 && req.offset >= end {
			q.deliver(ctx, delivery{q: q, epoch: epoch, next: req.offset, end: true})
			return
		}
		a, err := q.r.s.pull(ctx, &q.r.cfg.pull, req)
		if ctx.Err() != nil {
			return
		}
		if err != nil && err.Code == Code(protocol.InvalidParameter) && q.waitWhileRemoved(ctx, epoch) {
			failures = 0
			continue
		}
		if err != nil && err.Code == Code(protocol.FlowControl) { // the broker only asks for a pause
			failures = 0
			q.setFailure(epoch, nil)
			sleep.For(ctx, pullFlowControlDelay)
			continue
		}
		if err != nil {
			failures++
			q.r.s.pullFailed(q.queue.Topic, err)
			q.setFailure(epoch, err)
			if !q.retryLater(ctx, epoch, err, failures) {
				return
			}
			continue
		}
		if failures > 0 {
			q.setFailure(epoch, nil)
		}
		failures = 0
		if a.status == pullOffsetIllegal {
			// The queue may have become shorter. With the option UntilEnd, a reader that was to stop at offset 100
			// would never finish if the queue now ends at offset 80. So make it stop at 80.
			end = min(end, a.max)
		}
		req.brokerID = a.suggested
		if end >= 0 {
			// With UntilEnd, the response may include messages that arrived after the reader looked up the queue's end.
			// Poll does not return them, so the read position must not move past them.
			a.next = min(a.next, end)
		}
		moved := a.next != req.offset
		req.offset = a.next
		msgs := upToEnd(a.messages, end)
		if mayOvertake && len(msgs) > 0 {
			mayOvertake = false
			q.awaitAncestors(ctx) // If ctx ends meanwhile, Poll discards the messages.
		}
		if (moved || len(msgs) > 0) && !q.deliverAll(ctx, delivery{q: q, epoch: epoch, next: a.next, msgs: msgs}) {
			return
		}
	}
}

// awaitAncestors blocks until Poll has returned the present messages of the queues from which this one may have taken its
// keys, when its ordered topic has grown. The queue must have a message, so that the ancestors get no more of these keys.
func (q *readQueue) awaitAncestors(ctx context.Context) {
	rt, ok := q.r.s.routes.Cached(q.queue.Topic)
	if !ok || rt.First == 0 {
		return
	}
	for size := int(rt.First); size <= q.queue.ID; size += int(rt.First) {
		if len(rt.Write)%size != 0 { // The topic has never had so many queues.
			continue
		}
		ancestor := q.queue
		ancestor.ID %= size
		end, err := q.r.s.maxOffset(ctx, ancestor)
		for err != nil && sleep.For(ctx, pullErrorDelay) {
			q.r.s.logFailure("cannot find the end of a queue, will retry", err, "queue", ancestor.String())
			end, err = q.r.s.maxOffset(ctx, ancestor)
		}
		for ctx.Err() == nil && q.r.isBefore(ancestor, end) {
			sleep.For(ctx, pullFullDelay)
		}
	}
}

// isBefore reports whether the reader is reading a queue, and has not reached an offset.
func (r *Reader) isBefore(queue Queue, offset int64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	q := r.queues[queue]
	return q != nil && !q.paused && !q.ended && q.position < offset
}

// waitWhileRemoved blocks while the queue is missing from the topic's route, and reports whether it has waited. If the
// queue comes back, reading continues at the same position.
//
// A reader with a fixed set of queues (ReadQueues, Assign or UntilEnd) does not wait. It keeps pulling, and Poll
// returns the broker's error INVALID_PARAMETER to the application.
func (q *readQueue) waitWhileRemoved(ctx context.Context, epoch int) (waited bool) {
	_, _ = q.r.s.routes.Refresh(ctx, q.queue.Topic) // after an error the cached route stays in use
	for ctx.Err() == nil {
		q.r.mu.Lock()
		assigned := q.r.fixedQueues
		q.r.mu.Unlock()
		if rt, ok := q.r.s.routes.Cached(q.queue.Topic); assigned || !ok || slices.Contains(queuesOf(rt.Read), q.queue) {
			break
		}
		q.setFailure(epoch, nil)
		waited = true
		sleep.For(ctx, pullErrorDelay)
	}
	return waited
}

// deliverAll decompresses pulled messages and passes them to one or more calls of Poll. It returns false if ctx is
// canceled. If a body cannot be decompressed, Poll gets an error in place of that message.
func (q *readQueue) deliverAll(ctx context.Context, d delivery) bool {
	limit, bytes := q.r.cfg.pull.maxBody, 0
	pulled, most := d.msgs, q.r.cfg.pull.batchSize
	if q.r.cfg.pull.fixedBatch {
		// most is the maximum number of messages that one call of Poll returns. If the application has set
		// PullBatch(n), allow as many as the pull has fetched. That can be more than n, because a broker can store
		// several messages as one record.
		most = len(pulled)
	}
	part := delivery{q: d.q, epoch: d.epoch}
	for _, m := range pulled {
		packed := m.packed != nil
		u, err := m.unpacked(limit)
		// Pass the messages collected so far to Poll, and leave m for the next call of Poll, in three cases:
		//   - m cannot be decompressed.
		//   - This call already has the maximum number of messages, 32 by default.
		//   - m is compressed, and its decompressed body would bring the total size of this call's bodies above
		//     MaxMessageBytes.
		if (err != nil || len(part.msgs) == most || packed && bytes+len(u.Body) > limit) && len(part.msgs) > 0 {
			part.next = m.Offset
			if !q.deliver(ctx, part) {
				return false
			}
			part.msgs, bytes = nil, 0
		}
		if err != nil {
			failure := &Error{Code: CodeClient, Op: "read topic " + q.queue.Topic, Err: err}
			if !q.deliver(ctx, delivery{q: d.q, epoch: d.epoch, next: m.Offset + 1, err: failure}) {
				return false
			}
			continue
		}
		part.msgs = append(part.msgs, q.r.cfg.cluster.shortNames(u))
		bytes += len(u.Body)
	}
	part.next = d.next
	return q.deliver(ctx, part)
}

// setFailure stores the error of the queue's last pull, or clears it if err is nil. Poll returns this error if its
// context ends before any message arrives.
func (q *readQueue) setFailure(epoch int, err error) {
	q.r.mu.Lock()
	defer q.r.mu.Unlock()
	if epoch == q.epoch {
		q.failure = err
	}
}

// upToEnd returns the messages before the end offset. A negative end offset means no limit.
func upToEnd(msgs []*Received, end int64) []*Received {
	if end < 0 {
		return msgs
	}
	for i, m := range msgs {
		if m.Offset >= end {
			return msgs[:i]
		}
	}
	return msgs
}

// retryLater pauses after a failed pull. It returns false if ctx is canceled. failures is the number of pulls that have
// failed in a row.
//
// Before the pause, retryLater decides whether Poll returns err to the application:
//   - If err is permanent, Poll returns it even after the first failure.
//   - If err may be temporary, Poll returns it only if at least two pulls in a row have failed.
func (q *readQueue) retryLater(ctx context.Context, epoch int, err *Error, failures int) bool {
	// INVALID_PARAMETER is usually a permanent error, but here it may be temporary. A broker also returns it for a
	// queue that was just removed. Those errors stop when the queue disappears from the route.
	removed := err.Code == Code(protocol.InvalidParameter)
	if err.isPermanent() && !removed || failures > 1 {
		if !q.deliver(ctx, delivery{q: q, epoch: epoch, next: -1, err: err}) {
			return false
		}
	}
	return sleep.For(ctx, pullErrorDelay)
}
