// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package purge

import (
	"github.com/goddard-mq/goddard/internal/broker/consume/pop"
	"github.com/goddard-mq/goddard/internal/broker/consume/readers"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/table/retry"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/namespaceusage"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/observe/events"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Deps holds the dependencies of a Service.
type Deps struct {
	state.Core
	FS      vfs.FS
	Root    string // is the root directory of the store
	Retries *retry.Owners
	Pop     *pop.Service
	Readers *readers.List
	Budget  *namespaceusage.Budget // may be nil
}

// Service plans and executes purges at a master. Its methods block, and may be called concurrently.
type Service struct {
	d       *Deps
	table   table
	purging vsync.Mutex // is held during Purge and Trim
}

// Open hides the messages of earlier purges, and adds the table of purges to the state of the broker.
func Open(d Deps) (*Service, error) {
	s := &Service{d: &d, table: table{Deps: &d}}
	return s, s.table.open()
}

// Plan returns the messages that a purge would remove now, or why the topic cannot be purged.
func (s *Service) Plan(h *protocol.PlanPurgeHeader) (plan *protocol.PurgePlan, err error) {
	if err := s.check(h.Topic); err != nil {
		return nil, err
	}
	position := s.d.Store.LogEnd()
	if h.Position != nil {
		position = min(position, *h.Position)
	} else if h.Before != nil {
		if position, err = positionOfTime(s.d.Store, h.Topic, *h.Before); err != nil {
			return nil, err
		}
	}
	return planWithRemoved(s.d.Store, h.Topic, position)
}

// Purge removes the messages of a plan, and their POP leases and retries. After an error, a part of that may be done,
// and the same call does the rest.
func (s *Service) Purge(h *protocol.PurgeHeader) error {
	s.purging.Lock()
	defer s.purging.Unlock()
	if err := s.check(h.Topic); err != nil {
		return err
	}
	plan, err := planWithRemoved(s.d.Store, h.Topic, h.Position)
	if err != nil {
		return err
	}
	removed, _ := plan.Count()
	if removed > 0 && (plan.Position != h.Position || plan.StoreTime != h.StoreTime) {
		// The request identifies the last message to remove, but the log has lost that message, for example in a crash.
		// Newer messages may now be stored in its place, and the purge must not hide them.
		return protocol.Errorf(protocol.SystemError, "topic %s was not purged, because the broker no longer has the "+
			"newest message that was selected, as after a crash: purge the topic again", h.Topic)
	}
	if removed > 0 && s.d.Budget != nil {
		defer s.d.Budget.Removed(h.Topic)
	}
	err = s.remove(h.Topic, plan)
	position := s.d.Store.Purges()[h.Topic].Position
	if removed > 0 && position >= plan.Position { // The messages are hidden even if the replicas have not confirmed it.
		s.d.Logger.Info("topic purged", "topic", h.Topic, "messages", removed, events.Deletion.Attr())
	}
	if err != nil {
		return err
	}
	for _, retryTopic := range s.d.Retries.OfTopic(h.Topic) {
		if err := s.purgeRetries(h.Topic, retryTopic); err != nil {
			return err
		}
	}
	return nil
}

// remove hides the messages of a plan at all brokers of the group, and ends their leases.
func (s *Service) remove(name string, plan *protocol.PurgePlan) error {
	purge := store.Purge{Position: plan.Position, KeptFrom: map[int32]int64{}}
	for _, q := range plan.Queues {
		purge.KeptFrom[q.ID] = q.KeptFrom
	}
	if err := s.table.commit(name, purge); err != nil {
		return err
	}
	return s.d.Pop.DropPurged(name)
}

// check returns why a topic cannot be purged now, or nil.
func (s *Service) check(name string) error {
	if refusal := s.d.State.Term().Refusal(); refusal != nil {
		return refusal
	}
	refuse := func(reason string) error {
		return protocol.Errorf(protocol.InvalidParameter, "topic %.255s cannot be purged: %s", name, reason)
	}
	switch c := s.d.Topics.Get(name); {
	case protocol.IsLMQ(name):
		return refuse("it is a light message queue, whose messages belong to other topics. Delete the queue instead")
	case c == nil:
		return protocol.Errorf(protocol.TopicNotExist, "topic %.255s does not exist", name)
	case s.d.Topics.IsSystem(name):
		return refuse("it is a system topic, which the broker manages itself")
	case c.CleanupPolicy == topic.Compaction:
		return refuse("it is compacted, and its consumers would not learn that keys are gone. Send tombstones instead")
	case c.MessageType == topic.Lite:
		return refuse("its lite topics would keep their messages. Delete the topic instead")
	}
	if err := s.d.Format.Require(dataformat.Full); err != nil {
		return protocol.Errorf(protocol.SystemError, "topic %s cannot be purged yet: %v", name, err)
	}
	return nil
}
