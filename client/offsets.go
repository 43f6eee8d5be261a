// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"context"
	"fmt"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// queryOffset asks a broker for an offset of the queue q. The request code, such as GET_MAX_OFFSET, selects which
// offset. The request goes to the master, or to a slave if the route lists no master.
func (s *session) queryOffset(ctx context.Context, op string, q Queue, code int32, request any) (int64, error) {
	b, _ := s.broker(q)
	addr := b.Addr(protocol.MasterID)
	resp, err := s.callWithTimeout(ctx, op+" of queue "+q.String(), addr, newBrokerRequest(code, q.Broker, header.Of(request)))
	if err != nil {
		return 0, err
	}
	return readOffset(op, addr, resp)
}

func readOffset(op, addr string, resp *remoting.Command) (int64, error) {
	var answer struct {
		Offset int64 `header:"offset,required"`
	}
	if err := header.Decode(resp.Fields, &answer); err != nil {
		return 0, wrap(op, addr, err)
	}
	return answer.Offset, nil
}

// maxOffset returns the offset after the newest message.
func (s *session) maxOffset(ctx context.Context, q Queue) (int64, error) {
	return s.queryOffset(ctx, "end", q, protocol.GetMaxOffset, &protocol.QueueHeader{Topic: q.Topic, QueueID: int32(q.ID)})
}

// minOffset returns the offset of the oldest message.
func (s *session) minOffset(ctx context.Context, q Queue) (int64, error) {
	return s.queryOffset(ctx, "begin", q, protocol.GetMinOffset, &protocol.QueueHeader{Topic: q.Topic, QueueID: int32(q.ID)})
}

// offsetByTime returns the offset of the first message stored at ms (Unix time in milliseconds) or
// later.
func (s *session) offsetByTime(ctx context.Context, q Queue, ms int64) (int64, error) {
	return s.queryOffset(ctx, "offset by time", q, protocol.SearchOffsetByTimestamp,
		&protocol.SearchOffsetHeader{Topic: q.Topic, QueueID: int32(q.ID), Timestamp: ms})
}

// committed returns the stored offset of a consumer group in the queue q, and whether the group has one.
func (s *session) committed(ctx context.Context, group string, q Queue) (offset int64, found bool, err error) {
	return s.groupOffset(ctx, group, q, false)
}

// groupOffset is like committed. With noChoice, it also finds the oldest message if the group is the topic's first.
func (s *session) groupOffset(ctx context.Context, group string, q Queue, noChoice bool) (offset int64, found bool, err error) {
	op := "progress of group " + group + " in queue " + q.String()
	b, _ := s.broker(q)
	addr := b.Addr(protocol.MasterID)
	// Unlike a Java client, leave the request field SetZeroIfNotFound false. With true, the broker may answer 0 instead
	// of "not found". A new group would then start at the oldest message, even with StartAt(Latest()).
	resp, err := s.callWithTimeout(ctx, op, addr, newBrokerRequest(protocol.QueryConsumerOffset, q.Broker, &protocol.QueryOffsetHeader{
		ConsumerGroup: []byte(group), Topic: []byte(q.Topic), QueueID: int32(q.ID), NoChoice: noChoice,
	}), protocol.QueryNotFound)
	if err != nil || resp.Code == protocol.QueryNotFound {
		return -1, false, err
	}
	offset, err = readOffset(op, addr, resp)
	return offset, err == nil && offset >= 0, err
}

// commit stores a consumer group's offset for the queue q at the broker, and waits for the response.
func (s *session) commit(ctx context.Context, group string, q Queue, offset int64) error {
	b, _ := s.broker(q)
	_, err := s.callWithTimeout(ctx, "commit in queue "+q.String(), b.Addr(protocol.MasterID), newBrokerRequest(protocol.UpdateConsumerOffset, q.Broker, &protocol.UpdateOffsetHeader{
		ConsumerGroup: []byte(group), Topic: []byte(q.Topic), QueueID: int32(q.ID), CommitOffset: offset,
	}))
	return err
}

// offsetRangeError is returned for an offset that a queue does not have.
type offsetRangeError struct {
	queue              Queue
	offset, first, end int64
}

// Error returns a text that names the requested offset and the range of offsets that the queue has.
func (e *offsetRangeError) Error() string {
	if e.first == e.end {
		return fmt.Sprintf("queue %s has no offset %d: it is empty, its next offset is %d", e.queue, e.offset, e.end)
	}
	return fmt.Sprintf("queue %s has no offset %d: its offsets are %d to %d", e.queue, e.offset, e.first, e.end-1)
}

// noQueueHasOffset returns the error for a start offset that is out of range in every queue to be read. It summarizes
// errs, which holds one error for each queue.
func noQueueHasOffset(errs []*offsetRangeError) error {
	if len(errs) == 1 {
		return errs[0]
	}
	first, end := errs[0].first, errs[0].end
	for _, e := range errs {
		first, end = min(first, e.first), max(end, e.end)
	}
	return fmt.Errorf("none of %d queues has offset %d: their offsets are between %d and %d", len(errs), errs[0].offset, first, max(end-1, first))
}

// startOffset converts a start position to an offset in the queue q. If a position from AtOffset is outside the queue,
// startOffset returns the nearest valid offset together with an *offsetRangeError.
func (s *session) startOffset(ctx context.Context, group string, q Queue, at Start) (int64, error) {
	switch at.kind {
	case startLatest:
		return s.maxOffset(ctx, q)
	case startTime:
		return s.offsetByTime(ctx, q, at.at.UnixMilli())
	case startCommitted:
		if offset, found, err := s.committed(ctx, group, q); err != nil || found {
			return offset, err
		}
	}
	first, err := s.minOffset(ctx, q)
	if err != nil || at.kind != startOffset {
		return first, err
	}
	end, err := s.maxOffset(ctx, q)
	if err == nil && (at.offset < first || at.offset > end) {
		return min(max(at.offset, first), end), &offsetRangeError{q, at.offset, first, end}
	}
	return at.offset, err
}
