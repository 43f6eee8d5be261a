// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
	"github.com/goddard-mq/goddard/internal/wire/trace"
)

// run processes messages of one queue and one topic on a worker of the pool.
func (c *Consumer) run(tasks []*task) {
	q := tasks[0].q
	if c.locksQueues() && q.lockExpired() {
		c.lockLost(q)
	}
	if !q.begin() {
		return
	}
	exact := len(tasks) == 1
	defer func() { // deferred because the handler may call runtime.Goexit, as testing.T.FailNow does
		switch {
		case q.isFinal(): // the member that has the queue now receives the messages, too
		case c.cfg.orderly:
			c.finishInOrder(q, tasks, exact)
		default:
			c.finish(q, tasks)
		}
		if q.end() && c.handlerCtx.Err() == nil {
			c.release(q)
			c.rebalanceSoon() // the queue may have been assigned to this member again
		}
	}()
	exact = c.handleTasks(q, tasks)
}

// handleTasks calls the handler and stores its results in the tasks. exact is false if the handler returned one error for
// several messages. A message that cannot be decompressed becomes a dead letter, because a retry would not help.
func (c *Consumer) handleTasks(q *groupQueue, tasks []*task) (exact bool) {
	batch := make([]*Received, 0, len(tasks))
	for _, t := range tasks {
		var m *Received
		if m, t.result = t.m.unpacked(c.cfg.pull.maxBody); t.result == nil {
			batch = append(batch, m)
			continue
		}
		c.s.cfg.logger.Error("message cannot be decompressed, it becomes a dead letter", "group", c.cfg.group, "err", t.result)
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
	err = c.call(q.handlerCtx, tasks[0].s, batch)
	_, each := err.(BatchError)
	return each || err == nil || len(batch) == 1
}

var (
	errPanic  = errors.New("handler panicked")
	errExited = errors.New("handler called runtime.Goexit")
)

// call calls the handler of a subscription. A panic is logged and returned as an error.
func (c *Consumer) call(ctx context.Context, s *subscription, batch []*Received) (err error) {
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
	own := &handlerContext{parent: ctx, deadline: began.Add(c.cfg.handlerTimeout)}
	defer own.end()
	traced, handled := c.cfg.tracers.handleStart(own, batch)
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%w: %v", errPanic, p)
			c.s.cfg.panicLogger().Error("handler panicked, message will be retried", "topic", first.Topic, "queue", first.Queue.ID,
				"offset", first.Offset, "group", c.cfg.group, "id", first.ID, "err", p, "stack", string(debug.Stack()))
		}
		handled(err)
		ended := time.Now()
		s.rates.addCall(ended, len(batch), err, ended.Sub(began))
		if ctx.Err() == nil { // otherwise the handler was canceled, and its result means nothing
			for i, e := range events {
				c.tracer.handlerFinished(e, errorOf(err, i))
			}
		}
	}()
	err = errExited // unless the handler returns
	return batchResult(s.handler(traced, batch), len(batch))
}

// canceled reports whether a result means nothing: the message stays pending, and the progress before it.
func (c *Consumer) canceled(result error) bool {
	return errors.Is(result, ErrUnfinished) || c.handlerCtx.Err() != nil
}

// logFailed logs the error of a handler. If many messages of a topic fail, one of them is a warning each second, and the others are
// logged at the debug level. A delay without a reason is not a failure.
func (c *Consumer) logFailed(t *task) {
	if c.cfg.broadcast && !c.cfg.orderly || errors.Is(t.result, errPanic) || errors.Is(t.result, ErrUnreadable) {
		return // logged elsewhere
	}
	text, level := "handler failed", slog.LevelWarn
	if c.isLastAttempt(t) {
		text = "handler failed, message becomes a dead letter"
	}
	if reasonOf(t.result) == "" || !c.s.warnings.due(text+t.m.Topic, time.Now()) {
		level = slog.LevelDebug
	}
	c.s.cfg.logger.Log(c.s.ctx, level, text, "topic", t.m.Topic, "queue", t.m.Queue.ID, "offset", t.m.Offset, "group", c.cfg.group,
		"id", t.m.ID, "attempt", t.m.Attempt, "err", t.result)
}

// finish processes the results of concurrent handlers.
func (c *Consumer) finish(q *groupQueue, tasks []*task) {
	var failed []*task
	for _, t := range tasks {
		switch {
		case t.result == nil:
			q.finish(t)
		case !c.canceled(t.result):
			c.logFailed(t)
			failed = append(failed, t)
		}
	}
	if len(failed) > 0 {
		inParallel(failed, func(_ int, t *task) { c.retry(q, t) })
	}
}

// retry requests the redelivery of a failed message.
func (c *Consumer) retry(q *groupQueue, t *task) {
	if err := c.sendBack(t.m, t.result); err != nil {
		c.s.cfg.logger.Warn("cannot send failed message back to the broker, will handle it again here", "topic", t.m.Topic, "queue", t.m.Queue.ID,
			"offset", t.m.Offset, "group", c.cfg.group, "id", t.m.ID, "err", err)
		t.failedOnce()
		time.AfterFunc(c.cfg.localRetry, func() { c.pool.add(q.tasks, t) })
		return
	}
	c.findRetryQueue(t.m.Queue.Broker)
	q.finish(t)
}

// failedOnce counts a failed attempt. The application may still have the old value of the message.
func (t *task) failedOnce() {
	m := *t.m
	m.Attempt++
	m.Attempts++
	t.m = &m
}

// finishInOrder processes the results of an orderly handler. The first message that is not done, and all behind it, return
// to the front of the queue.
//
// If the handler returned one error for a whole batch, its messages are handled one by one, so that only the one that
// fails can become a dead letter.
func (c *Consumer) finishInOrder(q *groupQueue, tasks []*task, exact bool) {
	for i, t := range tasks {
		if t.result == nil {
			q.finish(t)
			continue
		}
		rest := tasks[i:]
		if c.canceled(t.result) {
			c.pool.putBack(q.tasks, rest, -1)
			return
		}
		c.logFailed(t)
		delay := c.cfg.retryDelay
		if retry := (*retryError)(nil); errors.As(t.result, &retry) && retry.delay > 0 {
			delay = retry.delay
		}
		switch {
		case !exact:
			for _, t := range rest {
				t.failedOnce()
				t.alone = true
			}
		case !c.isLastAttempt(t):
			t.failedOnce()
		default:
			if err := c.sendBack(t.m, DeadLetter(t.result)); err != nil {
				c.s.cfg.logger.Warn("cannot make a message a dead letter, will handle it again", "topic", t.m.Topic, "queue", t.m.Queue.ID,
					"offset", t.m.Offset, "group", c.cfg.group, "id", t.m.ID, "err", err)
				break
			}
			q.finish(t)
			rest, delay = rest[1:], 0
		}
		c.pool.putBack(q.tasks, rest, delay)
		return
	}
}

// isLastAttempt reports whether a failed message certainly becomes a dead letter. Without MaxAttempts, brokers decide this for
// consumers that are not orderly.
func (c *Consumer) isLastAttempt(t *task) bool {
	return retryLevel(t.result) < 0 || c.cfg.maxAttempts > 0 && t.m.Attempt >= c.cfg.maxAttempts
}

// restoreTopic sets the topic of a retried message to its original topic.
func restoreTopic(m *Received) {
	if !protocol.IsRetryTopic(m.Topic) {
		return
	}
	if topic := m.Property(message.PropRetryTopic); topic != "" {
		m.Topic = topic
	}
}
