// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package hold

// This file describes the holds for operators.

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// restPerTopic is the time by which each topic may lengthen the rest between two searches.
const restPerTopic = 10 * time.Millisecond

// restAfter returns how long the next search of all topics waits at least. Searches take at most 2 % of the time. With
// thousands of topics, they take 0.5 %, unless their results would then get older than a minute. With few topics, a
// long search only means that the machine has stalled.
func (s *Service) restAfter(took time.Duration) time.Duration {
	var longest time.Duration
	s.d.Topics.Each(func(string, *topic.Config) bool {
		longest += restPerTopic
		return longest < time.Minute
	})
	return max(min(200*took, longest), 50*took)
}

// survey has the holds of all topics. It is not modified after it is published.
type survey struct {
	holds  []protocol.LogHold            // is sorted by size, the largest first
	large  map[string][]protocol.LogHold // has the large holds by topic
	moving bool                          // is the result of Segments.MayMove
}

// run surveys the holds until ctx ends. It is a task of the master, so it starts when the offsets are complete.
func (s *Service) run(ctx context.Context) error {
	s.leadsSince.Store(new(time.Now()))
	s.found.Store(nil)
	defer s.surveyed.Store(nil)
	defer s.times.stop()
	defer s.positions.stop()
	for {
		began := time.Now()
		s.times.age()
		s.positions.age()
		s.surveyed.Store(s.survey(ctx))
		s.scans.forgetUnused()
		if !sleep.For(ctx, max(s.d.Config().Interval, s.restAfter(time.Since(began)))) {
			return nil
		}
	}
}

// enabled reports whether any hold can have an effect.
func (s *Service) enabled() bool { return s.d.Config().HoldUnread || s.extends() }

func (s *Service) survey(ctx context.Context) *survey {
	if s.parts.Load() == nil || !s.enabled() {
		return nil
	}
	all := s.findAll(ctx)
	if ctx.Err() == nil {
		s.forgetEnded(all)
	}
	if len(all) == 0 {
		return nil
	}
	room := s.measureRoom()
	result := &survey{large: map[string][]protocol.LogHold{}, moving: room.moving}
	for _, in := range all {
		result.holds = append(result.holds, s.describe(ctx, in, room)...)
	}
	slices.SortFunc(result.holds, largestFirst)
	for _, h := range result.holds {
		if h.Large {
			result.large[h.Topic] = append(result.large[h.Topic], h)
		}
	}
	return result
}

// findAll returns the holds that have an effect, by topic.
func (s *Service) findAll(ctx context.Context) (all []*topicHolds) {
	extends := s.extends()
	if found := s.found.Swap(nil); found != nil {
		return slices.DeleteFunc(*found, func(in *topicHolds) bool { return !s.hasEffect(in.topic, extends) })
	}
	now := s.parts.Load().Store.Now()
	s.d.Topics.Each(func(_ string, t *topic.Config) bool {
		if s.hasEffect(t, extends) {
			if in := s.holdsIn(ctx, t, now); len(in.holds) > 0 {
				all = append(all, in)
			}
		}
		return ctx.Err() == nil
	})
	return all
}

func largestFirst(a, b protocol.LogHold) int {
	return cmp.Or(cmp.Compare(b.LogBytes, a.LogBytes), cmp.Compare(a.Group, b.Group), cmp.Compare(a.Topic, b.Topic))
}

// Surveyed returns all holds as the master has last found them, the largest first. It does not block. The caller must
// not modify the result.
func (s *Service) Surveyed() []protocol.LogHold {
	if last := s.surveyed.Load(); last != nil {
		return last.holds
	}
	return nil
}

// Of returns the present holds in a topic. Only the master may call it. It may block.
func (s *Service) Of(ctx context.Context, t *topic.Config) protocol.LogHolds {
	extends := s.extends()
	result := protocol.LogHolds{Holds: []protocol.LogHold{}}
	_, result.Refused = s.Refused()[t.TopicName]
	if s.hasEffect(t, extends) {
		if in := s.holdsIn(ctx, t, s.parts.Load().Store.Now()); len(in.holds) > 0 {
			result.Holds = s.describe(ctx, in, s.measureRoom())
			slices.SortFunc(result.Holds, largestFirst)
		}
	}
	if extends && s.mayOutlast(t) && !keptOutsideLog(t) {
		result.UnreadHours = int64(s.d.Config().UnreadReserved / time.Hour)
	}
	return result
}

// hasEffect reports whether the holds in a topic can keep messages. extends is the result of Service.extends.
func (s *Service) hasEffect(t *topic.Config, extends bool) bool {
	return !keptOutsideLog(t) && (s.mayRefuse(t.TopicName) || (extends && s.mayOutlast(t)))
}

// faultPercent is the value of protocol.LogHold.Percent from which a hold is a fault of its group.
const faultPercent = 50

// Faults returns a fault for each hold that takes so much of the disk that sends may soon be refused.
func (s *Service) Faults() (faults []protocol.GroupFault) {
	last := s.surveyed.Load()
	if last == nil {
		return nil
	}
	for _, h := range last.holds {
		if h.Percent < faultPercent {
			continue
		}
		effect := "the log, and sends are refused"
		if last.moving {
			effect = "backlogs, and sends to the topic are refused"
		}
		when := "at 100 %"
		if s.Refusal(h.Topic) != nil || s.parts.Load().Store.LogIsFull() { // Other data may have filled the rest of the disk.
			when = "now"
		}
		dropped := protocol.DroppedTopic{Group: h.Group, Topic: h.Topic}
		faults = append(faults, protocol.GroupFault{
			Kind:    protocol.FaultHoldsLog,
			Group:   h.Group,
			Topic:   h.Topic,
			Waiting: h.Messages,
			Text: fmt.Sprintf("%d unread messages of topic %s hold %d %% of the space for %s %s: %s; "+
				"if the group no longer reads the topic, run '%s'",
				h.Messages, h.Topic, h.Percent, effect, when, protocol.HoldRemedy(h.Topic), dropped.Remedy()),
		})
	}
	return faults
}
