// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package hold

// This file lists the messages that must outlive their log file. Package retain moves them to segments.

import (
	"context"
	"fmt"
	"sort"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/diskshare"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Want is the range of wanted messages in a queue.
//
// Its firm part is unread by a group that is not abandoned, or never expires. Its optional part has dead letters and the
// messages of a long retention. It also has what such a group has not read, if that has expired or is older than the
// group's return. Its spare part has what only the behaviour of clients marks as unwanted, the messages of a topic
// without groups, and the consumed ones of an assumed retention.
type Want struct {
	Queue store.QueueName
	Topic string // is the topic of the queue, or the parent topic of a lite topic

	diskshare.Parts
	// Whole is true if consumed messages are wanted too, because the topic has a long retention time.
	Whole bool
	// unread is the first offset that would be wanted without that time. It is set if Whole is.
	unread int64
}

// Wanted returns the wanted messages of all queues at a time. hasSegments has the topics whose messages have moved
// already. Such a topic goes on moving after its settings have changed, so that its queues have no gaps.
//
// Only the master may call Wanted. It may block, and fails until the broker knows the progress of all groups.
func (s *Service) Wanted(ctx context.Context, now time.Time, hasSegments map[string]bool) ([]Want, error) {
	mayBegin := s.d.Config().HoldUnread || s.extends()
	wants, all, err := s.wanted(ctx, now, hasSegments, func(t *topic.Config) bool {
		return (mayBegin && !keptOutsideLog(t)) || hasSegments[t.TopicName]
	})
	if err == nil && s.d.Config().HoldUnread {
		s.found.Store(&all)
	}
	return wants, err
}

// WantedIn is like Wanted for some topics that have segments.
func (s *Service) WantedIn(ctx context.Context, now time.Time, topics map[string]bool) ([]Want, error) {
	wants, _, err := s.wanted(ctx, now, topics, func(t *topic.Config) bool { return topics[t.TopicName] })
	return wants, err
}

func (s *Service) wanted(
	ctx context.Context, now time.Time, hasSegments map[string]bool, selected func(*topic.Config) bool,
) (wants []Want, all []*topicHolds, err error) {
	if s.parts.Load() == nil || !s.complete() {
		return nil, nil, ErrNotKnown
	}
	var liteQueues map[string][]store.QueueName
	s.d.Topics.Each(func(name string, t *topic.Config) bool {
		if !selected(t) {
			return true
		}
		in := s.holdsIn(ctx, t, now)
		if len(in.holds) > 0 {
			all = append(all, in)
		}
		found := s.wantsOf(in)
		if whole := s.keepsWhole(t); whole || s.awaitsGroup(t) {
			if t.MessageType == topic.Lite && liteQueues == nil {
				liteQueues = s.liteQueues()
			}
			s.addWholeQueues(found, t, liteQueues[name], whole)
		} else if hasSegments[name] {
			s.addHiddenQueues(found, t)
		}
		for _, w := range found {
			if err = s.limitByAge(ctx, w, t, now); err != nil {
				return false
			}
			w.Held = max(w.Held, w.From)
			if w.From < w.End {
				wants = append(wants, *w)
			}
		}
		err = ctx.Err()
		return err == nil
	})
	return wants, all, err
}

// keepsWhole reports whether a topic has a longer retention time than the broker. That stays true for a topic whose
// messages have moved for this reason, so that raising the broker's time removes nothing.
func (s *Service) keepsWhole(t *topic.Config) bool {
	if t.Reserved == 0 || protocol.OnlyForDelivery(t.TopicName) {
		return false
	}
	moved := s.parts.Load().MovedWhole
	return t.Reserved > s.d.Config().Reserved || (moved != nil && moved(t.TopicName))
}

// awaitsGroup reports whether no group has committed in a topic, as when a producer goes live before its consumer.
func (s *Service) awaitsGroup(t *topic.Config) bool {
	name := t.TopicName
	if s.d.Topics.IsSystem(name) || t.IsRetry() || protocol.IsDeadLetterTopic(name) || protocol.OnlyForDelivery(name) {
		return false
	}
	return s.d.Config().HoldUnread && !keptOutsideLog(t) && !s.d.Readers.HasProgress(t)
}

// addHiddenQueues adds the queues with moved messages that readQueueNums hides at present. No group can read them, but
// the operator may raise the number again.
func (s *Service) addHiddenQueues(found map[store.QueueName]*Want, t *topic.Config) {
	st := s.parts.Load().Store
	for _, id := range st.QueueIDs(t.TopicName) {
		if id < t.ReadQueueNums {
			continue
		}
		first, _ := st.QueueRange(t.TopicName, id)
		if inLog, _ := st.Local().Range(t.TopicName, id); first < inLog {
			w := s.wantOf(found, t.TopicName, store.QueueName{Topic: t.TopicName, QueueID: id})
			w.From = first
			w.Held = first
		}
	}
}

// wantsOf returns the unread messages of a topic by queue, whatever their age is.
func (s *Service) wantsOf(in *topicHolds) map[store.QueueName]*Want {
	found := map[store.QueueName]*Want{}
	for _, span := range in.unread {
		w := s.wantOf(found, in.topic.TopicName, span.Queue)
		w.From = min(w.From, span.From)
	}
	for _, h := range in.holds {
		if h.State == protocol.HoldAbandoned {
			continue
		}
		for _, span := range h.spans {
			w := s.wantOf(found, h.Topic, span.Queue)
			w.Held = min(w.Held, span.From)
			w.Undecided = w.Undecided || (h.undecided && s.mayRefuse(h.Topic))
		}
		for _, span := range h.firm {
			w := found[span.Queue]
			w.Firm = min(w.Firm, span.From)
		}
	}
	return found
}

// wantOf returns the entry of a queue in found. A new entry is empty, and lies at the end of the queue.
func (s *Service) wantOf(found map[store.QueueName]*Want, topic string, q store.QueueName) *Want {
	if found[q] == nil {
		_, end := s.parts.Load().Store.QueueRange(q.Topic, q.QueueID)
		found[q] = &Want{Queue: q, Topic: topic, From: end, Held: end, Firm: end, End: end}
	}
	return found[q]
}

// addWholeQueues adds all messages of a topic and of its lite topics to found. They are optional with a long retention
// time that somebody has chosen, and firm with an endless one. Otherwise they are spare. Without a long time, they are also
// unclaimed unless a group has begun to read them.
func (s *Service) addWholeQueues(found map[store.QueueName]*Want, t *topic.Config, queues []store.QueueName, longRetention bool) {
	topic := t.TopicName
	endless := longRetention && s.IsEndless(topic)
	unclaimed := !longRetention && len(found) == 0
	st := s.parts.Load().Store
	for _, id := range st.QueueIDs(topic) {
		queues = append(queues, store.QueueName{Topic: topic, QueueID: id})
	}
	for _, q := range queues {
		w := s.wantOf(found, topic, q)
		first, _ := st.QueueRange(q.Topic, q.QueueID)
		if longRetention {
			w.unread = w.From
		}
		w.From = min(w.From, first)
		w.Whole = longRetention
		w.Unclaimed = unclaimed
		if longRetention && !t.ReservedAssumed {
			w.Held = w.From
		}
		w.Endless = endless
		if endless {
			w.Firm = w.From
		}
	}
}

// liteQueues returns the queues of all lite topics, by parent topic.
func (s *Service) liteQueues() map[string][]store.QueueName {
	byParent := map[string][]store.QueueName{}
	for _, q := range s.parts.Load().Store.Queues() {
		if parent, _, ok := protocol.SplitLiteQueue(q.Topic); ok {
			byParent[parent] = append(byParent[parent], q)
		}
	}
	return byParent
}

// limitByAge sets w.Unexpired, and leaves out the messages that are too old to be wanted.
func (s *Service) limitByAge(ctx context.Context, w *Want, t *topic.Config, now time.Time) (err error) {
	reserved, expires := s.retentionOf(t)
	if !expires {
		w.Unexpired = w.From
		return nil
	}
	if w.Unexpired, err = s.firstAfter(ctx, w, now.Add(-reserved)); err != nil {
		return err
	}
	w.Firm = max(w.Firm, w.Unexpired)
	kept := s.unreadTime()
	if w.Unexpired == w.From || kept <= reserved || !s.mayOutlast(t) || w.Unclaimed {
		w.From = w.Unexpired
		return nil
	}
	w.From, err = s.firstAfter(ctx, w, now.Add(-kept))
	w.From = min(max(w.From, w.unread), w.Unexpired)
	return err
}

// retentionOf returns the retention time of a topic, or false if its messages never expire.
func (s *Service) retentionOf(t *topic.Config) (time.Duration, bool) {
	if t.Reserved != 0 {
		return t.Reserved, true
	}
	return s.d.Config().Reserved, !keptOutsideLog(t)
}

// unreadTime returns how long unread messages stay in a topic without a retention time of its own, if that may be longer
// than others do. Otherwise it returns 0.
func (s *Service) unreadTime() (kept time.Duration) {
	if s.extends() {
		kept = s.d.Config().UnreadReserved
	}
	return kept
}

// firstAfter returns the first offset in w whose message was stored after a time, or w.End.
func (s *Service) firstAfter(ctx context.Context, w *Want, t time.Time) (int64, error) {
	p := s.parts.Load()
	if s.timeOf(w.Queue, w.From) > t.UnixMilli() {
		return w.From, nil
	}
	offset, err := p.OffsetByTime(ctx, w.Queue, t.UnixMilli()+1)
	if err != nil {
		return 0, fmt.Errorf("find the expired messages of topic %s: %w", w.Queue.Topic, err)
	}
	offset = min(max(offset, w.From), w.End)
	// The search passes over messages that it cannot read, and over those from a clock that was behind. They must not
	// expire for that.
	expiry := p.Store.ExpiryAt(t.UnixMilli())
	isOld := func(offset int64) bool {
		stored := p.Store.TimeOf(w.Queue.Topic, w.Queue.QueueID, offset)
		if stored < 0 {
			return false
		}
		entries := p.Store.Entries(w.Queue.Topic, w.Queue.QueueID, offset, 1)
		return len(entries) == 0 || expiry.Covers(entries[0].PhysicalOffset, stored) // Only the tier has no entries.
	}
	if offset == w.From || isOld(offset-1) {
		return offset, nil
	}
	return w.From + int64(sort.Search(int(offset-1-w.From), func(i int) bool { return !isOld(w.From + int64(i)) })), nil
}
