// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/parallel"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
	"github.com/goddard-mq/goddard/internal/wire/trace"
)

// handlerCall holds what one call of a handler needs, so that a call for one message takes one allocation.
type handlerCall struct {
	ctx      handlerContext
	single   [1]*Received // the memory of a batch of one message
	returned time.Time    // when the handler returned
}

// run calls the handler for the tasks and processes the results. It runs on a worker of the pool.
//
// All tasks come from the same queue and have the same handler. A retry queue mixes messages of several topics, but the
// pool never passes messages of different topics to one call.
func (c *Consumer) run(tasks []*task) {
	q := tasks[0].q
	if c.locksQueues() && q.lockExpired() {
		c.lockLost(q)
	}
	if !q.begin() {
		return
	}
	call := new(handlerCall)
	perMessageResults := len(tasks) == 1
	// The handler may call runtime.Goexit, as testing.T.FailNow does, and then only deferred functions still run. So
	// the results are processed in a deferred function.
	defer func() {
		switch {
		case q.isOffsetFrozen():
			// If the offset is frozen, ignore the handler's results: they must not move the consumer offset. The
			// consumer has given up the queue or reset its offset while the handler was running. Whoever consumes the
			// queue next starts at the stored offset.

		case c.cfg.orderly:
			c.finishInOrder(q, tasks, perMessageResults, call.returned)
		default:
			c.finish(q, tasks, call.returned)
		}
		if q.end() && c.handlerCtx.Err() == nil {
			c.handOver(q)
			// Rebalance again, because this member may need the queue that it has just given up:
			//  1. A rebalance takes the queue away. q stays in c.queues, because its handler is still running.
			//  2. A second rebalance gives the queue back, but cannot add it while q is in c.queues.
			//  3. The handler returns, and handOver removes q. Only now can a rebalance add the queue.
			c.rebalanceSoon()
		}
	}()
	perMessageResults = c.handleTasks(call, q, tasks)
}

// handleTasks calls the handler with the messages of the tasks, and stores each message's result in its task.
//
// perMessageResults reports whether the results show which messages have failed. It is false if the handler has
// returned a single error for several messages. Each of their tasks then holds that error.
func (c *Consumer) handleTasks(call *handlerCall, q *groupQueue, tasks []*task) (perMessageResults bool) {
	batch := slices.Grow(call.single[:0], len(tasks))
	for _, t := range tasks {
		var m *Received
		m, t.result = t.m.unpacked(c.cfg.pull.maxBody)
		if t.result == nil {
			batch = append(batch, m)
			continue
		}
		// A message that cannot be decompressed becomes a dead letter at once, because a retry would fail too.
		c.s.cfg.logger.Error("message cannot be decompressed, it becomes a dead letter",
			"group", c.cfg.group, "err", t.result)
		t.result = DeadLetter(t.result)
	}
	if len(batch) == 0 {
		return true
	}
	err := errExited
	defer func() {
		i := 0
		for _, t := range tasks {
			if t.result == nil {
				t.result = errorOf(err, i)
				i++
			}
		}
	}()
	err = c.call(q.handlerCtx, call, tasks[0].subscription, batch)
	_, each := err.(BatchError)
	return each || err == nil || len(batch) == 1
}

var (
	errPanic  = errors.New("handler panicked")
	errExited = errors.New("handler called runtime.Goexit")
)

// call calls the handler of a subscription. A panic is logged and returned as an error. The handlerCall must be new.
func (c *Consumer) call(ctx context.Context, call *handlerCall, s *subscription, batch []*Received) (err error) {
	for i, m := range batch {
		batch[i] = c.cfg.cluster.shortNames(m)
	}
	first := batch[0]
	if s == nil {
		return fmt.Errorf("member %s of group %s does not subscribe to topic %s", c.s.id, c.cfg.group, first.Topic)
	}
	var events []*trace.Event
	if c.tracer != nil {
		for _, m := range batch {
			events = append(events, c.tracer.handlerStarted(m))
		}
	}
	began := time.Now()
	call.ctx.parent = ctx
	call.ctx.deadline = began.Add(c.cfg.handlerTimeout)
	defer call.ctx.end()
	traced, handled := c.cfg.tracers.handleStart(&call.ctx, batch)
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%w: %v", errPanic, p)
			c.s.cfg.urgentLogger().Error("handler panicked, message will be retried",
				"topic", first.Topic, "queue", first.Queue.ID, "offset", first.Offset, "group", c.cfg.group,
				"id", first.ID, "err", p, "stack", string(debug.Stack()))
		}
		handled(err)
		took := time.Since(began)
		call.returned = began.Add(took)
		s.rates.addCall(call.returned, len(batch), err, took)
		// Do not record the result of a canceled handler in the message trace. Such a result does not show whether the
		// message was processed.
		if ctx.Err() == nil {
			for i, e := range events {
				c.tracer.handlerFinished(e, errorOf(err, i))
			}
		}
	}()
	// Set err in advance for the case that the handler calls runtime.Goexit. The return statement below then never
	// completes, and the deferred function above reports errExited as the handler's result.
	err = errExited
	return batchResult(s.handler(traced, batch), len(batch))
}

// canceled reports whether a handler was interrupted: either Close has canceled the handlers, or the handler returned
// ErrUnfinished. An interrupted message stays unfinished. It gets no retry, and the consumer offset stays before it.
func (c *Consumer) canceled(result error) bool {
	return errors.Is(result, ErrUnfinished) || c.handlerCtx.Err() != nil
}

// logFailed logs the error of a handler. For each topic, at most one failure a second is logged as a warning. The
// others are logged at the debug level.
//
// A failure without a cause, such as RetryAfter(d, nil) or DeadLetter(nil), is always logged at the debug level.
func (c *Consumer) logFailed(t *task) {
	// Do not log a failure twice:
	//   - Panics and unreadable messages are logged where they occur.
	//   - In a broadcast consumer that is not orderly, Consumer.sendBack logs every failure.
	loggedElsewhere := (c.cfg.broadcast && !c.cfg.orderly) ||
		errors.Is(t.result, errPanic) || errors.Is(t.result, ErrUnreadable)
	if loggedElsewhere {
		return
	}
	text := "handler failed"
	level := slog.LevelWarn
	if c.isLastAttempt(t) {
		text = "handler failed, message becomes a dead letter"
	}
	if reasonOf(t.result) == "" || !c.s.warnings.due(text+t.m.Topic, time.Now()) {
		level = slog.LevelDebug
	}
	c.s.cfg.logger.Log(c.s.ctx, level, text,
		"topic", t.m.Topic, "queue", t.m.Queue.ID, "offset", t.m.Offset, "group", c.cfg.group,
		"id", t.m.ID, "attempt", t.m.Attempt, "err", t.result)
}

// finish processes the handler's results in a consumer that is not orderly. It marks successful messages as done, and
// sends failed messages back to the broker, which delivers them again later.
func (c *Consumer) finish(q *groupQueue, tasks []*task, returned time.Time) {
	var failed []*task
	for _, t := range tasks {
		switch {
		case t.result == nil:
			q.finish(t, returned)
		case !c.canceled(t.result):
			c.logFailed(t)
			failed = append(failed, t)
		}
	}
	if len(failed) > 0 {
		parallel.Each(maxParallelCalls, failed, func(_ int, t *task) { c.retry(q, t) })
	}
}

// retry asks the broker to deliver a failed message again later. If that request fails, this consumer handles the
// message again itself, after a pause.
func (c *Consumer) retry(q *groupQueue, t *task) {
	if err := c.sendBack(t.m, t.result); err != nil {
		c.s.cfg.logger.Warn("cannot send failed message back to the broker, will handle it again here",
			"topic", t.m.Topic, "queue", t.m.Queue.ID, "offset", t.m.Offset, "group", c.cfg.group,
			"id", t.m.ID, "err", err)
		t.failedOnce()
		time.AfterFunc(c.cfg.localRetry, func() { c.pool.add(q.tasks, t) })
		return
	}
	c.findRetryQueue(t.m.Queue.Broker)
	q.finish(t, time.Now())
}

// failedOnce increments the attempt count of the task's message. It changes a copy of the message, because the
// application may still use the original.
func (t *task) failedOnce() {
	m := *t.m
	m.Attempt++
	t.m = &m
}

// finishInOrder processes the handler's results in an orderly consumer. The first failed message and all messages after
// it are put back at the front of the consumer's local task queue, so that they are handled again in the same order.
func (c *Consumer) finishInOrder(q *groupQueue, tasks []*task, perMessageResults bool, returned time.Time) {
	for i, t := range tasks {
		if t.result == nil {
			q.finish(t, returned)
			continue
		}
		rest := tasks[i:]
		if c.canceled(t.result) {
			c.pool.putBack(q.tasks, rest, -1)
			return
		}
		c.logFailed(t)
		delay := c.cfg.retryDelay
		if retry, ok := errors.AsType[*retryError](t.result); ok && retry.delay > 0 {
			delay = retry.delay
		}
		switch {
		case !perMessageResults:
			// The handler returned one error for the whole batch, so it is unknown which message has failed. Handle the
			// messages again one by one, so that only the one that really fails can become a dead letter.
			for _, t := range rest {
				t.failedOnce()
				t.alone = true
			}
		case !c.isLastAttempt(t):
			t.failedOnce()
		default:
			if err := c.sendBack(t.m, DeadLetter(t.result)); err != nil {
				c.s.cfg.logger.Warn("cannot make a message a dead letter, will handle it again",
					"topic", t.m.Topic, "queue", t.m.Queue.ID, "offset", t.m.Offset, "group", c.cfg.group,
					"id", t.m.ID, "err", err)
				break
			}
			q.finish(t, time.Now())
			rest = rest[1:]
			delay = 0
		}
		c.pool.putBack(q.tasks, rest, delay)
		return
	}
}

// isLastAttempt reports whether the message of the failed task t is certain to become a dead letter. That is so if the
// handler has returned a DeadLetter error, or if the message has used up MaxAttempts.
//
// The message can become a dead letter even if the result is false. By default, a consumer that is not orderly lets the
// broker apply the consumer group's retry limit, and only the broker knows that limit.
func (c *Consumer) isLastAttempt(t *task) bool {
	return retryLevel(t.result) < 0 || (c.cfg.maxAttempts > 0 && t.m.Attempt >= c.cfg.maxAttempts)
}

// restoreTopic sets the topic of a retried message to its original topic. Such a message arrives through the consumer
// group's retry topic, but must go to the handler of the original topic. For the retry of a dead letter, that is the
// dead-letter topic. A dead letter itself begins with the first attempt, because the earlier ones were another group's.
func restoreTopic(m *Received) {
	switch {
	case protocol.IsDeadLetterTopic(m.Topic):
		m.Attempt = 1
	case protocol.IsRetryTopic(m.Topic):
		m.Topic = cmp.Or(m.Property(message.PropReadFrom), m.Property(message.PropRetryTopic), m.Topic)
	}
}
