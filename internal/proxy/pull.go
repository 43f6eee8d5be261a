// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package proxy

// PullMessage, UpdateOffset, GetOffset and QueryOffset: reading one queue at offsets that the client manages. RocketMQ's proxy
// does not implement these calls.

import (
	"context"
	"errors"
	"fmt"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc"

	"github.com/goddard-mq/goddard/internal/access/activity"
	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/budget/metered"
	"github.com/goddard-mq/goddard/internal/proxy/outlet"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// withQueue calls do with the master of a readable queue.
func (s *service) withQueue(ctx context.Context, q *pb.MessageQueue, do func(*remote) error) error {
	topic, name := q.Topic.Name, q.Broker.GetName()
	r, err := s.cluster.routes.Get(ctx, topic, refreshAfter)
	if err != nil {
		return err
	}
	if g := r.group(name); g == nil || q.Id < 0 || q.Id >= g.read {
		return refuse(pb.Code_BAD_REQUEST, "topic %s has no readable queue %d on broker %.127q: use a queue of the route", topic, q.Id, name)
	}
	return s.cluster.withRemote(ctx, topic, name, do)
}

// askOffset sends a request that is answered with an offset.
func (s *service) askOffset(ctx context.Context, q *pb.MessageQueue, code int32, fields header.Encoder) (int64, error) {
	var answer struct {
		Offset int64 `header:"offset,required"`
	}
	err := s.withQueue(ctx, q, func(b *remote) error {
		resp, err := b.call(ctx, &remoting.Command{Code: code, Header: fields})
		if err != nil {
			return err
		}
		return header.Decode(resp.Fields, &answer)
	})
	return answer.Offset, err
}

func (s *service) GetOffset(ctx context.Context, req *pb.GetOffsetRequest) (*pb.GetOffsetResponse, error) {
	q := req.MessageQueue
	if _, err := checkGroupCall(ctx, q.GetTopic(), req.Group); err != nil {
		return &pb.GetOffsetResponse{Status: statusOf(err)}, nil
	}
	offset, err := s.askOffset(ctx, q, protocol.QueryConsumerOffset,
		&protocol.QueryOffsetHeader{ConsumerGroup: []byte(req.Group.Name), Topic: []byte(q.Topic.Name), QueueID: q.Id})
	if protocol.CodeOf(err) == protocol.QueryNotFound {
		err = refuse(pb.Code_OFFSET_NOT_FOUND, "the group has no offset in this queue")
	}
	return &pb.GetOffsetResponse{Status: statusOf(err), Offset: offset}, nil
}

func (s *service) QueryOffset(ctx context.Context, req *pb.QueryOffsetRequest) (*pb.QueryOffsetResponse, error) {
	offset, err := s.queryOffset(ctx, req)
	return &pb.QueryOffsetResponse{Status: statusOf(err), Offset: offset}, nil
}

func (s *service) queryOffset(ctx context.Context, req *pb.QueryOffsetRequest) (int64, error) {
	q := req.MessageQueue
	if _, err := checkTopicCall(ctx, q.GetTopic()); err != nil {
		return 0, err
	}
	queue := header.Of(protocol.QueueHeader{Topic: q.Topic.Name, QueueID: q.Id})
	switch policy := req.QueryOffsetPolicy; {
	case policy == pb.QueryOffsetPolicy_BEGINNING:
		return s.askOffset(ctx, q, protocol.GetMinOffset, queue)
	case policy == pb.QueryOffsetPolicy_END:
		return s.askOffset(ctx, q, protocol.GetMaxOffset, queue)
	case policy == pb.QueryOffsetPolicy_TIMESTAMP && req.Timestamp.IsValid():
		return s.askOffset(ctx, q, protocol.SearchOffsetByTimestamp,
			header.Of(protocol.SearchOffsetHeader{Topic: q.Topic.Name, QueueID: q.Id, Timestamp: req.Timestamp.AsTime().UnixMilli(), BoundaryType: "lower"}))
	}
	return 0, refuse(pb.Code_BAD_REQUEST, "the policy must be BEGINNING, END, or TIMESTAMP with a timestamp")
}

var errNegativeOffset = &refusal{pb.Code_ILLEGAL_OFFSET, "the offset is negative"}

func (s *service) UpdateOffset(ctx context.Context, req *pb.UpdateOffsetRequest) (*pb.UpdateOffsetResponse, error) {
	q := req.MessageQueue
	_, err := checkGroupCall(ctx, q.GetTopic(), req.Group)
	if err == nil && req.Offset < 0 {
		err = errNegativeOffset
	}
	if err == nil {
		err = s.checkBinding(ctx, req, q.Topic.Name)
	}
	if err == nil {
		err = s.withQueue(ctx, q, func(b *remote) error {
			_, err := b.call(ctx, &remoting.Command{Code: protocol.UpdateConsumerOffset, Header: &protocol.UpdateOffsetHeader{
				ConsumerGroup: []byte(req.Group.Name), Topic: []byte(q.Topic.Name), QueueID: q.Id, CommitOffset: req.Offset, HasQueueID: true, HasOffset: true,
			}})
			return err
		})
	}
	return &pb.UpdateOffsetResponse{Status: statusOf(err)}, nil
}

// PullMessage answers with a status, the messages, and the offset for the next pull if the broker has named one.
func (s *service) PullMessage(req *pb.PullMessageRequest, stream grpc.ServerStreamingServer[pb.PullMessageResponse]) error {
	ctx := stream.Context()
	memory := new(connectionOf(ctx).Reservation())
	records, next, err := s.pull(ctx, req, memory)
	out := outlet.Begin(stream, connectionOf(ctx).Conn, memory)
	defer endResponse(ctx, out, len(records))
	if err := out.Send(&pb.PullMessageResponse{Content: &pb.PullMessageResponse_Status{Status: statusOf(err)}}, nil); err != nil || next < 0 {
		return err
	}
	recordActivity(ctx, activity.Read, req.MessageQueue.GetTopic(), len(records))
	for i := range records {
		m, expanded, err := incomingWithin(ctx, repeated(req.MessageQueue.Topic), &records[i], languageOf(ctx))
		if err == nil {
			err = out.Send(&pb.PullMessageResponse{Content: &pb.PullMessageResponse_Message{Message: &m.Message}}, expanded)
		}
		if err != nil {
			return err
		}
	}
	return out.SendLast(&pb.PullMessageResponse{Content: &pb.PullMessageResponse_NextOffset{NextOffset: next}})
}

// pullWithin makes a pull whose messages are in memory afterwards. A broker returns the first message whatever its size, so the first request
// reserves for the largest. The second request waits, and reserves nothing: a pull leases nothing, so messages without room are dropped.
func pullWithin(ctx context.Context, b *remote, h protocol.PullRequest, memory *budget.Reservation) (*remoting.Command, error) {
	until := time.Now().Add(millis(h.SuspendTimeout))
	if err := memory.GrowBefore(ctx, int(h.MaxBytes), until); err != nil {
		return nil, noMemory(err)
	}
	first := h
	first.SysFlag, first.SuspendTimeout = h.SysFlag&^protocol.PullSuspend, 0
	resp, err := b.call(ctx, &remoting.Command{Code: protocol.PullMessage, Header: &first})
	if err == nil {
		memory.Set(len(resp.Body))
		return resp, nil
	}
	memory.Release()
	if h.SuspendTimeout = time.Until(until).Milliseconds(); h.SuspendTimeout <= 0 || protocol.CodeOf(err) != protocol.PullNotFound {
		return resp, err
	}
	h.MaxBytes = metered.IdleAllowance
	resp, err = b.callWithin(ctx, millis(h.SuspendTimeout)+brokerTimeout, &remoting.Command{Code: protocol.PullMessage, Header: &h})
	if err == nil && !memory.GrowExact(len(resp.Body)) {
		return nil, errNoMessage
	}
	return resp, err
}

// pull returns messages and the next offset, which is -1 if it is not known.
func (s *service) pull(call context.Context, req *pb.PullMessageRequest, memory *budget.Reservation) (records []message.Record, next int64, err error) {
	h, tags, err := s.checkPull(call, req)
	if err == nil {
		err = s.checkBinding(call, req, req.MessageQueue.Topic.Name)
	}
	if err != nil {
		return nil, -1, err
	}
	ctx, cancel := context.WithCancel(call)
	defer cancel()
	defer context.AfterFunc(s.tasks.leaving, cancel)()
	var resp *remoting.Command
	until := time.Now().Add(millis(h.SuspendTimeout))
	err = s.withQueue(ctx, req.MessageQueue, func(b *remote) (err error) {
		h.SuspendTimeout = max(time.Until(until).Milliseconds(), 0) // a former master has used a part of the time
		resp, err = pullWithin(ctx, b, *h, memory)
		return err
	})
	if errors.Is(err, errNoMessage) {
		return nil, req.Offset, err
	}
	code := protocol.CodeOf(err)
	if err != nil && code != protocol.PullNotFound && code != protocol.PullRetryImmediately && code != protocol.PullOffsetMoved {
		return nil, -1, err
	}
	var answer protocol.PullResponse
	if err := answer.Decode(resp.Fields); err != nil {
		return nil, -1, fmt.Errorf("decode the response of the broker: %w", err)
	}
	if code == protocol.PullOffsetMoved {
		return nil, answer.NextBeginOffset, refuse(pb.Code_ILLEGAL_OFFSET, "the queue has the offsets %d to %d", answer.MinOffset, answer.MaxOffset)
	}
	all, err := message.DecodeAll(resp.Body)
	if err != nil {
		return nil, -1, fmt.Errorf("decode the messages of the broker: %w", err)
	}
	for i := range all {
		if hasTag(&all[i], tags) {
			records = append(records, all[i])
		}
	}
	if len(records) == 0 {
		return nil, answer.NextBeginOffset, errNoMessage
	}
	return records, answer.NextBeginOffset, nil
}

func (s *service) checkPull(ctx context.Context, req *pb.PullMessageRequest) (h *protocol.PullRequest, tags []string, err error) {
	q := req.MessageQueue
	if _, err := checkGroupCall(ctx, q.GetTopic(), req.Group); err != nil {
		return nil, nil, err
	}
	if req.Offset < 0 {
		return nil, nil, errNegativeOffset
	}
	if err := checkBatchSize(req.BatchSize); err != nil {
		return nil, nil, err
	}
	subscription, err := subscriptionOf(q.Topic.Name, req.FilterExpression)
	if err != nil {
		return nil, nil, err
	}
	until, err := s.pollEnd(ctx, req.LongPollingTimeout)
	if err != nil {
		return nil, nil, err
	}
	return &protocol.PullRequest{
		Group: []byte(req.Group.Name), Topic: []byte(q.Topic.Name), QueueID: q.Id, QueueOffset: req.Offset,
		MaxMessages: min(req.BatchSize, protocol.MaxPopMessages), SysFlag: protocol.PullSuspend | protocol.PullSubscription,
		SuspendTimeout: time.Until(until).Milliseconds(), Subscription: []byte(subscription.SubString), ExpressionType: []byte(subscription.ExpressionType),
		MaxBytes: s.cfg.MaxBodyBytes, ProxyClientID: []byte(headerOf(ctx, headerClientID)),
	}, subscription.TagsSet, nil
}
