// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package pop

import (
	"errors"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/table/retry"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Retries move out of a retry topic that has another owner, too: see package retry. Each waiting retry gets a lease that has ended and does
// not count as an attempt, so the expirer copies it to %RETRY%GROUP+TOPIC. Messages in flight stay until their leases end, so their receipt
// handles remain valid.

// GroupChanged is called at the master after a group was created or changed. It does not block.
func (s *Service) GroupChanged(group string) {
	if t := s.d.Topics.Get(protocol.RetryTopic(group)); t != nil && retry.IsRecorded(t) {
		s.moveAt.Store(0)
		background.Notify(s.rescan)
	}
}

// moveRetries takes the next step in each shared retry topic. It runs between two rounds, when no copy is on its way into such a topic.
func (e *expirer) moveRetries() (err error) {
	if !pauseOver(e.moveAt.Load(), e.d.Now()) {
		return nil
	}
	e.moveAt.Store(never)
	_, all := e.d.Topics.All()
	for _, t := range all {
		if !retry.IsRecorded(t) {
			continue
		}
		e.forgetFormerOwners(t)
		for _, owner := range e.d.Retries.Of(t.TopicName) {
			if len(e.d.Retries.Of(t.TopicName)) > 1 && owner.Topic != "" && e.d.Groups.Exists(owner.Group) {
				e.moveAt.CompareAndSwap(never, e.d.Now()+checkPause.Milliseconds())
				err = errors.Join(err, e.moveOut(t, owner.Group))
			}
		}
	}
	return err
}

// forgetFormerOwners removes the offsets of groups that have released a topic in an earlier step. The retries of others are not their lag.
func (e *expirer) forgetFormerOwners(t *topic.Config) {
	for _, group := range e.d.Offsets.GroupsOf(t.TopicName) {
		if owner, _ := protocol.RetryOwnerFor(t.TopicName, group); owner.Topic == "" || e.d.Retries.Owns(t, group) {
			continue
		}
		e.mu.Lock()
		e.d.Offsets.Remove(t.TopicName, group)
		for id := range t.ReadQueueNums {
			e.currentLocked(key{name{group, t.TopicName}, id}) // drops the state
		}
		e.unlock()
	}
}

// moveOut moves some retries of a group, and releases the topic if none is left.
func (e *expirer) moveOut(t *topic.Config, group string) error {
	empty := true
	for id := range t.ReadQueueNums {
		done, err := e.expireWaiting(key{name{group, t.TopicName}, id})
		if err != nil {
			return err
		}
		empty = empty && done
	}
	if !empty {
		return nil
	}
	if err := errors.Join(e.commit(), e.d.Store.Sync()); err != nil { // the copies must not be lost once the originals are given up
		return err
	}
	e.d.Logger.Info("POP retries have moved to %RETRY%GROUP+TOPIC, because another group needs the name of their topic", "topic", t.TopicName, "group", group)
	return e.d.Retries.Release(t.TopicName, group)
}

// expireWaiting gives ended leases to the next retries in a queue. done reports whether the queue has nothing left for the group.
func (e *expirer) expireWaiting(k key) (done bool, err error) {
	first, _ := e.d.Store.QueueRange(k.topic, k.id)
	end := e.d.Store.NextOffset(k.topic, k.id)
	if err := e.lockForChange(); err != nil {
		return false, err
	}
	q := e.openLocked(k, first)
	e.unlock()
	if !q.reading.TryLock() {
		return false, nil
	}
	defer q.reading.Unlock()
	e.mu.Lock()
	cursor := q.cursor
	e.mu.Unlock()
	data, res := e.d.Store.Read(nil, &store.ReadRequest{
		Topic: k.topic, QueueID: k.id, Offset: cursor, MaxCount: expiryBatch, Filter: &retry.Filter{Topic: k.topic, Group: k.group}, Inspection: true,
	})
	if res.Status == store.Unreadable {
		return false, unreadable(k, cursor, res.Err)
	}
	records, err := message.DecodeAll(data)
	if err != nil {
		return false, unreadable(k, cursor, err)
	}
	e.mu.Lock()
	defer e.unlock()
	if e.currentLocked(k) != q || q.ordered && q.leases.count > 0 { // ordered consumers get their messages again from the same queue
		return false, nil
	}
	if q.ordered {
		e.table.do(q, change{op: opOrder})
	}
	now := e.d.Now()
	for i := range records {
		e.table.do(q, change{op: opLease, offset: records[i].QueueOffset, popTime: now, visibleAt: now, uncounted: true})
	}
	if res.Next > cursor {
		e.table.do(q, atOffset(opCursor, res.Next))
		e.publishLocked(q)
		if res.Next < end {
			e.moveAt.Store(0)
		}
	}
	return q.leases.count == 0 && q.cursor >= end, nil
}
