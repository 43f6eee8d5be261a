// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package pop

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"strconv"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/deferred/redelivery"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// expiryBatch is the maximum number of unacknowledged messages that are copied to retry or dead-letter topics in
	// one round.
	expiryBatch = 1024
	// expiryBytes limits the memory used to retry unacknowledged messages. After the broker has appended this many
	// bytes to retry and dead-letter topics, it waits until they are stored before it reads more messages.
	expiryBytes = 4 << 20
	// expiryPause is the pause between two searches for messages whose invisible time has ended. It is skipped after a
	// search that has found a full batch, because more messages may be waiting.
	expiryPause = 10 * time.Millisecond
	// retryPause is how long a background task waits before it retries work that has failed.
	retryPause = time.Second
	// checkPause is the interval of the background tasks' periodic checks. It also limits how long the expirer sleeps
	// while it waits for a deadline, so that it soon notices a change of the system time.
	checkPause = time.Second
	// quickCheckPause is the interval at which retries are forwarded with Broker.QuickRetries.
	quickCheckPause = 50 * time.Millisecond
)

// Run runs the background tasks of the service until ctx ends. Only the master calls Run. The tasks do the following:
//   - Handle the messages that were not acknowledged within their invisible time.
//   - Import the unacknowledged messages that a Java broker has left.
//   - Cancel the long-polling requests of disconnected clients.
//   - Free the memory of unused lite topics.
func (s *Service) Run(ctx context.Context) error {
	e := &expirer{Service: s, wasReset: map[key]bool{}, unconfirmed: map[key]forwarded{}}
	return background.RunAll(ctx, e.run, s.importCheckpoints, s.cancelStalePolls, s.releaseIdle)
}

// cancelStalePolls periodically cancels the long-polling requests that should no longer wait, until ctx ends. It
// cancels a request in these cases:
//   - The client has disconnected.
//   - The rules for the client have changed, for example because an operator has paused it. Service.outdated lists
//     these changes.
func (s *Service) cancelStalePolls(ctx context.Context) error {
	for ctx.Err() == nil {
		if s.polls.count.Load() == 0 {
			background.Wait(ctx, time.Hour, s.polls.held)
		}
		background.Wait(ctx, checkPause, nil)
		s.polls.cancelIf(func(p *poll) bool { return p.peer.Gone() || s.outdated(p) })
	}
	return nil
}

// expirer is the background task that retries unacknowledged messages. Other comments call it the expiry task.
//
// The broker keeps a record, called a lease, for each message that is popped but not acknowledged. When the message's
// invisible time ends, the expirer takes two steps, in an order that loses nothing in a crash:
//  1. It copies the message to the retry or dead-letter topic.
//  2. When the copy is in the log, it removes the lease.
type expirer struct {
	*Service
	// earlierCopies caches the retries and dead letters that an earlier master has already stored, so that this master
	// does not store them again. The method copiedBefore fills the cache.
	//
	// There is one inner map for each retry or dead-letter queue. It maps a copy's PreparedOffset, which identifies the
	// original message, to the time at which the copy was stored.
	earlierCopies map[copyQueue]map[int64]int64
	// wasReset holds the queues of %RETRY%GROUP in which an operator has reset the group's offset.
	//
	// expirer.forward copies messages from %RETRY%GROUP to the group's POP retry topics, and normally skips those that
	// were copied before. In these queues it does not skip them, because the operator wants them redelivered.
	wasReset map[key]bool
	// unconfirmed prevents duplicates when messages are copied from %RETRY%GROUP to the group's POP retry topics (see
	// forward.go). For example:
	//  1. The messages 10 to 19 of a queue are copied. The copies are in the log, but syncing or replicating them
	//     fails.
	//  2. The range 10 to 19 is saved in this map. The key is the source queue in %RETRY%GROUP.
	//  3. The next attempt finds that range here, and does not copy the messages again. It only waits until the
	//     existing copies are synced and replicated.
	unconfirmed map[key]forwarded
}

// copyQueue is the key of expirer.earlierCopies: a retry or dead-letter queue, and the consumer group whose messages
// are copied to it.
type copyQueue struct {
	store.QueueName
	// group is the name of the consumer group that has failed to acknowledge the messages.
	//
	// In a broadcasting group (attribute deliver.to=all), every member gets every message, and needs its own retries.
	// The field then identifies a single member, by the internal name that the broker has given to that member.
	group string
}

func (e *expirer) run(ctx context.Context) error {
	var fault faultlog.Fault
	for ctx.Err() == nil {
		unmoved := errors.Join(e.moveRetries(), e.forwardRetries(), e.returnRetries())
		copied, full, err := e.round()
		err = errors.Join(unmoved, err)
		if err != nil {
			fault.FailedBecause(e.d.Logger, e.levelOf(err),
				"cannot deliver unacknowledged POP messages again, retrying", err)
		} else if copied > 0 {
			fault.Resolved(e.d.Logger, "unacknowledged POP messages are delivered again")
		}
		switch {
		case err != nil && copied == 0:
			background.Wait(ctx, retryPause, nil)
		case !full:
			e.earlierCopies = nil
			background.Wait(ctx, expiryPause, nil)
			e.sleep(ctx)
		}
	}
	return nil
}

// levelOf returns the level at which to log err, the failure of a background task. A refusal that is normal during a
// planned change of master gets a warning. Any other failure is logged as an error.
func (s *Service) levelOf(err error) slog.Level {
	refusal, ok := errors.AsType[*protocol.Error](err)
	if !ok || refusal.Code != protocol.ServiceNotAvailable {
		return slog.LevelError
	}
	if refusal == errNotMaster || refusal == errClosed || s.d.Term.Refusal() != nil {
		return slog.LevelWarn // The broker is stopping, or its role forbids writes.
	}
	return slog.LevelError // For example, this broker is the master but cannot write its log.
}

// sleep blocks until ctx ends, or until it is time to call one of these methods:
//   - expirer.round, which retries the messages whose invisible time has ended.
//   - expirer.moveRetries, which separates the retries of two groups whose retry topics have the same name. For
//     example, %RETRY%a_b can belong both to group "a_b" and to a POP group "a" that consumes topic "b".
//   - expirer.forwardRetries, which copies messages from %RETRY%GROUP to the group's POP retry topics.
//   - expirer.returnRetries, which does the reverse.
func (e *expirer) sleep(ctx context.Context) {
	for ctx.Err() == nil {
		e.mu.Lock()
		at := min(e.table.checkAt, e.moveAt.Load(), e.popping.checkAt.Load(), e.pulling.checkAt.Load())
		now := e.d.Now()
		checksDue := pauseOver(e.popping.checkAt.Load(), now) || pauseOver(e.pulling.checkAt.Load(), now)
		if e.table.hasFutureLeases(now) || pauseOver(e.moveAt.Load(), now) || checksDue {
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

// retries returns the maximum number of retries of a message in the given consumer group.
func (s *Service) retries(group string) int32 {
	if g := s.d.Groups.Get(name{group: group}.base()); g != nil {
		return g.RetryLimit()
	}
	return protocol.DefaultRetryMaxTimes
}

// round handles the messages whose invisible time has ended without an acknowledgement. It copies them to retry or
// dead-letter topics, and then removes their leases. It returns the number of removed leases.
//
// One call handles at most expiryBatch messages. The result "full" is true if that limit was reached, so more messages
// may be waiting.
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
		// Write any changed invisible times to the commit log before copying the messages. Otherwise a message could be
		// retried twice after a crash:
		//  1. The system clock is set back, which would hide message A for too long. So shortenFutureLeases ends A's
		//     invisible time earlier, but the log still has the original end.
		//  2. This broker copies A to the retry topic, and crashes.
		//  3. The next master checks whether A was already copied (copiedBefore), but counts only copies stored after
		//     the original end. It overlooks the earlier copy, and copies A again.
		//
		// Ignore a failed write. At worst, a message is retried twice.
		_ = e.commit()
		copies := e.copyAll(list)
		e.saveMoved()
		removed, err = e.finish(copies)
		// Before the next round starts, record in the commit log that these messages have been handled. Otherwise a
		// message could be retried twice after a crash:
		//  1. This round copies the unacknowledged message A to a retry queue. The log still says that A needs a retry.
		//  2. The next round appends expiryBatch more messages to that retry queue, and the broker crashes.
		//  3. The next master looks for a copy of A, but only among the last expiryBatch messages of the retry queue
		//     (copiedBefore). It finds none, and copies A again.
		if removed > 0 {
			err = errors.Join(err, e.commit())
		}
	}
	for _, q := range ordered {
		e.unlocked(q.name)
	}
	return removed, len(list) == expiryBatch, err
}

// copying holds the state of copying one message to the retry or dead-letter topic. It implements store.Waiter.
type copying struct {
	store.Patient
	expiry
	s       *Service
	message store.Message
	pending *sync.WaitGroup
	err     error // nil if the message was copied or needs no copy
}

func (c *copying) Appended(a *store.Appended) {
	// A copy counts as successful as soon as it is in the log, even before it is synced or replicated. That is safe,
	// because the broker marks the original message as finished later in the same log. If a crash loses the copy, it
	// loses that mark too, and the original is copied again.
	if !a.InLog() {
		c.err = fmt.Errorf("append to topic %s: %s: %v", c.message.Topic, a.Status, a.Err)
		return
	}
	topic, _ := protocol.SplitPopRetryTopic(c.queue.base(), c.queue.topic)
	c.s.d.Copied(c.queue.base(), topic, &c.message, !c.uncounted || protocol.IsDeadLetterTopic(c.message.Topic))
	c.s.traceEnd(Expired, c.queue.key, c.lease)
}

func (c *copying) Flush() { c.pending.Done() }

// copyAll copies messages whose invisible time has ended to their retry or dead-letter topics. It appends the copies to
// the log, and waits for the results.
func (e *expirer) copyAll(list []expiry) []copying {
	copies := make([]copying, len(list))
	var pending sync.WaitGroup
	var record []byte
	size := 0
	for i := range list {
		c := &copies[i]
		*c = copying{expiry: list[i], s: e.Service, pending: &pending}
		record, c.err = e.readOne(record[:0], c.queue.key, c.offset)
		if len(record) == 0 {
			continue
		}
		needed, err := e.prepare(c, record)
		c.err = err
		if !needed {
			continue
		}
		pending.Add(1)
		e.d.Store.Append(&c.message, c)
		size += len(record)
		if size >= expiryBytes {
			e.d.Store.Commit()
			pending.Wait()
			size = 0
		}
	}
	e.d.Store.Commit()
	pending.Wait()
	return copies
}

// prepare builds a copy of a stored message for the retry or dead-letter topic, and puts the copy into c.message. It
// returns false in these cases, in which the copy must not be appended:
//   - The message no longer needs a retry, for example because a late acknowledgement has arrived.
//   - The message has been purged.
//   - An earlier master has already stored the copy.
//   - The copy would be a dead letter that the group has already.
func (e *expirer) prepare(c *copying, record []byte) (needed bool, err error) {
	var r message.Record
	if _, err := message.DecodeRecord(record, &r, false); err != nil {
		return false, unreadable(c.queue.key, c.offset, err)
	}
	topic, mark := protocol.SplitPopRetryTopic(c.queue.base(), c.queue.topic)
	purged := mark != protocol.NotRetried && e.RetriesPurged(topic, &r)
	if purged || !e.isDue(&c.expiry) {
		return false, nil
	}
	if c.message, err = e.copyOf(&r, &c.expiry); err != nil || c.repeatsLetter(&r) {
		return false, err
	}
	// Check again that the message still has to be copied (isDue). Its topic may have been deleted while copyOf ran,
	// which can take long if copyOf has to create the retry or dead-letter topic.
	return e.isDue(&c.expiry) && !e.copiedBefore(c), nil
}

// repeatsLetter reports whether c.message, the copy of r, would return a dead letter to its own topic.
func (c *copying) repeatsLetter(r *message.Record) bool {
	return protocol.IsDeadLetterTopic(c.message.Topic) && redelivery.IsOwnLetter(c.queue.base(), string(r.Topic), r.Properties)
}

// isDue reports whether an unacknowledged message still has to be copied to the retry or dead-letter topic. It blocks
// while the message's topic is being deleted. It returns false in two cases:
//   - The broker's record of the delivery (the lease) has changed or is gone, for example after a late acknowledgement.
//   - The topic or the consumer group has been deleted.
func (s *Service) isDue(x *expiry) bool {
	q := x.queue
	// Deleting a topic also deletes its retry topics, but only those that existed when the deletion began. A message in
	// a newer retry topic would survive the deletion. So wait until the deletion has ended.
	origin, _ := protocol.SplitPopRetryTopic(q.base(), q.topic)
	s.d.Topics.AwaitRemoval(origin)

	s.mu.Lock()
	defer s.unlock()
	if s.currentLocked(q.key) == q && (s.d.Topics.Get(q.topic) == nil || !s.groupExists(q.name)) {
		// The topic or the group was deleted, so discard the group's POP state for this queue.
		//
		// Do not commit an offset past the unacknowledged messages. An operator can delete a group but keep its
		// offsets. If the group is created again, it should still get these messages.
		s.table.do(q, change{op: opDrop})
		s.ready.forget(q.topic)
	}
	return q.has(x.lease)
}

// copyOf returns the copy of the record r for the retry or dead-letter topic. It creates that topic if necessary.
func (s *Service) copyOf(r *message.Record, x *expiry) (store.Message, error) {
	b := s.d.Broker()
	group := x.queue.base()
	topic, _ := protocol.SplitPopRetryTopic(group, x.queue.topic)
	failures := redelivery.Failures(r)
	// The copy identifies its original in the field PreparedOffset, so that copiedBefore can find the copy. That field
	// is meant for transactions, but a retry or dead letter is never part of one. The value is the original's physical
	// offset plus 1, because 0 is a valid offset and ordinary messages have 0 in this field.
	m := store.Message{
		Flag:           r.Flag,
		SysFlag:        message.WithTransaction(r.SysFlag, 0),
		BornTimestamp:  r.BornTimestamp,
		BornHost:       r.BornHost,
		StoreHost:      b.Host,
		ReconsumeTimes: failures,
		PreparedOffset: r.PhysicalOffset + 1,
		Body:           r.Body,
		Copy:           true,
		Properties: message.NormalizeProperties(nil, r.Properties, message.PropCRC32, message.PropOriginGroup,
			message.PropOriginMember, message.PropReadFrom),
	}
	_, claimed := message.FindProperty(m.Properties, message.PropRetryTopic)
	if claimed && !redelivery.HoldsCopies(topic) {
		m.Properties = message.NormalizeProperties(nil, m.Properties, message.PropRetryTopic)
	}
	setDefault := func(name, value string) {
		if _, found := message.FindProperty(m.Properties, name); !found {
			m.Properties = message.AppendProperty(m.Properties, name, value)
		}
	}
	if !x.uncounted {
		m.ReconsumeTimes = int32(min(int64(failures)+int64(x.redeliveries)+1, math.MaxInt32))
		// The last attempt has given no reason. That of an earlier one would mislead.
		m.Properties = message.NormalizeProperties(nil, m.Properties, message.PropFailureReason)
	}
	own := len(m.Properties)
	setDefault(message.PropFirstPopTime, strconv.FormatInt(x.popTime, 10))
	setDefault(message.PropOriginGroup, group)
	if protocol.IsDeadLetterTopic(topic) {
		setDefault(message.PropReadFrom, topic)
	}
	limit := b.PropertyLimit
	if group != x.queue.group {
		limit -= maxMemberProperty
	}
	if len(m.Properties) > limit {
		// The properties are too large, so take back the additions of PropFirstPopTime and PropOriginGroup. The message
		// then has no group name.
		//
		// Remove PropRetryTopic too, or this POP group might never get the message. Its retry topic may be shared with
		// a group of pull consumers. There, a message with PropRetryTopic and no group name is treated as theirs (see
		// retry.Filter).
		m.Properties = message.NormalizeProperties(nil, m.Properties[:own], message.PropRetryTopic)
	}
	deadLetter := x.deadLetter
	if group != x.queue.group && !nameMember(&m, s.d.Broadcast.Label(x.queue.group), b.PropertyLimit) {
		// In a broadcasting group (deliver.to=all), all members share one retry topic. So a retry needs a property that
		// names the member that has failed, or every member would receive it. This message has no room for that
		// property, so make it a dead letter instead.
		deadLetter = true
	}
	if deadLetter || (!x.uncounted && failures >= s.retries(group)) {
		dead, err := s.d.Topics.EnsureDLQ(group)
		if err != nil {
			return m, err
		}
		m.Topic = dead.TopicName
		redelivery.DropLMQs(&m)
		setDefault(message.PropRetryTopic, topic)
		setDefault(message.PropOriginID, message.OffsetID(r.StoreHost, r.PhysicalOffset))
	} else if pulled := s.pullRetryTopic(name{x.queue.group, topic}); pulled != nil {
		m.Topic = pulled.TopicName
		redelivery.DropLMQs(&m)
		setDefault(message.PropRetryTopic, topic) // By this, the client finds the handler.
	} else if err := s.toRetryTopic(&m, name{x.queue.group, topic}, x.queue.id); err != nil {
		return m, err
	}
	return m, redelivery.Fit(&m, b.PropertyLimit)
}

// toRetryTopic addresses the message m to a queue of the consumer group's retry topic. If necessary, it creates that
// topic, and gives the group a consumer offset in that queue.
func (s *Service) toRetryTopic(m *store.Message, n name, queueID int32) error {
	cfg := s.d.Config()
	queues := int32(1)
	if origin := s.d.Topics.Get(n.topic); origin != nil && cfg.RetryQueues {
		queues = max(origin.Queues(), 1)
	}
	t, err := s.d.Retries.Ensure(protocol.RetryOwner{Group: n.base(), Topic: n.topic}, queues, cfg.RetryV2)
	if err != nil {
		return err
	}
	m.Topic = t.TopicName
	if cfg.RetryQueues {
		m.QueueID = max(min(queueID, t.ReadQueueNums-1, t.WriteQueueNums-1), 0)
	}
	first, _ := s.d.Store.QueueRange(m.Topic, m.QueueID)
	s.mu.Lock()
	defer s.unlock()
	// Lag is counted only in queues where the group has an offset. Make sure that it has one in this queue, so that its
	// lag includes m.
	s.openLocked(key{name{n.group, m.Topic}, m.QueueID}, first)
	return nil
}

// copiedBefore reports whether an earlier master has already copied this unacknowledged message to the retry or
// dead-letter topic. That master may have stopped before it could record that the message was copied.
//
// copiedBefore searches the last expiryBatch messages of the target queue for one that meets three conditions:
//   - Its field PreparedOffset identifies the original message (see Service.copyOf).
//   - It is for the same consumer group. In a broadcasting group (deliver.to=all), it is also for the same member.
//   - It was stored after the original's invisible time ended, and before this broker became the master.
func (e *expirer) copiedBefore(c *copying) bool {
	if c.visibleAt > e.leadsSince {
		return false
	}
	to := copyQueue{store.QueueName{Topic: c.message.Topic, QueueID: c.message.QueueID}, c.queue.group}
	if e.earlierCopies[to] == nil {
		if e.earlierCopies == nil {
			e.earlierCopies = map[copyQueue]map[int64]int64{}
		}
		e.earlierCopies[to] = map[int64]int64{}
		first, end := e.d.Store.QueueRange(to.Topic, to.QueueID)
		ownMember, _ := message.FindProperty(c.message.Properties, message.PropOriginMember)
		var buffer []byte
		for offset := max(first, end-expiryBatch); offset < end; offset++ {
			var r message.Record
			// Skip a record that cannot be read. The only risk is a duplicate: if this record happens to be the copy
			// that this function looks for, the message is copied a second time.
			buffer, _ = e.readOne(buffer[:0], key{name{topic: to.Topic}, to.QueueID}, offset)
			if _, err := message.DecodeRecord(buffer, &r, false); err != nil {
				continue
			}
			group, _ := message.FindProperty(r.Properties, message.PropOriginGroup)
			member, _ := message.FindProperty(r.Properties, message.PropOriginMember)
			if string(group) == c.queue.base() && bytes.Equal(member, ownMember) && r.StoreTimestamp <= e.leadsSince {
				e.earlierCopies[to][r.PreparedOffset] = r.StoreTimestamp
			}
		}
	}
	stored, ok := e.earlierCopies[to][c.message.PreparedOffset]
	return ok && stored >= c.visibleAt
}

// finish updates the leases after copyAll has tried to copy messages to retry or dead-letter topics. A lease is the
// broker's record of an unacknowledged message.
//   - If a message was copied or needs no copy, finish removes its lease.
//   - If copying has failed, finish extends the lease by retryPause. The expirer then tries again.
//
// It returns how many leases it has removed.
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
