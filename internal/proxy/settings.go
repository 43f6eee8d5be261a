// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package proxy

import (
	"cmp"
	"context"
	"slices"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// producerBackoff is the retry policy of all producers. The Node client crashes without an exponential one.
var producerBackoff = &pb.RetryPolicy{MaxAttempts: 3, Strategy: &pb.RetryPolicy_ExponentialBackoff{ExponentialBackoff: &pb.ExponentialBackoff{
	Initial: durationpb.New(10 * time.Millisecond), Max: durationpb.New(time.Second), Multiplier: 2,
}}}

// defaultDelays are the delays of a group that has no list of its own, in ms (RocketMQ: CustomizedRetryPolicy).
var defaultDelays = []int64{1e3, 5e3, 10e3, 30e3, 60e3, 120e3, 180e3, 240e3, 300e3, 360e3, 420e3, 480e3, 540e3, 600e3, 1200e3, 1800e3, 3600e3, 7200e3}

// applySettings stores the settings of a client, and answers with the same settings, completed by those of the server.
func (s *service) applySettings(ctx context.Context, from caller, out *outbox, settings *pb.Settings) (err error) {
	if size := proto.Size(settings); size > maxSettingsBytes {
		return refuse(pb.Code_PAYLOAD_TOO_LARGE, "the settings have %d bytes, at most %d are allowed", size, maxSettingsBytes)
	}
	if n := len(settings.GetPublishing().GetTopics()) + len(settings.GetSubscription().GetSubscriptions()); n > maxEntries {
		return refuse(pb.Code_PAYLOAD_TOO_LARGE, "the client has %d topics, at most %d are allowed", n, maxEntries)
	}
	var topics []string
	var member *consumer
	switch {
	case settings.GetPublishing() != nil:
		topics, err = s.producerSettings(ctx, settings)
	case settings.GetSubscription() != nil:
		member, err = s.consumerSettings(ctx, from, settings)
	default:
		err = refuse(pb.Code_BAD_REQUEST, "the settings have neither publishing nor subscription")
	}
	if err != nil {
		return err
	}
	_, err = s.sessions.update(from, func(session *session) {
		for _, topic := range session.topics { // of earlier half messages
			if len(topics) < maxEntries && !slices.Contains(topics, topic) {
				topics = append(topics, topic)
			}
		}
		s.sessions.setStreamLocked(session, out, topics)
		session.consumer, session.language = member, languageOf(ctx)
	})
	if err != nil {
		return err
	}
	s.presence.changed()
	settings.Metric = &pb.Metric{}
	out.add(&pb.TelemetryCommand{Status: statusOK, Command: &pb.TelemetryCommand_Settings{Settings: settings}})
	return nil
}

func (s *service) producerSettings(ctx context.Context, settings *pb.Settings) (topics []string, err error) {
	p := settings.GetPublishing()
	for _, topic := range p.Topics {
		if err := checkTopic(topic.GetName()); err != nil {
			return nil, err
		}
		topics = append(topics, topic.Name)
	}
	p.MaxBodySize, p.ValidateMessageType = s.messageLimits(ctx, cmp.Or(topics...), justNow).BodyBytes, s.cfg.Checks.MessageType
	settings.BackoffPolicy = producerBackoff
	return topics, nil
}

func (s *service) consumerSettings(ctx context.Context, from caller, settings *pb.Settings) (*consumer, error) {
	sub := settings.GetSubscription()
	key := groupKey{group: sub.Group.GetName()}
	if err := checkGroup(key.group); err != nil {
		return nil, err
	}
	member := &consumer{client: from, group: key.group, kind: settings.GetClientType(), software: softwareOf(ctx, settings.UserAgent)}
	member.requestTimeout = max(settings.RequestTimeout.AsDuration(), 0)
	for _, entry := range sub.Subscriptions {
		key.topic = entry.GetTopic().GetName()
		if err := checkTopic(key.topic); err != nil {
			return nil, err
		}
		subscription, err := subscriptionOf(key.topic, entry.Expression)
		if err != nil {
			return nil, err
		}
		member.subscriptions = append(member.subscriptions, subscription)
	}
	isFIFO := func(entry *pb.SubscriptionEntry) bool { return s.cluster.isFIFO(ctx, entry.Topic.Name) }
	if len(sub.Subscriptions) > 1 { // One FIFO topic makes a new group orderly.
		if i := slices.IndexFunc(sub.Subscriptions, isFIFO); i >= 0 {
			key.topic = sub.Subscriptions[i].Topic.Name
		}
	}
	group, err := s.cluster.groups.Get(ctx, key, justNow)
	if err != nil {
		return nil, err
	}
	sub.Fifo, sub.ReceiveBatchSize, sub.LongPollingTimeout = new(group.ConsumeMessageOrderly), new(int32(protocol.MaxPopMessages)), durationpb.New(s.cfg.Timings.MaxPoll)
	sub.LiteSubscriptionQuota, sub.MaxLiteTopicSize = new(group.LiteQuota()), new(int32(protocol.MaxLiteTopicLength))
	defaults := defaultDelays
	if s.cluster.brokerLimits(ctx, key.topic, justNow).QuickRetries {
		defaults = []int64{protocol.QuickRetryDelay.Milliseconds()} // The last delay applies to all further attempts.
	}
	settings.BackoffPolicy = consumerBackoff(group, defaults)
	return member, nil
}

// maxAttempts returns how often a group gets a message before it becomes a dead letter.
func maxAttempts(group *protocol.SubscriptionGroupConfig) int32 {
	return group.RetryLimit() + 1
}

// consumerBackoff returns the retry policy of a group. defaults are the delays in ms if the group has none of its own.
func consumerBackoff(group *protocol.SubscriptionGroupConfig, defaults []int64) *pb.RetryPolicy {
	policy, own := &pb.RetryPolicy{MaxAttempts: maxAttempts(group)}, group.GroupRetryPolicy
	// Clients send a delay as an invisible time, and would repeat a refused one for ever.
	delay := func(ms int64) *durationpb.Duration {
		return durationpb.New(millis(min(max(ms, 0), maxInvisible.Milliseconds())))
	}
	if own != nil && own.Type == protocol.RetryExponential {
		e := own.ExponentialRetryPolicy
		if e == nil {
			e = new(protocol.ExponentialRetryPolicy)
			e.JSONDefaults()
		}
		policy.Strategy = &pb.RetryPolicy_ExponentialBackoff{ExponentialBackoff: &pb.ExponentialBackoff{
			Initial: delay(e.Initial), Max: delay(e.Max), Multiplier: float32(e.Multiplier),
		}}
		return policy
	}
	delays, backoff := defaults, &pb.CustomizedBackoff{}
	if own != nil && own.CustomizedRetryPolicy != nil && len(own.CustomizedRetryPolicy.Next) > 0 {
		delays = own.CustomizedRetryPolicy.Next
	}
	for _, ms := range delays {
		backoff.Next = append(backoff.Next, delay(ms))
	}
	policy.Strategy = &pb.RetryPolicy_CustomizedBackoff{CustomizedBackoff: backoff}
	return policy
}
