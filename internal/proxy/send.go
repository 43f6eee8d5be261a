// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package proxy

// SendMessage and RecallMessage.
//
// The queue that a client has chosen is ignored, as in RocketMQ. The messages of one request are stored one after the other.

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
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
	entries := make([]*pb.SendResultEntry, len(outgoing))
	for i := range outgoing {
		if err == nil { // a later message must not overtake one that failed
			entries[i], err = s.send(ctx, from, &outgoing[i])
		}
		if err != nil {
			entries[i] = &pb.SendResultEntry{Status: statusOf(err)}
		}
	}
	if err == nil && s.sessions.noteSend(from.id, outgoing[0].topic) {
		s.presence.changed()
	}
	return &pb.SendMessageResponse{Status: commonStatus(entries), Entries: entries}, nil
}

// checkSend checks all messages of a request before any is stored.
func (s *service) checkSend(ctx context.Context, messages []*pb.Message) (from caller, out []outgoing, err error) {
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
	out = make([]outgoing, len(messages))
	now, limits, expanded := s.now(), s.messageLimits(ctx, topic, recent), 0
	for i, m := range messages {
		if m.GetTopic().GetName() != topic {
			return from, nil, refuse(pb.Code_MESSAGE_CORRUPTED, "topic in message is not same")
		}
		if err := s.checkEmpty(ctx, m); err != nil {
			return from, nil, err
		}
		err := out[i].read(m, from, limits, now)
		if code := statusOf(err).Code; code == pb.Code_MESSAGE_BODY_TOO_LARGE || code == pb.Code_ILLEGAL_DELIVERY_TIME {
			limits = s.messageLimits(ctx, topic, justNow) // a limit may have been raised for this message
			err = out[i].read(m, from, limits, now)
		}
		if err != nil {
			return from, nil, err
		}
		expanded = max(expanded, out[i].expanded)
		if err := s.checkType(ctx, topic, out[i].kind); err != nil {
			return from, nil, err
		}
		if err := s.shardByKeys(ctx, &out[i]); err != nil {
			return from, nil, err
		}
	}
	return from, out, reserve(ctx, expanded) // one body at a time is expanded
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

func (s *service) send(ctx context.Context, from caller, m *outgoing) (*pb.SendResultEntry, error) {
	var sent protocol.SendResponse
	var broker string
	var failed []string
	body := m.storedBody()
	err := s.cluster.withRoute(ctx, m.topic, func(r *topicRoute) error {
		var err error
		if broker, m.header.QueueID, err = s.cluster.queueFor(r, m, failed); err != nil {
			return err
		}
		b, err := s.cluster.master(ctx, r, m.topic, broker)
		if err == nil {
			sent, err = b.Send(ctx, from.addr, &m.header, body)
		}
		if repeatable(err) && sent.MaybeStored && r.dedup == nil {
			return refuse(pb.Code_INTERNAL_SERVER_ERROR, "the message may or may not be stored: %s", statusOf(err).Message)
		}
		if errors.Is(err, protocol.ErrTopicFull) && slices.Contains(failed, broker) { // No other group is left, and waiting does not help.
			status := statusOf(err)
			return refuse(status.Code, "%s", status.Message)
		}
		if err != nil {
			failed = append(failed, broker)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	entry := &pb.SendResultEntry{Status: statusOK, MessageId: m.id, TransactionId: m.id, Offset: sent.QueueOffset, RecallHandle: string(sent.RecallHandle)}
	if len(sent.Duplicates) > 0 {
		entry.MessageId = validText(string(sent.TransactionID))
	}
	if m.kind == pb.MessageType_TRANSACTION {
		id, err := transactionOf(broker, &sent)
		if err != nil {
			return nil, fmt.Errorf("response of broker %s: %w", broker, err)
		}
		entry.TransactionId = id.String()
		if s.sessions.publishes(from.id, m.topic) {
			s.presence.changed()
		}
	}
	return entry, nil
}

// queueFor returns the queue for a message. failed holds the groups of earlier attempts.
func (c *cluster) queueFor(r *topicRoute, m *outgoing, failed []string) (broker string, id int32, err error) {
	var ok bool
	switch {
	case m.key != "":
		broker, id, ok = r.queueOfKey(m.key)
	case r.dedup != nil:
		home := c.homes.Of(r.dedup, r.dedup.Identity(m.id, m.keys), time.Now())
		if broker, id, ok = r.queueAt(func(g *brokerGroup) bool { return g.name == home }, r.next); !ok && home != "" {
			return "", 0, fmt.Errorf("%w: broker group %s, which has the deduplication window for this message, has no master", remoting.ErrNotSent, home)
		}
	default:
		broker, id, ok = r.nextQueue(failed)
	}
	if !ok {
		return "", 0, errNotWritable
	}
	return broker, id, nil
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
