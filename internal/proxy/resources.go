// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package proxy

import pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

// resourceKind is what a resource names.
type resourceKind uint8

const (
	topicResource resourceKind = iota
	groupResource
)

// eachResource calls visit for each field of a request or response that holds a topic or a consumer group. It skips
// the fields that are nil. A test compares this function with the definition of the protocol.
func eachResource(m any, visit func(field **pb.Resource, kind resourceKind)) {
	topic := func(field **pb.Resource) {
		if *field != nil {
			visit(field, topicResource)
		}
	}
	group := func(field **pb.Resource) {
		if *field != nil {
			visit(field, groupResource)
		}
	}
	queue := func(q *pb.MessageQueue) {
		if q != nil {
			topic(&q.Topic)
		}
	}
	if inner := messageIn(m); inner != nil {
		topic(&inner.Topic)
	}
	switch m := m.(type) {
	case *pb.SendMessageRequest:
		for _, inner := range m.Messages {
			topic(&inner.Topic)
		}
	case *pb.QueryRouteRequest:
		topic(&m.Topic)
	case *pb.QueryRouteResponse:
		for _, q := range m.MessageQueues {
			queue(q)
		}
	case *pb.QueryAssignmentRequest:
		topic(&m.Topic)
		group(&m.Group)
	case *pb.QueryAssignmentResponse:
		for _, a := range m.Assignments {
			queue(a.MessageQueue)
		}
	case *pb.ReceiveMessageRequest:
		queue(m.MessageQueue)
		group(&m.Group)
	case *pb.AckMessageRequest:
		topic(&m.Topic)
		group(&m.Group)
	case *pb.ChangeInvisibleDurationRequest:
		topic(&m.Topic)
		group(&m.Group)
	case *pb.ForwardMessageToDeadLetterQueueRequest:
		topic(&m.Topic)
		group(&m.Group)
	case *pb.SyncLiteSubscriptionRequest:
		topic(&m.Topic)
		group(&m.Group)
	case *pb.PullMessageRequest:
		queue(m.MessageQueue)
		group(&m.Group)
	case *pb.UpdateOffsetRequest:
		queue(m.MessageQueue)
		group(&m.Group)
	case *pb.GetOffsetRequest:
		queue(m.MessageQueue)
		group(&m.Group)
	case *pb.QueryOffsetRequest:
		queue(m.MessageQueue)
	case *pb.EndTransactionRequest:
		topic(&m.Topic)
	case *pb.RecallMessageRequest:
		topic(&m.Topic)
	case *pb.HeartbeatRequest:
		group(&m.Group)
	case *pb.NotifyClientTerminationRequest:
		group(&m.Group)
	case *pb.TelemetryCommand:
		topics := m.GetSettings().GetPublishing().GetTopics()
		for i := range topics {
			topic(&topics[i])
		}
		if s := m.GetSettings().GetSubscription(); s != nil {
			group(&s.Group)
			for _, entry := range s.Subscriptions {
				topic(&entry.Topic)
			}
		}
	}
}

// messageIn returns the message that a response delivers to a client, or nil.
func messageIn(resp any) *pb.Message {
	switch resp := resp.(type) {
	case interface{ GetMessage() *pb.Message }:
		return resp.GetMessage()
	case *pb.TelemetryCommand:
		if check := resp.GetRecoverOrphanedTransactionCommand(); check != nil {
			return check.Message
		}
		return resp.GetVerifyMessageCommand().GetMessage()
	}
	return nil
}
