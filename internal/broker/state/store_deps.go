// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package state

// What the store asks about the tables, also while it recovers the log.

import (
	"math"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/store"
)

// ForStore implements store.Topics and store.State.
type ForStore struct{ *State }

func (s ForStore) TopicRetention() map[string]time.Duration { return s.d.Topics.Reserved() }

func (s ForStore) Copying(content []byte) error { return s.d.Format.Raise(statelog.FormatOf(content)) }

func (s ForStore) Released(content []byte, physicalOffset int64) {
	s.applier.Add(content, physicalOffset)
}

func (s ForStore) Saved() int64 {
	if at := s.d.Offsets.LogOffset(); at >= 0 {
		return at
	}
	return math.MaxInt64
}

// follows reports whether the broker copies a master, or waits for one.
func (s *State) follows() bool { return s.d.Replica && !s.Leads() }

// TopicExists implements store.Topics. A slave has messages of new topics before it has the topics. So it is for a former member
// of a broker group during recovery: the settings may only be in the log.
func (s ForStore) TopicExists(name string, physicalOffset int64) bool {
	if s.d.Topics.Existed(name, physicalOffset) {
		return true
	}
	if s.d.Topics.Get(name) != nil {
		return false
	}
	recovering := !s.opened.Load()
	if recovering && s.d.Replica && physicalOffset < s.saved {
		s.rebuiltUnknown.Store(strings.Clone(name), nil) // name points into a read buffer
	}
	return s.follows() || recovering && s.saved >= 0
}

func (s ForStore) BatchTopic(name string) (batch, ok bool) {
	if found, ok := s.newTypes.get(name); ok {
		return found.batch, true
	}
	return s.d.Topics.HasBatchQueues(name)
}

// Found is called for each state record before the messages behind it are added to their queues. The type of the queues must be
// known by then.
func (s ForStore) Found(content []byte, physicalOffset int64) {
	if !s.opened.Load() && (physicalOffset < s.saved || s.saved < 0 && !s.d.Replica) { // recovery may read old records, too
		return
	}
	if kind, change := statelog.Decode(content); kind == statelog.Topic.Name {
		if name, queues := topic.TypeOf(change); name != "" {
			s.newTypes.byTopic.Store(name, newType{queues == topic.BatchQueue, physicalOffset})
		}
	}
}

func (s ForStore) Arrived(a store.Arrival) {
	for _, c := range s.list.Load().forArrivals {
		if c.Arrived != nil {
			c.Arrived(a)
		}
		if !a.Superseded && c.Wake != nil {
			c.Wake(a)
		}
	}
}

func (s ForStore) Expired(r []store.Removal, why store.Cause) {
	for _, c := range s.components() {
		if c.Expired != nil {
			c.Expired(r, why)
		}
	}
}

func (s ForStore) Unreadable(r store.Removal) {
	for _, c := range s.components() {
		if c.Unreadable != nil && s.opened.Load() {
			c.Unreadable(r)
		}
	}
}

func (s ForStore) Cleaned() {
	for _, c := range s.components() {
		if c.Cleaned != nil && s.opened.Load() {
			c.Cleaned()
		}
	}
}

func (s ForStore) FreesSpace(content []byte) bool {
	k := statelog.KindOf(content)
	if k == statelog.Topic {
		return slices.ContainsFunc(s.components(), func(c *Component) bool { return c.KeepsLog != nil && c.KeepsLog() })
	}
	return k != nil && k.FreesSpace
}
