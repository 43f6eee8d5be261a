// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package hold

// This file decides whether a group is abandoned, and stores the result as the fact learnt.Abandoned.

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/consume/readers"
	"github.com/goddard-mq/goddard/internal/broker/state/learnt"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// heartbeatWait is how long a master waits for the clients of a group before it takes the group for abandoned. A Java
// client needs up to 30 s to find a new master, and 30 s more for its next heartbeat.
const heartbeatWait = 90 * time.Second

// stillAway is the value of the fact until the group returns. The time of the return then replaces it.
const stillAway = ""

func factOf(group, topic string) learnt.Key {
	return learnt.Key{Kind: learnt.Abandoned, Topic: topic, Group: group}
}

// Abandoned reports whether a master has found a group to be abandoned in a topic.
func Abandoned(facts *learnt.Table, group, topic string) bool {
	value, found := facts.Get(factOf(group, topic))
	return found && value == stillAway
}

// sightings has the times at which this master has last found each hold in some state.
type sightings struct {
	mu   vsync.Mutex
	last map[learnt.Key]time.Time
}

func (all *sightings) note(key learnt.Key) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.last == nil {
		all.last = map[learnt.Key]time.Time{}
	}
	all.last[key] = time.Now()
}

// since returns the time since the last sighting. Without one, it returns the time since began, and false.
func (all *sightings) since(key learnt.Key, began time.Time) (time.Duration, bool) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if at := all.last[key]; !at.Before(began) {
		return time.Since(at), true
	}
	return time.Since(began), false
}

// forget removes the sightings for which isOver returns true.
func (all *sightings) forget(isOver func(learnt.Key, time.Time) bool) {
	all.mu.Lock()
	defer all.mu.Unlock()
	maps.DeleteFunc(all.last, isOver)
}

// judge sets the state of a hold, and finds its firm messages.
func (s *Service) judge(ctx context.Context, in *topicHolds, h *hold) {
	if keepsLetters(h.Topic) {
		return
	}
	began := time.Now()
	if since := s.leadsSince.Load(); since != nil {
		began = *since
	}
	r := s.d.Readers
	key := factOf(h.Group, h.Topic)
	value, stored := s.d.Learnt.Get(key)
	wasAbandoned := stored && value == stillAway
	lost := func(span readers.Span) bool {
		return r.Overtaken(h.Group, span) || span.From < s.firstUnexpired(ctx, in, span.Queue)
	}
	h.State = protocol.HoldIdle
	if r.Subscribes(h.Group, in.topic) {
		s.attended.note(key)
		s.alive.note(key)
		h.State = protocol.HoldReading
		if 2*r.OnlyOfDeparted(h.Group, h.Topic, h.spans) > h.Messages {
			h.State = protocol.HoldDeparted
		}
	} else if !slices.ContainsFunc(h.spans, lost) {
		s.alive.note(key)
	} else {
		absence, _ := s.attended.since(key, began)
		if wasAbandoned || absence >= heartbeatWait {
			s.abandoned.note(key)
			s.d.Learnt.Set(key, stillAway)
			h.State = protocol.HoldAbandoned
			return
		}
		if _, wasAlive := s.alive.since(key, began); !stored && !wasAlive {
			h.undecided = true
			return
		}
	}
	if wasAbandoned { // The group has returned at some time since it was last found abandoned.
		ago, _ := s.abandoned.since(key, began)
		value = strconv.FormatInt(s.parts.Load().Store.TimeOfDay().Add(-ago).UnixMilli(), 10)
		s.d.Learnt.Set(key, value)
	}
	firm := h.spans
	if returned, err := strconv.ParseInt(value, 10, 64); err == nil {
		firm, err = s.storedAfter(ctx, h.spans, time.UnixMilli(returned))
		if err == nil && firm.Messages() == h.Messages {
			s.d.Learnt.Delete(key)
		}
	}
	if s.mayRefuse(h.Topic) {
		h.firm = firm
	}
}

// storedAfter returns the parts of some spans whose messages were stored after a time. After an error, it returns all.
func (s *Service) storedAfter(ctx context.Context, spans readers.Spans, t time.Time) (newer readers.Spans, err error) {
	for _, span := range spans {
		span.From, err = s.firstAfter(ctx, &Want{Queue: span.Queue, From: span.From, End: span.End}, t)
		if err != nil {
			return spans, err
		}
		if span.From < span.End {
			newer = append(newer, span)
		}
	}
	return newer, nil
}

// forgetEnded removes what is known about the groups that have no hold in a complete survey.
func (s *Service) forgetEnded(all []*topicHolds) {
	ended := s.d.Learnt.Of(learnt.Abandoned)
	for _, in := range all {
		for _, h := range in.holds {
			delete(ended, factOf(h.Group, h.Topic))
		}
	}
	for key := range ended {
		s.d.Learnt.Delete(key)
	}
	isOld := func(_ learnt.Key, at time.Time) bool { return time.Since(at) >= heartbeatWait }
	s.attended.forget(isOld)
	s.alive.forget(isOld)
	s.abandoned.forget(func(key learnt.Key, _ time.Time) bool { return !Abandoned(s.d.Learnt, key.Group, key.Topic) })
}

// firstUnexpired returns the first offset of a queue whose message has not expired. If the times cannot be read, no
// message counts as expired.
func (s *Service) firstUnexpired(ctx context.Context, in *topicHolds, q store.QueueName) int64 {
	if offset, known := in.unexpired[q]; known {
		return offset
	}
	all := Want{Queue: q}
	all.From, all.End = s.parts.Load().Store.QueueRange(q.Topic, q.QueueID)
	offset := all.From
	if reserved, expires := s.retentionOf(in.topic); expires {
		if found, err := s.firstAfter(ctx, &all, in.now.Add(-reserved)); err == nil {
			offset = found
		}
	}
	if in.unexpired == nil {
		in.unexpired = map[store.QueueName]int64{}
	}
	in.unexpired[q] = offset
	return offset
}
