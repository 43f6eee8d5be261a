// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"context"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// groupQueue is a queue that is assigned to a consumer. It pulls messages, passes them to the worker pool and tracks
// which of them are done. This type corresponds to RocketMQ's class ProcessQueue.
//
// The progress is the consumer offset: the offset of the first message that is not done. Handlers finish in any order,
// so one slow message holds the progress back. For example, if message 5 is still running and messages 6 to 9 are done,
// the progress is 5. After a crash, messages 5 to 9 are then all delivered again.
//
// A consumer gives up a queue in two steps:
//
//  1. groupQueue.drop stops pulling and handling messages.
//  2. Consumer.handOver stores the progress, unlocks the queue at the broker, and forgets the queue.
//
// Between these steps, an orderly consumer waits for the queue's running handler to return. The queue stays locked
// during that time, so that no other member handles it too.
type groupQueue struct {
	refusal vsync.Pointer[Error] // why the broker has refused the last pull, or nil

	c            *Consumer
	queue        Queue
	subscription *protocol.SubscriptionData
	start        int64
	// hadStoredOffset is true if the consumer group already had a stored offset when this member got the queue.
	hadStoredOffset bool
	// room wakes pullLoop, which pauses while too many messages wait for handlers. room gets a signal when enough of
	// these messages are done.
	room  chan struct{}
	tasks *taskQueue      // the messages that wait for a worker of the pool
	ctx   context.Context // the context of the pull requests
	stop  context.CancelFunc

	// handlerCtx is the parent of the contexts of this queue's handlers. In an orderly consumer, it is canceled
	// when the queue's lock at the broker is lost.
	handlerCtx     context.Context
	cancelHandlers context.CancelFunc

	// commitMu lets only one goroutine store the progress at a time. Without it, an older offset could reach the
	// broker after a newer one, and move the progress backwards. It guards the next two fields.
	commitMu vsync.QueuedMutex
	// awaitsPreviousOwner is true just after a rebalance, while this member waits for the queue's previous owner to
	// store its progress. During that time, this member neither pulls from the queue nor stores the progress.
	awaitsPreviousOwner bool
	storedOffset        int64 // the progress that was last stored, or -1 if that is unknown

	// mu guards the fields below.
	mu sync.Mutex
	// pending holds the pulled messages in offset order, starting with the first message that is not done.
	pending         []*task
	bytes           int   // total body size of the pending messages
	next            int64 // offset after the last pulled message
	running         int   // number of handler calls in progress
	blocked         bool  // whether pulling has paused because too many messages wait
	dropped         bool
	handOverClaimed bool
	// offsetFrozen is true if handlers must not advance the consumer offset any more. It is set in two cases:
	//   - Another member of the group may have taken over the queue, and that member now advances the offset.
	//   - The offset was reset, and handlers of messages from the old position must not change the new offset.
	offsetFrozen bool
	// lockLost is true if this orderly consumer no longer holds the queue's lock at the broker. The progress must not
	// be stored then, because it could overwrite the progress of the member that has the lock now.
	lockLost bool
	lockedAt time.Time

	// pulledAt and finishedAt are the times of the last pull and of the last finished message. They are reported in
	// the response to GET_CONSUMER_RUNNING_INFO.
	pulledAt, finishedAt time.Time
}

// task is a pulled message that a handler has to process.
type task struct {
	q *groupQueue
	// m is the message. It is set to nil when the task is done, to free the memory of the message early. The task
	// itself stays in groupQueue.pending until all earlier tasks are done too.
	m *Received
	// subscription has the handler for the message. It is nil if this consumer does not subscribe to the message's
	// topic, and the message then counts as failed. Such a message can arrive through the retry topic, which all
	// members share, if another member subscribes to different topics.
	subscription *subscription
	offset       int64
	// bytes is the size of the body as it was pulled, before any decompression.
	bytes int
	done  bool
	// alone is true if the message must be passed to the handler on its own. The message was in a batch that failed,
	// and it is unknown which message of the batch caused the failure.
	alone  bool
	result error // the error that the handler returned for the message
}

// newGroupQueue returns a groupQueue that begins to consume the queue at the given offset, which is the consumer
// group's stored progress.
func newGroupQueue(c *Consumer, q Queue, subscription *protocol.SubscriptionData, start int64) *groupQueue {
	g := &groupQueue{
		c:            c,
		queue:        q,
		subscription: subscription,
		start:        start,
		next:         start,
		storedOffset: start,
		room:         make(chan struct{}, 1),
	}
	g.tasks = c.pool.newTaskQueue(q.Topic)
	g.tasks.serial = c.cfg.orderly
	g.ctx, g.stop = context.WithCancel(c.ctx)
	g.handlerCtx, g.cancelHandlers = c.handlerCtx, func() {}
	if c.cfg.orderly {
		g.handlerCtx, g.cancelHandlers = context.WithCancel(c.handlerCtx)
	}
	return g
}

// drop stops consuming the queue: it stops pulling, and discards the messages that wait for a handler.
//
// If drop returns true, the caller must finish giving up the queue. It normally calls Consumer.handOver, which stores
// the consumer offset for the queue's next owner.
//
// If drop returns false, another goroutine does that work. For example, if a handler of an orderly consumer is still
// running, the handler's goroutine calls handOver after the handler has returned.
func (q *groupQueue) drop() bool {
	q.stop()
	q.c.pool.closeTaskQueue(q.tasks)
	q.mu.Lock()
	defer q.mu.Unlock()
	q.dropped = true
	// Another member may take over the queue at any moment, so handlers that are still running must no longer advance
	// the offset. In an orderly consumer they may, because the queue stays locked at the broker until the running
	// handler has returned.
	if !q.c.cfg.orderly {
		q.freezeOffsetLocked()
	}
	return q.claimHandOverLocked()
}

// dropAfterLockLoss stops consuming the queue after the consumer has lost the queue's lock at the broker. It also
// cancels the running handlers, because another member may now consume the queue.
//
// It returns true if the caller must now call Consumer.handOver, which makes the consumer forget the queue. It returns
// false if another goroutine is responsible for that, such as the goroutine of a handler that is still running.
func (q *groupQueue) dropAfterLockLoss() bool {
	q.mu.Lock()
	q.lockLost = true
	q.freezeOffsetLocked()
	q.mu.Unlock()
	q.cancelHandlers()
	return q.drop()
}

// dropAt is the first step of an offset reset. It stops consuming the queue, and sets the progress (the consumer
// offset) to the given offset. Handlers that return later do not change the progress any more.
//
// dropAt returns true if the caller must now call Consumer.handOver, which stores the progress and forgets the queue.
// It returns false if another goroutine is responsible for that.
func (q *groupQueue) dropAt(offset int64) bool {
	q.commitMu.Lock()
	q.awaitsPreviousOwner = false
	// Forget which offset was last committed, so that q.commit cannot skip the new offset as unchanged. The broker may
	// have another value than q.storedOffset, because pull requests store offsets too. For example:
	//  1. The consumer commits offset 10, so q.storedOffset is 10.
	//  2. A pull request stores offset 20 at the broker.
	//  3. An operator resets the offset to 10. The consumer must now commit 10 again.
	q.storedOffset = -1
	q.mu.Lock()
	q.freezeOffsetLocked()
	q.pending = nil
	q.next = offset
	q.mu.Unlock()
	q.commitMu.Unlock()
	return q.drop()
}

// freezeOffsetLocked freezes the queue's consumer offset, so that handlers that return later do not advance it. It also
// stops counting the queue's messages towards the CachedBytes limits.
func (q *groupQueue) freezeOffsetLocked() {
	q.offsetFrozen = true
	q.addBytesLocked(-q.bytes)
}

// freezeAndCancel makes sure that handlers that are still running can no longer advance the consumer offset. In an
// orderly consumer, it also cancels their contexts.
//
// The result matters only to an orderly consumer. It is false if the consumer has lost the queue's lock at the broker.
// The caller must then not unlock the queue, because another member may hold the lock now.
func (q *groupQueue) freezeAndCancel() (locked bool) {
	q.cancelHandlers()
	q.mu.Lock()
	defer q.mu.Unlock()
	q.freezeOffsetLocked()
	return !q.lockLost
}

// claimHandOverLocked decides which goroutine calls Consumer.handOver, the last step of giving up a queue. It returns
// true only once, to the first caller that finds the queue ready.
//
// The queue is ready after groupQueue.drop has stopped the consumption. In an orderly consumer, the queue's running
// handler must also have returned.
func (q *groupQueue) claimHandOverLocked() bool {
	if !q.dropped || q.handOverClaimed || (q.c.cfg.orderly && q.running > 0) {
		return false
	}
	q.handOverClaimed = true
	return true
}

// begin records that a handler is about to be called. It returns false if the consumer is giving up the queue. The
// handler must then not be called.
func (q *groupQueue) begin() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.dropped || q.offsetFrozen {
		return false
	}
	q.running++
	return true
}

// end records that a handler has returned, and reports whether the caller must now call Consumer.handOver. That happens
// in an orderly consumer that is giving up the queue, and has waited only for this handler.
func (q *groupQueue) end() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.running--
	return q.claimHandOverLocked()
}

func (q *groupQueue) isDropped() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.dropped
}

func (q *groupQueue) isOffsetFrozen() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.offsetFrozen
}

func (q *groupQueue) lockRenewed(at time.Time) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.lockedAt = at
}

// lockExpired reports whether the last renewal of the queue's lock at the broker is more than lockExpiry ago. The
// consumer must then treat the lock as lost, because the broker may soon give the queue to another member.
func (q *groupQueue) lockExpired() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return time.Since(q.lockedAt) > lockExpiry
}

// pullLoop pulls messages until the consumer gives up the queue or is closed.
func (q *groupQueue) pullLoop() {
	defer q.stop()
	if !q.waitForPreviousOwner() {
		return
	}
	req := &pullRequest{queue: q.queue, group: q.c.cfg.group, offset: q.start, subscription: q.subscription}
	for q.ctx.Err() == nil {
		if q.c.paused.Load() || q.full() {
			q.waitForRoom()
			continue
		}
		req.commit = -1
		req.largeBatchSize = min(req.largeBatchSize, q.pullRoom())
		if p := q.progress(); p > 0 && !q.c.cfg.broadcast {
			req.commit = p
		}
		began := time.Now()
		a, err := q.c.s.pull(q.ctx, &q.c.cfg.pull, req)
		// Count the pull in the statistics of the topic. The retry topic has none, because it is not in q.c.handlers.
		if s := q.c.handlers[q.queue.Topic]; err == nil && s != nil {
			now := time.Now()
			s.rates.addPull(now, len(a.messages), now.Sub(began))
		}
		q.noteRefusal(err)
		switch {
		case q.ctx.Err() != nil:
			return
		case err != nil:
			q.pullFailed(err)
		case a.status == pullOffsetIllegal && req.offset == 0 && q.skipTo(a.next):
			req.offset = a.next
		case a.status == pullOffsetIllegal:
			q.reset(a.next)
			return
		default:
			req.offset = a.next
			req.brokerID = a.suggested
			q.add(a)
			if q.c.cfg.pullInterval > 0 {
				sleep.For(q.ctx, q.c.cfg.pullInterval)
			}
		}
	}
}

// waitForPreviousOwner delays the first pull from a queue that a rebalance has moved to this member. During the delay,
// the queue's previous owner can store its final consumer offset. This member then loads that offset, so that it does
// not repeat messages that the previous owner has finished.
//
// The result is false if this member gives up the queue during the wait.
func (q *groupQueue) waitForPreviousOwner() bool {
	q.commitMu.Lock()
	waiting := q.awaitsPreviousOwner
	q.commitMu.Unlock()
	if !waiting {
		return true
	}
	if !sleep.For(q.ctx, firstPullDelay) {
		return false
	}
	offset, found, err := q.c.progress.load(q.ctx, q.queue)
	q.commitMu.Lock()
	defer q.commitMu.Unlock()
	if q.ctx.Err() != nil {
		// This member is giving up the queue before its first pull, and must not commit. It would commit the offset
		// from before the wait, and could overwrite a newer offset that the previous owner has stored.
		//
		// groupQueue.commit stores nothing while q.awaitsPreviousOwner is true, so do not clear that field.
		return false
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if err == nil && found && !q.offsetFrozen {
		q.start, q.next, q.storedOffset = offset, offset, offset
	}
	q.awaitsPreviousOwner = false
	return true
}

// skipTo lets a new consumer group start at the oldest message that still exists. It is called if the group pulls from
// offset 0, but the broker has already deleted the first messages of the queue.
//
// skipTo moves to that message, and returns true, only if all of these hold:
//   - The group had no stored offset in this queue.
//   - This member is still at offset 0.
//   - This member is still consuming the queue.
//
// Otherwise it changes nothing, and the caller must call groupQueue.reset.
func (q *groupQueue) skipTo(oldest int64) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.hadStoredOffset || q.next != 0 || q.offsetFrozen {
		return false
	}
	q.next = oldest
	return true
}

// pullFailed logs a failed pull and pauses before the next pull.
//
// The pause ends early if the route shows that another broker has become the master. A planned change of the master
// takes only milliseconds, so the full pause would delay messages needlessly.
func (q *groupQueue) pullFailed(err *Error) {
	switch int32(err.Code) {
	case protocol.SubscriptionNotExist, protocol.SubscriptionNotLatest:
		// The broker has restarted and lost the subscription. A heartbeat registers the subscription again.
		q.c.s.requestHeartbeat()
		// Refresh this topic's route too, because pulls may be failing at an outdated address. For example:
		//  1. A broker's address changes from A to B.
		//  2. The client learns B from the route of another topic. Its heartbeats now register the subscription at B.
		//  3. This topic's cached route still lists A. Pulls go to A, and keep failing until the route is refreshed.
		q.c.s.refreshSoon(q.queue.Topic)
	}
	if err.Code == Code(protocol.FlowControl) {
		sleep.For(q.ctx, pullFlowControlDelay)
		return
	}
	q.c.s.pullFailed(q.queue.Topic, err)
	q.c.s.logFailure("pull failed, will retry", err, "topic", q.queue.Topic, "broker", q.queue.Broker,
		"queue", q.queue.ID, "group", q.c.cfg.group)
	const steps = 8
	for i := 0; i < steps && sleep.For(q.ctx, pullErrorDelay/steps); i++ {
		if b, ok := q.c.s.broker(q.queue); ok && err.Addr != "" && b.Master() != "" && b.Master() != err.Addr {
			return
		}
	}
}

// waitForRoom blocks until the handlers have finished enough of this queue's messages to make room for another pull,
// but at most for pullFullDelay. The caller must then check again whether it may pull.
func (q *groupQueue) waitForRoom() {
	// The time limit lets the caller notice two events that send no signal on q.room:
	//   - The application calls Consumer.Resume.
	//   - Handlers finish messages of other queues, so the consumer drops below the total limit of CachedBytes.
	timer := time.NewTimer(pullFullDelay)
	defer timer.Stop()
	select {
	case <-q.room:
	case <-timer.C:
	case <-q.ctx.Done():
	}
}

// full reports whether pulling has to pause because too many messages wait for handlers. If it returns true, the caller
// can wait on the channel q.room. That channel gets a signal when the handlers have finished enough messages.
func (q *groupQueue) full() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.blocked = q.fullLocked()
	return q.blocked
}

func (q *groupQueue) fullLocked() bool {
	cfg := &q.c.cfg
	if len(q.pending) == 0 {
		return false
	}
	span := q.next - q.pending[0].offset
	return len(q.pending) > cfg.cachedCount ||
		q.bytes > cfg.cachedBytes ||
		q.c.cachedBytes.Load() > int64(cfg.cachedTotal) ||
		(!cfg.orderly && span > int64(cfg.maxSpan))
}

func (q *groupQueue) addBytesLocked(n int) {
	q.bytes += n
	q.c.cachedBytes.Add(int64(n))
}

// add passes pulled messages to the worker pool.
func (q *groupQueue) add(a *pullResult) {
	tasks := make([]*task, len(a.messages))
	block := make([]task, len(a.messages)) // one allocation for all tasks
	bytes := 0
	topic := q.queue.Topic
	subscription := q.c.handlers[topic]
	for i, m := range a.messages {
		restoreTopic(m)
		if m.Topic != topic {
			topic, subscription = m.Topic, q.c.handlers[m.Topic]
		}
		t := &block[i]
		*t = task{q: q, m: m, subscription: subscription, offset: m.Offset, bytes: len(m.Body)}
		if m.packed != nil {
			t.bytes = len(m.packed.bytes)
		}
		bytes += t.bytes
		tasks[i] = t
	}
	q.mu.Lock()
	if q.offsetFrozen {
		q.mu.Unlock()
		return
	}
	q.addBytesLocked(bytes)
	q.pending = append(q.pending, tasks...)
	q.next = a.next
	q.pulledAt = time.Now()
	q.mu.Unlock()
	q.c.pool.add(q.tasks, tasks...)
}

// finish marks the message of a task as done, and advances the progress to the first unfinished message.
//
// If the consumer has given up the queue or has reset its offset (q.offsetFrozen), the message no longer counts, and
// finish does nothing.
func (q *groupQueue) finish(t *task, now time.Time) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.offsetFrozen {
		return
	}
	t.done = true
	t.m = nil
	q.finishedAt = now
	n := 0
	for n < len(q.pending) && q.pending[n].done {
		q.addBytesLocked(-q.pending[n].bytes)
		q.pending[n] = nil
		n++
	}
	q.pending = q.pending[n:]
	if q.blocked && !q.fullLocked() {
		q.blocked = false
		select {
		case q.room <- struct{}{}:
		default:
		}
	}
}

// progress returns the offset of the first message that is not done.
func (q *groupQueue) progress() int64 {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.pending) > 0 {
		return q.pending[0].offset
	}
	return q.next
}

// commit stores the progress (the consumer offset) if it has changed. If leaving is true, this member is giving up the
// queue, and commit stores even an unchanged offset.
//
// In two cases commit stores nothing, because it could overwrite a newer offset of another member:
//   - This member is still waiting for the queue's previous owner to store its offset.
//   - This member has lost the queue's lock at the broker.
func (q *groupQueue) commit(ctx context.Context, leaving bool) error {
	q.commitMu.Lock()
	defer q.commitMu.Unlock()
	q.mu.Lock()
	lost := q.lockLost
	q.mu.Unlock()
	p := q.progress()
	if lost || q.awaitsPreviousOwner {
		return nil
	}
	// Skip an unchanged offset, unless this member is giving up the queue. The broker may have lost the offset in a
	// crash, and this is the last chance to store it again for the next owner.
	if p == q.storedOffset && !leaving {
		return nil
	}
	if err := q.c.progress.store(ctx, q.queue, p); err != nil {
		return err
	}
	q.storedOffset = p
	return nil
}

// reset restarts the consumption of the queue at the given offset. It is called if the offset of a pull is outside the
// queue, or if the broker requests an offset reset. A reset has three steps:
//  1. The consumer gives up the queue, and discards the messages from the old position. A handler that is still running
//     can no longer change the offset.
//  2. The consumer stores the new offset.
//  3. A rebalance adds the queue again, starting at the stored offset.
func (q *groupQueue) reset(offset int64) {
	// A consumer that starts after a reset is already at the new offset, so it neither skips nor repeats messages.
	if from := q.progress(); from != offset {
		q.c.s.cfg.logger.Warn("offset reset", "topic", q.queue.Topic, "broker", q.queue.Broker, "queue", q.queue.ID,
			"group", q.c.cfg.group, "from", from, "offset", offset)
	}
	if q.dropAt(offset) {
		q.c.handOver(q)
	}
	q.c.rebalanceSoon()
}
