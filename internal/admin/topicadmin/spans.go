// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topicadmin

import (
	"context"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// QueueSpan is a range of messages in one queue.
type QueueSpan struct {
	Broker         admin.Broker
	Topic          string
	QueueID        int32
	First, End     int64     // offsets of the first message and after the last one
	Oldest, Newest time.Time // when these two were stored; zero when there is none
}

// Count returns the number of messages.
func (s *QueueSpan) Count() int64 { return max(s.End-s.First, 0) }

// Queue returns the queue of the span.
func (s *QueueSpan) Queue() protocol.MessageQueue {
	return protocol.MessageQueue{Topic: s.Topic, BrokerName: s.Broker.Name, QueueID: s.QueueID}
}

// At returns the place of an offset.
func (s *QueueSpan) At(offset int64) Place { return Place{s.Broker.Name, s.QueueID, offset} }

// Spans returns all queues of a topic at the brokers of the target, sorted. The error is ErrNoTopic if no broker has
// it. If some brokers failed, the result contains the
// responses of the others.
func Spans(ctx context.Context, a *admin.Conn, t admin.Target, topic string) ([]QueueSpan, error) {
	brokers, err := a.MastersOfTopic(ctx, t, topic)
	if err != nil {
		return nil, err
	}
	results, err := admin.Each("ask for the queues of topic "+topic, brokers, func(b admin.Broker) ([]QueueSpan, error) { return spansAt(ctx, a, b, topic) })
	return slices.Concat(results...), err
}

func spansAt(ctx context.Context, a *admin.Conn, b admin.Broker, topic string) ([]QueueSpan, error) {
	spans, err := RangesAt(ctx, a, b, topic)
	if err != nil {
		return nil, err
	}
	requests, ctx := errgroup.WithContext(ctx) // After one failure, the other queues need not wait for their timeouts.
	requests.SetLimit(queueRequests)
	for i := range spans {
		if s := &spans[i]; s.Count() > 0 {
			requests.Go(func() (err error) {
				s.Oldest, err = Oldest(ctx, a, s)
				return err
			})
		}
	}
	if err := requests.Wait(); err != nil {
		return nil, err
	}
	return spans, nil
}

// RangesAt returns the queues of a topic at a broker, sorted, without the time of their oldest message. It is no error if there is no
// such topic.
func RangesAt(ctx context.Context, a *admin.Conn, b admin.Broker, topic string) ([]QueueSpan, error) {
	req := &remoting.Command{
		Code: protocol.GetTopicStatsInfo, Header: header.Of(&protocol.TopicHeader{Topic: topic}),
	}
	stats, err := admin.Fetch[protocol.TopicStats](ctx, a, b.Addr, req, "the queues of topic "+topic)
	if admin.IsCode(err, protocol.TopicNotExist) {
		return nil, nil // deleted since
	}
	if err != nil {
		return nil, err
	}
	var spans []QueueSpan
	for q, o := range stats.OffsetTable {
		s := QueueSpan{Broker: b, Topic: topic, QueueID: q.QueueID, First: o.MinOffset, End: o.MaxOffset}
		if s.Count() > 0 {
			s.Newest = time.UnixMilli(o.LastUpdateTimestamp)
		}
		spans = append(spans, s)
	}
	slices.SortFunc(spans, func(s, o QueueSpan) int { return int(s.QueueID - o.QueueID) })
	return spans, nil
}

// Oldest returns when the first message of a queue was stored.
func Oldest(ctx context.Context, a *admin.Conn, s *QueueSpan) (time.Time, error) {
	resp, err := a.Ask(ctx, s.Broker.Addr, &remoting.Command{
		Code: protocol.GetEarliestMsgStoreTime, Header: header.Of(&protocol.QueueHeader{Topic: s.Topic, QueueID: s.QueueID}),
	})
	if err != nil {
		return time.Time{}, err
	}
	var answer protocol.TimestampResponse
	if err := header.Decode(resp.Fields, &answer); err != nil {
		return time.Time{}, fmt.Errorf("read the oldest time of queue %s: %w", s.At(s.First), err)
	}
	if answer.Timestamp <= 0 {
		return time.Time{}, nil
	}
	return time.UnixMilli(answer.Timestamp), nil
}

// OffsetAt returns the offset of the first message that was stored at a time or later.
func OffsetAt(ctx context.Context, a *admin.Conn, s *QueueSpan, at time.Time) (int64, error) {
	resp, err := a.Ask(ctx, s.Broker.Addr, &remoting.Command{
		Code:   protocol.SearchOffsetByTimestamp,
		Header: header.Of(&protocol.SearchOffsetHeader{Topic: s.Topic, QueueID: s.QueueID, Timestamp: at.UnixMilli()}),
	})
	if err != nil {
		return 0, fmt.Errorf("ask for the offset at %s in queue %s:%d: %w", at, s.Broker.Name, s.QueueID, err)
	}
	var answer struct {
		Offset int64 `header:"offset,required"`
	}
	if err := header.Decode(resp.Fields, &answer); err != nil {
		return 0, fmt.Errorf("read the offset at %s: %w", at, err)
	}
	return answer.Offset, nil
}

// Place is the position of a message in a queue. The topic is known from the context.
type Place struct {
	Broker  string
	QueueID int32
	Offset  int64
}

// String returns BROKER:QUEUE@OFFSET, or QUEUE@OFFSET without a broker.
func (p Place) String() string {
	if p.Broker == "" {
		return fmt.Sprintf("%d@%d", p.QueueID, p.Offset)
	}
	return fmt.Sprintf("%s:%d@%d", p.Broker, p.QueueID, p.Offset)
}
