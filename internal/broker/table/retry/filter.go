// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package retry

import (
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Filter selects the messages of one owner in a retry topic that is shared, or was shared before (store.Filter).
type Filter struct {
	Topic, Group string
	Next         store.Filter // the subscription of the group; may be nil
}

// NeedsProperties returns true.
func (f *Filter) NeedsProperties() bool { return true }

// MatchTags reports whether the subscription matches a tags code.
func (f *Filter) MatchTags(code int64) bool { return f.Next == nil || f.Next.MatchTags(code) }

// MatchProperties reports whether a message is a retry of the group, and matches the subscription.
func (f *Filter) MatchProperties(properties []byte) bool {
	return f.owns(properties) && (f.Next == nil || !f.Next.NeedsProperties() || f.Next.MatchProperties(properties))
}

func (f *Filter) owns(properties []byte) bool {
	if group, ok := message.FindProperty(properties, message.PropOriginGroup); ok {
		if _, fits := protocol.RetryOwnerFor(f.Topic, string(group)); fits {
			return string(group) == f.Group
		}
	}
	// Old Java brokers do not name the group in POP retries. Retries of pull consumers always name their first topic.
	_, pulled := message.FindProperty(properties, message.PropRetryTopic)
	if f.Group != protocol.GroupOfRetryTopic(f.Topic) {
		return !pulled
	}
	_, popped := message.FindProperty(properties, message.PropFirstPopTime)
	return pulled || !popped
}
