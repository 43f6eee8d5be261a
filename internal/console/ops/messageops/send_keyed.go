// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messageops

import (
	"context"
	"errors"
	"strings"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/console/api"
)

// sendByKey sends a message. In a compacted topic, a message without a sharding key goes to the queues that have its key. The result is
// that of the last queue.
func sendByKey(ctx context.Context, c *api.Call, m *client.Message) (r client.SendResult, err error) {
	if len(m.Keys) == 0 || m.ShardingKey != "" || !m.Tombstone && c.PlainTopics.Has(m.Topic) {
		return c.Producer.Send(ctx, m)
	}
	places, err := messageadmin.NewKeyPlaces(ctx, c.Admin, m.Topic)
	switch {
	case places != nil:
		m.ShardingKey = strings.Join(m.Keys, " ")
	case err == nil:
		c.PlainTopics.Add(m.Topic)
	case m.Tombstone: // for a value, the send reports what is wrong
		return r, err
	}
	queues, err := places.Queues(ctx, m.ShardingKey, m.Tombstone)
	if err != nil {
		return r, err
	}
	if len(queues) == 0 {
		return c.Producer.Send(ctx, m)
	}
	var notDurable error
	for _, q := range queues {
		r, err = c.Producer.SendTo(ctx, client.Queue{Topic: q.Topic, Broker: q.BrokerName, ID: int(q.QueueID)}, m)
		if errors.Is(err, client.ErrNotDurable) {
			notDurable = err
		} else if err != nil {
			return r, err
		}
	}
	return r, notDurable
}
