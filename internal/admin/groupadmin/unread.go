// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupadmin

import (
	"context"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Unread returns the number of unread messages in each queue of a topic: for the consumer group that is furthest behind, or
// all messages if the topic has no group.
func Unread(ctx context.Context, a *admin.Conn, t admin.Target, topic string) (map[protocol.MessageQueue]int64, error) {
	groups, err := topicadmin.AwaitedGroups(ctx, a, t, topic)
	if err != nil {
		return nil, err
	}
	unread := map[protocol.MessageQueue]int64{}
	maxLight := int32(1) // the other topics of a group do not matter here
	if protocol.IsLMQ(topic) {
		maxLight = 0
	}
	for _, group := range groups {
		progress, err := consumeStats(ctx, a, t.Around(topic), &protocol.ConsumeStatsHeader{ConsumerGroup: group, MaxLight: maxLight, Stored: true})
		if err != nil {
			return nil, err
		}
		for q, p := range progress.OffsetTable {
			if q.Topic == topic {
				unread[q] = max(unread[q], p.Lag())
			}
		}
	}
	if len(groups) > 0 {
		return unread, nil
	}
	stats, err := topicadmin.TopicStats(ctx, a, t, topic)
	if err != nil {
		return nil, err
	}
	for q, s := range stats {
		unread[q] = s.MaxOffset - s.MinOffset
	}
	return unread, nil
}
