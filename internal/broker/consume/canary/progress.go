// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package canary

// What the groups of a family have read.

import (
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/goddard-mq/goddard/internal/broker/consume/canary/split"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// groupsOf returns the names of a base and of its lanes.
func (s *Service) groupsOf(base string) []string {
	names := []string{base}
	for _, e := range s.view().lanesOf(base) {
		names = append(names, e.name())
	}
	return names
}

// retryTopicsOf returns the retry topics of a group's pull consumers and of its POP consumers.
func (s *Service) retryTopicsOf(group string) []string {
	topics := []string{protocol.RetryTopic(group)}
	for _, name := range s.d.Offsets.TopicsOf(group) {
		if _, fits := protocol.RetryOwnerFor(name, group); fits && name != topics[0] {
			topics = append(topics, name)
		}
	}
	return topics
}

// queuesOf returns the queues of some topics.
func (s *Service) queuesOf(topics []string) (queues []store.QueueName) {
	for _, name := range topics {
		t := s.d.Topics.Get(name)
		if t == nil {
			continue
		}
		for id := range min(t.Queues(), protocol.MaxQueues) {
			queues = append(queues, store.QueueName{Topic: name, QueueID: id})
		}
	}
	return queues
}

// nextOffset returns the first offset in a queue that a group may not have finished. lane is nil for the base.
func (s *Service) nextOffset(groupName string, lane *split.Lane, q store.QueueName) (int64, error) {
	first, _ := s.d.Store.QueueRange(q.Topic, q.QueueID)
	next, committed := s.d.Offsets.Query(q.Topic, groupName, q.QueueID)
	if !committed && lane != nil {
		return s.StartOffset(lane, q.Topic, q.QueueID)
	}
	return max(next, first), nil
}

// unreadTopic returns the first of some topics for which hasUnread is true in a queue, or "".
func (s *Service) unreadTopic(groupName string, topics []string, before int64) (string, error) {
	for _, q := range s.queuesOf(topics) {
		unread, err := s.hasUnread(groupName, q, before)
		if err != nil || unread {
			return q.Topic, err
		}
	}
	return "", nil
}

// maxScanReads limits the reads of one call of hasUnread. Each read passes over some hundred messages.
const maxScanReads = 64

// hasUnread reports whether a group has an unfinished message below a physical offset in a queue. It also returns true
// if it has not found out within maxScanReads. The next call then continues the search.
func (s *Service) hasUnread(groupName string, q store.QueueName, before int64) (bool, error) {
	return s.hasUnreadBelow(groupName, q, before, math.MaxInt64)
}

// hasUnreadBelow is hasUnread for the messages below the queue offset end.
func (s *Service) hasUnreadBelow(groupName string, q store.QueueName, before, end int64) (bool, error) {
	f, lane := s.divider.Of(groupName)
	t := s.d.Topics.Get(q.Topic)
	if f == nil || t == nil {
		return false, nil
	}
	from, err := s.nextOffset(groupName, lane, q)
	if err != nil {
		return false, err
	}
	key := scanKey{groupName: groupName, queue: q}
	searched := s.scans.continueAt(key, t.Since, from)
	defer func() { s.scans.put(key, searched) }()
	request := store.ReadRequest{
		Topic:      q.Topic,
		QueueID:    q.QueueID,
		MaxCount:   1,
		Filter:     &firstOf{RecordFilter: f.Filter(lane, q.Topic, nil), before: before},
		Inspection: true,
	}
	for range maxScanReads {
		if searched.to >= end {
			return false, nil
		}
		request.Offset = searched.to
		records, res := s.d.Store.Read(nil, &request)
		if res.Status == store.Unreadable {
			return false, fmt.Errorf("read queue %d of topic %s: %w", q.QueueID, q.Topic, res.Err)
		}
		if res.Status == store.Found {
			var r message.Record
			if _, err := message.DecodeRecord(records, &r, false); err != nil {
				return false, err
			}
			first, _ := store.OffsetsOf(&r)
			searched.to = max(first, searched.to)
			return split.Position(&r) < before && first < end, nil
		}
		if res.Next <= searched.to {
			return false, nil
		}
		searched.to = res.Next
	}
	return true, nil
}

// firstOf selects the messages of a group, and all messages from a physical offset on, at which a search ends.
type firstOf struct {
	store.RecordFilter
	before int64
}

func (f *firstOf) MatchRecord(r *message.Record) bool {
	return split.Position(r) >= f.before || f.RecordFilter.MatchRecord(r)
}

// scans remembers the parts of queues in which hasUnread has found no message of a group. The offset of a lane without
// members does not move, and each search would otherwise pass over the same messages of the base.
type scans struct {
	mu    vsync.Mutex
	known map[scanKey]scanned
}

type scanKey struct {
	groupName string
	queue     store.QueueName
}

// scanned is a range [from, to) of queue offsets that has no message of a group.
type scanned struct {
	topicSince int64 // topic.Config.Since, which tells a re-created topic from the deleted one
	from, to   int64
}

// continueAt returns the known range that begins at an offset. It may be empty.
func (s *scans) continueAt(key scanKey, topicSince, from int64) scanned {
	s.mu.Lock()
	defer s.mu.Unlock()
	next := scanned{topicSince: topicSince, from: from, to: from}
	if old, ok := s.known[key]; ok && old.topicSince == topicSince && old.from <= from {
		next.to = max(old.to, from)
	}
	return next
}

func (s *scans) put(key scanKey, r scanned) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.known == nil {
		s.known = map[scanKey]scanned{}
	}
	s.known[key] = r
}

// forget removes the ranges of a group.
func (s *scans) forget(groupName string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.known, func(key scanKey, _ scanned) bool { return key.groupName == groupName })
}

// checkProgress returns a blockedError if messages of an active lane wait although the lane has members.
func (s *Service) checkProgress(e *entry) error {
	ignored := slices.DeleteFunc(s.topicsOf(e.base()), func(topic string) bool {
		return !s.ignores(e.name(), topic) || s.ignores(e.base(), topic)
	})
	topic, err := s.unreadTopic(e.name(), ignored, s.d.Store.Released())
	switch {
	case err != nil:
		return err
	case topic != "":
		return blockedf("the lane takes messages of topic %s from group %s, but its members do not subscribe to "+
			"that topic: subscribe to it, or delete the lane", topic, e.base())
	case e.Lane.Hold != 0:
		return blockedf("group %s is orderly, so some queues wait until the group and its lanes have finished the "+
			"messages from before the last change: let them catch up, or skip these messages", e.base())
	}
	return nil
}

// noteDrained sets watch.drained for a lane. g is the settings of its group, or nil.
func (r *reconciler) noteDrained(lane string, g *group.Config) error {
	r.mu.Lock()
	w := r.watched[lane]
	before := w.drained
	r.mu.Unlock()
	drained, err := r.isDrained(r.view().lanes[lane], g)
	if drained && !before { // A crash during the deletion must not bring finished messages back.
		err = r.d.State.SaveOffsets()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	w.drained = drained && err == nil
	return err
}

// isDrained reports whether a lane takes 0 percent, and has finished all its messages and retries. e and g may be nil.
func (s *Service) isDrained(e *entry, g *group.Config) (bool, error) {
	if e == nil || g == nil || e.takes() || !ruleOf(g.Lane(), false).TakesNothing() || s.d.Store.Released() < e.end() {
		return false, nil
	}
	topic, err := s.unreadTopic(e.name(), s.topicsToFinish(e), e.end())
	if topic == "" && err == nil {
		topic, err = s.topicWithRetries(e)
	}
	return topic == "" && err == nil, err
}
