// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package canary

// A lane that divides messages by their queue takes the new queue of a grown topic together with its oldest ancestor.
// Otherwise a key would move to another group, which does not wait for the key's messages in the parent.
//
// A lane gets its split.Fold before the new queues take messages. So no message changes its group, and no cut-over is
// needed. Folds need data format 11: a master of an earlier release would ignore them, and give a message to the group
// that has already passed it.

import (
	"fmt"
	"slices"

	"github.com/goddard-mq/goddard/internal/broker/consume/canary/split"
	"github.com/goddard-mq/goddard/internal/broker/consume/subgroup"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
)

// DividesByQueue reports whether a lane takes whole queues of a topic. Such a topic can grow only with data format 11.
func (s *Service) DividesByQueue(topic string) bool {
	for _, e := range s.view().lanes {
		if e.takes() && e.rule().ByQueue && slices.Contains(s.topicsToFinish(e), topic) {
			return true
		}
	}
	return false
}

// PrepareGrowth is called before the new queues of a topic take their own messages. queues is the number before the
// growth. It blocks until the replicas have the change. After an error, the new queues must stay closed.
func (s *Service) PrepareGrowth(topic string, queues int32) error {
	s.changing.Lock()
	defer s.changing.Unlock()
	lanes := s.view().lanes
	if len(lanes) == 0 {
		return nil
	}
	if err := s.d.Format.Require(dataformat.V11); err != nil {
		if !s.DividesByQueue(topic) {
			return nil
		}
		return fmt.Errorf("a lane takes a percentage of its queues: %w", err)
	}
	var rows []subgroup.Subgroup
	fold := split.Fold{Queues: queues, From: s.d.Subgroups.LogEnd()}
	for _, e := range lanes {
		if s.divider.Paused(e.base()) { // reconciler.saveAgain would store the entry without the fold.
			return fmt.Errorf("the last change of lane %s is not saved yet", e.name())
		}
		next := e.clone()
		next.Lane.Folds = e.Lane.Folds.Only(s.d.Topics.Exists).With(topic, fold)
		rows = append(rows, next.encode())
	}
	defer s.divider.DiscardReads()
	return s.d.Subgroups.Put(rows...)
}

// foldsFor returns the folds of a new lane of a base. All lanes of a family have the same, so that their shares add up.
func (s *Service) foldsFor(base string) (folds split.Folds) {
	if lanes := s.view().lanesOf(base); len(lanes) > 0 {
		return lanes[0].Lane.Folds
	}
	read := s.topicsOf(base)
	_, topics := s.d.Topics.All()
	for _, t := range topics {
		if t.Growth.Unfinished() || (t.Growth != nil && slices.Contains(read, t.TopicName)) {
			folds = folds.With(t.TopicName, split.Fold{Queues: t.Growth.First()})
		}
	}
	// The cut-over of the new lane keeps the order without folds too, and PrepareGrowth covers an unfinished growth.
	if folds != nil && s.d.Format.Require(dataformat.V11) != nil {
		return nil
	}
	return folds
}
