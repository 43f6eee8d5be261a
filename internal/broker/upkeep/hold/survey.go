// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package hold

// This file describes the holds for operators.

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// restFactor is how many times as long as a survey has taken the next one waits at least.
const restFactor = 20

// run surveys the holds until ctx ends. It is a task of the master, so it starts when the offsets are complete.
func (s *Service) run(ctx context.Context) error {
	s.complete.Store(true)
	defer s.surveyed.Store(nil)
	for {
		began := time.Now()
		s.surveyed.Store(new(s.survey(ctx)))
		if !sleep.For(ctx, max(s.d.Config().Interval, restFactor*time.Since(began))) {
			return nil
		}
	}
}

// enabled reports whether any hold can have an effect.
func (s *Service) enabled() bool { return s.d.Config().HoldUnread || s.extends() }

func (s *Service) survey(ctx context.Context) []protocol.LogHold {
	if s.parts.Load() == nil || !s.enabled() {
		return nil
	}
	extends := s.extends()
	var holds []*hold
	s.d.Topics.Each(func(_ string, t *topic.Config) bool {
		if s.hasEffect(t, extends) {
			holds = append(holds, s.holdsIn(t)...)
		}
		return ctx.Err() == nil
	})
	return s.describe(holds)
}

// Surveyed returns all holds as the master has last found them, the oldest first. It does not block. The caller must
// not modify the result.
func (s *Service) Surveyed() []protocol.LogHold {
	if holds := s.surveyed.Load(); holds != nil {
		return *holds
	}
	return nil
}

// Of returns the present holds in a topic. Only the master may call it. It may block.
func (s *Service) Of(t *topic.Config) protocol.LogHolds {
	extends := s.extends()
	result := protocol.LogHolds{Holds: []protocol.LogHold{}}
	if s.hasEffect(t, extends) {
		result.Holds = append(result.Holds, s.describe(s.holdsIn(t))...)
	}
	if extends && hasDefaultRetention(t) && !keptOutsideLog(t) {
		result.UnreadHours = int64(s.d.Config().UnreadReserved / time.Hour)
	}
	return result
}

// hasEffect reports whether the holds in a topic can keep a log file. extends is the result of Service.extends.
func (s *Service) hasEffect(t *topic.Config, extends bool) bool {
	return s.mayRefuse(t.TopicName) || (extends && hasDefaultRetention(t))
}

// mayRefuse reports whether a hold in a topic can make a full disk refuse sends.
func (s *Service) mayRefuse(topic string) bool {
	return s.d.Config().HoldUnread && !protocol.IsDeadLetterTopic(topic)
}

// describe returns holds with their sizes and times, the oldest first.
func (s *Service) describe(holds []*hold) (list []protocol.LogHold) {
	if len(holds) == 0 {
		return nil
	}
	st := s.parts.Load().Store
	info := st.Info()
	_, _, refuse := s.d.Config().DiskLevels()
	// The log can use its present size, and the free space below the level at which sends are refused.
	room := info.LogMax - info.LogMin + max(info.DiskFree-info.DiskTotal/100*int64(100-refuse), 0)
	newestFile := info.LogMax - info.LogMax%s.d.FileBytes
	slices.SortFunc(holds, (*hold).compare)
	for _, h := range holds {
		h.LogBytes = info.LogMax - h.begin
		h.Oldest = max(st.TimeOf(h.oldest.Queue.Topic, h.oldest.Queue.QueueID, h.oldest.From), 0)
		if h.begin < newestFile && room > 0 && s.mayRefuse(h.Topic) { // The newest file stays in any case.
			h.Percent = int(min(100*h.LogBytes/room, 100))
		}
		list = append(list, h.LogHold)
	}
	return list
}

// faultPercent is the value of protocol.LogHold.Percent from which a hold is a fault of its group.
const faultPercent = 50

// Faults returns a fault for each hold that takes so much of the disk that sends may soon be refused.
func (s *Service) Faults() (faults []protocol.GroupFault) {
	for _, h := range s.Surveyed() {
		if h.Percent < faultPercent {
			continue
		}
		when := "at 100 %"
		if s.parts.Load().Store.Writable() != nil { // Other data may have filled the rest of the disk.
			when = "now"
		}
		dropped := protocol.DroppedTopic{Group: h.Group, Topic: h.Topic}
		faults = append(faults, protocol.GroupFault{
			Kind:    protocol.FaultHoldsLog,
			Group:   h.Group,
			Topic:   h.Topic,
			Waiting: h.Messages,
			Text: fmt.Sprintf("%d unread messages of topic %s hold %d %% of the space for the log, and sends are "+
				"refused %s: %s; if the group no longer reads the topic, run '%s'",
				h.Messages, h.Topic, h.Percent, when, h.Remedy(), dropped.Remedy()),
		})
	}
	return faults
}
