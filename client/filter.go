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

// Filter selects messages of a topic by tag or by property. Create a Filter with [Tags] or [SQL]. The zero Filter
// selects all messages.
type Filter struct {
	kind, text string
}

// Tags returns a filter that selects the messages with one of the listed tags. The expression has the form "TagA ||
// TagB". The expressions "*" and "" select all messages. A tag that contains "|" cannot be listed.
func Tags(expression string) Filter {
	return Filter{kind: protocol.ExpressionTag, text: strings.TrimSpace(expression)}
}

// SQL returns a filter that selects the messages whose properties match an SQL92 condition, such as "price > 3 AND
// region IS NOT NULL". Java brokers need the setting enablePropertyFilter=true. Creating a client
// fails if the condition is invalid, or if no message can ever match it.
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

// wants reports whether a message matches the subscription's tags. The broker has already filtered the messages, but it
// compares only hashes of tags. Two different tags can have the same hash, so the client compares the tags themselves.
func wants(s *protocol.SubscriptionData, m *Received) bool {
	if s.ExpressionType != protocol.ExpressionTag || len(s.TagsSet) == 0 {
		return true
	}
	return slices.Contains(s.TagsSet, m.Tag)
}
