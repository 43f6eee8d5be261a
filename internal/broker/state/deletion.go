// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package state

import (
	"fmt"
	"slices"

	"github.com/goddard-mq/goddard/internal/broker/offset"
)

// Deletion is the deletion of topics, or of a consumer group.
type Deletion struct {
	Topics   []string `json:"topics,omitempty"`
	Group    string   `json:"group,omitempty"`
	Progress bool     `json:"progress,omitempty"` // the offsets of the group go, too
}

// RemoveTopics deletes topics at a master: their settings, their queues, the topics that depend on them, and what all other tables have about
// them. It waits for the disk and for the slaves.
func (s *State) RemoveTopics(names ...string) error { return s.delete(&Deletion{Topics: names}) }

// RemoveGroup is like RemoveTopics for a consumer group. With progress, it also deletes its offsets.
func (s *State) RemoveGroup(name string, progress bool) error {
	return s.delete(&Deletion{Group: name, Progress: progress})
}

func (s *State) delete(d *Deletion) error {
	all := slices.Clone(d.Topics)
	for _, t := range s.tables() {
		if t.Dependents != nil {
			all = append(all, t.Dependents(d)...)
		}
	}
	defer s.d.Topics.BeginRemoval(all...)()
	if d.Group != "" {
		if err := s.removeGroup(d.Group, d.Progress); err != nil || len(all) == 0 {
			return err
		}
	}
	return s.removeTopics(s.store.LogEnd(), all...)
}

// removeGroup deletes a group at a master.
func (s *State) removeGroup(name string, progress bool) error {
	changed := s.d.Groups.Exists(name) && s.NewGeneration("", name)
	if _, err := s.d.Groups.Delete(name); err != nil {
		return err
	}
	for _, t := range s.tables() {
		if t.RemoveGroup != nil {
			t.RemoveGroup(name, progress)
		}
	}
	if progress {
		hasMembers := s.d.Members.Consumers(name) != nil
		own, broadcast := s.d.Offsets.RemoveGroup(name, hasMembers), s.d.Offsets.RemoveGroup(offset.BroadcastGroup(name), hasMembers)
		changed = changed || own || broadcast
	}
	if changed {
		if err := s.SaveOffsets(); err != nil {
			return fmt.Errorf("delete the progress of group %s: %w", name, err)
		}
	}
	return nil
}
