// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package pop

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"strconv"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/redelivery"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	expiryBatch = 1024                  // leases in one round
	expiryBytes = 4 << 20               // of copies, after which a round waits until they are stored
	expiryPause = 10 * time.Millisecond // between two rounds that are not full
	retryPause  = time.Second           // after a failure
	checkPause  = time.Second           // at most between two looks at the clock, which people can set
)

// Run ends leases, and imports the checkpoints of a Java broker, until ctx ends. It is a task of the master.
func (s *Service) Run(ctx context.Context) error {
	return background.RunAll(ctx, (&expirer{Service: s}).run, s.importCheckpoints, s.dropOrphans, s.releaseIdle)
}

// dropOrphans ends the waits of requests whose senders have left.
func (s *Service) dropOrphans(ctx context.Context) error {
	for ctx.Err() == nil {
		if s.polls.count.Load() == 0 {
			background.Wait(ctx, time.Hour, s.polls.held)
		}
		background.Wait(ctx, checkPause, nil)
		s.polls.cancelIf(func(p *poll) bool { return p.peer.Gone() })
	}
	return nil
}

// expirer copies the messages whose leases have ended. A lease is removed only when its copy is in the log, so no crash loses the message.
type expirer struct {
	*Service
	// found holds, for a queue of a retry or dead-letter topic, the last copies of an earlier master: see copiedBefore.
	found map[store.QueueName]map[int64]int64
}

func (e *expirer) run(ctx context.Context) error {
	var fault faultlog.Fault
	for ctx.Err() == nil {
		unmoved := errors.Join(e.moveRetries(), e.forwardRetries())
		copied, full, err := e.round()
		if err = errors.Join(unmoved, err); err != nil {
			fault.FailedBecause(e.d.Logger, slog.LevelError, "cannot deliver unacknowledged POP messages again, retrying", err)
		} else if copied > 0 {
			fault.Resolved(e.d.Logger, "unacknowledged POP messages are delivered again")
		}
		switch {
		case err != nil && copied == 0:
			background.Wait(ctx, retryPause, nil)
		case !full:
			e.found = nil
			background.Wait(ctx, expiryPause, nil)
			e.sleep(ctx)
		}
	}
	return nil
}

// sleep blocks until a lease may have ended.
func (e *expirer) sleep(ctx context.Context) {
	for ctx.Err() == nil {
		e.mu.Lock()
		at := min(e.table.checkAt, e.moveAt.Load(), e.popping.checkAt.Load())
		if now := e.d.Now(); e.table.hasFutureLeases(now) || pauseOver(e.moveAt.Load(), now) || pauseOver(e.popping.checkAt.Load(), now) {
			at = min(at, now)
		}
		e.sleepsUntil = at
		e.mu.Unlock()
		wait := time.Hour
		if at != never {
			wait = time.Duration(min(at-e.d.Now(), checkPause.Milliseconds())) * time.Millisecond
		}
		if wait <= 0 {
			return
		}
		background.Wait(ctx, wait, e.rescan)
	}
}

// retries returns how often a group gets a message again.
func (s *Service) retries(group string) int32 {
	if g := s.d.Groups.Get(group); g != nil {
		return g.RetryMaxTimes
	}
	return protocol.DefaultRetryMaxTimes
}

// round handles some leases that have ended. It returns how many it has removed, whether there may be more, and the last error.
func (e *expirer) round() (removed int, full bool, err error) {
	e.mu.Lock()
	used := len(e.table.subscriptions) > 0
	e.mu.Unlock()
	if !used {
		return 0, false, nil
	}
	if err := e.lockForChange(); err != nil {
		return 0, false, err
	}
	e.table.shortenFutureLeases(e.d.Now())
	list, ordered := e.table.ended(e.d.Now(), expiryBatch, e.retries)
	e.unlock()
	if len(list) > 0 {
		_ = e.commit() // copiedBefore needs the end of a lease in the log before the copy; otherwise a crash causes a second copy
		copies := e.copyAll(list)
		e.saveMoved()
		removed, err = e.finish(copies)
		if removed > 0 { // so that a crash finds the copies of one round at most without the removal of their leases
			err = errors.Join(err, e.commit())
		}
	}
	for _, q := range ordered {
		e.unlocked(q.name)
	}
	return removed, len(list) == expiryBatch, err
}

// copying is the copy of one message (store.Waiter).
type copying struct {
	store.Patient
	expiry
	s       *Service
	message store.Message
	pending *sync.WaitGroup
	err     error // nil: the lease is not needed any more
}

func (c *copying) Appended(a *store.Appended) {
	if !a.InLog() { // the record that removes the lease follows, so it is not committed before the copy
		c.err = fmt.Errorf("append to topic %s: %s: %v", c.message.Topic, a.Status, a.Err)
		return
	}
	topic, _ := protocol.SplitPopRetryTopic(c.queue.group, c.queue.topic)
	c.s.d.Copied(c.queue.group, topic, &c.message)
	c.s.traceEnd(Expired, c.queue.key, c.lease)
}

func (c *copying) Flush() { c.pending.Done() }

// copyAll appends the copies, and waits for the outcomes.
func (e *expirer) copyAll(list []expiry) []copying {
	copies := make([]copying, len(list))
	var pending sync.WaitGroup
	var record []byte
	size := 0
	for i := range list {
		c := &copies[i]
		*c = copying{expiry: list[i], s: e.Service, pending: &pending}
		if record, c.err = e.readOne(record[:0], c.queue.key, c.offset); len(record) == 0 {
			continue
		}
		needed, err := e.prepare(c, record)
		if c.err = err; !needed {
			continue
		}
		pending.Add(1)
		e.d.Store.Append(&c.message, c)
		if size += len(record); size >= expiryBytes {
			e.d.Store.Commit()
			pending.Wait()
			size = 0
		}
	}
	e.d.Store.Commit()
	pending.Wait()
	return copies
}

// prepare sets c.message to the copy of a record. It reports whether the copy has to be appended.
func (e *expirer) prepare(c *copying, record []byte) (needed bool, err error) {
	var r message.Record
	if _, err := message.DecodeRecord(record, &r, false); err != nil {
		return false, unreadable(c.queue.key, c.offset, err)
	}
	if !e.isDue(&c.expiry) {
		return false, nil
	}
	if c.message, err = e.copyOf(&r, &c.expiry); err != nil {
		return false, err
	}
	return e.isDue(&c.expiry) && !e.copiedBefore(c), nil // copyOf may have waited for the deletion of the topic
}

// isDue reports whether a lease that has ended is still in the table. It drops the state of a topic or a group that was deleted: the
// offset of the group, if that is kept, stays before the message.
func (s *Service) isDue(x *expiry) bool {
	s.mu.Lock()
	defer s.unlock()
	q := x.queue
	if s.currentLocked(q.key) == q && (s.d.Topics.Get(q.topic) == nil || !s.d.Groups.Exists(q.group)) {
		s.table.do(q, change{op: opDrop})
		s.ready.forget(q.topic)
	}
	return q.has(x.lease)
}

// copyOf returns the copy of a message, and creates its topic if necessary.
func (s *Service) copyOf(r *message.Record, x *expiry) (store.Message, error) {
	b, group := s.d.Broker(), x.queue.group
	topic, _ := protocol.SplitPopRetryTopic(group, x.queue.topic)
	m := store.Message{
		Flag: r.Flag, SysFlag: message.WithTransaction(r.SysFlag, 0), BornTimestamp: r.BornTimestamp, BornHost: r.BornHost, StoreHost: b.Host,
		ReconsumeTimes: r.ReconsumeTimes, PreparedOffset: r.PhysicalOffset + 1, Body: r.Body, Copy: true,
		Properties: message.NormalizeProperties(nil, r.Properties, message.PropCRC32, message.PropOriginGroup),
	}
	if _, claimed := message.FindProperty(m.Properties, message.PropRetryTopic); claimed && !redelivery.HoldsCopies(topic) {
		m.Properties = message.NormalizeProperties(nil, m.Properties, message.PropRetryTopic)
	}
	setDefault := func(name, value string) {
		if _, found := message.FindProperty(m.Properties, name); !found {
			m.Properties = message.AppendProperty(m.Properties, name, value)
		}
	}
	if !x.uncounted {
		m.ReconsumeTimes = int32(min(int64(r.ReconsumeTimes)+int64(x.redeliveries)+1, math.MaxInt32))
	}
	own := len(m.Properties)
	setDefault(message.PropFirstPopTime, strconv.FormatInt(x.popTime, 10))
	setDefault(message.PropOriginGroup, group)
	if len(m.Properties) > b.PropertyLimit {
		m.Properties = message.NormalizeProperties(nil, m.Properties[:own], message.PropRetryTopic) // or it passes for a retry of a pull consumer
	}
	if x.last || !x.uncounted && r.ReconsumeTimes >= s.retries(group) {
		dead, err := s.d.Topics.EnsureDLQ(group)
		if err != nil {
			return m, err
		}
		m.Topic = dead.TopicName
		redelivery.DropLMQs(&m)
		setDefault(message.PropRetryTopic, topic)
		setDefault(message.PropOriginID, message.OffsetID(r.StoreHost, r.PhysicalOffset))
	} else if err := s.toRetryTopic(&m, name{group, topic}, x.queue.id); err != nil {
		return m, err
	}
	return m, redelivery.Fit(&m, b.PropertyLimit)
}

// toRetryTopic sets the topic and the queue of a copy. It creates the topic if necessary, and gives the group an offset there: otherwise
// nothing would show that the copy waits for the group.
func (s *Service) toRetryTopic(m *store.Message, n name, queueID int32) error {
	cfg, queues := s.d.Config(), int32(1)
	if origin := s.d.Topics.Get(n.topic); origin != nil && cfg.RetryQueues {
		queues = max(origin.Queues(), 1)
	}
	t, err := s.d.Retries.Ensure(protocol.RetryOwner{Group: n.group, Topic: n.topic}, queues, cfg.RetryV2)
	if err != nil {
		return err
	}
	if m.Topic = t.TopicName; cfg.RetryQueues {
		m.QueueID = max(min(queueID, t.ReadQueueNums-1, t.WriteQueueNums-1), 0)
	}
	first, _ := s.d.Store.QueueRange(m.Topic, m.QueueID)
	s.mu.Lock()
	defer s.unlock()
	s.openLocked(key{name{n.group, m.Topic}, m.QueueID}, first)
	return nil
}

// copiedBefore reports whether an earlier master has stored the copy, and has stopped before it removed the lease. Such a copy is one of
// the last in its queue, was stored after the end of the lease, and has the physical offset of the original plus 1 where
// other messages have 0.
func (e *expirer) copiedBefore(c *copying) bool {
	if c.visibleAt > e.leadsSince {
		return false
	}
	to := store.QueueName{Topic: c.message.Topic, QueueID: c.message.QueueID}
	if e.found[to] == nil {
		if e.found == nil {
			e.found = map[store.QueueName]map[int64]int64{}
		}
		e.found[to] = map[int64]int64{}
		first, end := e.d.Store.QueueRange(to.Topic, to.QueueID)
		var buffer []byte
		for offset := max(first, end-expiryBatch); offset < end; offset++ {
			var r message.Record
			buffer, _ = e.readOne(buffer[:0], key{name{topic: to.Topic}, to.QueueID}, offset) // at worst the message is copied twice
			if _, err := message.DecodeRecord(buffer, &r, false); err != nil {
				continue
			}
			if group, _ := message.FindProperty(r.Properties, message.PropOriginGroup); string(group) == c.queue.group && r.StoreTimestamp <= e.leadsSince {
				e.found[to][r.PreparedOffset] = r.StoreTimestamp
			}
		}
	}
	stored, ok := e.found[to][c.message.PreparedOffset]
	return ok && stored >= c.visibleAt
}

// finish removes the leases that are not needed any more, and postpones the others.
func (e *expirer) finish(copies []copying) (removed int, err error) {
	limited := map[name]bool{}
	e.mu.Lock()
	for i := range copies {
		c := &copies[i]
		if e.currentLocked(c.queue.key) != c.queue {
			continue
		}
		if c.err != nil {
			e.table.postpone(c.queue, c.lease, e.d.Now()+retryPause.Milliseconds())
			err = c.err
			continue
		}
		if e.spareLocked(c.queue) <= 0 {
			limited[c.queue.name] = true
		}
		e.table.finish(c.queue, c.lease)
		e.publishLocked(c.queue)
		removed++
	}
	e.unlock()
	for n := range limited {
		e.unlocked(n)
	}
	return removed, err
}
