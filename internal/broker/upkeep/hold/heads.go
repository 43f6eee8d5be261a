// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package hold

// This file remembers the first message of each backlog. Reading it again for each survey would reopen the files of all
// queues with unread messages.

import (
	"github.com/goddard-mq/goddard/internal/broker/consume/readers"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// head identifies a message.
type head struct {
	queue  store.QueueName
	since  int64 // is topic.Config.Since, which tells the queue from that of a deleted topic with the same name
	offset int64
}

// heads holds one number for each message that was asked for since the survey before the last. It is safe for
// concurrent use. Only a master asks, and the messages in its log never change.
type heads struct {
	mu              vsync.Mutex
	recent, earlier map[head]int64
}

// get returns the number of a message. If that is unknown, it calls read, whose result is negative after a failure.
func (all *heads) get(h head, read func() int64) int64 {
	all.mu.Lock()
	value, isRecent := all.recent[h]
	known := isRecent
	if !known {
		value, known = all.earlier[h]
	}
	all.mu.Unlock()
	if !known {
		value = read()
	}
	if !isRecent && value >= 0 {
		all.mu.Lock()
		defer all.mu.Unlock()
		if all.recent != nil {
			all.recent[h] = value
		}
	}
	return value
}

// age begins a new generation, and forgets the messages that nobody has asked for since the call before.
func (all *heads) age() {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.earlier, all.recent = all.recent, make(map[head]int64, len(all.recent))
}

// stop forgets all messages, and remembers none until the next call of age.
func (all *heads) stop() {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.earlier, all.recent = nil, nil
}

// remembered is heads.get for a message of a queue. It remembers nothing about lite topics, because they begin again at
// offset 0 after they have expired.
func (s *Service) remembered(all *heads, q store.QueueName, offset int64, read func() int64) int64 {
	t := s.d.Topics.Get(q.Topic)
	if t == nil || protocol.IsLMQ(q.Topic) {
		return read()
	}
	return all.get(head{q, t.Since, offset}, read)
}

// timeOf is like store.Store.TimeOf.
func (s *Service) timeOf(q store.QueueName, offset int64) int64 {
	return s.remembered(&s.times, q, offset, func() int64 { return s.parts.Load().Store.TimeOf(q.Topic, q.QueueID, offset) })
}

// physicalOffset returns the position of the first message of a span. If the message has moved to a segment, or the queue
// cannot be read there, the result is the start of the log.
func (s *Service) physicalOffset(span readers.Span) int64 {
	st := s.parts.Load().Store
	position := s.remembered(&s.positions, span.Queue, span.From, func() int64 {
		entries := st.Local().Entries(span.Queue.Topic, span.Queue.QueueID, span.From, 1)
		if len(entries) == 0 || entries[0].Filler() {
			return -1
		}
		return entries[0].PhysicalOffset
	})
	begin, _ := st.LogRange()
	return max(position, begin)
}
