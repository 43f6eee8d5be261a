// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupadmin

import (
	"context"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// TimeSpans returns when the messages of a topic were stored: for each queue the first and the last message, and the one that a
// group consumed last. If some brokers failed, the result contains the responses of the others.
func TimeSpans(ctx context.Context, a *admin.Conn, t admin.Target, group, topic string) (map[protocol.MessageQueue]protocol.QueueTimeSpan, error) {
	brokers, err := brokersOf(ctx, a, t, topic)
	if err != nil {
		return nil, err
	}
	results, err := admin.Each("ask for the times of topic "+topic, brokers, func(b admin.Broker) (*protocol.ConsumeTimeSpans, error) {
		return timeSpansAt(ctx, a, b, group, topic)
	})
	spans := map[protocol.MessageQueue]protocol.QueueTimeSpan{}
	for _, r := range results {
		if r != nil {
			for _, s := range r.ConsumeTimeSpanSet {
				spans[s.MessageQueue] = s
			}
		}
	}
	return spans, err
}

func timeSpansAt(ctx context.Context, a *admin.Conn, b admin.Broker, group, topic string) (*protocol.ConsumeTimeSpans, error) {
	req := &remoting.Command{
		Code: protocol.QueryConsumeTimeSpan, Header: header.Of(&protocol.GroupTopicHeader{Group: group, Topic: topic}),
	}
	return admin.Fetch[protocol.ConsumeTimeSpans](ctx, a, b.Addr, req, "the times of topic "+topic)
}

// ConsumeStatsAt returns the progress of all groups at one broker.
func ConsumeStatsAt(ctx context.Context, a *admin.Conn, addr string, ordered bool) (*protocol.ConsumeStatsList, error) {
	return consumeStatsAt(ctx, a, addr, &protocol.BrokerConsumeStatsHeader{IsOrder: ordered, Committed: true})
}

func consumeStatsAt(ctx context.Context, a *admin.Conn, addr string, h *protocol.BrokerConsumeStatsHeader) (*protocol.ConsumeStatsList, error) {
	req := &remoting.Command{Code: protocol.GetBrokerConsumeStats, Header: header.Of(h)}
	return admin.Fetch[protocol.ConsumeStatsList](ctx, a, addr, req, "the progress of the groups")
}
