// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package readers

import (
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Started returns the messages from their start positions on, for the groups that have read a topic and have committed
// nothing yet. These are no lag, and are not part of Unread.
func (l *List) Started(t *topic.Config) (spans Spans) {
	st := l.parts.Load().Store
	for _, group := range l.Offsets.UncommittedGroupsOf(t.TopicName) {
		for id := range min(t.ReadQueueNums, protocol.MaxQueues) {
			start, ok := l.Offsets.Started(t.TopicName, group, id)
			if !ok {
				continue
			}
			if first, end := st.QueueRange(t.TopicName, id); max(start, first) < end {
				spans = append(spans, Span{Queue: store.QueueName{Topic: t.TopicName, QueueID: id}, From: max(start, first), End: end})
			}
		}
	}
	return spans
}
