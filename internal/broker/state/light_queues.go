// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package state

// Light message queues, and lite topics among them, have no settings. They exist as soon as the log has a message for them, so a new replica,
// a restore or a rebuild creates deleted ones again.

import (
	"slices"

	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// parents returns those of some topics that have lite topics, also if an unfinished deletion has removed their settings.
func (s *State) parents(names []string) (parents []string) {
	pending := s.deletions.Pending()
	for _, name := range names {
		c := s.d.Topics.Get(name)
		if c != nil && c.MessageType == topic.Lite || slices.ContainsFunc(pending, func(d Deletion) bool { return slices.Contains(d.Parents, name) }) {
			parents = append(parents, name)
		}
	}
	return parents
}

// liteQueues returns the lite topics of parents that have a queue or offsets.
func (s *State) liteQueues(parents []string) []string {
	if len(parents) == 0 {
		return nil
	}
	names := s.d.Offsets.Topics()
	for _, q := range s.store.Queues() {
		names = append(names, q.Topic)
	}
	names = slices.DeleteFunc(names, func(name string) bool {
		parent, _, ok := protocol.SplitLiteQueue(name)
		return !ok || !slices.Contains(parents, parent)
	})
	slices.Sort(names)
	return slices.Compact(names)
}

// Since returns the physical offset below which the messages with the name of a topic or light queue belong to a deleted one.
func (s *State) Since(name string) int64 {
	at := s.deletions.Tombstone(name)
	if parent, _, ok := protocol.SplitLiteQueue(name); ok {
		at = max(at, s.deletions.Tombstone(parent))
		// Earlier releases have left no tombstones. A single server may only have lost the settings, and keeps the messages.
		if c := s.d.Topics.Get(parent); s.d.Replica && c != nil && c.MessageType == topic.Lite {
			at = max(at, c.Since)
		}
	} else if c := s.d.Topics.Get(name); c != nil {
		at = max(at, c.Since)
	}
	return at
}

// DeletedAt returns the physical offset at which an operator has last deleted a dead-letter topic or a retry topic. It may
// return 0 instead of an offset that has left the log.
func (s *State) DeletedAt(name string) int64 { return s.deletions.Tombstone(name) }

// removeDeletedLightQueues removes the light queues that have had no message since their deletion. No messages may be appended meanwhile.
func (s *State) removeDeletedLightQueues() error {
	if !s.d.Replica && !s.deletions.HasTombstones() { // see since
		return nil
	}
	deleted := map[string]int64{}
	for _, q := range s.store.Queues() {
		if !protocol.IsLMQ(q.Topic) {
			continue
		}
		if at := s.Since(q.Topic); at > 0 && at >= s.store.Local().PhysicalEnd(q.Topic, q.QueueID) {
			deleted[q.Topic] = at
		}
	}
	return s.store.Copier().RemoveOldQueues(deleted)
}
