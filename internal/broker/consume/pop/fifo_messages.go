// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package pop

import (
	"time"

	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// isFIFO reports whether a gRPC producer has given a message a message group, which asks for order. The sharding key of
// other producers may serve only to choose a queue. Nobody expects dead letters in order.
func isFIFO(r *message.Record) bool {
	if _, keyed := message.FindProperty(r.Properties, message.PropShardingKey); !keyed {
		return false
	}
	_, overGRPC := message.FindProperty(r.Properties, message.PropBornHost)
	return overGRPC && !protocol.IsDeadLetterTopic(string(r.Topic))
}

// TookFIFO reports whether a group has recently popped a FIFO message from a topic without asking for order.
func (s *Service) TookFIFO(group, topic string) bool {
	since := s.d.Now() - (protocol.RecentMinutes * time.Minute).Milliseconds()
	s.mu.Lock()
	defer s.mu.Unlock()
	if sub := s.table.subscriptions[name{group, topic}]; sub != nil {
		for _, q := range sub.queues {
			if !q.seen.ordered && q.seen.tookFIFO > since {
				return true
			}
		}
	}
	return false
}
