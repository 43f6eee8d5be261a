// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package proxy

// SyncLiteSubscription, and receives from lite topics. The brokers keep the subscriptions; clients repeat them every 30 s.

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/goddard-mq/goddard/internal/parallel"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func (s *service) SyncLiteSubscription(ctx context.Context, req *pb.SyncLiteSubscriptionRequest) (*pb.SyncLiteSubscriptionResponse, error) {
	return &pb.SyncLiteSubscriptionResponse{Status: statusOf(s.syncLite(ctx, req))}, nil
}

func (s *service) syncLite(ctx context.Context, req *pb.SyncLiteSubscriptionRequest) error {
	from, err := checkGroupCall(ctx, req.Topic, req.Group)
	if err != nil {
		return err
	}
	if err := s.checkBinding(ctx, req, req.Topic.Name); err != nil {
		return err
	}
	action, known := pb.LiteSubscriptionAction_name[int32(req.Action)]
	if !known {
		return refuse(pb.Code_BAD_REQUEST, "action %d is unknown", req.Action)
	}
	if n := len(req.LiteTopicSet); n > maxLiteTopics {
		return refuse(pb.Code_LITE_SUBSCRIPTION_QUOTA_EXCEEDED, "the request has %d lite topics, at most %d are allowed", n, maxLiteTopics)
	}
	names := liteTopicsOf(ctx, req)
	for _, name := range names {
		if err := checkLiteTopic(name); err != nil {
			return err
		}
	}
	if _, err := s.sessions.update(from, func(session *session) { session.liteParent = req.Topic.Name }); err != nil {
		return err
	}
	return s.tellMasters(ctx, protocol.LiteSubscription{
		Action: protocol.LiteAction(action), ClientID: from.id, Group: req.Group.Name, Topic: req.Topic.Name,
		LiteTopics: names, Start: startOf(req.OffsetOption), Version: req.GetVersion(),
	})
}

// liteTopicsOf returns the lite topics that a request means. Python 5.1.2 adds one lite topic at a time, but sends each character of its
// name as a name. The subscriber of "12" would get the messages of "1" and "2", until the client repeats its subscriptions.
func liteTopicsOf(ctx context.Context, req *pb.SyncLiteSubscriptionRequest) []string {
	names := req.LiteTopicSet
	if len(names) > 1 && req.Action == pb.LiteSubscriptionAction_PARTIAL_ADD && languageOf(ctx) == remoting.LanguagePython &&
		!slices.ContainsFunc(names, func(name string) bool { return len(name) != 1 }) {
		return []string{strings.Join(names, "")}
	}
	return names
}

func startOf(option *pb.OffsetOption) *protocol.LiteStart {
	switch o := option.GetOffsetType().(type) {
	case *pb.OffsetOption_Policy_:
		return &protocol.LiteStart{Type: protocol.LiteByPolicy, Value: int64(o.Policy)}
	case *pb.OffsetOption_Offset:
		return &protocol.LiteStart{Type: protocol.LiteAtOffset, Value: o.Offset}
	case *pb.OffsetOption_TailN:
		return &protocol.LiteStart{Type: protocol.LiteAtTail, Value: o.TailN}
	case *pb.OffsetOption_Timestamp:
		return &protocol.LiteStart{Type: protocol.LiteAtTime, Value: o.Timestamp}
	}
	return nil
}

// tellMasters sends a subscription to all brokers of its topic: a lite topic moves to another one when the number of queues changes.
func (s *service) tellMasters(ctx context.Context, sub protocol.LiteSubscription) error {
	r, err := s.cluster.routes.Get(ctx, sub.Topic, refreshAfter)
	if err != nil {
		return err
	}
	errs := make([]error, len(r.groups))
	parallel.For(maxParallel, len(errs), func(i int) {
		errs[i] = s.cluster.withRemote(ctx, sub.Topic, r.groups[i].name, func(b *remote) error {
			return b.tell(ctx, protocol.LiteSubscriptionCtl, &protocol.LiteSubscriptions{Subscriptions: []protocol.LiteSubscription{sub}})
		})
	})
	return cmp.Or(errs...)
}

// unsubscribeAll ends the subscriptions of a session that was removed. If that fails, they expire.
func (s *service) unsubscribeAll(ctx context.Context, removed *session) {
	if removed.liteParent != "" && removed.consumer != nil {
		_ = s.tellMasters(ctx, protocol.LiteSubscription{Action: protocol.LiteRemoveAll, ClientID: removed.id, Group: removed.consumer.group, Topic: removed.liteParent})
	}
}

// unsubscribed tells a client that another one has taken over a lite topic. The command would crash a Go client of another type.
func (r brokerRequests) unsubscribed(fields header.Fields) {
	var h protocol.LiteUnsubscribedHeader
	if header.Decode(fields, &h) != nil {
		return
	}
	if c, out := r.sessions.consumer(h.ClientID); c != nil && c.isLite() && out != nil {
		out.add(&pb.TelemetryCommand{Command: &pb.TelemetryCommand_NotifyUnsubscribeLiteCommand{
			NotifyUnsubscribeLiteCommand: &pb.NotifyUnsubscribeLiteCommand{LiteTopic: validText(h.LiteTopic)},
		}})
	}
}

// popLite is like Pop for the lite topics to which a client has subscribed.
func (r *remote) popLite(clientID string, req *protocol.PopHeader) (batch, error) {
	result, records, err := r.poll(protocol.PopLiteMessage, protocol.PopLiteHeader{
		ClientID: clientID, ConsumerGroup: req.ConsumerGroup, Topic: req.Topic, MaxMessages: req.MaxMessages,
		InvisibleTime: req.InvisibleTime, PollTime: req.PollTime, AttemptID: req.AttemptID, ClientAddr: req.ClientAddr, MaxBytes: req.MaxBytes,
	}, req.PollTime)
	if err != nil {
		return batch{}, err
	}
	counts := strings.Split(result.OrderCountInfo, ";")
	taken := make([]popped, len(records))
	for i, record := range records {
		liteTopic, _ := message.FindProperty(record.Properties, message.PropLiteTopic)
		queue := protocol.LiteQueue(req.Topic, string(liteTopic))
		offset := message.OffsetInLMQ(record.Properties, queue)
		if offset < 0 {
			return batch{}, fmt.Errorf("a message of broker %s has no offset in its lite topic %.100q", r.name, liteTopic)
		}
		if len(counts) == len(records) {
			count, _ := strconv.ParseInt(counts[i], 10, 32)
			record.ReconsumeTimes = int32(count)
		}
		record.QueueOffset = offset
		taken[i] = popped{record, handle{liteTopic: string(liteTopic), ReceiptHandle: protocol.ReceiptHandle{
			PopTime: result.PopTime, InvisibleTime: result.InvisibleTime, ReviveQueue: protocol.OrderedReviveQueue,
			Broker: r.name, Offset: offset, PhysicalOffset: record.PhysicalOffset,
		}}}
	}
	return batch{taken, len(result.Body), int(result.NeedBytes)}, nil
}
