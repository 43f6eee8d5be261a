// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messageadmin

import (
	"context"
	"iter"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// Latest returns those messages of one queue that compaction would keep: the last one of each key, unless its body is empty. It iterates over
// messages twice, and keeps the keys in memory.
func Latest(messages iter.Seq2[*Stored, error]) iter.Seq2[*Stored, error] {
	return func(yield func(*Stored, error) bool) {
		last := map[string]int64{}
		for m, err := range messages {
			if err != nil {
				yield(nil, err)
				return
			}
			last[m.Property(message.PropKeys)] = m.QueueOffset
		}
		for m, err := range messages {
			if err == nil {
				if key := m.Property(message.PropKeys); key == "" || len(m.Body) == 0 || m.QueueOffset < last[key] {
					continue
				}
			}
			if !yield(m, err) {
				return
			}
		}
	}
}

// EndOfMessages returns the offset behind the last message in a span, or its start if it has none. It makes a binary search, because a compacted
// queue can have billions of offsets without a message.
func EndOfMessages(ctx context.Context, a *admin.Conn, s topicadmin.QueueSpan) (int64, error) {
	for s.First < s.End {
		upper := s
		upper.First += s.Count() / 2
		s.End = upper.First
		for m, err := range Messages(ctx, a, upper) {
			if err != nil {
				return 0, err
			}
			s.First, s.End = max(m.QueueOffset, upper.First)+1, upper.End
			break
		}
	}
	return s.First, nil
}
