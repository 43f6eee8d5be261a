// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package canary

// A cut-over can move a key from one group to another. In an orderly family, the new group must not get the next
// message of that key before the old group has finished the earlier ones. So all groups stop at the cut-over
// (split.Lane.Hold), and each queue continues as soon as all groups have finished its earlier messages.

import (
	"maps"
	"slices"

	"github.com/goddard-mq/goddard/internal/broker/consume/canary/split"
	"github.com/goddard-mq/goddard/internal/broker/consume/subgroup"
	"github.com/goddard-mq/goddard/internal/store"
)

// readsInOrder reports whether a lane or another group of its family is declared as orderly, or is known to read
// one of its topics in order.
func (s *Service) readsInOrder(base, lane string) bool {
	for _, groupName := range append(s.groupsOf(base), lane) {
		g := s.d.Groups.Get(groupName)
		e := s.view().lanes[groupName]
		known := (g != nil && g.ConsumeMessageOrderly) || (e != nil && e.Orderly)
		inOrder := func(topic string) bool { return s.d.InOrder.Reads(topic, groupName) }
		if known || s.d.InOrder.Locks(groupName) || slices.ContainsFunc(s.topicsOf(groupName), inOrder) {
			return true
		}
	}
	return false
}

// releaseHold lets the queues of a family continue in which all groups have reached the Hold. When that is true for all
// queues, it removes the Hold. It reports whether a queue still waits, which may be at the next Hold.
func (r *reconciler) releaseHold(base string) (holds bool, err error) {
	hold := r.Families().ByBase[base].Hold
	if hold == 0 {
		return false, nil
	}
	if r.d.Store.Released() < hold {
		return true, nil
	}
	passed := split.Passed{Hold: hold, Queues: map[store.QueueName]bool{}}
	if old := r.divider.Passed(base); old.Hold == hold {
		maps.Copy(passed.Queues, old.Queues)
	}
	before := len(passed.Queues)
	readers := r.readersByTopic(base)
	for _, q := range r.queuesOf(slices.Sorted(maps.Keys(readers))) {
		if passed.Queues[q] {
			continue
		}
		unread, err := r.anyUnread(readers[q.Topic], q, hold)
		if err != nil {
			return false, err
		}
		if unread || !r.ancestorsPassed(q, passed) {
			holds = true
		} else {
			passed.Queues[q] = true
		}
	}
	if len(passed.Queues) > before {
		r.divider.SetPassed(base, passed)
	}
	if holds {
		return true, nil
	}
	err = r.removeHold(base, hold)
	return r.Families().ByBase[base].Hold != 0, err
}

// ancestorsPassed reports whether all groups have reached the Hold in the queues from which a queue has taken its keys.
func (r *reconciler) ancestorsPassed(q store.QueueName, passed split.Passed) bool {
	t := r.d.Topics.Get(q.Topic)
	if t == nil {
		return true
	}
	for id := range t.Growth.Ancestors(q.QueueID) {
		if !passed.Queues[store.QueueName{Topic: q.Topic, QueueID: id}] {
			return false
		}
	}
	return true
}

// readersByTopic returns the groups that have to finish their messages in each topic of a family. The base is left out
// of the topics that it does not consume.
func (s *Service) readersByTopic(base string) map[string][]string {
	readers := map[string][]string{}
	for _, e := range s.view().lanesOf(base) {
		for _, topic := range s.topicsToFinish(e) {
			readers[topic] = append(readers[topic], e.name())
		}
	}
	for _, topic := range s.topicsOf(base) {
		if s.d.Groups.Exists(base) && !s.ignores(base, topic) {
			readers[topic] = append(readers[topic], base)
		}
	}
	return readers
}

func (s *Service) anyUnread(groups []string, q store.QueueName, before int64) (bool, error) {
	for _, groupName := range groups {
		if unread, err := s.hasUnread(groupName, q, before); unread || err != nil {
			return unread, err
		}
	}
	return false, nil
}

func (r *reconciler) removeHold(base string, hold int64) error {
	var rows []subgroup.Subgroup
	for _, e := range r.view().lanesOf(base) {
		if e.Lane.Hold == hold {
			next := e.clone()
			next.Lane.Hold = e.Lane.NextHold
			next.Lane.NextHold = 0
			rows = append(rows, next.encode())
		}
	}
	if err := r.d.Subgroups.Put(rows...); err != nil {
		return err
	}
	r.divider.SetPassed(base, split.Passed{})
	r.scans.forget(base)
	return nil
}
