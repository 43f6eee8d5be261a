// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package newqueue makes the existing readers of a topic start at the beginning of its new queues. Without an
// offset there, a group would start as a new group does, usually at the end, and miss messages.
//
// Every new queue passes the hooks of the topic table, whichever request has caused it. There are two cases:
//   - The topic gets more queues on this broker group. The readers with offsets here get their new offsets at once.
//   - The topic is created on this broker group. Its consumers are known only to the other broker groups, so the
//     master asks those with LIST_READERS (peers.go). Until all have answered, the topic is unsettled (unsettled.go).
//
// A group that has subscribed to a topic before it existed counts as an existing reader (subscribers.go).
//
// Clients in the mode BROADCASTING have no offsets at the broker, and get their start with a pull (broadcasters.go).
//
// Without controllers, nobody has told a new broker group of lanes, broadcasting groups and lite groups. So it also
// copies their settings from the others (definitions.go).
//
// Package learnt stores the awaited clients and the unsettled topics for the next master. RocketMQ has no counterpart.
package newqueue

import (
	"context"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/consume/broadcast"
	"github.com/goddard-mq/goddard/internal/broker/consume/readers"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/state/learnt"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Deps holds the dependencies of a Starter.
type Deps struct {
	state.Core
	Learnt     *learnt.Table
	Local      *readers.List
	Broadcasts *broadcast.Service
	// Alone reports whether the broker has no name server, and so no peers. It must not block.
	Alone func() bool
	// Readers asks the other broker groups who reads some topics, see Peers.Readers.
	Readers func(ctx context.Context, topics []string) []Readers
	// Adopt, if set, takes over what else the other broker groups know about a topic that is new here. It must not block.
	Adopt func(topic string, past *protocol.TopicReaders)
	// Deleted reports whether a group that this broker lacks was deleted, which a peer may not know yet.
	Deleted func(group string) bool
	// Define creates or changes a group with the checks of an operator's request, and blocks until that is in effect.
	Define func(*group.Config) error
}

// Starter gives consumer groups their offsets in new queues. All methods may be called concurrently.
type Starter struct {
	d    Deps
	wake chan struct{}

	broadcasters broadcasters

	// mu guards unsettled, which is keyed by topic. No other lock is taken while it is held.
	mu        sync.Mutex
	unsettled map[string]*unsettled
}

// New returns a Starter, and adds it to the state of the broker.
func New(d Deps) *Starter {
	s := &Starter{d: d, wake: make(chan struct{}, 1), unsettled: map[string]*unsettled{}}
	s.broadcasters.facts = d.Learnt
	s.broadcasters.until = map[learnt.Key]time.Time{}
	d.State.Add(state.Component{Name: "offsets in new queues", Lead: s.lead, Run: s.run})
	return s
}

// Expanding implements topic.Hooks.Expanding. The offsets and the awaited clients are saved before the queues, so that
// a crash or a failover leaves no queue without them.
func (s *Starter) Expanding(list []topic.Replacement) {
	read, awaited := false, false
	for _, r := range list {
		if s.awaitInNewQueues(r.Old.TopicName, max(r.Old.ReadQueueNums, 0), r.New.ReadQueueNums) {
			awaited = true
		}
		if s.expand(r.Old, r.New.ReadQueueNums) {
			read = true
		}
	}
	if read {
		_ = s.d.State.SaveOffsets() // the table logs the error, and is saved again at intervals
	}
	if awaited {
		_ = s.d.Learnt.Sync() // the table tries again by itself
	}
}

// Expanded implements topic.Hooks.Expanded. It covers the groups that have begun to read since Expanding, and the
// queues that the broker adds by itself.
func (s *Starter) Expanded(before, after *topic.Config) { s.expand(before, after.ReadQueueNums) }

// expand gives the readers of a topic offsets up to a new number of queues. It reports whether there are any.
func (s *Starter) expand(before *topic.Config, queues int32) bool {
	name := before.TopicName
	list := s.d.Local.Of(name)
	if len(list) == 0 {
		return false
	}
	for id := max(before.ReadQueueNums, 0); id < min(queues, protocol.MaxQueues); id++ {
		start, end := s.d.Store.QueueRange(name, id)
		// The messages of a closed queue are from before it was removed. The topic is looked up after the queue's end,
		// because a concurrent change may have opened the queue since.
		if now := s.d.Topics.Get(name); now != nil && id >= now.WriteQueueNums {
			start = end
		}
		for _, r := range list {
			s.d.Offsets.Start(name, r.Name, id, max(start, 0))
		}
	}
	return true
}
