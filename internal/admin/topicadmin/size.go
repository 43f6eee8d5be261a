// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topicadmin

import (
	"context"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Size returns the size of a topic in all its broker groups, without replicas. Java brokers return an error.
func Size(ctx context.Context, a *admin.Conn, t admin.Target, topic string) (*protocol.TopicSize, error) {
	brokers, err := a.MastersOfTopic(ctx, t, topic)
	if err != nil {
		return nil, err
	}
	sizes, err := admin.Each("ask for the size of topic "+topic, brokers, func(b admin.Broker) (*protocol.TopicSize, error) {
		return sizeAt(ctx, a, b, topic)
	})
	if err != nil {
		return nil, err
	}
	sum := new(protocol.TopicSize)
	for _, s := range sizes {
		sum.Add(s)
	}
	return sum, nil
}

func sizeAt(ctx context.Context, a *admin.Conn, b admin.Broker, topic string) (*protocol.TopicSize, error) {
	req := &remoting.Command{Code: protocol.GetTopicSize, Header: header.Of(&protocol.TopicHeader{Topic: topic})}
	return admin.Fetch[protocol.TopicSize](ctx, a, b.Addr, req, "the size of topic "+topic)
}
