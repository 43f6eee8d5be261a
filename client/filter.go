// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"fmt"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/wire/filter"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Filter selects messages of a topic by tag or property. The zero Filter selects all.
type Filter struct {
	kind, text string
}

// Tags returns a filter for messages with one of the given tags, such as "TagA || TagB". "*" and ""
// select all messages. Tags that contain "|" cannot be listed.
func Tags(expression string) Filter {
	return Filter{kind: protocol.ExpressionTag, text: strings.TrimSpace(expression)}
}

// SQL returns a filter for messages whose properties match an SQL92 condition, such as "price > 3
// AND region IS NOT NULL". Brokers must have enablePropertyFilter=true. Invalid conditions are
// refused, and so are conditions that no message can match.
func SQL(condition string) Filter {
	return Filter{kind: protocol.ExpressionSQL92, text: condition}
}

// subscription returns the filter in the form that brokers expect, or an error if the expression is
// invalid.
func (f Filter) subscription(topic string, version int64) (*protocol.SubscriptionData, error) {
	if f.kind == protocol.ExpressionSQL92 {
		if err := filter.Check(f.text); err != nil {
			return nil, fmt.Errorf("SQL92 expression %.100q: %w", f.text, err)
		}
		return &protocol.SubscriptionData{
			Topic: topic, ExpressionType: f.kind, SubString: f.text, SubVersion: version,
			TagsSet: []string{}, CodeSet: []int32{},
		}, nil
	}
	if err := filter.CheckTags(f.text); err != nil {
		return nil, fmt.Errorf("tag expression %.100q: %w", f.text, err)
	}
	s, err := protocol.ParseTagExpression(topic, f.text)
	if err != nil {
		return nil, err
	}
	s.SubVersion = version
	return s, nil
}

// wants reports whether a message matches the subscription's tags. Brokers compare only hashes of
// tags, so that messages with other tags may get through.
func wants(s *protocol.SubscriptionData, m *Received) bool {
	if s.ExpressionType != protocol.ExpressionTag || len(s.TagsSet) == 0 {
		return true
	}
	return slices.Contains(s.TagsSet, m.Tag)
}
