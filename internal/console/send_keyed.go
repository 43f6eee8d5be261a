// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"context"
	"errors"
	"strings"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
)

// plainTopicsAge is how long the console remembers that a topic is not compacted.
const plainTopicsAge = 10 * time.Second

// plainTopics has the topics that are known not to be compacted, so that most sends with keys need no request for the topic's settings.
type plainTopics struct {
	mu    sync.Mutex
	names map[string]bool
	since time.Time
}

func (p *plainTopics) has(topic string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.names[topic] && time.Since(p.since) < plainTopicsAge
}

func (p *plainTopics) add(topic string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Since(p.since) >= plainTopicsAge {
		p.names, p.since = map[string]bool{}, time.Now()
	}
	p.names[topic] = true
}

// sendByKey sends a message. In a compacted topic, a message without a sharding key goes to the queues that have its key. The result is
// that of the last queue.
func sendByKey(ctx context.Context, c *call, m *client.Message) (r client.SendResult, err error) {
	if len(m.Keys) == 0 || m.ShardingKey != "" || !m.Tombstone && c.plainTopics.has(m.Topic) {
		return c.producer.Send(ctx, m)
	}
	places, err := messageadmin.NewKeyPlaces(ctx, c.admin, m.Topic)
	switch {
	case places != nil:
		m.ShardingKey = strings.Join(m.Keys, " ")
	case err == nil:
		c.plainTopics.add(m.Topic)
	case m.Tombstone: // for a value, the send reports what is wrong
		return r, err
	}
	queues, err := places.Queues(ctx, m.ShardingKey, m.Tombstone)
	if err != nil {
		return r, err
	}
	if len(queues) == 0 {
		return c.producer.Send(ctx, m)
	}
	var notDurable error
	for _, q := range queues {
		r, err = c.producer.SendTo(ctx, client.Queue{Topic: q.Topic, Broker: q.BrokerName, ID: int(q.QueueID)}, m)
		if errors.Is(err, client.ErrNotDurable) {
			notDurable = err
		} else if err != nil {
			return r, err
		}
	}
	return r, notDurable
}
