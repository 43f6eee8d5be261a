// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package purge

import (
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Trim removes the messages of a queue below a queue offset, and returns the first offset of the queue afterwards. It
// refuses to remove messages that a consumer group has not read. Retries are copies, and stay.
func (s *Service) Trim(h *protocol.TrimQueueHeader) (first int64, err error) {
	s.purging.Lock()
	defer s.purging.Unlock()
	if err := s.checkTrim(h); err != nil {
		return 0, err
	}
	b, err := findBoundary(s.d.Store, h.Topic, h.QueueID, func(r *message.Record) bool { return r.QueueOffset < h.Offset })
	if err != nil {
		return 0, err
	}
	// Without messages to remove, the request may repeat one that the replicas have not confirmed. commit waits for them.
	var trim store.Purge
	if b.lastPurged != nil {
		trim.Trimmed = map[int32]int64{h.QueueID: b.lastPurged.PhysicalOffset + 1}
		trim.KeptFrom = map[int32]int64{h.QueueID: b.KeptFrom}
	} else if s.d.Store.Purges()[h.Topic].End() == 0 {
		return b.First, nil
	}
	return b.KeptFrom, s.table.commit(h.Topic, trim)
}

// checkTrim returns why a queue cannot be trimmed now, or nil.
func (s *Service) checkTrim(h *protocol.TrimQueueHeader) error {
	if err := s.check(h.Topic); err != nil {
		return err
	}
	refuse := func(reason any) error {
		return protocol.Errorf(protocol.InvalidParameter, "queue %d of topic %s cannot be purged: %v", h.QueueID, h.Topic, reason)
	}
	c := s.d.Topics.Get(h.Topic)
	_, end := s.d.Store.QueueRange(h.Topic, h.QueueID)
	switch {
	case c == nil:
		return protocol.Errorf(protocol.TopicNotExist, "topic %s does not exist", h.Topic)
	case c.QueueType == topic.BatchQueue:
		return refuse("its batches cannot be divided. Purge the whole topic instead")
	case h.QueueID < 0 || h.QueueID >= c.ReadQueueNums:
		return refuse("the topic has no such queue")
	case h.Offset < 0 || h.Offset > end:
		return refuse(protocol.ErrBeyondQueue)
	}
	for _, spans := range s.d.Readers.Unread(c) {
		for _, span := range spans {
			if span.Queue.QueueID == h.QueueID && span.From < h.Offset {
				return refuse(protocol.ErrStillUnread + ". Let them catch up, or use 'goddard topic purge'")
			}
		}
	}
	if err := s.d.Format.Require(dataformat.Full); err != nil {
		return protocol.Errorf(protocol.SystemError, "a queue of topic %s cannot be purged yet: %v", h.Topic, err)
	}
	return nil
}
