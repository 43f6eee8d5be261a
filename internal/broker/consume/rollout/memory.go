// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package rollout

import "github.com/goddard-mq/goddard/internal/wire/protocol"

// Memory keeps the different filters through a restart or a failover. Its methods must not block.
type Memory interface {
	// Begun is called when the filters of another group differ.
	Begun()
	// Awaited returns the filters of the members that may still return.
	Awaited(group, topic string) []*protocol.SubscriptionData
}

// MemberFilter is the filter of a member of a group whose filters differ.
type MemberFilter struct {
	Group      string `json:"group"`
	Topic      string `json:"topic"`
	Type       string `json:"type"`
	Expression string `json:"expression"`
}

// MemberFilters returns the filters of the members of all groups whose filters differ, and the number of rollouts.
func (s *Service) MemberFilters() (filters []MemberFilter, rollouts int) {
	keys := s.subscriptions()
	for _, key := range keys {
		g := s.d.Groups.Get(key.group)
		if g == nil {
			continue
		}
		for _, sub := range s.d.Members.Consumers(key.group).DifferentFilters(g, key.topic) {
			filters = append(filters, MemberFilter{key.group, key.topic, sub.ExpressionType, sub.SubString})
		}
	}
	return filters, len(keys)
}
