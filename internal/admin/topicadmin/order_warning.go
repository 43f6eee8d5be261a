// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topicadmin

import (
	"context"
	"maps"
	"strings"
	"sync"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// IsOrdered reports whether the keys of a topic must stay in their queues. order has the entries of ORDER_TOPIC_CONFIG.
func IsOrdered(cfg *protocol.TopicConfig, order map[string]string) bool {
	_, listed := order[cfg.TopicName]
	kind := cfg.Attributes["message.type"]
	return cfg.Order || listed || strings.EqualFold(kind, "FIFO") || strings.EqualFold(kind, "LITE")
}

// OrderWarner returns a function that tells the user if the keys of an ordered topic go to other queues after a change. Its arguments are the
// settings of the topic by broker group.
func OrderWarner(ctx context.Context, a *admin.Conn) func(before, after map[string]*protocol.TopicConfig) {
	order := sync.OnceValue(func() map[string]string {
		entries, _ := OrderEntries(ctx, a) // only for a warning
		return entries
	})
	return func(before, after map[string]*protocol.TopicConfig) {
		if maps.Equal(writableQueues(before), writableQueues(after)) {
			return
		}
		for _, cfg := range before {
			if IsOrdered(cfg, order()) {
				a.Notice("topic %s is ordered, and with other queues for writing, its keys go to other queues. New messages can overtake those with "+
					"the same key that are not consumed yet", cfg.TopicName)
				return
			}
		}
	}
}

// NoticeOrder is OrderWarner for changes of the queues of a topic.
func NoticeOrder(ctx context.Context, a *admin.Conn, changes []QueueChange) {
	before, after := map[string]*protocol.TopicConfig{}, map[string]*protocol.TopicConfig{}
	for _, c := range changes {
		next := c.Config.Clone()
		next.WriteQueueNums = c.To
		before[c.Broker.Name], after[c.Broker.Name] = c.Config, next
	}
	OrderWarner(ctx, a)(before, after)
}

// writableQueues returns the number of queues to which producers write, for the broker groups that have some.
func writableQueues(configs map[string]*protocol.TopicConfig) map[string]int32 {
	queues := map[string]int32{}
	for group, cfg := range configs {
		if protocol.CanWrite(cfg.Perm) && cfg.WriteQueueNums > 0 {
			queues[group] = cfg.WriteQueueNums
		}
	}
	return queues
}
