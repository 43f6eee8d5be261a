// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package canary

import (
	"errors"

	"github.com/goddard-mq/goddard/internal/broker/deferred/redelivery"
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
		_, waits, err := s.delayedRetries(lane, id, 1)
		if waits || err != nil {
			return waits, err
		}
	}
	// Retention turns delayed messages into timed messages when it needs their log file.
	return s.d.Timers.Counts()[message.HashString([]byte(topic))] > 0, nil
}

// delayedRetries returns the physical offsets of up to limit retries of a lane in one queue of delayed messages.
// waits is true if there is one, or if the search has not reached the end of the queue within delayedReads. The next
// call then continues the search.
func (s *Service) delayedRetries(lane string, queueID int32, limit int) (found []int64, waits bool, err error) {
	topic := protocol.RetryTopic(lane)
	first, end := s.d.Store.QueueRange(protocol.TopicSchedule, queueID)
	undelivered := max(first, s.d.Delay.Offset(int(queueID)+1))
	key := scanKey{groupName: lane, queue: store.QueueName{Topic: protocol.TopicSchedule, QueueID: queueID}}
	searched := s.scans.continueAt(key, 0, undelivered)
	defer func() { s.scans.put(key, searched) }()

	var buffer []byte
	for _, u := range s.d.Store.Entries(protocol.TopicSchedule, queueID, searched.to, delayedReads) {
		var m message.Record
		buffer, err = s.d.Store.ReadProperties(buffer, u.PhysicalOffset, &m)
		if err != nil && !u.Filler() && !errors.Is(err, store.ErrNoMessage) {
			return nil, false, err
		}
		if target, _ := message.FindProperty(m.Properties, message.PropRealTopic); string(target) == topic {
			found = append(found, u.PhysicalOffset)
		}
		if len(found) == limit {
			break
		}
		if len(found) == 0 {
			searched.to++
		}
	}
	return found, len(found) > 0 || searched.to < end, nil
}

// checkRetries returns a blockedError if a lane has a retry that it would have to keep. It examines up to returnBatch
// retries in each queue.
func (s *Service) checkRetries(e *entry) error {
	// The delayed retries come first, because they move to the retry topic.
	if err := s.checkDelayedRetries(e); err != nil {
		return err
	}
	for _, q := range s.queuesOf(s.retryTopicsOf(e.name())) {
		from, err := s.nextOffset(e.name(), &e.Lane, q)
		if err != nil {
			return err
		}
		_, end := s.d.Store.QueueRange(q.Topic, q.QueueID)
		if from >= end {
			continue
		}
		records, _, err := s.readBatch(e, q, from, end)
		for i := 0; i < len(records) && err == nil; i++ {
			_, err = s.originalForBase(e, &records[i])
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkDelayedRetries is checkRetries for the retries that wait for their delay.
func (s *Service) checkDelayedRetries(e *entry) error {
	topic := protocol.RetryTopic(e.name())
	if !s.d.Topics.Exists(topic) {
		return nil
	}
	for _, id := range s.d.Store.QueueIDs(protocol.TopicSchedule) {
		found, _, err := s.delayedRetries(e.name(), id, returnBatch)
		if err != nil {
			return err
		}
		for _, physicalOffset := range found {
			m, err := redelivery.Read(s.d.Store, physicalOffset)
			if err != nil {
				return err
			}
			m.Topic = []byte(topic)
			if _, err := s.originalForBase(e, m); err != nil {
				return err
			}
		}
	}
	return nil
}
