// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package canary

import (
	"errors"

	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// delayedReads limits how many delayed messages one search examines in a queue.
const delayedReads = 16_384

// topicWithRetries returns a retry topic in which a lane may have an unfinished retry, or "". A retry that still waits
// for its delay counts, too. It may read the disk.
func (s *Service) topicWithRetries(e *entry) (string, error) {
	lane := e.name()
	// The delayed retries come first, because they move to the retry topic.
	waits, err := s.hasDelayedRetries(lane)
	if waits || err != nil {
		return protocol.RetryTopic(lane), err
	}
	for _, q := range s.queuesOf(s.retryTopicsOf(lane)) {
		next, err := s.nextOffset(lane, &e.Lane, q)
		if err != nil || next < s.d.Store.NextOffset(q.Topic, q.QueueID) {
			return q.Topic, err
		}
	}
	return "", nil
}

// hasDelayedRetries reports whether a retry of a lane may still wait for its delay.
func (s *Service) hasDelayedRetries(lane string) (bool, error) {
	topic := protocol.RetryTopic(lane)
	if !s.d.Topics.Exists(topic) {
		return false, nil
	}
	for _, id := range s.d.Store.QueueIDs(protocol.TopicSchedule) {
		waits, err := s.hasDelayedRetriesIn(lane, id)
		if waits || err != nil {
			return waits, err
		}
	}
	// Retention turns delayed messages into timed messages when it needs their log file.
	return s.d.Timers.Counts()[message.HashString([]byte(topic))] > 0, nil
}

// hasDelayedRetriesIn searches one queue of delayed messages for a retry of a lane. It also returns true if it has not
// reached the end of the queue within delayedReads. The next call then continues the search.
func (s *Service) hasDelayedRetriesIn(lane string, queueID int32) (bool, error) {
	topic := protocol.RetryTopic(lane)
	first, end := s.d.Store.QueueRange(protocol.TopicSchedule, queueID)
	undelivered := max(first, s.d.Delay.Offset(int(queueID)+1))
	key := scanKey{side: lane, queue: store.QueueName{Topic: protocol.TopicSchedule, QueueID: queueID}}
	searched := s.scans.continueAt(key, 0, undelivered)
	defer func() { s.scans.put(key, searched) }()

	var buffer []byte
	for _, u := range s.d.Store.Entries(protocol.TopicSchedule, queueID, searched.to, delayedReads) {
		var m message.Record
		var err error
		buffer, err = s.d.Store.ReadProperties(buffer, u.PhysicalOffset, &m)
		if err != nil && !u.Filler() && !errors.Is(err, store.ErrNoMessage) {
			return false, err
		}
		if target, _ := message.FindProperty(m.Properties, message.PropRealTopic); string(target) == topic {
			return true, nil
		}
		searched.to++
	}
	return searched.to < end, nil
}
