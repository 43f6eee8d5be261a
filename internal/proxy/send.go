// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package proxy

// SendMessage and RecallMessage.
//
// The queue that a client has chosen is ignored, as in RocketMQ. send_masters.go takes the messages to their masters.

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/goddard-mq/goddard/internal/access/activity"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func (s *service) SendMessage(ctx context.Context, req *pb.SendMessageRequest) (*pb.SendMessageResponse, error) {
	from, outgoing, err := s.checkSend(ctx, req.Messages)
	if err == nil {
		err = s.checkBinding(ctx, req, outgoing[0].topic)
	}
	if err == nil {
		err = s.limits.send(ctx, req)
	}
	if err != nil {
		return &pb.SendMessageResponse{Status: statusOf(err)}, nil
	}
	s.cluster.store(ctx, from.addr, outgoing)
	entries := make([]*pb.SendResultEntry, len(outgoing))
	stored := 0
	for i, m := range outgoing {
		entries[i] = s.entryOf(from, m)
		if entries[i].Status.GetCode() == pb.Code_OK {
			stored++
		}
	}
	recordActivity(ctx, activity.Send, req.Messages[0].Topic, stored)
	status := commonStatus(entries)
	if status == statusOK && s.sessions.noteSend(from.id, outgoing[0].topic) {
		s.presence.changed()
	}
	return &pb.SendMessageResponse{Status: status, Entries: entries}, nil
}

// checkSend checks all messages of a request before any is stored.
func (s *service) checkSend(ctx context.Context, messages []*pb.Message) (from caller, out []*outgoing, err error) {
	if from, err = clientOf(ctx); err != nil {
		return from, nil, err
	}
	switch n := len(messages); {
	case n == 0:
		return from, nil, refuse(pb.Code_MESSAGE_CORRUPTED, "no message to send")
	case n > maxEntries:
		return from, nil, refuse(pb.Code_PAYLOAD_TOO_LARGE, "the request has %d messages, at most %d are allowed", n, maxEntries)
	}
	topic := messages[0].GetTopic().GetName()
	if err := checkTopic(topic); err != nil {
		return from, nil, err
	}
	out = make([]*outgoing, len(messages))
	now, limits := s.now(), s.messageLimits(ctx, topic, recent)
	for i, m := range messages {
		if m.GetTopic().GetName() != topic {
			return from, nil, refuse(pb.Code_MESSAGE_CORRUPTED, "topic in message is not same")
		}
		if err := s.checkEmpty(ctx, m); err != nil {
			return from, nil, err
		}
		out[i] = new(outgoing)
		err := out[i].read(m, from, limits, now)
		if code := statusOf(err).Code; code == pb.Code_MESSAGE_BODY_TOO_LARGE || code == pb.Code_ILLEGAL_DELIVERY_TIME {
			limits = s.messageLimits(ctx, topic, justNow) // a limit may have been raised for this message
			err = out[i].read(m, from, limits, now)
		}
		if err != nil {
			return from, nil, err
		}
		if err := s.checkType(ctx, topic, out[i].kind); err != nil {
			return from, nil, err
		}
		if err := s.shardByKeys(ctx, out[i]); err != nil {
			return from, nil, err
		}
	}
	return from, out, reserve(ctx, storeBytes(out))
}

// checkEmpty returns an error for a message without a body, unless it deletes a key of a compacted topic.
func (s *service) checkEmpty(ctx context.Context, m *pb.Message) error {
	if len(m.GetBody()) > 0 {
		return nil
	}
	if len(m.GetSystemProperties().GetKeys()) > 0 {
		if attributes, err := s.cluster.attributes.Get(ctx, m.Topic.Name, recent); err != nil || protocol.IsCompacted(attributes) {
			return err
		}
	}
	return refuse(pb.Code_MESSAGE_BODY_EMPTY, "message body cannot be empty")
}

// shardByKeys lets the keys choose the queue of a message without a message group, if the topic is compacted: a value replaces only those
// in its own queue.
func (s *service) shardByKeys(ctx context.Context, m *outgoing) error {
	if m.key != "" || m.keys == "" {
		return nil
	}
	attributes, err := s.cluster.attributes.Get(ctx, m.topic, recent)
	if protocol.IsCompacted(attributes) {
		m.key = m.keys
	}
	if protocol.CodeOf(err) == protocol.RequestCodeNotSupported { // RocketMQ 4 has no attributes
		return nil
	}
	return err
}

// checkType returns an error if a topic does not accept messages of a type.
func (s *service) checkType(ctx context.Context, topic string, kind pb.MessageType) (err error) {
	if !s.cfg.Checks.MessageType {
		return nil
	}
	var types acceptedTypes
	for _, maxAge := range [...]time.Duration{recent, justNow} { // the type may have been changed for this message
		if types, err = s.cluster.types.Get(ctx, topic, maxAge); err != nil || slices.Contains(types, kind) {
			return err
		}
	}
	return refuse(pb.Code_MESSAGE_PROPERTY_CONFLICT_WITH_TYPE,
		"topic %s accepts messages of the types %v, not %v: use another topic, or change its attribute message.type", topic, types, kind)
}

// entryOf returns the result of a message for the response.
func (s *service) entryOf(from caller, m *outgoing) *pb.SendResultEntry {
	if m.err != nil {
		return &pb.SendResultEntry{Status: statusOf(m.err)}
	}
	entry := &pb.SendResultEntry{
		Status: statusOK, MessageId: m.id, TransactionId: m.id, Offset: m.sent.QueueOffset, RecallHandle: string(m.sent.RecallHandle),
	}
	places, err := protocol.ParseSentPlaces(string(m.sent.Duplicates))
	if len(places) > 0 {
		entry.MessageId = validText(places[0].FirstID)
	}
	if err == nil && m.kind == pb.MessageType_TRANSACTION {
		var id transactionID
		id, err = transactionOf(m.broker, &m.sent)
		entry.TransactionId = id.String()
		if s.sessions.publishes(from.id, m.topic) {
			s.presence.changed()
		}
	}
	if err != nil {
		return &pb.SendResultEntry{Status: statusOf(fmt.Errorf("response of broker %s: %w", m.broker, err))}
	}
	return entry
}

func (s *service) RecallMessage(ctx context.Context, req *pb.RecallMessageRequest) (*pb.RecallMessageResponse, error) {
	id, err := s.recall(ctx, req)
	return &pb.RecallMessageResponse{Status: statusOf(err), MessageId: validText(id)}, nil
}

var errRecallHandle = &refusal{pb.Code_BAD_REQUEST, "recall handle is invalid: use the one from the response to the send"}

func (s *service) recall(ctx context.Context, req *pb.RecallMessageRequest) (messageID string, err error) {
	if _, err := checkTopicCall(ctx, req.Topic); err != nil {
		return "", err
	}
	topic := req.Topic.Name
	if err := s.checkType(ctx, topic, pb.MessageType_DELAY); err != nil {
		return "", err
	}
	handle, err := protocol.ParseRecallHandle(req.RecallHandle)
	if err != nil || len(req.RecallHandle) > maxPropertyBytes {
		return "", errRecallHandle
	}
	var recalled protocol.RecallMessageResponse
	err = s.cluster.withRemote(ctx, topic, handle.Broker, func(b *remote) error {
		return b.ask(ctx, protocol.RecallMessage, protocol.RecallMessageHeader{ProducerGroup: topic, Topic: topic, RecallHandle: req.RecallHandle}, &recalled)
	})
	if errors.Is(err, errUnknownBroker) {
		err = errRecallHandle
	}
	return recalled.MsgID, err
}
