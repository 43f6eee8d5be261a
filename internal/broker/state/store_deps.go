// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package state

// What the store asks about the tables, also while it recovers the log: see store.Deps.

import (
	"math"

	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/broker/topic"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// SetStoreDeps sets the functions with which the store uses the tables.
func (s *State) SetStoreDeps(d *store.Deps) {
	d.TopicExists, d.BatchTopic, d.TopicRetention = s.topicExists, s.isBatchTopic, s.d.Topics.Reserved
	d.State, d.StateFound, d.StateSaved = s.applier.Add, s.stateFound, s.stateSaved
	d.Undelivered = s.FirstUndelivered
}

// stateSaved implements store.Deps.StateSaved.
func (s *State) stateSaved() int64 {
	if at := s.d.Offsets.LogOffset(); at >= 0 {
		return at
	}
	return math.MaxInt64
}

// follows reports whether the broker copies a master, or waits for one.
func (s *State) follows() bool { return s.d.Replica && !s.leads.Load() }

// topicExists implements store.Deps.TopicExists. A slave has messages of new topics before it has the topics. So it is for a former member
// of a replica group during recovery: the settings may only be in the log.
func (s *State) topicExists(name string, physicalOffset int64) bool {
	return s.d.Topics.Existed(name, physicalOffset) || s.d.Topics.Get(name) == nil && (s.follows() || !s.opened.Load() && s.saved >= 0)
}

func (s *State) isBatchTopic(name string) (batch, ok bool) {
	if found, ok := s.newTypes.get(name); ok {
		return found.batch, true
	}
	t := s.d.Topics.Get(name)
	return t != nil && t.QueueType == topic.BatchQueue, t != nil
}

// stateFound is called for each state record before the messages behind it are added to their queues. The type of the queues must be
// known by then.
func (s *State) stateFound(content []byte, physicalOffset int64) {
	if !s.opened.Load() && (physicalOffset < s.saved || s.saved < 0 && !s.d.Replica) { // recovery may read old records, too
		return
	}
	if kind, change := statelog.Decode(content); kind == statelog.Topic {
		if name, queues := topic.TypeOf(change); name != "" {
			s.newTypes.byTopic.Store(name, newType{queues == topic.BatchQueue, physicalOffset})
		}
	}
}

// Arrived is called for each message that became readable. It does not block.
func (s *State) Arrived(a *store.Arrival) {
	switch {
	case s.follows():
		if s.d.Topics.Get(a.Topic) == nil {
			s.CheckMaster()
		}
	case a.Topic == protocol.TopicSchedule:
		s.d.Delay.Arrived(a.QueueID)
	case a.Topic == protocol.TopicWheelTimer:
		s.d.Timers.Arrived()
	}
	s.d.Transactions.Arrived(a)
}
